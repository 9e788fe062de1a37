//! Takes the places of messages in counts that instances share, and gives them back: the daily limit
//! of the business, and the marketing cap of each person.
//!
//! A queue asks for the messages of its next second, shortly before it needs them. If a message has
//! no answer at its turn, the instance waits briefly. Then only those that need a place wait.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::address::Address;
use zajil_model::id::MessageId;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::message::{MessageRef, Purpose, Queue};
use zajil_model::refusal::Failure;
use zajil_model::send_window::{BlockedBy, WindowEntry};
use zajil_model::time::{Mono, Timestamp};
use zajil_model::wait::{WaitDetail, WaitReason, WaitStatus};

use crate::instance::actor::InstanceState;
use crate::instance::actor::daily_limit::ReplyWindow;
use crate::instance::actor::holds::Delayed;
use crate::instance::actor::message_window::QueuedMessage;
use crate::marketing_cap::Ticket;

mod ask;
mod give_back;
mod limit;

/// Longest time for which all messages wait for an answer. One takes a read and an append.
const PATIENCE: Duration = Duration::from_millis(250);

/// Delay of messages after a request that has failed or is slow.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time between the last moment to prepare a message and the last moment to submit it.
const SUBMIT_WITHIN: Duration = Duration::from_secs(10);

/// Number of single messages that may wait in their queue. More would keep service messages out of
/// the window, so they wait in the schedule.
const MAX_WAITING_SINGLES: usize = 256;

const COUNTS: [Count; 2] = [Count::DailyLimit, Count::MarketingCap];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Count {
    DailyLimit,
    MarketingCap,
}

#[derive(Debug, Default)]
pub(super) struct Places([PlacesInCount; 2]);

#[derive(Debug, Default)]
pub(super) struct PlacesInCount {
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
    terms: limit::Terms,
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
        let awaited = self
            .0
            .iter()
            .filter(|places| places.is_awaited && !places.is_failing(mono));
        awaited
            .map(|places| places.asked_at.unwrap_or(mono) + PATIENCE)
            .max()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.0.iter().all(PlacesInCount::is_idle)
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
    fn is_idle(&self) -> bool {
        self.known.is_empty() && self.returns.due().is_none()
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
    /// Returns the message unless a count skips or delays it.
    pub(super) fn with_place(
        &mut self,
        ready: WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<WindowEntry<QueuedMessage>> {
        let ready = self.with_place_in(Count::DailyLimit, ready, now)?;
        self.with_place_in(Count::MarketingCap, ready, now)
    }

    fn with_place_in(
        &mut self,
        count: Count,
        mut ready: WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<WindowEntry<QueuedMessage>> {
        if !self.needs_place(count, &ready.item.message) {
            return Some(ready);
        }
        let (mono, places) = (self.me.mono(), &mut self.places[count]);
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
            self.add_group(count, &ready, now);
        }
        match state {
            Some(PlaceState::Taken | PlaceState::Submitted) => return Some(ready),
            Some(PlaceState::Denied) if count == Count::DailyLimit => {
                self.places[count].known.remove(&ready.id);
                ready.item.window = ReplyWindow::Closed;
                // Without a hold, places have become free since the answer.
                let until = self.hold_for_day(ready.queue.batch().is_some(), now);
                let soon = Delayed::InQueue(now + RETRY_DELAY);
                let delayed = until.map_or(soon, |until| Delayed::new(ready.queue, until, now));
                self.delay(ready, delayed, now);
            }
            Some(PlaceState::Denied) => {
                self.settle(&ready, MessageEvent::Failed(Failure::CAPPED), now)
            }
            _ if !is_failing => {
                self.places[count].is_awaited = true;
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
        COUNTS.into_iter().all(|count| {
            let places = &mut self.places[count];
            let state = places.state(ready.id, now);
            let has_place = matches!(state, Some(PlaceState::Taken | PlaceState::Submitted));
            if let Some(place) = places.known.get_mut(&ready.id).filter(|_| has_place) {
                place.state = PlaceState::Submitted;
                place.is_doubtful |= ready.item.doubtful;
            }
            has_place || !self.needs_place(count, &ready.item.message)
        })
    }

    /// Returns why messages with this purpose wait, if the cap is the reason.
    pub(super) fn place_wait(&self, purpose: Purpose) -> Option<WaitStatus> {
        self.count_wait(Count::MarketingCap)
            .filter(|_| purpose == Purpose::Marketing)
    }

    /// Returns why templates wait, if the daily limit cannot be read.
    pub(super) fn limit_wait(&self) -> Option<WaitStatus> {
        self.count_wait(Count::DailyLimit)
            .filter(|_| !self.places[Count::DailyLimit].is_idle())
    }

    /// Number of places in the daily limit whose messages are not prepared yet.
    pub(super) fn places_ahead(&self) -> u64 {
        let known = self.places[Count::DailyLimit].known.iter();
        let ahead = known.filter(|(id, place)| {
            place.state == PlaceState::Taken
                && self.window.blocked_reason(**id) != BlockedBy::InFlight
        });
        ahead.count() as u64
    }

    fn count_wait(&self, count: Count) -> Option<WaitStatus> {
        let waits = self.places[count].is_failing(self.me.mono()) && self.is_counted_in(count);
        waits.then(|| WaitStatus::new(WaitReason::Offline, None).with(WaitDetail::CapUnread))
    }

    fn is_counted_in(&self, count: Count) -> bool {
        match count {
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
            Count::DailyLimit => self.is_limited(message),
            Count::MarketingCap => {
                self.opt_outs.purpose_of(message) == Purpose::Marketing
                    && !message.message().recipient.is_group()
            }
        };
        is_subject && self.is_counted_in(count)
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
