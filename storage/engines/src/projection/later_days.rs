//! The part of a queue's counts of one day that reports show on later days.
//!
//! Most messages are sent and billed on the day of their acceptance, and cost nothing here. What
//! counts on that day is the rest of the counts, so the two calendars always add up to the same.

use std::collections::BTreeMap;

use zajil_model::message::lifecycle::{CountedDays, DaysLater, MessageState, Status};
use zajil_model::reports::results::{MessageResult, MessageResults};
use zajil_model::time::Day;
use zajil_storage::Result;
use zajil_storage::query::Figures;

use super::queue_head::{DayCounts, put_results, read_results};
use crate::codec::outcomes::{put_days_later, read_days_later};
use crate::codec::varint::{self, Reader};

/// Comes before the figures of a day. No failure begins with this byte.
const LATER_DAY: u8 = 254;

/// Stored from format 8 on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LaterDays(BTreeMap<DaysLater, Figures>);

/// What one message adds to the counts, and on which days.
pub(super) struct Share {
    pub(super) days: CountedDays,
    /// `None` for a discarded row.
    pub(super) status: Option<Status>,
    pub(super) is_skipped: bool,
    pub(super) results: MessageResults,
}

impl Share {
    pub(super) fn of(state: &MessageState) -> Self {
        Self {
            days: state.days,
            status: (!state.discarded).then_some(state.status),
            is_skipped: state.is_skipped(),
            results: state.results,
        }
    }

    const fn day_of(&self, result: MessageResult) -> DaysLater {
        if result.is_charge() {
            self.days.billed
        } else {
            self.days.sent
        }
    }
}

impl LaterDays {
    pub(super) fn replace(&mut self, old: &Share, new: &Share) {
        if let Some(status) = old.status
            && let Some(figures) = self.on(old.days.sent)
        {
            let count = &mut figures.counts[status as usize];
            *count = count.saturating_sub(1);
            figures.skipped = figures.skipped.saturating_sub(old.is_skipped.into());
        }
        if let Some(status) = new.status
            && let Some(figures) = self.on(new.days.sent)
        {
            figures.counts[status as usize] += 1;
            figures.skipped += u64::from(new.is_skipped);
        }
        if (old.results, old.days) != (new.results, new.days) {
            self.replace_results(old, new);
        }
    }

    pub(super) fn add_cancelled(&mut self, day: DaysLater, count: u64) {
        if let Some(figures) = self.on(day) {
            figures.counts[Status::Cancelled as usize] += count;
        }
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        for (day, figures) in &self.0 {
            out.push(LATER_DAY);
            put_days_later(out, *day);
            for count in figures.counts.into_iter().chain([figures.skipped]) {
                varint::put(out, count);
            }
            put_results(out, &figures.results);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self> {
        let mut days = BTreeMap::new();
        while reader.skip(LATER_DAY) {
            let (day, mut figures) = (read_days_later(reader)?, Figures::default());
            for count in figures.counts.iter_mut().chain([&mut figures.skipped]) {
                *count = reader.number()?;
            }
            figures.results = read_results(reader)?;
            days.insert(day, figures);
        }
        Ok(Self(days))
    }

    fn replace_results(&mut self, old: &Share, new: &Share) {
        for result in old.results.all() {
            if let Some(figures) = self.on(old.day_of(result)) {
                figures.results.remove(result, 1);
            }
        }
        for result in new.results.all() {
            if let Some(figures) = self.on(new.day_of(result)) {
                figures.results.add(result, 1);
            }
        }
    }

    fn on(&mut self, day: DaysLater) -> Option<&mut Figures> {
        (day != DaysLater::NONE).then(|| self.0.entry(day).or_default())
    }
}

impl DayCounts {
    /// Divides the figures among the days on which they count. Messages that have not left are on
    /// none of them.
    pub(super) fn by_counted_day(&self, accepted: Day, visit: &mut dyn FnMut(Day, &Figures)) {
        let mut rest = self.figures();
        rest.take_unsettled();
        for (later, figures) in &self.later.0 {
            rest.remove_all(figures);
            visit(later.after(accepted), figures);
        }
        visit(accepted, &rest);
    }
}
