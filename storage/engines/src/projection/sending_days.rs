//! When the messages that a queue got on one day have left.
//!
//! Most leave on that day, so only the others are counted here. Ranges of ids let a list begin at
//! the messages of a day. All this has a row beside the counts, which version 0.3 neither reads nor
//! updates: what it has sent keeps the day of its creation.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::time::Day;
use zajil_storage::{DayFilter, Result, StatusCounts};

use super::key;
use super::list::ID_SLACK;
use super::queue_head::DayCounts;
use crate::codec::read_message;
use crate::codec::varint::{self, Reader};

const VERSION: u8 = 1;

const FAILED: usize = Status::Failed as usize;

/// A day, and a second for the rounding of the times in ids.
const DAY_OF_IDS: Duration = Duration::from_secs(86_401);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SendingDays {
    /// Rows of a batch that have left. The counts have more if version 0.3 has sent some.
    departed: u64,
    /// No row of a batch above this id has left on the day of its creation.
    last_on_time: Option<MessageId>,
    /// The highest id that has the time of a later day, as after a wrong clock.
    pub(super) last_ahead: Option<MessageId>,
    later: BTreeMap<Day, LaterDay>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct LaterDay {
    counts: StatusCounts,
    /// The `failed` messages that were left out on purpose.
    skipped: u64,
    first: MessageId,
    last: MessageId,
}

/// The status of a message, and the day on which it left if that is after its creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DatedStatus {
    status: Status,
    is_skipped: bool,
    later: Option<Day>,
}

/// Changes of [`SendingDays`]. Messages that leave on the day of their creation allocate nothing.
#[derive(Debug, Default)]
pub(super) struct Departures {
    departed: u64,
    last_on_time: Option<MessageId>,
    later: Vec<(MessageId, DatedStatus, DatedStatus)>,
}

impl DatedStatus {
    pub(super) fn of(state: &MessageState, created: Day) -> Self {
        Self {
            status: state.status,
            is_skipped: state.is_skipped(),
            later: state
                .left_at()
                .map(|at| at.day())
                .filter(|day| *day > created),
        }
    }
}

impl Departures {
    pub(super) fn note(&mut self, id: MessageId, old: DatedStatus, new: DatedStatus) {
        if old == new || !new.status.has_left() {
            return;
        }
        self.departed += u64::from(!old.status.has_left());
        if new.later.is_none() {
            self.last_on_time = self.last_on_time.max(Some(id));
        }
        if old.later.or(new.later).is_some() {
            self.later.push((id, old, new));
        }
    }

    pub(super) const fn has_later(&self) -> bool {
        !self.later.is_empty()
    }
}

impl SendingDays {
    /// Single messages that leave on their day change nothing, so they cost no further write.
    pub(super) fn add(&mut self, changes: &Departures, is_batch: bool) {
        if is_batch {
            self.departed += changes.departed;
            self.last_on_time = self.last_on_time.max(changes.last_on_time);
        }
        for &(id, old, new) in &changes.later {
            if let Some(later) = old.later.and_then(|day| self.later.get_mut(&day)) {
                let count = &mut later.counts[old.status as usize];
                *count = count.saturating_sub(1);
                later.skipped = later.skipped.saturating_sub(old.is_skipped.into());
            }
            if let Some(day) = new.later {
                let later = self.later.entry(day).or_insert(LaterDay {
                    counts: [0; Status::COUNT],
                    skipped: 0,
                    first: id,
                    last: id,
                });
                later.counts[new.status as usize] += 1;
                later.skipped += u64::from(new.is_skipped);
                (later.first, later.last) = (later.first.min(id), later.last.max(id));
            }
        }
    }

    pub(super) fn day_of(&self, id: MessageId, state: &MessageState, created: Day) -> Day {
        let is_counted = |day: &Day| self.later_ids(*day).is_some_and(|ids| ids.contains(&id));
        DatedStatus::of(state, created)
            .later
            .filter(is_counted)
            .unwrap_or(created)
    }

    /// `None` if there is nothing to store.
    pub(super) fn encode(&self) -> Option<Vec<u8>> {
        if *self == Self::default() {
            return None;
        }
        let mut out = vec![VERSION];
        varint::put(&mut out, self.departed);
        for id in [self.last_on_time, self.last_ahead] {
            varint::put(&mut out, id.map_or(0, MessageId::get));
        }
        for (day, later) in &self.later {
            // The skips are an extra entry before that of their day. Version 0.5 keeps only the
            // last entry of a day, so it reads the same counts.
            let mut skips = StatusCounts::default();
            skips[FAILED] = later.skipped;
            let skips = (later.skipped > 0).then_some(skips);
            for counts in skips.into_iter().chain([later.counts]) {
                varint::put_signed(&mut out, day.0.into());
                for number in counts
                    .into_iter()
                    .chain([later.first.get(), later.last.get()])
                {
                    varint::put(&mut out, number);
                }
            }
        }
        Some(out)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self> {
        let mut reader = Reader::versioned("days of sending", VERSION, bytes)?;
        let mut days = Self {
            departed: reader.number()?,
            last_on_time: Some(read_message(&mut reader)?).filter(|id| id.get() != 0),
            last_ahead: Some(read_message(&mut reader)?).filter(|id| id.get() != 0),
            later: BTreeMap::new(),
        };
        while !reader.is_empty() {
            let (day, mut counts) = (Day(reader.signed()? as i32), StatusCounts::default());
            for count in &mut counts {
                *count = reader.number()?;
            }
            let (first, last) = (read_message(&mut reader)?, read_message(&mut reader)?);
            let skipped = days.later.get(&day).map_or(0, |skips| skips.counts[FAILED]);
            days.later.insert(
                day,
                LaterDay {
                    counts,
                    skipped,
                    first,
                    last,
                },
            );
        }
        Ok(days)
    }

    fn later_ids(&self, day: Day) -> Option<RangeInclusive<MessageId>> {
        self.later.get(&day).map(|later| later.first..=later.last)
    }
}

impl DayCounts {
    /// Divides the counts and the skips among the days of sending. The parts always add up.
    pub(super) fn by_sending(&self, created: Day, mut visit: impl FnMut(Day, &StatusCounts, u64)) {
        let (mut rest, mut skips) = (self.counts, self.failures.skipped());
        for (day, later) in &self.sending.later {
            let mut counts = later.counts;
            for (count, rest) in counts.iter_mut().zip(&mut rest) {
                *count = (*count).min(*rest);
                *rest -= *count;
            }
            // Version 0.5 has not dated its skips, so a day also gets those that fit into no other.
            let at_least = skips.saturating_sub(rest[FAILED]);
            let skipped = later.skipped.clamp(at_least, skips).min(counts[FAILED]);
            skips -= skipped;
            visit(*day, &counts, skipped);
        }
        visit(created, &rest, skips);
    }

