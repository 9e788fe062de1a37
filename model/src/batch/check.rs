//! Decides when a batch checks its audience, which rows a check skips, and whether a batch with a
//! limit of people may start.
//!
//! Most batches start at once, and their rows wait for the first check. A batch whose number of
//! people may be above its limit, or may still grow, has a *counted start* instead: it stays a
//! draft until a check has counted its people.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::audience::SourceKind;
use super::{Batch, BatchState, CommandEffect};
use crate::message::refusal::Reason;
use crate::problem::{self, Problem};
use crate::time::Timestamp;

mod sources;
mod values;

pub use values::ValueCheck;

/// Time from the beginning of a check for which rows may leave without another check.
pub const CHECK_LASTS: Duration = Duration::from_hours(24);

/// Time after which a running batch is checked again. It is half of [`CHECK_LASTS`], so the batch
/// keeps sending while the next check runs, even if that check fails for hours.
const CHECK_INTERVAL: Duration = Duration::from_hours(12);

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
    /// Set if the batch pauses. The check has then changed no row.
    pub pause: Option<CheckPause>,
}

/// Why a check pauses a batch instead of skipping rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckPause {
    LeftGroups,
    LeftFilter,
    /// The filter cannot judge this many recipients.
    Unclear(u64),
    /// Retention may have deleted the outcomes for which this many recipients were chosen.
    LostOutcomes(u64),
    /// Nothing has left yet, and this many contacts would get another message by the values that
    /// they have now. Only while [rows cannot be renewed](ValueCheck::Pause).
    ValuesChanged(u64),
    /// The current values of their contacts make this many rows invalid, which is most of them.
    /// Stored from format 8 on.
    InvalidValues(u64),
}

/// The waiting rows of a batch, and what a check would do with them.
#[derive(Clone, Copy, Debug, Default)]
pub struct CheckCounts {
    pub waiting: u64,
    pub left_groups: u64,
    pub left_filter: u64,
    /// Rows of people who are [`Standing::Unclear`].
    pub unclear: u64,
    /// Rows of people who were not found in an earlier batch that has lost rows.
    pub lost_outcomes: u64,
    pub recipients: u64,
    /// Those of the recipients whose message has values that their contact no longer has.
    pub outdated: u64,
    /// Those of `outdated` from whose current values no message can be made.
    pub invalid: u64,
}

/// What a check has found out about a person. Of two findings, the later one in this list counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// The person has a row, and has not been found in a source of the audience.
    Absent,
    /// The person is in a group of the audience, but their contact does not meet the filter.
    NotInFilter,
    /// Whether their contact meets the filter depends on how a date or a number is read.
    Unclear,
    /// The person is in a source of the audience.
    Member,
    /// The person is in a group of the audience, and has no row yet.
    NewMember,
    /// A column of the person's contact says no.
    Declined,
    Excluded,
}

impl Standing {
    /// Returns why a row of this person is skipped. `source` is `None` if only the exclusions apply
    /// to the row, as they do to a row of an uploaded list.
    pub const fn reason_to_skip(self, source: Option<SourceKind>) -> Option<Reason> {
        match (self, source) {
            (Self::Excluded, _) => Some(Reason::Excluded),
            (Self::Absent, Some(SourceKind::Group)) => Some(Reason::LeftGroup),
            (Self::Declined, _) => Some(Reason::NoConsent),
            (Self::NotInFilter | Self::Unclear, Some(SourceKind::Group)) => {
                Some(Reason::NotInFilter)
            }
            (Self::Absent | Self::NotInFilter | Self::Unclear, Some(SourceKind::Batch)) => {
                Some(Reason::OutcomeChanged)
            }
            _ => None,
        }
    }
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

    /// Returns the time from which rows wait for another check. That time has always passed if the
    /// batch was not checked since it was started or resumed.
    pub fn checked_until(&self) -> Timestamp {
        let until = self.checked_at.map(|at| at + CHECK_LASTS);
        until.unwrap_or_default()
    }

    /// Whether a running batch needs its next check. A check that is dated in the future shows that
    /// the clock was set back, so its age is not known.
    pub fn is_check_due(&self, now: Timestamp) -> bool {
        let is_recent = |at| (at..at + CHECK_INTERVAL).contains(&now);
        self.state == BatchState::Running && !self.checked_at.is_some_and(is_recent)
    }

    /// If most rows have become invalid, an import has probably gone wrong. The check after the
    /// resume skips those that are still invalid, so that the pause can end.
    pub const fn pause_by_check(
        &self,
        rows: CheckCounts,
        values: ValueCheck,
    ) -> Option<CheckPause> {
        match (self.pause_for_people(rows), values) {
            (None, ValueCheck::Pause) if rows.outdated > 0 => {
                Some(CheckPause::ValuesChanged(rows.outdated))
            }
            (None, ValueCheck::Renew)
                if rows.invalid * 2 > rows.recipients && !self.was_paused_by_invalid_values =>
            {
                Some(CheckPause::InvalidValues(rows.invalid))
            }
            (pause, _) => pause,
        }
    }

    /// A check pauses the batch if it cannot judge somebody. It also does if nobody would be left,
    /// mostly because of changed contacts, which is more often a mistake than their wish. The check
    /// after the resume skips the rows, so that the pause can end.
    const fn pause_for_people(&self, rows: CheckCounts) -> Option<CheckPause> {
        if self.was_paused_by_check {
            None
        } else if rows.unclear > 0 {
            Some(CheckPause::Unclear(rows.unclear))
        } else if rows.lost_outcomes > 0 {
            Some(CheckPause::LostOutcomes(rows.lost_outcomes))
        } else if rows.recipients > 0 || (rows.left_groups + rows.left_filter) * 2 <= rows.waiting {
            None
        } else if rows.left_filter > rows.left_groups {
            Some(CheckPause::LeftFilter)
        } else {
            Some(CheckPause::LeftGroups)
        }
    }

    /// Makes rows wait for another check, unless the check that lasts until `seen` is outdated.
    pub fn check_again(&mut self, seen: Timestamp) -> CommandEffect {
        if self.state != BatchState::Running || self.checked_until() != seen {
            return CommandEffect::Unchanged;
        }
        self.checked_at = None;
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
        self.awaits_first_check &= checked.pause.is_some();
        self.checked_at = checked.pause.is_none().then_some(checked.began_at);
        self.revision += 1;
        CommandEffect::Changed
    }
}
