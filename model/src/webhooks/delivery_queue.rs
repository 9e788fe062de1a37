//! Delivery queue of a webhook endpoint: decides which events are sent next, and when.
//!
//! - **Order.** The events of a chat are sent one after the other, in the order in which they were
//!   read. Chats with replies or opt-outs come before those with nothing but statuses.
//! - **Failures.** A failed event becomes a retry. While it waits, later events are sent. As soon
//!   as one of them succeeds, the retries follow. Retries beyond a limit are parked in the store.
//! - **Outages.** While nothing succeeds, single deliveries probe the endpoint. A failure then does
//!   not count for its event. So no event is given up because the receiver was down, even if that
//!   lasted for days. A receiver that runs and refuses still gets each new event once, because it
//!   may accept the next one.
//! - **Restarts.** [`DeliveryQueue::progress`] returns the state to store: a position in the feed,
//!   and the retries. Events after that position are read and sent again.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::chats::{Chats, Place};
use super::concurrency::Concurrency;
use super::feed_window::FeedWindow;
use super::retry_queue::Retries;
use super::{
    DeliveryId, EndpointHealth, FeedItem, FeedPart, FeedPosition, Parking, QueuedEvent, Retry,
};
use crate::time::Timestamp;

mod choice;
mod finish;
mod parked;
mod start;

/// Number of retries in memory at which new statuses wait. Parking keeps the number far lower,
/// unless the store is slow or cannot park yet. These retries are stored together, so they must
/// stay below a megabyte.
pub const MAX_RETRIES: usize = 4_000;

/// Maximum number of events in a post. 100 statuses have about 50 kB, and Express accepts 100 kB.
pub const MAX_EVENTS_PER_POST: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliveryLimits {
    /// Maximum number of concurrent posts, at least 3.
    pub in_flight: usize,
    /// At least 1.
    pub events_per_post: usize,
}

/// The state of a [`DeliveryQueue`] that survives a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveryProgress<E, C> {
    /// Position in the feed. All earlier events were delivered or given up, or are retries.
    pub cursor: C,
    /// The retries that are not parked.
    pub retries: Vec<Retry<E>>,
    #[serde(default)]
    pub parking: Parking,
    pub health: EndpointHealth,
    /// Latest time that the queue knew, to detect a clock that was set back.
    pub at: Timestamp,
}

/// The events of one endpoint. `E` is an event, `C` a cursor of the feed.
#[derive(Debug)]
pub struct DeliveryQueue<E, C> {
    /// New events of each part of the feed.
    windows: [FeedWindow<E, C>; 2],
    retries: Retries<E>,
    /// Number of retries at the start.
    restored: usize,
    parking: Parking,
    chats: Chats,
    in_flight: BTreeMap<DeliveryId, InFlight>,
    /// Number of posts in flight with retries.
    retries_in_flight: usize,
    /// Number of posts in flight with the urgency [`FeedPart::Others`].
    urgent_in_flight: usize,
    next_delivery: u64,
    concurrency: Concurrency,
    events_per_post: usize,
    health: EndpointHealth,
    /// Earliest time of the next *early* attempt. If the endpoint accepts another event, a retry
    /// gets an early attempt before its wait has ended.
    early_from: Timestamp,
    now: Timestamp,
}

/// Location of an event in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    Feed(Place),
    Retry(u64),
}

/// A delivery without a response.
#[derive(Debug)]
struct InFlight {
    sources: Vec<Source>,
    is_new: bool,
    urgency: FeedPart,
    /// Number of successful deliveries to the endpoint when this delivery began.
    successes: u64,
    /// Round of [`Concurrency`] in which it began.
    round: u64,
}

impl<E, C> DeliveryProgress<E, C> {
    /// Creates the progress of a new endpoint, which gets the events after `cursor`.
    pub fn new(cursor: C) -> Self {
        Self {
            cursor,
            retries: Vec::new(),
            parking: Parking::default(),
            health: EndpointHealth::default(),
            at: Timestamp::default(),
        }
    }

    /// Returns the number of events that will be sent again, because they failed or because a
    /// client requested it.
    pub fn retry_count(&self) -> usize {
        self.retries.len() + self.parking.count()
    }

    /// Deletes all records of failures. Call this when a disabled endpoint is enabled again.
    pub fn forget_failures(&mut self) {
        self.health = EndpointHealth::default();
        self.retries.iter_mut().for_each(Retry::forget_failures);
    }
}

