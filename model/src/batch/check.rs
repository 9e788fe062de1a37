//! Decides when a batch judges all its waiting rows, when that pauses it, and whether a batch with
//! a limit of people may start.
//!
//! A check runs at the start, at a resume, and when a [brake](super::turn::brake) is overdue.
//!
//! Most batches start at once, and their rows wait for the first check. A batch whose number of
//! people may be above its limit, or may still grow, has a *counted start* instead: it stays a
//! draft until a check has counted its people.

use serde::{Deserialize, Serialize};

use super::turn::Tally;
use super::{Batch, BatchState, CommandEffect};
use crate::problem::{self, Problem};
use crate::time::Timestamp;

mod sources;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CountedStart {
    /// The draft starts as soon as a check has found no more than this many people.
    Counting { max_people: Option<u64> },
    /// The draft has not started. This is shown until it is started or its start is changed.
    Refused(TooManyPeople),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TooManyPeople {
    pub people: u64,
    pub max_people: u64,
}

/// The result of a check that has ended.
#[derive(Clone, Copy, Debug)]
pub struct Checked {
    /// The [`Batch::revision`] for which the check was made.
    pub revision: u64,
    pub began_at: Timestamp,
    /// Set if a counted start has too many people. The check has then changed no row.
    pub refusal: Option<TooManyPeople>,
    /// Set if the batch pauses. The check has then skipped no row.
    pub pause: Option<CheckPause>,
}

/// Why a check pauses a batch instead of skipping rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckPause {
    LeftGroups,
    /// No recipient meets the filter any more. Only version 0.8 and earlier have paused for this.
    LeftFilter,
    /// The filter cannot judge this many recipients.
    Unclear(u64),
    /// Retention may have deleted the outcomes for which this many recipients were chosen.
    LostOutcomes(u64),
    /// This many contacts have changed. Only version 0.8 and earlier have paused for this.
    ValuesChanged(u64),
    /// The current values of their contacts make this many rows invalid, which is most of them.
    InvalidValues(u64),
}

impl TooManyPeople {
    /// Returns `None` if there is no limit, or if the people are within it.
    pub fn of(people: u64, max_people: Option<u64>) -> Option<Self> {
        let max_people = max_people.filter(|max| people > *max)?;
        Some(Self { people, max_people })
    }

    pub fn problem(self) -> Problem {
        problem::too_many_people(self.people, self.max_people)
    }
}

impl Batch {
    /// Whether the batch is a draft that starts as soon as its people are counted.
    pub const fn is_counting(&self) -> bool {
        matches!(self.counted_start, Some(CountedStart::Counting { .. }))
    }

    pub const fn refused_start(&self) -> Option<TooManyPeople> {
        match self.counted_start {
            Some(CountedStart::Refused(refusal)) => Some(refusal),
            _ => None,
        }
    }

    /// A check pauses the batch where a mistake is more likely than the wish of its people. The
    /// check after the resume skips the rows, so that the pause can end.
    pub const fn pause_by_check(&self, rows: Tally, are_groups_empty: bool) -> Option<CheckPause> {
        let judges_people = !self.was_paused_by_check;
        if judges_people && rows.unclear > 0 {
            Some(CheckPause::Unclear(rows.unclear))
        } else if judges_people && rows.lost_outcomes > 0 {
            Some(CheckPause::LostOutcomes(rows.lost_outcomes))
        } else if judges_people && are_groups_empty && rows.left_groups * 2 > rows.rows {
            Some(CheckPause::LeftGroups)
        } else if rows.invalid > rows.to_send && !self.was_paused_by_invalid_values {
            Some(CheckPause::InvalidValues(rows.invalid))
        } else {
            None
        }
    }

    /// Whether a check leaves the suspect rows to their turn, where they wait for their contacts.
    pub const fn spares_suspects(&self, rows: Tally) -> bool {
        let is_about_values = rows.invalid * 2 > rows.suspects();
        let was_warned =
            self.was_paused_by_check || (self.was_paused_by_invalid_values && is_about_values);
        rows.is_mostly_suspect() && !self.has_waited && !was_warned
    }

    /// Asks for the check that ends the wait of suspect rows, unless one has ended since `seen`.
    pub fn end_wait(&mut self, seen: Timestamp) -> CommandEffect {
        if self.state != BatchState::Running || self.checked_at != Some(seen) {
            return CommandEffect::Unchanged;
        }
        (self.checked_at, self.has_waited) = (None, true);
        self.revision += 1;
        CommandEffect::Changed
    }

    /// Begins the counted start of a draft.
    pub fn begin_counting(&mut self, max_people: Option<u64>) -> CommandEffect {
        let counting = Some(CountedStart::Counting { max_people });
        if self.counted_start == counting {
            return CommandEffect::Unchanged;
        }
        self.counted_start = counting;
        self.revision += 1;
        CommandEffect::Changed
    }

    /// Applies the result of a check, unless the batch has changed since the check began.
    pub fn on_checked(&mut self, checked: Checked, now: Timestamp) -> CommandEffect {
        if checked.revision != self.revision {
            return CommandEffect::Unchanged;
        }
        if let Some(refusal) = checked.refusal {
            self.counted_start = Some(CountedStart::Refused(refusal));
            self.count_change();
            return CommandEffect::Changed;
        }
        // A draft starts all the same, and its next check pauses it.
        match checked.pause.filter(|_| !self.is_counting()) {
            Some(CheckPause::InvalidValues(_)) => self.was_paused_by_invalid_values = true,
            Some(_) => self.was_paused_by_check = true,
            None => (self.was_paused_by_check, self.was_paused_by_invalid_values) = (false, false),
        }
        if self.is_counting() {
            self.enter(BatchState::Running);
            (self.started_at, self.awaits_first_check) = (Some(now), true);
        }
        self.has_waited = false;
        self.awaits_first_check &= checked.pause.is_some();
        self.checked_at = checked.pause.is_none().then_some(checked.began_at);
        self.revision += 1;
        CommandEffect::Changed
    }
}
