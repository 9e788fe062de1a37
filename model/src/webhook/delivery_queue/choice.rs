//! Chooses the next event for a webhook endpoint: a due retry, a new event, or a probe during an
//! outage.

use rustc_hash::FxHashSet;

use super::{DeliveryQueue, InFlight, MAX_RETRIES};
use crate::address::Address;
use crate::time::Timestamp;
use crate::webhook::delivery::Source;
use crate::webhook::{MAX_FAILURES_IF_FULL, QueuedEvent, Retry};

impl<E, C> DeliveryQueue<E, C> {
    /// Returns the event to send next, if one may be sent at this time. Does not check whether the
    /// endpoint is paused.
    pub(super) fn choose(&self, now: Timestamp, chance: f64) -> Option<Source> {
        if self.health.is_outage() {
            let may_probe = self.in_flight.is_empty();
            return may_probe.then(|| self.probe(chance)).flatten();
        }
        if self.in_flight.len() >= self.health.max_in_flight() {
            return None;
        }
        self.due_retry(now).or_else(|| self.new_event(now))
    }

    pub(super) fn event(&self, source: Source) -> Option<&QueuedEvent<E>> {
        match source {
            Source::Feed(number) => self.feed.get(number),
            Source::Retry(number) => self.retries.get(&number).map(|retry| &retry.queued),
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.retries.len() >= MAX_RETRIES
    }

    /// Returns the earliest time of the next attempt, without regard to pauses and outages.
    pub(super) fn due_at(&self, retry: &Retry<E>) -> Timestamp {
        retry.due_at(&self.health, self.early_from)
    }

    /// Returns the due retry that failed first. Retries use at most half of the deliveries in
    /// flight. So new events continue even if every retry ends in a timeout.
    fn due_retry(&self, now: Timestamp) -> Option<Source> {
        let in_flight = self.in_flight.keys();
        let retries = in_flight.filter(|source| matches!(source, Source::Retry(_)));
        if retries.count() >= self.health.max_in_flight() / 2 {
            return None;
        }
        let free = self.retries.iter().filter(|(number, retry)| {
            self.is_due(retry, now) && self.is_free(Source::Retry(**number), &retry.queued)
        });
        let (number, _) = free.min_by_key(|(_, retry)| retry.rank())?;
        Some(Source::Retry(*number))
    }

    /// Returns whether a retry is due. If there is no room for more retries, a retry with at least
    /// [`MAX_FAILURES_IF_FULL`] failures gets its last attempt now, so that new events can
    /// continue.
    fn is_due(&self, retry: &Retry<E>, now: Timestamp) -> bool {
        let is_last = retry.failures >= MAX_FAILURES_IF_FULL && retry.is_suspect(&self.health);
        self.due_at(retry) <= now || (is_last && self.is_full())
    }

    /// Returns the first new event whose chat has no due retry and no delivery in flight.
    fn new_event(&self, now: Timestamp) -> Option<Source> {
        if self.is_full() {
            return None;
        }
        let retries = self.retries.values();
        let due = retries.filter(|retry| self.due_at(retry) <= now);
        let chats: FxHashSet<&Address> = due.filter_map(|it| it.queued.chat.as_ref()).collect();
        let mut events = self.feed.iter();
        let first = events.find(|(number, event)| {
            let has_retry = event.chat.as_ref().is_some_and(|chat| chats.contains(chat));
            !has_retry && self.is_free(Source::Feed(*number), event)
        });
        first.map(|(number, _)| Source::Feed(number))
    }

    /// Returns true if this event can be sent without breaking the order of its chat: neither the
    /// event itself nor another event of the chat is in flight.
    fn is_free(&self, source: Source, event: &QueuedEvent<E>) -> bool {
        let same_chat = |other: &InFlight| other.chat.is_some() && other.chat == event.chat;
        !self.in_flight.contains_key(&source) && !self.in_flight.values().any(same_chat)
    }

    /// Returns the event that tests whether an outage has ended: alternately a random new event and
    /// a random retry. With a fixed choice, a few events that always fail could hide that all
    /// others succeed.
    fn probe(&self, chance: f64) -> Option<Source> {
        let retry = || {
            let number = self.retries.keys().nth(pick(chance, self.retries.len()));
            number.map(|number| Source::Retry(*number))
        };
        if self.health.failures().is_multiple_of(2) {
            self.random_event(chance).or_else(retry)
        } else {
            retry().or_else(|| self.random_event(chance))
        }
    }

    /// Picks a random new event, and returns the oldest new event of its chat, because the events
    /// of a chat are sent in order.
    fn random_event(&self, chance: f64) -> Option<Source> {
        let (number, picked) = self.feed.iter().nth(pick(chance, self.feed.len()))?;
        let mut events = self.feed.iter();
        let oldest = events.find(|(_, event)| event.chat.is_some() && event.chat == picked.chat);
        Some(Source::Feed(oldest.map_or(number, |(oldest, _)| oldest)))
    }
}

/// Returns a random index below `count`, or 0 if `count` is 0.
fn pick(chance: f64, count: usize) -> usize {
    let index = (chance.clamp(0.0, 1.0) * count as f64) as usize;
    index.min(count.saturating_sub(1))
}
