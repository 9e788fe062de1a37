//! Takes the places of marketing messages in the cap of their people, and gives them back.
//!
//! A queue asks for the messages of its next second, shortly before it needs them. If a message has
//! no answer at its turn, the instance waits briefly. After that, only marketing waits.

use std::collections::BTreeMap;
use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::address::Address;
use zajil_model::id::MessageId;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::marketing_cap::{USE_WITHIN, group_size};
use zajil_model::message::{MessageRef, Purpose, Queue};
use zajil_model::refusal::Failure;
use zajil_model::send_window::WindowEntry;
use zajil_model::time::{Mono, Timestamp};
use zajil_model::wait::{WaitDetail, WaitReason, WaitStatus};

use crate::instance::actor::holds::Delayed;
use crate::instance::actor::message_window::QueuedMessage;
use crate::instance::actor::{InstanceMsg, InstanceState};
use crate::marketing_cap::Ticket;

mod give_back;

/// Longest time for which all messages wait for an answer. One takes a read and an append.
const PATIENCE: Duration = Duration::from_millis(250);

/// Delay of marketing after a request that has failed or is slow.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time between the last moment to prepare a message and the last moment to submit it.
const SUBMIT_WITHIN: Duration = Duration::from_secs(10);

/// The next group asks when one in this many of a group is left.
const LEFT_DIVISOR: usize = 4;

/// Number of single messages that may wait in their queue. More would keep service messages out of
/// the window, so they wait in the schedule.
const MAX_WAITING_SINGLES: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Places {
    known: FxHashMap<MessageId, KnownPlace>,
    /// Messages for the next request. There is one request at a time.
    unasked: Vec<MessageId>,
    asked_at: Option<Mono>,
    /// When the last request has failed.
    failed_at: Option<Mono>,
    /// Whether the next message waits for an answer.
    is_awaited: bool,
    /// Size and time of the last group of each queue.
    groups: BTreeMap<Queue, (usize, Mono)>,
    /// Rises with each request, so that a late return cannot free a place that was taken again.
    use_by: Timestamp,
    returns: give_back::Returns,
}

#[derive(Debug)]
struct KnownPlace {
    recipient: Address,
    state: PlaceState,
    use_by: Timestamp,
    /// An earlier attempt may have arrived, so the place is never given back.
    is_doubtful: bool,
    asks_for_more: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PlaceState {
    Asked,
    /// The request has failed, but may have taken the place.
    Unanswered,
    Denied,
    Taken,
    Submitted,
}

impl Places {
    /// Returns until when nothing is prepared, because the next message waits for its answer.
    pub(super) fn blocks_until(&self, mono: Mono) -> Option<Mono> {
        (self.is_awaited && !self.is_failing(mono))
            .then(|| self.asked_at.unwrap_or(mono) + PATIENCE)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.known.is_empty() && self.returns.due().is_none()
    }

    pub(super) const fn wakes_at(&self) -> Option<Mono> {
        self.returns.due()
    }

    fn is_failing(&self, mono: Mono) -> bool {
        self.failed_at.is_some() || self.asked_at.is_some_and(|at| mono >= at + PATIENCE)
    }

