//! Delivery queue of a webhook endpoint: decides which event is sent next, and when.
//!
//! - **Order.** The events of a chat are sent one after the other, in the order of the feed.
//! - **Failures.** A failed event becomes a retry. While it waits, later events are sent. As soon
//!   as one of them succeeds, the retries follow.
//! - **Outages.** While nothing succeeds, single deliveries probe the endpoint. A failed probe does
//!   not count as a failure of its event. So no event is given up because the receiver was down,
//!   even if that lasted for days.
//! - **Restarts.** [`DeliveryQueue::progress`] returns the state to store: a position in the feed,
//!   and the retries. Events after that position are read and sent again.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::delivery::Source;
use super::feed_window::FeedWindow;
use super::{
    Delivery, DeliveryId, DeliveryOutcome, EndpointHealth, QueuedEvent, ReceiverResponse, Retry,
};
use crate::address::Address;
use crate::time::Timestamp;

mod choice;
mod failure;

/// Maximum number of retries. All retries are stored together, up to once a second, so their total
/// size must stay far below a megabyte. When the maximum is reached, new events wait.
pub const MAX_RETRIES: usize = 1_000;

/// If there are this many retries, [`DeliveryQueue::resend`] refuses more events. The other half of
/// [`MAX_RETRIES`] is reserved for failed events.
pub const RESEND_LIMIT: usize = MAX_RETRIES / 2;

/// The state of a [`DeliveryQueue`] that survives a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveryProgress<E, C> {
    /// Position in the feed. All earlier events were delivered or given up, or are retries.
    pub cursor: C,
    pub retries: Vec<Retry<E>>,
    pub health: EndpointHealth,
    /// Latest time that the queue knew, to detect a clock that was set back.
    at: Timestamp,
}

/// The events of one endpoint. `E` is an event, `C` a cursor of the feed. If two values of `E` are
/// equal, the queue treats them as the same event.
#[derive(Debug)]
pub struct DeliveryQueue<E, C> {
    feed: FeedWindow<E, C>,
    retries: BTreeMap<u64, Retry<E>>,
    next_retry: u64,
    in_flight: BTreeMap<Source, InFlight>,
    health: EndpointHealth,
    /// Earliest time of the next *early* attempt. If the endpoint accepts another event, a retry
    /// gets an early attempt before its wait has ended.
    early_from: Timestamp,
    now: Timestamp,
}

/// A delivery without a response.
#[derive(Debug)]
struct InFlight {
    chat: Option<Address>,
    /// Number of successful deliveries to the endpoint when this delivery began.
    successes: u64,
}

impl<E, C> DeliveryProgress<E, C> {
    /// Creates the progress of a new endpoint, which gets the events after `cursor`.
    pub fn new(cursor: C) -> Self {
        Self {
            cursor,
            retries: Vec::new(),
            health: EndpointHealth::default(),
            at: Timestamp::default(),
        }
    }

    /// Deletes all records of failures. Call this when a disabled endpoint is enabled again.
    pub fn forget_failures(&mut self) {
        self.health = EndpointHealth::default();
        self.retries.iter_mut().for_each(Retry::forget_failures);
    }
}

impl<E: Clone + PartialEq, C: Clone> DeliveryQueue<E, C> {
    /// Continues from stored progress. The next page to add is the one after the stored cursor.
    pub fn restored(progress: DeliveryProgress<E, C>, now: Timestamp) -> Self {
        let mut queue = Self {
            feed: FeedWindow::new(progress.cursor),
            retries: BTreeMap::new(),
            next_retry: 0,
            in_flight: BTreeMap::new(),
            health: progress.health,
            early_from: Timestamp::default(),
            now: progress.at,
        };
        for retry in progress.retries {
            queue.add_retry(retry);
        }
        queue.set_now(now);
        queue
    }

    /// Returns the state to store.
    pub fn progress(&self) -> DeliveryProgress<E, C> {
        DeliveryProgress {
            cursor: self.feed.cursor().clone(),
            retries: self.retries.values().cloned().collect(),
            health: self.health.clone(),
            at: self.now,
        }
    }

    pub const fn health(&self) -> &EndpointHealth {
        &self.health
    }

    /// Returns a position in the feed. All earlier events were delivered or given up, or are
    /// retries.
    pub fn cursor(&self) -> &C {
        self.feed.cursor()
    }

    /// Returns the number of events that will be sent again, because they failed or because a
    /// client requested it.
    pub fn retries(&self) -> usize {
        self.retries.len()
    }

    /// Returns the new events that wait or are in flight, in the order of the feed.
    pub fn new_events(&self) -> impl Iterator<Item = &QueuedEvent<E>> {
        self.feed.iter().map(|(_, queued)| queued)
    }

    /// Returns whether there is room for another page of the feed.
    pub fn wants_page(&self) -> bool {
        self.feed.has_room()
    }

