//! Keeps the daily limit of first contacts. It delays only messages that would add a person: one who
//! is not counted yet, and whose window is not open. On the Cloud API, these are templates. A linked
//! phone has its own budget for all messages, and the window of a known person counts as open.
//!
//! Budgets are counted here. In the count of a business, messages take
//! [places](super::places).

use std::convert::Infallible;
use std::time::Duration;

use zajil_actors_limits::daily_limit::counted_people;
use zajil_actors_records::inbound::window::{WindowQuestion, were_open};
use zajil_actors_runtime::rows::read_all;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::instance::first_contacts::{FirstContactUsage, FirstContacts, UNLIMITED};
use zajil_model::instance::hold::{HeldContent, Hold, Holds};
use zajil_model::instance::send_window::WindowEntry;
use zajil_model::instance::verdict::{Count, Place};
use zajil_model::message::MessageRef;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::opt_outs::marketing_cap::USE_WITHIN;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use crate::actor::actor_context::ActorContext;
use crate::actor::holds::Delayed;
use crate::actor::message_window::QueuedMessage;
use crate::actor::places::RETRY_DELAY;
use crate::actor::session::SessionManager;
use crate::actor::{InstanceMsg, InstanceState};
use crate::context::InstanceContext;

/// Minimum length of the hold that shows the limit. Places become free one by one, and each new
/// hold is stored and reported.
const MIN_HOLD: Duration = Duration::from_secs(300);

/// How long a message waits for the read of its recipient's window. Then the window counts as
/// closed.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the answer that a linked phone knows a person applies to a message: longer than it lives.
const KNOWN_FOR: Duration = Duration::from_secs(365 * 86_400);

#[derive(Debug)]
pub(super) struct DailyLimit {
    people: FirstContacts,
    /// The limit of the business, once the channel has stated it to this actor.
    stated: Option<u32>,
    /// The count of the business in the last answer of its owner.
    shared: Option<FirstContactUsage>,
    /// Messages of this turn whose recipient's window has to be read.
    unread: Vec<(MessageId, Address)>,
}

/// What is known about the window of a message's recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplyWindow {
    Unread,
    /// Also while it is being read.
    Closed,
    OpenUntil(Timestamp),
}

impl DailyLimit {
    /// `limit` is that of the last actor.
    pub(super) async fn read(
        context: &InstanceContext,
        instance: InstanceId,
        limit: Option<u32>,
    ) -> Result<Self, StoreError> {
        let (store, now) = (&*context.node.store, context.node.clock.now());
        let people = match limit {
            None | Some(UNLIMITED) => Vec::new(),
            Some(_) => counted_people::read(store, instance, now).await?,
        };
        Ok(Self {
            people: FirstContacts::restored(limit, people),
            stated: None,
            shared: None,
            unread: Vec::new(),
        })
    }

    pub(super) const fn limit(&self) -> Option<u32> {
        self.people.limit()
    }

    pub(super) const fn stated(&self) -> Option<u32> {
        self.stated
    }

    /// Stops counting the people of more than a day ago. Call this at the start of each turn.
    pub(super) fn advance(&mut self, now: Timestamp) {
        self.people.advance(now);
    }

    pub(super) fn usage(&self, now: Timestamp) -> Option<FirstContactUsage> {
        let shared = self
            .shared
            .filter(|usage| usage.used == 0 || usage.frees.0 > now);
        shared.or_else(|| self.people.usage(now))
    }

    /// Returns a hold if a linked phone has used up its budget for a minute.
    pub(super) fn minute_hold(&self, session: &SessionManager, now: Timestamp) -> Option<Hold> {
        let until = self
            .people
            .minute_full_until(session.budget()?.per_minute, now);
        until.map(Hold::own_limit)
    }

