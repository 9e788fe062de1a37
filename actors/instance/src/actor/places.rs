//! Takes the places of messages in counts that instances share, and gives them back: the original
//! of a copied row, the daily limit of the business, and the marketing cap of each person. A row asks
//! for the [verdict on its contact](contacts) in the same way.
//!
//! A queue asks for the messages of its next second, shortly before it needs them. If a message has
//! no answer at its turn, the instance waits briefly. Then only those that lack a place wait.
//! Messages do not even wait briefly for a contact or a marketing cap that they do not need.
//!
//! While a count is only slow, the waiting messages keep their turn, so the queue behind them is
//! neither read nor given places. They step aside only when the count fails or hangs.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_actors_limits::marketing_cap::Ticket;
use zajil_actors_records::batch_parts::JudgedRow;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::instance::send_window::{BlockedBy, WindowEntry};
use zajil_model::instance::verdict::{Cause, Count, Place, Verdict};
use zajil_model::instance::wait::SLOW_AFTER;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::message::refusal::Failure;
use zajil_model::message::{MessageRef, Purpose, Queue};
use zajil_model::opt_outs::marketing_cap::MAX_GROUP;
use zajil_model::people::address::Address;
use zajil_model::time::{Mono, Timestamp};

use crate::actor::InstanceState;
use crate::actor::daily_limit::is_limited;
use crate::actor::holds::Delayed;
use crate::actor::message_window::{MessageWindow, QueuedMessage};

mod ask;
mod contacts;
mod give_back;
mod limit;

pub(super) use contacts::JudgedQueue;

/// Longest time for which all messages wait for an answer. One takes two requests to the store.
const PATIENCE: Duration = Duration::from_millis(250);

/// Delay of messages after a request that has failed or hangs.
pub(super) const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time between the last moment to prepare a message and the last moment to submit it.
const SUBMIT_WITHIN: Duration = Duration::from_secs(10);

/// Number of single messages that may wait in their queue. More would keep service messages out of
/// the window, so they wait in the schedule.
const MAX_WAITING_SINGLES: usize = 256;

/// In the order in which a message asks them.
const COUNTS: [Count; 4] = [
    Count::Original,
    Count::DailyLimit,
    Count::Contact,
    Count::MarketingCap,
];

#[derive(Clone, Copy, Debug)]
pub(super) enum NextTurn {
    /// The send window chooses the message.
    InOrder,
    /// Other messages wait for an answer, and this one passes them.
    Only(MessageId),
    /// All messages wait for an answer, at most until this time.
    NoneUntil(Mono),
}

#[derive(Debug, Default)]
pub(super) struct Places([PlacesInCount; COUNTS.len()]);

#[derive(Debug, Default)]
pub(super) struct PlacesInCount {
    known: FxHashMap<MessageId, KnownPlace>,
    /// Messages for the next request. There is one request at a time.
    unasked: Vec<MessageId>,
    asked_at: Option<Mono>,
    /// How long the last request took. Zero after a failure, so that a retry asks for no more.
    answer_time: Duration,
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
    terms: limit::Terms,
    /// The answer of [`Count::Contact`].
    judged: JudgedRow,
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
    pub(super) fn is_idle(&self) -> bool {
        self.0.iter().all(PlacesInCount::is_idle)
    }

    /// Returns how many more messages a window needs, because those that ask together have to be in
    /// it. A group lasts longer by twice the answer time, and nearly two groups have verdicts.
    pub(super) fn asking_ahead(&self, rate: f64) -> usize {
        if self.is_idle() {
            return 0;
        }
        MAX_GROUP.min((rate * (1.0 + 4.0 * self.answer_time().as_secs_f64())) as usize)
    }

    /// Notes the submission of a message, so that its places are not given back.
    pub(super) fn on_submitted(&mut self, ready: &WindowEntry<QueuedMessage>, now: Timestamp) {
        for places in &mut self.0 {
            if let Some(place) = places.known.get_mut(&ready.id)
                && matches!(place.state, PlaceState::Taken | PlaceState::Submitted)
                && now < place.use_by
            {
                place.state = PlaceState::Submitted;
                place.is_doubtful |= ready.item.doubtful;
            }
        }
    }

    /// Returns how long a message has lately waited for its counts, one after the other.
    fn answer_time(&self) -> Duration {
        self.0.iter().map(|places| places.answer_time).sum()
    }

    pub(super) fn wakes_at(&self) -> Option<Mono> {
        self.0
            .iter()
            .filter_map(|places| places.returns.due())
            .min()
    }
}

impl Index<Count> for Places {
    type Output = PlacesInCount;

