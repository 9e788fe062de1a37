//! Keeps the batches of a restored store from sending, until the operator or the old store tells
//! what they have done since the backup.

use serde::{Deserialize, Serialize};

use super::Rejection;
use crate::batch::auto_retry::AutoRetry;
use crate::batch::hours::LocalHours;
use crate::batch::{BatchRecord, CommandEffect};
use crate::people::zone::Zone;
use crate::problem::{self, Problem};
use crate::restore::RestoreHold;
use crate::time::Timestamp;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RestoreStep {
    Release { resend: bool },
    Confirm,
}

impl RestoreStep {
    pub(super) fn apply(&self, record: &mut BatchRecord, now: Timestamp) -> CommandEffect {
        let Some(doubt) = record.life.doubt else {
            return CommandEffect::Unchanged;
        };
        match self {
            Self::Release { resend } => record.life.release(*resend, now),
            Self::Confirm => record.life.confirm(now),
        }
        // Nothing is copied any further by itself: the rest may have been sent.
        let is_moved = doubt.is_imported && record.life.doubt.is_none();
        if !is_moved && record.is_incomplete() {
            record.order = None;
            if record.life.started_at.is_some() {
                (record.life.sealed, record.copying) = (true, None);
            } else {
                record.copy_failure = Some(problem::copy_restored());
            }
        }
        record.life.awaits_first_check &= is_moved;
        record.life.count_change();
        CommandEffect::Changed
    }
}

impl BatchRecord {
    /// Says why the batch can neither send nor be retried after a restore, and what to do.
    pub fn why_unconfirmed(&self) -> Option<Problem> {
        Some(
            match (self.life.doubt?.is_retried, self.life.state.is_ended()) {
                (true, _) => problem::restored_and_retried(self.id),
                (false, true) => problem::restored_after_end(self.id),
                (false, false) => problem::restored_before_end(self.id),
            },
        )
    }

    /// Whether the rows of a zone may have left by themselves since the backup.
    pub fn was_due(&self, zone: Option<Zone>) -> bool {
        let start = self.life.started_at.or(self.start_at).unwrap_or_default();
        let hours = self
            .rules
            .hours
            .as_ref()
            .map(|hours| LocalHours::new(hours, zone, start));
        self.life.doubt.is_some_and(|doubt| doubt.was_due(hours))
    }

    pub fn check_confirmed(&self) -> Result<(), Rejection> {
        self.why_unconfirmed().map_or(Ok(()), |why| Err(why.into()))
    }

    /// Returns a batch of a backup as it is during the hold after a restore.
    #[must_use]
    pub fn unconfirmed(mut self, hold: RestoreHold) -> Self {
        self.life.doubt = Some(hold.doubt(&self.life, self.start_at));
        self.doubt_auto_retry(hold.lost_until());
        self
    }

    /// Completes the merge of a batch in a carry-over. The fields of its state depend on each other,
    /// so they come from one of the two stores.
    #[must_use]
    pub fn with_state_of(mut self, ours: Self, theirs: Self) -> Self {
        self.life = ours.life;
        self.life.adopt(&theirs.life);
        // The old store knows whether the retry was made.
        if ours.auto_retry != Some(AutoRetry::Cancelled) {
            self.auto_retry = theirs.auto_retry;
        }
        self
    }
}