impl<E: FeedItem, C: FeedPosition> DeliveryQueue<E, C> {
    /// Continues from stored progress. The next page to add is the one after the stored cursor.
    pub fn restored(
        progress: DeliveryProgress<E, C>,
        limits: DeliveryLimits,
        now: Timestamp,
    ) -> Self {
        let mut queue = Self {
            windows: FeedPart::ALL.map(|_| FeedWindow::new(progress.cursor.clone())),
            retries: Retries::new(),
            restored: progress.retries.len(),
            parking: progress.parking,
            chats: Chats::default(),
            in_flight: BTreeMap::new(),
            retries_in_flight: 0,
            urgent_in_flight: 0,
            next_delivery: 0,
            // One post is reserved for urgent events.
            concurrency: Concurrency::new(limits.in_flight.saturating_sub(1)),
            events_per_post: limits.events_per_post,
            health: progress.health,
            early_from: Timestamp::default(),
            now: progress.at,
        };
        for retry in progress.retries {
            queue.retries.add(retry);
        }
        queue.set_now(now);
        queue
    }

    /// Returns the state to store.
    pub fn progress(&self) -> DeliveryProgress<E, C> {
        let retries = self.retries.iter().map(|(_, retry)| retry.clone());
        DeliveryProgress {
            cursor: self.cursor(),
            retries: retries.collect(),
            parking: self.parking.clone(),
            health: self.health.clone(),
            at: self.now,
        }
    }

    pub const fn health(&self) -> &EndpointHealth {
        &self.health
    }

    /// Returns how many posts may be in flight now, beside one for urgent events.
    pub const fn concurrency(&self) -> usize {
        self.concurrency.limit()
    }

    /// Returns a position in the feed. All earlier events were delivered or given up, or are
    /// retries.
    pub fn cursor(&self) -> C {
        let [others, statuses] = &self.windows;
        others.cursor().with_statuses_of(statuses.cursor())
    }

    /// Like [`DeliveryProgress::retry_count`].
    pub fn retry_count(&self) -> usize {
        self.retries.len() + self.parking.count()
    }

    /// Returns the new events of a part that wait or are in flight, in the order of the feed.
    pub fn new_events(&self, part: FeedPart) -> impl Iterator<Item = &QueuedEvent<E>> {
        let window = &self.windows[part as usize];
        window.iter().map(|(_, queued)| queued)
    }

    /// Returns the size of the next page to read from a part of the feed; 0 if it has to wait.
    pub fn room(&self, part: FeedPart) -> usize {
        self.windows[part as usize].room(self.concurrency.limit() * self.events_per_post)
    }

    /// Adds the next page of these parts of the feed. `after` is the cursor after this page.
    pub fn push_page(&mut self, parts: &[FeedPart], events: Vec<QueuedEvent<E>>, after: &C) {
        for event in events {
            // After a restart, the feed repeats events that are retries already.
            if !self.retries.is_among_first(self.restored, &event) {
                let (part, chat) = (event.event.part(), event.chat.clone());
                let number = self.windows[part as usize].push(event);
                self.chats.push(chat.as_ref(), Place { part, number });
            }
        }
        for part in parts {
            self.windows[*part as usize].end_page(after.clone());
        }
    }

    /// Schedules an event to be sent again now, as a retry. Returns `false` and changes nothing if
    /// the event is not a retry yet and there are already [`MAX_RETRIES`] retries.
    pub fn resend(&mut self, event: QueuedEvent<E>, now: Timestamp) -> bool {
        self.set_now(now);
        let is_same = |retry: &Retry<E>| retry.queued == event;
        let renew = |retry: &mut Retry<E>| *retry = Retry::new(event.clone(), now);
        if self.retries.change(&mut self.chats, is_same, renew) == 0 {
            if self.retries.len() >= MAX_RETRIES {
                return false;
            }
            self.retries.add(Retry::new(event, now));
        }
        self.set_now(now);
        true
    }

    fn event(&self, source: Source) -> Option<&QueuedEvent<E>> {
        match source {
            Source::Feed(place) => self.windows[place.part as usize].get(place.number),
            Source::Retry(number) => self.retries.get(number).map(|retry| &retry.queued),
        }
    }

    /// Sets the current time, and makes retries due. If the clock was set back, all planned times
    /// move back with it, so that every wait keeps its length.
    fn set_now(&mut self, now: Timestamp) {
        let back = self.now.since(now);
        if !back.is_zero() {
            self.health.on_clock_set_back(back, now);
            self.early_from = self.early_from - back;
            self.parking.on_clock_set_back(back);
            let move_back = |retry: &mut Retry<E>| retry.on_clock_set_back(back);
            self.retries.change(&mut self.chats, |_| true, move_back);
        }
        self.now = now;
        self.retries.advance(now, &mut self.chats);
    }
}
