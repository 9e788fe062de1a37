//! Simulated environment of webhook deliveries: an event feed, a receiver with outages, and a
//! sender that crashes.

use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::time::Timestamp;
use zajil_model::webhook::{
    Delivery, DeliveryId, DeliveryOutcome, DeliveryProgress, DeliveryQueue, MAX_IN_FLIGHT,
    MAX_NEW_EVENTS, MAX_RETRIES, PAGE_SIZE, QueuedEvent, ReceiverResponse,
};

/// One hour in milliseconds. All times in this file are in milliseconds.
pub(crate) const HOUR: u64 = 3_600_000;
pub(crate) const DAY: u64 = 24 * HOUR;

/// Interval at which the sender stores its progress.
const STORE_INTERVAL: u64 = 1_000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct FeedEvent {
    pub(crate) at: u64,
    pub(crate) chat: Option<u64>,
    pub(crate) always_fails: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Problem {
    Refuses,
    Hangs,
    Throttles,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Outage {
    pub(crate) from: u64,
    pub(crate) until: u64,
    pub(crate) problem: Problem,
}

#[derive(Debug)]
struct InFlight {
    id: DeliveryId,
    event: usize,
    response: ReceiverResponse,
    ends_at: u64,
}

/// Feed, sender and receiver. Events and cursors are positions in the feed.
#[derive(Debug)]
pub(crate) struct World {
    pub(crate) feed: Vec<FeedEvent>,
    pub(crate) outages: Vec<Outage>,
    pub(crate) crashes: BTreeSet<u64>,
    /// Events that the receiver accepted, in the order of arrival.
    pub(crate) delivered: Vec<usize>,
    /// Events that are no longer retried, with the time of their last failure.
    pub(crate) given_up: Vec<(usize, u64)>,
    is_done: Vec<bool>,
    queue: DeliveryQueue<usize, usize>,
    read: usize,
    in_flight: Vec<InFlight>,
    stored: DeliveryProgress<usize, usize>,
    stored_at: u64,
    now: u64,
    random: u64,
}

pub(crate) fn at(millis: u64) -> Timestamp {
    Timestamp::from_seconds(1_800_000_000) + Duration::from_millis(millis)
}

/// Converts a time to milliseconds. Rounds up, so that a wait has ended at the returned time.
pub(crate) fn millis(time: Timestamp) -> u64 {
    time.since(at(0)).as_micros().div_ceil(1_000) as u64
}

pub(crate) fn queued(event: usize, chat: Option<u64>) -> QueuedEvent<usize> {
    let number = chat.map(|chat| format!("+9665{chat:08}"));
    QueuedEvent {
        chat: number.map(|text| Address::parse(&text).expect("a number of twelve digits")),
        event,
    }
}

impl World {
    pub(crate) fn new(mut feed: Vec<FeedEvent>, seed: u64) -> Self {
        feed.sort_by_key(|event| event.at);
        let start = DeliveryProgress::new(0);
        Self {
            is_done: vec![false; feed.len()],
            feed,
            outages: Vec::new(),
            crashes: BTreeSet::new(),
            delivered: Vec::new(),
            given_up: Vec::new(),
            queue: DeliveryQueue::restored(start.clone(), at(0)),
            read: 0,
            in_flight: Vec::new(),
            stored: start,
            stored_at: 0,
            now: 0,
            random: seed,
        }
    }

    pub(crate) fn run(&mut self, until: u64) {
        while self.now <= until {
            self.read_feed();
            self.start_deliveries();
            self.check();
            let Some(next) = self.next_time() else {
                return;
            };
            self.now = self.now.max(next);
            if self.crashes.first().is_some_and(|crash| *crash <= self.now) {
                self.crash();
            }
            self.finish_deliveries();
        }
    }

    /// Returns the events that were neither delivered nor given up.
    pub(crate) fn missing(&self) -> Vec<usize> {
        let events = 0..self.feed.len();
        events.filter(|event| !self.is_done[*event]).collect()
    }

    fn read_feed(&mut self) {
        while self.queue.wants_page() {
            let (first, now) = (self.read, self.now);
            let page = self.feed[first..].iter().take(PAGE_SIZE);
            let events: Vec<_> = (first..)
                .zip(page.take_while(|event| event.at <= now))
                .map(|(index, event)| queued(index, event.chat))
                .collect();
            if events.is_empty() {
                return;
            }
            self.read += events.len();
            self.queue.push_page(events, self.read);
        }
    }

    fn start_deliveries(&mut self) {
        let chance = self.chance();
        for Delivery { id, event } in self.queue.next(at(self.now), chance) {
            let (response, duration) = self.answer(event);
            self.in_flight.push(InFlight {
                id,
                event,
                response,
                ends_at: self.now + duration,
            });
        }
    }

    /// Returns the response of the receiver to an event, and the time until it arrives.
    fn answer(&mut self, event: usize) -> (ReceiverResponse, u64) {
        let failed = |retry_after| (ReceiverResponse::Failed { retry_after }, 10);
        let now = self.now;
        let mut outages = self.outages.iter();
        let outage = outages.find(|outage| (outage.from..outage.until).contains(&now));
        match outage.map(|outage| outage.problem) {
            Some(Problem::Refuses) => failed(None),
            Some(Problem::Hangs) => (ReceiverResponse::Failed { retry_after: None }, 30_000),
            Some(Problem::Throttles) => failed(Some(Duration::from_secs(60))),
            None if self.feed[event].always_fails => failed(None),
            None => (
                ReceiverResponse::Delivered,
                50 + (self.chance() * 200.0) as u64,
            ),
        }
    }

    fn finish_deliveries(&mut self) {
        let now = self.now;
        let in_flight = mem::take(&mut self.in_flight).into_iter();
        let (ended, others): (Vec<_>, Vec<_>) = in_flight.partition(|it| it.ends_at <= now);
        self.in_flight = others;
        for InFlight {
            id,
            event,
            response,
            ..
        } in ended
        {
            let chance = self.chance();
            let outcome = self.queue.finish(id, response, at(now), chance);
            match outcome.expect("the delivery was in flight") {
                DeliveryOutcome::Delivered => self.delivered.push(event),
                DeliveryOutcome::GivenUp => self.given_up.push((event, now)),
                DeliveryOutcome::RetryAt(_) | DeliveryOutcome::Gone => continue,
            }
            self.is_done[event] = true;
        }
    }

    /// Restarts the sender with the progress that it stored last.
    fn crash(&mut self) {
        self.crashes.pop_first();
        self.in_flight.clear();
        self.read = self.stored.cursor;
        self.queue = DeliveryQueue::restored(self.stored.clone(), at(self.now));
    }

    /// Returns the time of the next event, response or crash.
    fn next_time(&self) -> Option<u64> {
        let answers = self.in_flight.iter().map(|delivery| delivery.ends_at);
        let wake = self.queue.next_wake().map(millis);
        let new_event = self.feed.get(self.read).map(|event| event.at);
        let new_event = new_event.filter(|_| self.queue.wants_page());
        let crash = self.crashes.first().copied();
        answers.chain(wake).chain(new_event).chain(crash).min()
    }

    /// Checks the limits of the queue, and that every event before the cursor is done or waits for
    /// a retry. Stores the progress if it is time.
    fn check(&mut self) {
        let progress = self.queue.progress();
        let retries: BTreeSet<_> = progress.retries.iter().map(|it| it.queued.event).collect();
        let is_open = |event: &usize| !self.is_done[*event] && !retries.contains(event);
        assert_eq!((0..progress.cursor).find(is_open), None, "lost");
        assert!((progress.cursor..self.read).filter(is_open).count() <= MAX_NEW_EVENTS);
        assert!(progress.retries.len() <= MAX_RETRIES);
        assert!(self.in_flight.len() <= MAX_IN_FLIGHT);

        let chats = self
            .in_flight
            .iter()
            .filter_map(|it| self.feed[it.event].chat);
        let distinct: BTreeSet<_> = chats.clone().collect();
        assert_eq!(distinct.len(), chats.count(), "one delivery for each chat");

        if self.now >= self.stored_at + STORE_INTERVAL {
            (self.stored, self.stored_at) = (progress, self.now);
        }
    }

    /// Returns a random number in 0..1.
    fn chance(&mut self) -> f64 {
        let next = self.random.wrapping_mul(6_364_136_223_846_793_005);
        self.random = next.wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 11) as f64 / (1_u64 << 53) as f64
    }
}