    fn index(&self, count: Count) -> &PlacesInCount {
        &self.0[count as usize]
    }
}

impl IndexMut<Count> for Places {
    fn index_mut(&mut self, count: Count) -> &mut PlacesInCount {
        &mut self.0[count as usize]
    }
}

impl PlacesInCount {
    /// Returns what a message that has not asked yet can expect.
    pub(super) fn place_of_next(&self, mono: Mono) -> Place {
        if self.is_late(mono) && !self.is_idle() {
            Place::Unreadable
        } else {
            Place::Unasked
        }
    }

    /// Whether rows of a batch have asked within the last minute.
    pub(super) fn is_asked_by(&self, batch: Option<BatchId>) -> bool {
        self.groups.keys().any(|queue| queue.batch() == batch)
    }

    /// Returns the number of places whose messages are not prepared yet.
    pub(super) fn taken_ahead(&self, window: &MessageWindow) -> u64 {
        let ahead = self.known.iter().filter(|(id, place)| {
            place.state == PlaceState::Taken && window.blocked_reason(**id) != BlockedBy::InFlight
        });
        ahead.count() as u64
    }

    /// Has all messages wait briefly, so that the next one is not overtaken while it asks.
    pub(super) const fn await_answer(&mut self) {
        self.is_awaited = true;
    }

    /// Lets a message ask again at its next turn.
    pub(super) fn forget_denial(&mut self, id: MessageId) {
        if self.known.get(&id).map(|place| place.state) == Some(PlaceState::Denied) {
            self.known.remove(&id);
        }
    }

    /// Returns the start of the request for which the next message waits.
    fn awaited_since(&self, mono: Mono) -> Option<Mono> {
        let is_awaited = self.is_awaited && !self.is_failing(mono);
        is_awaited.then(|| self.asked_at.unwrap_or(mono))
    }

    fn is_idle(&self) -> bool {
        self.known.is_empty() && self.returns.due().is_none()
    }

    /// Whether the count is shown as the reason why messages wait.
    fn is_late(&self, mono: Mono) -> bool {
        self.failed_at.is_some() || self.asked_at.is_some_and(|at| mono >= at + PATIENCE)
    }