    /// Returns the ids among which its matches are, or `None` if it has none.
    pub(super) fn matching_ids(
        &self,
        created: Day,
        filter: &DayFilter,
    ) -> Option<RangeInclusive<MessageId>> {
        let (sending, results, mut count) = (&self.sending, filter.results.as_ref(), 0);
        self.by_sending(created, |day, counts, skipped| {
            if day == filter.day {
                count = filter.count(counts, skipped);
            }
        });
        if count == 0
            || results.is_some_and(|wanted| wanted.iter().all(|one| self.results.of(*one) == 0))
            || filter
                .failure
                .is_some_and(|failure| self.failures.of(failure) == 0)
        {
            return None;
        }
        if filter.day != created {
            return sending.later_ids(filter.day);
        }
        let left = Status::ALL.into_iter().filter(|status| status.has_left());
        let departed: u64 = left.map(|status| self.counts[status as usize]).sum();
        let skips_unsent =
            departed == sending.departed && filter.statuses.iter().all(|status| status.has_left());
        let last = sending
            .last_on_time
            .filter(|_| skips_unsent)
            .or(sending.last_ahead);
        let end = key::first_id_at(created.start() + DAY_OF_IDS);
        Some(key::first_id_at(created.start() - ID_SLACK)..=last.unwrap_or(end))
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::message::lifecycle::MessageEvent;
    use zajil_model::message::refusal::Failure;
    use zajil_model::reports::failure_counts::FailureCount;

    use super::super::testing::{START, chunk};
    use super::*;

    /// Of 100 rows, the first two have left on their day, and the third on the next.
    fn three_sent() -> (DayCounts, [MessageId; 3]) {
        let ids = [0, 1, 2].map(|row| chunk(START, 0).id(row));
        let (mut of_day, mut changes) = (DayCounts::default(), Departures::default());
        for (id, at) in ids.into_iter().zip([START, START, START + DAY_OF_IDS]) {
            let mut state = MessageState::default();
            let old = DatedStatus::of(&state, START.day());
            state.apply(MessageEvent::Acked, at);
            changes.note(id, old, DatedStatus::of(&state, START.day()));
        }
        of_day.sending.add(&changes, true);
        of_day.counts[Status::Pending as usize] = 100;
        of_day.shift(Status::Pending, Status::Sent, 3);
        (of_day, ids)
    }

    fn last_listed(of_day: &DayCounts, days_later: i32) -> Option<MessageId> {
        let filter = DayFilter {
            day: Day(START.day().0 + days_later),
            statuses: vec![Status::Sent, Status::Read],
            ..DayFilter::default()
        };
        Some(*of_day.matching_ids(START.day(), &filter)?.end())
    }

    #[test]
    fn skips_keep_their_day_when_they_are_stored() {
        let (mut of_day, [example, ..]) = three_sent();
        let mut changes = Departures::default();
        for (failure, at) in [
            (Failure::POISON, START),
            (Failure::CAPPED, START + DAY_OF_IDS),
        ] {
            let mut state = MessageState::default();
            let old = DatedStatus::of(&state, START.day());
            state.apply(MessageEvent::Failed(failure), at);
            changes.note(example, old, DatedStatus::of(&state, START.day()));
            of_day.shift(Status::Pending, Status::Failed, 1);
            of_day.failures.add(FailureCount {
                failure,
                count: 1,
                example,
            });
        }
        of_day.sending.add(&changes, true);

        of_day.sending = SendingDays::decode(&of_day.sending.encode().unwrap()).unwrap();

        let mut days = Vec::new();
        of_day.by_sending(START.day(), |day, counts, skipped| {
            days.push((day.0 - START.day().0, counts[FAILED], skipped));
        });
        assert_eq!(days, [(1, 1, 1), (0, 1, 0)]);
    }

    #[test]
    fn list_of_a_day_begins_at_its_last_sent_row() {
        let (of_day, ids) = three_sent();
        let last = [0, 1, 2].map(|day| last_listed(&of_day, day));
        assert_eq!(last, [Some(ids[1]), Some(ids[2]), None]);
    }

    #[test]
    fn rows_of_an_earlier_version_are_listed_and_counted_once() {
        let (mut of_day, ids) = three_sent();
        of_day.shift(Status::Sent, Status::Read, 3);
        of_day.shift(Status::Pending, Status::Read, 5);

        let mut sum = 0;
        of_day.by_sending(START.day(), |_, counts, _| {
            sum += counts.iter().sum::<u64>()
        });

        assert_eq!(sum, 100);
        assert!(last_listed(&of_day, 0) > Some(ids[0].plus(99)));
    }
}