    /// Adds the next page of the feed: up to [`PAGE_SIZE`](super::PAGE_SIZE) events, or none.
    /// `after` is the cursor after this page.
    pub fn push_page(&mut self, mut events: Vec<QueuedEvent<E>>, after: C) {
        // After a restart, the feed repeats events that are retries already.
        events.retain(|event| !self.retries.values().any(|retry| retry.queued == *event));
        self.feed.push_page(events, after);
    }

    /// Schedules an event to be sent again now, as a retry. Returns `false` and changes nothing if
    /// the event is not a retry yet and there are already [`RESEND_LIMIT`] retries.
    pub fn resend(&mut self, event: QueuedEvent<E>, now: Timestamp) -> bool {
        self.set_now(now);
        let mut retries = self.retries.values_mut();
        if let Some(retry) = retries.find(|retry| retry.queued == event) {
            *retry = Retry::new(event, now);
            return true;
        }
        let has_room = self.retries.len() < RESEND_LIMIT;
        if has_room {
            self.add_retry(Retry::new(event, now));
        }
        has_room
    }

    /// Returns the deliveries to start now. `chance` is a random number in 0..1.
    pub fn next(&mut self, now: Timestamp, chance: f64) -> Vec<Delivery<E>> {
        self.set_now(now);
        let mut started = Vec::new();
        if self.health.must_disable(now) || now < self.health.paused_until() {
            return started;
        }
        while let Some(source) = self.choose(now, chance)
            && let Some(QueuedEvent { chat, event }) = self.event(source).cloned()
        {
            let successes = self.health.successes();
            self.in_flight.insert(source, InFlight { chat, successes });
            let id = DeliveryId(source);
            started.push(Delivery { id, event });
        }
        started
    }

    /// Returns when to call [`Self::next`] again, unless a page, a resend or a response comes
    /// earlier. `None` if only these can start a delivery.
    pub fn next_wake(&self) -> Option<Timestamp> {
        if self.health.must_disable(self.now) {
            return None;
        }
        let start = self.now.max(self.health.paused_until());
        if self.choose(start, 0.0).is_some() {
            return Some(start);
        }
        let times = self.retries.values().map(|retry| self.due_at(retry));
        times.filter(|at| *at > start).min()
    }

    /// Returns the earliest time of the next attempt to deliver an event that failed.
    pub fn next_attempt(&self, event: &E) -> Timestamp {
        let start = self.now.max(self.health.paused_until());
        let mut retries = self.retries.values();
        match retries.find(|retry| retry.queued.event == *event) {
            Some(retry) if !self.health.is_outage() => start.max(self.due_at(retry)),
            // During an outage, any retry can be the next probe, whatever its own wait is. If the
            // event has no retry, there was no room for one when it failed. It then stayed in the
            // feed, from which it can be sent at any time.
            Some(_) | None => start,
        }
    }

    /// Ends a delivery. Returns `None` if it was not in flight. `chance` is a random number in
    /// 0..1.
    pub fn finish(
        &mut self,
        id: DeliveryId,
        response: ReceiverResponse,
        now: Timestamp,
        chance: f64,
    ) -> Option<DeliveryOutcome> {
        self.set_now(now);
        let InFlight { successes, .. } = self.in_flight.remove(&id.0)?;
        match response {
            ReceiverResponse::Delivered => {
                if self.health.is_outage() {
                    let retries = self.retries.values_mut();
                    retries.for_each(|retry| retry.on_outage_end(now));
                }
                self.health.on_success();
                self.take(id.0).map(|_| DeliveryOutcome::Delivered)
            }
            ReceiverResponse::Failed { retry_after } => {
                self.fail(id.0, successes, retry_after, chance)
            }
            ReceiverResponse::Gone => {
                self.health.on_gone();
                Some(DeliveryOutcome::Gone)
            }
        }
    }
}

impl<E, C> DeliveryQueue<E, C> {
    /// Removes an event from the feed or from the retries.
    fn take(&mut self, source: Source) -> Option<Retry<E>> {
        match source {
            Source::Feed(number) => {
                let event = self.feed.remove(number)?;
                Some(Retry::new(event, self.now))
            }
            Source::Retry(number) => self.retries.remove(&number),
        }
    }

    fn add_retry(&mut self, retry: Retry<E>) {
        self.retries.insert(self.next_retry, retry);
        self.next_retry += 1;
    }

    /// Sets the current time. If the clock was set back, all planned times move back with it, so
    /// that every wait keeps its length.
    fn set_now(&mut self, now: Timestamp) {
        let back = self.now.since(now);
        if !back.is_zero() {
            self.health.on_clock_set_back(back, now);
            self.early_from = self.early_from - back;
            let retries = self.retries.values_mut();
            retries.for_each(|retry| retry.on_clock_set_back(back));
        }
        self.now = now;
    }
}
