//! What a check of a batch reads, and when the batch needs one.

use super::CheckPause;
use crate::batch::audience::{Audience, AudienceMode, EarlierRows, FilteredAudience, RowOutcome};
use crate::batch::turn::Tally;
use crate::batch::{BatchRecord, BatchState};
use crate::id::BatchId;
use crate::time::Timestamp;

impl BatchRecord {
    /// Whether the batch follows an audience or exclusions. Other batches are never checked.
    pub fn is_checked(&self) -> bool {
        self.rules.audience_mode != AudienceMode::Fixed
            && !(self.audience.is_empty() && self.exclude.is_empty() && self.inherited.is_empty())
    }

    /// Whether the rows of uploaded lists are [judged](crate::batch::turn) too.
    pub fn judges_lists(&self) -> bool {
        let has_exclusions = !self.exclude.is_empty() || !self.inherited.exclude.is_empty();
        (self.is_checked() && has_exclusions) || self.is_automatic_retry()
    }

    pub fn is_automatic_retry(&self) -> bool {
        self.retry_of.is_some_and(|retry| retry.is_automatic)
    }

    /// Whether a check, a copy or a planned retry may still read the audience and the exclusions.
    pub fn may_read_audience(&self) -> bool {
        let may_send = !self.life.state.is_ended() || self.retry_planned_at().is_some();
        may_send && (self.is_checked() || self.life.takes_rows())
    }

    /// Returns the sources to which the people of the batch must still belong.
    pub fn checked_audience(&self) -> Audience {
        let mut audience = self.own_audience();
        audience.add(&self.inherited.audience);
        audience
    }

    /// Returns the same sources with their filters, the batch's own first. Its filter applies to
    /// the inherited ones, too.
    pub fn checked_parts(&self) -> Vec<FilteredAudience> {
        let mut parts = self.inherited.all_parts();
        parts.retain(|part| !part.audience.is_empty());
        parts.insert(0, self.own_audience().into());
        let own = (self.text.only.clone(), self.text.date_order);
        for part in &mut parts {
            if !self.text.only.is_empty() && !part.filters.contains(&own) {
                part.filters.push(own.clone());
            }
        }
        parts
    }

    pub fn checked_exclusions(&self) -> Audience {
        let mut exclude = self.exclude.clone();
        exclude.add(&self.inherited.exclude);
        exclude
    }

    /// Leaves out the sources whose definitions the batch has inherited.
    fn own_audience(&self) -> Audience {
        let mut audience = self.audience.clone();
        let replaced = &self.inherited.replaces;
        audience.batches.retain(|rows| !replaced.contains(rows));
        audience
    }

    /// A retry has the definition of its first batch, but sends only to people of that batch.
    pub fn adds_new_members(&self) -> bool {
        self.rules.audience_mode == AudienceMode::Growing
            && self.audience.has_contacts()
            && self.retry_of.is_none()
    }

    /// Returns why a check pauses the batch. Nobody watches a scheduled start, which may fall into a
    /// nightly import. So its rows first wait for missing people and values, as they would later.
    pub fn pause_by_check(
        &self,
        rows: Tally,
        are_groups_empty: bool,
        now: Timestamp,
    ) -> Option<CheckPause> {
        let is_scheduled_start =
            self.life.awaits_first_check && self.start_at.is_some_and(|at| at <= now);
        let waits = is_scheduled_start && self.life.spares_suspects(rows);
        let can_pass =
            |pause| matches!(pause, CheckPause::LeftGroups | CheckPause::InvalidValues(_));
        self.life
            .pause_by_check(rows, are_groups_empty)
            .filter(|pause| !(waits && can_pass(*pause)))
    }

    /// Whether no row may leave until a check has ended.
    pub fn awaits_check(&self) -> bool {
        let is_unchecked = self.life.state == BatchState::Running && self.life.checked_at.is_none();
        (self.life.is_counting() || (self.is_checked() && is_unchecked))
            && self.life.doubt.is_none()
    }

    /// Returns the batches whose rest this one may be, because it excludes those whom they have
    /// reached. To exclude only the readers is to write to the others again on purpose.
    pub fn excluded_as_reached(&self) -> impl Iterator<Item = BatchId> {
        let is_reached = |rows: &&EarlierRows| rows.outcome == RowOutcome::Delivered && !rows.again;
        self.exclude
            .batches
            .iter()
            .filter(is_reached)
            .map(|rows| rows.batch)
    }
}