    /// Has the window of a message's recipient read at the end of the turn. Returns until when the
    /// message waits for that at most.
    pub(super) fn request_window(
        &mut self,
        ready: &mut WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Timestamp {
        ready.item.window = ReplyWindow::Closed;
        self.unread.push((ready.id, ready.recipient.clone()));
        now + READ_TIMEOUT
    }

    /// Reads the windows for which messages have begun to wait in this turn.
    pub(super) fn read_windows(&mut self, me: &ActorContext, session: &SessionManager) {
        let unread = std::mem::take(&mut self.unread);
        if unread.is_empty() {
            return;
        }
        let Some(length) = session.reply_window() else {
            return read_chats(me, session, unread);
        };
        let (context, send) = (me.context.clone(), me.sender());
        let (number, instance) = (me.instance.clone(), me.id());
        let until = me.now() + USE_WITHIN;
        me.context.node.tasks.spawn(async move {
            let (ids, recipients): (Vec<_>, Vec<_>) = unread.into_iter().unzip();
            match open_windows(&context, &number, &recipients, until - length).await {
                Ok(open) => {
                    let ends = open.into_iter().map(|is_open| is_open.then_some(until));
                    send(InstanceMsg::WindowsRead(
                        ids.into_iter().zip(ends).collect(),
                    ));
                }
                Err(error) => tracing::warn!(%instance, %error, "cannot read windows"),
            }
        });
    }

    /// Returns a hold if the limit is reached. The rows of batches leave a part of it to single
    /// messages.
    fn day_hold(&self, me: &ActorContext, is_row: bool) -> Option<Hold> {
        let usage = self.usage(me.now())?;
        let kept = me.instance.pace.singles_percent;
        let is_full = usage.is_full(if is_row { kept } else { 0 });
        is_full.then(|| Hold::own_limit(usage.frees.0))
    }
}

impl InstanceState {
    /// Returns the place of a message in a limit that the instance counts by itself.
    pub(super) fn place_in_own_limit(&self, message: &MessageRef, window: ReplyWindow) -> Place {
        let now = self.me.now();
        if self.daily_limit.usage(now).is_none() || !self.is_in_own_limit(message, window) {
            return Place::Granted;
        }
        let person = person(&message.message().recipient);
        let is_locked = lock_of(&self.session, self.holds.saved(), now).is_some();
        let is_row = message.chunk().queue.batch().is_some();
        if !is_locked && self.daily_limit.people.contains(person) {
            Place::Granted
        } else if has_windows(&self.session) && window == ReplyWindow::Unread {
            Place::Unasked
        } else if self.limit_hold(is_row, now).is_some() {
            Place::Denied
        } else {
            Place::Granted
        }
    }

    /// Counts the recipient of a message that is about to leave.
    pub(super) fn count_in_own_limit(
        &mut self,
        ready: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) {
        if self.is_in_own_limit(&ready.item.message, ready.item.window) {
            let person = person(&ready.recipient);
            if self.daily_limit.people.count(person, ready.id, now) {
                let row = counted_people::add(self.me.id(), person, now);
                self.outcomes.add_rows(row);
            }
        }
    }

    fn is_in_own_limit(&self, message: &MessageRef, window: ReplyWindow) -> bool {
        let is_open = matches!(window, ReplyWindow::OpenUntil(end) if end > self.me.now());
        is_limited(&self.session, message)
            && !is_open
            && (has_windows(&self.session) || self.daily_limit.limit().is_some())
            && !self.shares_count()
    }

