//! Lists the reminders of a campaign, and finds those that send the same message.
//!
//! A reminder is no attempt, so the results and retries of its campaign ignore it. When the turn of
//! a row comes, the row [competes](super::originals) with its person's rows in the other reminders.

use std::collections::BTreeSet;

use zajil_actors_runtime::rows::read_all;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::attempts::{REMINDER_GAP, Relatives};
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::id::BatchId;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use super::{Batches, change_relatives, is_attempt, says_the_same, stored_relatives};
use crate::definition::store::BATCHES;
use crate::types::BatchError;

/// What a reminder must not repeat.
pub(crate) struct OtherReminders {
    /// A message that has left by this time may be sent again.
    pub(crate) sent_until: Timestamp,
    /// The reminders and their attempts that have sent the same message since then, or may still.
    pub(crate) batches: Vec<BatchRecord>,
}

impl Batches {
    /// Returns the reminders of a batch, and its attempts that are no retries, oldest first.
    #[boxed]
    pub async fn follow_ups(&self, record: &BatchRecord) -> Result<Vec<BatchRecord>, StoreError> {
        let relatives = stored_relatives(self.store(), record.id).await?;
        let ids = relatives
            .attempt_ids()
            .chain(relatives.reminders.iter().copied());
        let mut all = self.read(record, ids.collect()).await?;
        all.retain(|other| other.retry_of.is_none());
        Ok(all)
    }

    /// Returns `None` unless this audience makes the batch a reminder that must not repeat others.
    pub(crate) async fn other_reminders(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<Option<OtherReminders>, StoreError> {
        let (store, mut listed) = (self.store(), None);
        for rows in &audience.batches {
            if !rows.again && is_reminder(store, record, rows).await? {
                let relatives = stored_relatives(store, rows.batch).await?;
                let listed = listed.get_or_insert_with(BTreeSet::new);
                listed.extend(relatives.reminders);
                for ancestor in relatives.ancestors {
                    listed.extend(stored_relatives(store, ancestor).await?.reminders);
                }
            }
        }
        let Some(mut listed) = listed else {
            return Ok(None);
        };
        listed.retain(|id| *id != record.id && Some(*id) != record.replaces());
        let sent_until = record.sends_from(self.0.ports.clock.now()) - REMINDER_GAP;
        let is_same = |other: &BatchRecord| says_the_same(&other.text, &record.text);
        let mut batches = Vec::new();
        for other in &self.read(record, listed).await? {
            if is_same(other) {
                let members = self.members(other).await?.members;
                // The attempts of one reminder already send each of its rows only once.
                if members.iter().all(|member| member.id != record.id) {
                    batches.extend(members);
                }
            }
        }
        batches.retain(|other| {
            let life = other.life();
            let is_recent = |end| life.started_at.is_some() && end > sent_until;
            is_same(other)
                && other.is_simulated() == record.is_simulated()
                && life.ended_at.is_none_or(is_recent)
        });
        Ok(Some(OtherReminders {
            sent_until,
            batches,
        }))
    }

    /// Leaves out the batches that are lost or damaged, and those for which another draft stands.
    async fn read(
        &self,
        of: &BatchRecord,
        ids: BTreeSet<BatchId>,
    ) -> Result<Vec<BatchRecord>, StoreError> {
        let read = |id| async move {
            BATCHES
                .row(of.account, id)
                .get_if_intact(self.store())
                .await
        };
        let all = read_all(ids.into_iter().map(read))
            .await?
            .into_iter()
            .flatten();
        Ok(all
            .filter(|other| other.check_not_replaced().is_ok())
            .collect())
    }
}

/// Lists a batch with each source of which it is a reminder, and with the ancestors of that source.
pub(super) async fn link(
    store: &dyn RowStore,
    record: &BatchRecord,
    audience: &Audience,
) -> Result<(), BatchError> {
    for rows in &audience.batches {
        if is_reminder(store, record, rows).await? {
            let ancestors = stored_relatives(store, rows.batch).await?.ancestors;
            for id in ancestors.into_iter().chain([rows.batch]) {
                let add = |relatives: &mut Relatives| relatives.add_reminder(record.id);
                change_relatives(store, id, add).await?;
            }
        }
    }
    Ok(())
}

async fn is_reminder(
    store: &dyn RowStore,
    record: &BatchRecord,
    rows: &EarlierRows,
) -> Result<bool, StoreError> {
    if rows.outcome != RowOutcome::All {
        return Ok(rows.outcome.is_reaction());
    }
    let source = BATCHES.row(record.account, rows.batch);
    let source = source.get_if_intact(store).await?;
    Ok(source.is_some_and(|source| !is_attempt(record, rows, &source)))
}