    /// Returns what is known of a message, unless it has to ask again.
    fn state(&self, id: MessageId, at: Timestamp) -> Option<PlaceState> {
        let place = self.known.get(&id)?;
        match place.state {
            PlaceState::Asked => Some(place.state),
            PlaceState::Unanswered => None,
            _ => (at < place.use_by).then_some(place.state),
        }
    }
}

impl InstanceState {
    /// Returns the message unless the marketing cap skips or delays it.
    pub(super) fn with_place(
        &mut self,
        ready: WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<WindowEntry<QueuedMessage>> {
        if !self.needs_place(&ready.item.message) {
            return Some(ready);
        }
        let (mono, places) = (self.me.mono(), &mut self.places);
        let state = places.state(ready.id, now + SUBMIT_WITHIN);
        let is_failing = places.is_failing(mono);
        let may_retry = places.asked_at.is_none()
            && places.unasked.is_empty()
            && places.failed_at.is_none_or(|at| mono >= at + RETRY_DELAY);
        let asks_for_more = places
            .known
            .get_mut(&ready.id)
            .is_some_and(|place| std::mem::take(&mut place.asks_for_more));
        if (state.is_none() || asks_for_more) && (!is_failing || may_retry) {
            self.add_group(&ready, now);
        }
        match state {
            Some(PlaceState::Taken | PlaceState::Submitted) => return Some(ready),
            Some(PlaceState::Denied) => {
                self.settle(&ready, MessageEvent::Failed(Failure::CAPPED), now)
            }
            _ if !is_failing => {
                self.places.is_awaited = true;
                self.window.retry(ready, now);
            }
            _ if self.window.len_of(ready.queue) > MAX_WAITING_SINGLES => {
                let delayed = Delayed::new(ready.queue, now + RETRY_DELAY, now);
                self.delay(ready, delayed, now);
            }
            _ => self.delay(ready, Delayed::InQueue(now + RETRY_DELAY), now),
        }
        None
    }

    /// Whether a prepared message may be submitted now. If so, its place is not given back.
    pub(super) fn use_place(&mut self, ready: &WindowEntry<QueuedMessage>, now: Timestamp) -> bool {
        let has_place = matches!(
            self.places.state(ready.id, now),
            Some(PlaceState::Taken | PlaceState::Submitted)
        );
        if let Some(place) = self.places.known.get_mut(&ready.id).filter(|_| has_place) {
            place.state = PlaceState::Submitted;
            place.is_doubtful |= ready.item.doubtful;
        }
        has_place || !self.needs_place(&ready.item.message)
    }

    /// Returns why messages with this purpose wait, if the cap is the reason.
    pub(super) fn place_wait(&self, purpose: Purpose) -> Option<WaitStatus> {
        let waits = purpose == Purpose::Marketing
            && self.has_marketing_cap()
            && self.places.is_failing(self.me.mono());
        waits.then(|| WaitStatus::new(WaitReason::Offline, None).with(WaitDetail::CapUnread))
    }

    pub(super) fn has_marketing_cap(&self) -> bool {
        self.me
            .context
            .marketing_caps
            .of(self.me.instance.account)
            .is_some()
    }

    /// Sends the next request, unless one is on its way.
    pub(super) fn ask_for_places(&mut self, now: Timestamp, mono: Mono) {
        let places = &mut self.places;
        if places.unasked.is_empty() || places.asked_at.is_some() {
            return;
        }
        places.use_by = (now + USE_WITHIN).max(places.use_by + Duration::from_micros(1));
        places.asked_at = Some(mono);
        let mut tickets = Vec::new();
        for id in std::mem::take(&mut places.unasked) {
            if let Some(place) = places.known.get_mut(&id) {
                place.use_by = places.use_by;
                tickets.push(place.ticket(id));
            }
        }
        let (caps, send) = (self.me.context.marketing_caps.clone(), self.me.sender());
        let (account, instance) = (self.me.instance.account, self.me.id());
        let was_failing = places.failed_at.is_some();
        self.me.context.node.tasks.spawn(async move {
            let taken = caps.take(account, &tickets).await;
            if let (Err(error), false) = (&taken, was_failing) {
                tracing::warn!(%instance, ?error, "marketing waits, because the counts of its cap cannot be read");
            }
            let mut taken = taken.into_iter().flatten();
            send(InstanceMsg::PlacesAnswered(tickets.iter().map(|ticket| (ticket.message, taken.next())).collect()));
        });
    }

    pub(super) fn on_places_answered(&mut self, answers: Vec<(MessageId, Option<bool>)>) {
        let (places, now, mono) = (&mut self.places, self.me.now(), self.me.mono());
        let was_failing = places.is_failing(mono);
        (places.asked_at, places.failed_at, places.is_awaited) = (None, None, false);
        places.returns.check_soon(mono);
        for (id, is_taken) in answers {
            places.failed_at = is_taken.is_none().then_some(mono);
            if let Some(place) = places.known.get_mut(&id) {
                place.state = match is_taken {
                    Some(true) => PlaceState::Taken,
                    Some(false) => PlaceState::Denied,
                    None => PlaceState::Unanswered,
                };
            }
        }
        if was_failing && places.failed_at.is_none() {
            self.hasten_delayed(now);
        }
    }

    fn needs_place(&self, message: &MessageRef) -> bool {
        self.opt_outs.purpose_of(message) == Purpose::Marketing
            && !message.message().recipient.is_group()
            && self.has_marketing_cap()
    }

    /// Adds a message and the next ones of its queue to the next request.
    fn add_group(&mut self, first: &WindowEntry<QueuedMessage>, now: Timestamp) {
        let (mono, last) = (self.me.mono(), self.places.groups.get(&first.queue));
        let size = last.map_or(1, |(size, at)| group_size(*size, mono.since(*at)));
        let lacks_place = |entry: &&WindowEntry<QueuedMessage>| {
            self.places.state(entry.id, now + SUBMIT_WITHIN).is_none()
                && self.needs_place(&entry.item.message)
        };
        let next = std::iter::once(first).chain(self.window.ready_of(first.queue));
        let group: Vec<_> = next.filter(lacks_place).take(size).collect();
        self.places.groups.insert(first.queue, (group.len(), mono));
        for (index, entry) in group.iter().enumerate() {
            let place = KnownPlace {
                recipient: entry.recipient.clone(),
                state: PlaceState::Asked,
                use_by: now,
                is_doubtful: entry.item.doubtful,
                asks_for_more: index + group.len() / LEFT_DIVISOR == group.len(),
            };
            self.places.known.insert(entry.id, place);
            self.places.unasked.push(entry.id);
        }
    }
}

impl KnownPlace {
    fn ticket(&self, message: MessageId) -> Ticket {
        Ticket {
            message,
            recipient: self.recipient.clone(),
            use_by: self.use_by,
        }
    }
}