    /// Delays a message for which the limit has no place. `until` is the end of its verdict.
    pub(super) fn wait_for_limit(
        &mut self,
        mut ready: WindowEntry<QueuedMessage>,
        until: Option<Timestamp>,
        now: Timestamp,
    ) {
        self.places[Count::DailyLimit].forget_denial(ready.id);
        ready.item.window = match self.session.budget() {
            // The person may write while the message waits, and so become known.
            Some(_) => ReplyWindow::Unread,
            None => ReplyWindow::Closed,
        };
        let until = match lock_of(&self.session, self.holds.saved(), now) {
            Some(_) => until,
            None => self
                .hold_for_day(ready.queue.batch().is_some(), now)
                .or(until),
        };
        if self.session.budget().is_some() && self.pass_row(&ready, now) {
            return self.window.complete(ready.id);
        }
        // Without an end, places have become free since the answer.
        let soon = Delayed::InQueue(now + RETRY_DELAY);
        let delayed = until.map_or(soon, |until| Delayed::new(ready.queue, until, now));
        self.delay(ready, delayed, now);
    }

    /// Whether templates need a place in the count of the business. A new number does not know the
    /// limit yet, but its business may have used it up.
    pub(super) fn shares_count(&self) -> bool {
        let has_business = || {
            self.me
                .context
                .channels
                .business_of(&self.me.instance)
                .is_some()
        };
        self.daily_limit
            .limit()
            .map_or_else(has_business, |limit| limit != UNLIMITED)
            && self.session.budget().is_none()
    }

    /// Follows the limit of the business, which may be [`UNLIMITED`].
    pub(super) fn on_limit_stated(&mut self, people: u32) {
        self.daily_limit.stated = Some(people);
        self.limit_first_contacts(people);
        let (limit, send) = (self.limit_client(), self.me.sender());
        self.me.context.node.tasks.spawn(async move {
            match limit.send(Vec::new()).await {
                Ok(counted) => send(InstanceMsg::PeopleCounted(counted.usage)),
                // Each request for places states the limit, too.
                Err(error) => tracing::debug!(%error, "cannot store the daily limit yet"),
            }
        });
    }

    /// Notes the count of the business, and lets messages try again if it has room early.
    pub(super) fn on_people_counted(&mut self, usage: Option<FirstContactUsage>) {
        let (before, now) = (
            std::mem::replace(&mut self.daily_limit.shared, usage),
            self.me.now(),
        );
        let has_new_room = |kept| {
            before.is_none_or(|before| before.is_full(kept) && before.frees.0 > now)
                && usage.is_none_or(|usage| !usage.is_full(kept))
        };
        if has_new_room(0) || has_new_room(self.me.instance.pace.singles_percent) {
            self.lift_own_limit();
        }
    }

    /// Shows a full limit as a hold, and returns until when a message waits for it.
    fn hold_for_day(&mut self, is_row: bool, now: Timestamp) -> Option<Timestamp> {
        let full = self.daily_limit.day_hold(&self.me, is_row)?;
        let until = full.until.max(now + MIN_HOLD);
        if !self.holds.saved().active(now).any(Hold::is_own_limit) {
            self.add_hold(Hold::own_limit(until), now);
        }
        Some(until)
    }

    /// Returns a hold if no further person may be added, by a batch or by a single message.
    pub(super) fn limit_hold(&self, is_row: bool, now: Timestamp) -> Option<Hold> {
        let lock = lock_of(&self.session, self.holds.saved(), now).cloned();
        lock.or_else(|| self.daily_limit.day_hold(&self.me, is_row))
            .or_else(|| self.daily_limit.minute_hold(&self.session, now))
    }

    /// Follows the budget in the settings of a linked phone.
    pub(super) fn apply_budget(&mut self) {
        if let Some(budget) = self.session.budget() {
            self.limit_first_contacts(budget.per_day);
        }
    }

