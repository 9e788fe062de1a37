//! The retries that a webhook endpoint has in memory, sorted by when they are sent.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::chats::Chats;
use super::{FeedItem, FeedPart, QueuedEvent, Retry};
use crate::time::Timestamp;

/// Each retry is waiting, due, or in flight. [`Chats`] is told which are due.
#[derive(Debug)]
pub(super) struct Retries<E> {
    /// By number, in the order in which they were added.
    all: BTreeMap<u64, Retry<E>>,
    next_number: u64,
    /// By the time of the next regular attempt.
    waiting: BTreeSet<(Timestamp, u64)>,
    /// The waiting ones that may get an early attempt, by its earliest time.
    early: BTreeSet<(Timestamp, u64)>,
    /// By urgency and rank.
    due: BTreeSet<(FeedPart, Timestamp, u64)>,
}

impl<E: FeedItem> Retries<E> {
    pub(super) const fn new() -> Self {
        Self {
            all: BTreeMap::new(),
            next_number: 0,
            waiting: BTreeSet::new(),
            early: BTreeSet::new(),
            due: BTreeSet::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn due_count(&self) -> usize {
        self.due.len()
    }

    /// Returns the number of retries that are not in flight.
    pub(super) fn idle_count(&self) -> usize {
        self.waiting.len() + self.due.len()
    }

    pub(super) fn get(&self, number: u64) -> Option<&Retry<E>> {
        self.all.get(&number)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, &Retry<E>)> {
        self.all.iter().map(|(number, retry)| (*number, retry))
    }

    /// Returns the due retries, the next one first.
    pub(super) fn due(&self) -> impl Iterator<Item = (u64, &Retry<E>)> {
        self.due.iter().map(|(.., number)| self.numbered(*number))
    }

    /// Returns the waiting retries whose own wait for an early attempt has ended.
    pub(super) fn early(&self, now: Timestamp) -> impl Iterator<Item = (u64, &Retry<E>)> {
        let early = self.early.range(..=(now, u64::MAX));
        early.map(|(_, number)| self.numbered(*number))
    }

    /// Returns whether an event is among the first `count` retries that were added.
    pub(super) fn is_among_first(&self, count: usize, event: &QueuedEvent<E>) -> bool {
        let mut first = self.all.range(..count as u64);
        first.any(|(_, retry)| retry.queued == *event)
    }

    /// Adds a retry. It waits until the next call of [`Self::advance`].
    pub(super) fn add(&mut self, retry: Retry<E>) {
        let number = self.next_number;
        self.next_number += 1;
        self.all.insert(number, retry);
        self.schedule(number);
    }

    pub(super) fn remove(&mut self, number: u64, chats: &mut Chats) -> Option<Retry<E>> {
        self.unschedule(number, chats);
        self.all.remove(&number)
    }

    /// Changes the retries that `select` names, and returns their number. They wait until the next
    /// call of [`Self::advance`].
    pub(super) fn change(
        &mut self,
        chats: &mut Chats,
        select: impl Fn(&Retry<E>) -> bool,
        change: impl Fn(&mut Retry<E>),
    ) -> usize {
        let selected = self.iter().filter(|(_, retry)| select(retry));
        let numbers: Vec<u64> = selected.map(|(number, _)| number).collect();
        for number in &numbers {
            let is_in_flight = !self.unschedule(*number, chats);
            self.all.entry(*number).and_modify(&change);
            if !is_in_flight {
                self.schedule(*number);
            }
        }
        numbers.len()
    }

    /// Makes the retries due whose wait has ended.
    pub(super) fn advance(&mut self, now: Timestamp, chats: &mut Chats) {
        while let Some(&(at, number)) = self.waiting.first()
            && at <= now
        {
            self.unschedule(number, chats);
            let retry = &self.all[&number];
            let part = retry.queued.event.part();
            self.due.insert((part, retry.rank(), number));
            chats.add_due(retry.queued.chat.as_ref(), part);
        }
    }

    /// Ends the wait of a retry, but keeps it. Returns `false` if it was in flight.
    pub(super) fn unschedule(&mut self, number: u64, chats: &mut Chats) -> bool {
        let Some(retry) = self.all.get(&number) else {
            return false;
        };
        let part = retry.queued.event.part();
        if self.due.remove(&(part, retry.rank(), number)) {
            chats.remove_due(retry.queued.chat.as_ref(), part);
            return true;
        }
        if let Some(at) = retry.early_at() {
            self.early.remove(&(at, number));
        }
        self.waiting.remove(&(retry.next_at, number))
    }

    /// Removes all but `max_waiting` waiting and `max_due` due retries, and returns them in the
    /// order in which they were added. Statuses and the newest retries are removed first.
    pub(super) fn remove_excess(
        &mut self,
        (max_waiting, max_due): (usize, usize),
        chats: &mut Chats,
    ) -> Vec<Retry<E>> {
        let waiting = self.waiting.iter().map(|(_, number)| *number);
        let due = self.due.iter().map(|(.., number)| *number);
        let mut numbers = self.excess(waiting, max_waiting);
        numbers.extend(self.excess(due, max_due));
        numbers.sort_unstable();
        let remove = |number| self.remove(number, chats);
        numbers.into_iter().filter_map(remove).collect()
    }

    fn excess(&self, numbers: impl ExactSizeIterator<Item = u64>, max: usize) -> Vec<u64> {
        let count = numbers.len().saturating_sub(max);
        if count == 0 {
            return Vec::new();
        }
        let rank = |number| Reverse((self.all[&number].queued.event.part(), number));
        let mut ranks = Vec::from_iter(numbers.map(rank));
        ranks.select_nth_unstable(count - 1);
        Vec::from_iter(ranks[..count].iter().map(|Reverse((_, number))| *number))
    }

    fn schedule(&mut self, number: u64) {
        let retry = &self.all[&number];
        self.waiting.insert((retry.next_at, number));
        self.early.extend(retry.early_at().map(|at| (at, number)));
    }

    fn numbered(&self, number: u64) -> (u64, &Retry<E>) {
        (number, &self.all[&number])
    }
}