    /// Whether the messages that wait for the count step aside.
    fn is_failing(&self, mono: Mono) -> bool {
        self.failed_at.is_some() || self.asked_at.is_some_and(|at| mono >= at + SLOW_AFTER)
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
    /// Returns which message may be prepared next.
    pub(super) fn next_turn(&self, mono: Mono) -> NextTurn {
        let awaited = COUNTS
            .into_iter()
            .filter_map(|count| Some((count, self.places[count].awaited_since(mono)?)));
        let changes = awaited
            .clone()
            .flat_map(|(_, since)| [since + PATIENCE, since + SLOW_AFTER]);
        let Some(until) = changes.filter(|at| *at > mono).min() else {
            return NextTurn::InOrder;
        };
        let passing = self.window.find_ready(|entry| {
            awaited.clone().all(|(count, since)| {
                if mono < since + PATIENCE {
                    matches!(count, Count::Contact | Count::MarketingCap)
                        && !self.needs_place(count, &entry.item.message)
                } else {
                    self.place(count, &entry.item.message, false) == Place::Granted
                }
            })
        });
        passing.map_or(NextTurn::NoneUntil(until), NextTurn::Only)
    }

    /// Returns the place of a message in a shared count. Before the message is prepared, a place
    /// counts only if it lasts until the submission.
    pub(super) fn place(&self, count: Count, message: &MessageRef, is_prepared: bool) -> Place {
        let (now, places) = (self.me.now(), &self.places[count]);
        let needed_at = if is_prepared {
            now
        } else {
            now + SUBMIT_WITHIN
        };
        match places.state(message.id(), needed_at) {
            Some(PlaceState::Taken | PlaceState::Submitted) => Place::Granted,
            _ if !self.needs_place(count, message) => Place::Granted,
            Some(PlaceState::Denied) => Place::Denied,
            _ if places.is_late(self.me.mono()) => Place::Unreadable,
            _ => Place::Unasked,
        }
    }

    /// Asks for the places of a message and the next ones of its queue, in the counts that its
    /// verdict has reached. A message that waits for something else takes no place.
    pub(super) fn ask_ahead(
        &mut self,
        verdict: Verdict,
        ready: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) {
        let reached: &[Count] = match verdict {
            Verdict::Send | Verdict::Settle(MessageEvent::Failed(Failure::CAPPED)) => &COUNTS,
            Verdict::Settle(MessageEvent::Failed(Failure::ALREADY_SENT)) => &[Count::Original],
            Verdict::Settle(MessageEvent::Failed(failure)) if failure.reason.is_skip() => {
                &COUNTS[..=Count::Contact as usize]
            }
            Verdict::Settle(_) => &[],
            Verdict::Wait(wait) => match wait.cause {
                Cause::Asking(count) | Cause::Unreadable(count) => &COUNTS[..=count as usize],
                Cause::DailyLimit => &[Count::Original, Count::DailyLimit],
                _ => &[],
            },
        };
        for &count in reached {
            if !self.needs_place(count, &ready.item.message) || self.would_lie_idle(count, ready) {
                continue;
            }
            let (mono, places) = (self.me.mono(), &mut self.places[count]);
            let is_unknown = places.state(ready.id, now + SUBMIT_WITHIN).is_none();
            let may_retry = places.asked_at.is_none()
                && places.unasked.is_empty()
                && places.failed_at.is_none_or(|at| mono >= at + RETRY_DELAY);
            let asks_for_more = places
                .known
                .get_mut(&ready.id)
                .is_some_and(|place| std::mem::take(&mut place.asks_for_more));
            if (is_unknown || asks_for_more) && (!places.is_failing(mono) || may_retry) {
                self.add_group(count, ready, now);
            }
        }
    }

    /// Whether a message waits for its place at the front of its queue.
    pub(super) fn keeps_turn(&self, count: Count, ready: &WindowEntry<QueuedMessage>) -> bool {
        !self.places[count].is_failing(self.me.mono()) && !self.would_lie_idle(count, ready)
    }

    /// Whether a place would be of no use to a message, because a later count fails. One group of
    /// each queue still takes places, and so finds out when that count works again.
    fn would_lie_idle(&self, count: Count, ready: &WindowEntry<QueuedMessage>) -> bool {
        let is_stopped = |entry: &WindowEntry<QueuedMessage>| {
            let mut later = COUNTS.into_iter().skip(count as usize + 1);
            later.any(|later| {
                self.places[later].is_failing(self.me.mono())
                    && self.place(later, &entry.item.message, false) == Place::Unreadable
            })
        };
        let known = self.places[count].known.keys();
        is_stopped(ready)
            && known.filter_map(|id| self.window.get(*id)).any(|other| {
                other.queue == ready.queue && self.has_taken(count, other.id) && is_stopped(other)
            })
    }

    /// Returns where a message waits while a count cannot be read. In the schedule, it would lose
    /// the places that it has.
    pub(super) fn delay_without_place(
        &self,
        ready: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Delayed {
        let has_place = COUNTS.iter().any(|count| self.has_taken(*count, ready.id));
        let is_row = ready.queue.batch().is_some();
        if is_row || (!has_place && self.window.len_of(ready.queue) > MAX_WAITING_SINGLES) {
            Delayed::new(ready.queue, now + RETRY_DELAY, now)
        } else {
            Delayed::InQueue(now + RETRY_DELAY)
        }
    }

    fn has_taken(&self, count: Count, id: MessageId) -> bool {
        self.places[count].state(id, self.me.now() + SUBMIT_WITHIN) == Some(PlaceState::Taken)
    }

    fn is_counted_in(&self, count: Count) -> bool {
        match count {
            // They keep no number that a message would have to give back.
            Count::Original | Count::Contact => false,
            Count::DailyLimit => self.shares_count(),
            Count::MarketingCap => self
                .me
                .context
                .marketing_caps
                .of(self.me.instance.account)
                .is_some(),
        }
    }

    fn needs_place(&self, count: Count, message: &MessageRef) -> bool {
        let is_subject = match count {
            Count::Original => return self.is_copy(message),
            Count::Contact => return self.is_judged(message),
            Count::DailyLimit => is_limited(&self.session, message),
            Count::MarketingCap => {
                self.opt_outs.purpose_of(message) == Purpose::Marketing
                    && !message.message().recipient.is_group()
            }
        };
        is_subject && self.is_counted_in(count)
    }

    fn is_copy(&self, message: &MessageRef) -> bool {
        let part = |batch| self.inbox.part_state(batch);
        let part = message.chunk().queue.batch().and_then(part);
        message.message().copy_of.is_some() || part.is_some_and(|part| part.rules.seeks_originals)
    }
}

impl KnownPlace {
    fn ticket(&self, message: MessageId) -> Ticket {
        Ticket {
            message,
            recipient: self.recipient.clone(),
            use_by: self.use_by,
            is_doubtful: self.is_doubtful,
        }
    }
}