    /// Frees the place of a message that has not reached its recipient.
    pub(super) fn count_delivery(&mut self, id: MessageId, event: MessageEvent) {
        let people = &mut self.daily_limit.people;
        match event {
            MessageEvent::Delivered | MessageEvent::Read => people.on_delivered(id),
            // WhatsApp judges a linked phone by what it tries, also with numbers that do not exist.
            MessageEvent::Refused { .. } | MessageEvent::Rejected(_) | MessageEvent::Failed(_)
                if self.session.budget().is_some()
                    && !matches!(event, MessageEvent::Failed(failure) if failure.reason.is_skip()) =>
            {
                people.on_delivered(id)
            }
            MessageEvent::Attempt(_)
            | MessageEvent::Acked
            | MessageEvent::HeldBack
            | MessageEvent::Result(_)
            | MessageEvent::Unknown => {}
            MessageEvent::Refused { .. }
            | MessageEvent::Scheduled(_)
            | MessageEvent::Due
            | MessageEvent::Rejected(_)
            | MessageEvent::Failed(_)
            | MessageEvent::Expired
            | MessageEvent::Cancelled
            | MessageEvent::Dated { .. }
            | MessageEvent::TextChanged
            | MessageEvent::Discarded
            | MessageEvent::Suppressed => {
                if let Some((person, at)) = people.on_undelivered(id) {
                    people.advance(self.me.now());
                    let row = counted_people::remove(self.me.id(), person, at);
                    self.outcomes.add_rows(row);
                    self.lift_own_limit();
                }
            }
        }
    }

    /// Sets the limit or budget, which may be [`UNLIMITED`].
    fn limit_first_contacts(&mut self, people: u32) {
        if self.daily_limit.people.set_limit(people) {
            self.daily_limit.shared = None;
            self.lift_own_limit();
        }
    }

    pub(super) fn on_windows_read(&mut self, windows: Vec<(MessageId, Option<Timestamp>)>) {
        let now = self.me.now();
        for (id, open_until) in windows {
            self.window.hasten(id, now, |item| {
                item.window = open_until.map_or(ReplyWindow::Closed, ReplyWindow::OpenUntil);
                std::mem::take(&mut item.is_delayed)
            });
        }
    }
}

/// Whether the limit applies to such a message: on a linked phone to all, otherwise to those that can
/// begin a conversation, such as templates.
pub(super) fn is_limited(session: &SessionManager, message: &MessageRef) -> bool {
    match session.budget() {
        Some(_) => !message.message().recipient.is_group(),
        None => HeldContent::of(message.message(), message.purpose()).needs_no_window,
    }
}

fn has_windows(session: &SessionManager) -> bool {
    session.reply_window().is_some() || session.budget().is_some()
}

/// Returns the hold with which WhatsApp forbids a linked phone new chats. On other channels, such a
/// hold affects templates directly.
fn lock_of<'a>(session: &SessionManager, holds: &'a Holds, now: Timestamp) -> Option<&'a Hold> {
    session.budget().and(holds.of_first_contacts(now))
}

/// Asks a linked phone which of these people it knows.
fn read_chats(me: &ActorContext, session: &SessionManager, unread: Vec<(MessageId, Address)>) {
    let Some(transport) = session.transport().cloned() else {
        return;
    };
    let (send, until) = (me.sender(), me.now() + KNOWN_FOR);
    me.context.node.tasks.spawn(async move {
        let transport = &transport;
        let reads = unread.iter().map(|(id, person)| async move {
            Ok::<_, Infallible>((*id, transport.knows(person).await.then_some(until)))
        });
        let Ok(chats) = read_all(reads).await;
        send(InstanceMsg::WindowsRead(chats));
    });
}

/// Returns for each recipient whether a message after `written_after` has opened their window.
pub(super) async fn open_windows(
    context: &InstanceContext,
    instance: &Instance,
    recipients: &[Address],
    written_after: Timestamp,
) -> Result<Vec<bool>, StoreError> {
    let question = |recipient: &Address| WindowQuestion {
        instance: instance.id,
        recipient: recipient.clone(),
        written_after,
        asked_at: context.node.clock.now(),
    };
    let questions = Vec::from_iter(recipients.iter().map(question));
    let store = &*context.node.store;
    were_open(store, &context.identity, instance.account, &questions).await
}

/// All notations of a number count as one person.
pub(super) fn person(address: &Address) -> u64 {
    address.duplicate_key().stable_hash()
}
