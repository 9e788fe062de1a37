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
        let mut ids = BTreeSet::from_iter(relatives.attempt_ids());
        ids.extend(relatives.reminders);
        let mut all = read(self.store(), record, ids).await?;
        all.retain(|other| other.retry_of.is_none() && other.check_not_replaced().is_ok());
        Ok(all)
    }

    /// Returns `None` unless this audience makes the batch a reminder, or an attempt of one, that
    /// must not repeat others.
    pub(crate) async fn other_reminders(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<Option<OtherReminders>, StoreError> {
        if audience.batches.iter().all(|rows| rows.again) {
            return Ok(None);
        }
        let store = self.store();
        let own = stored_relatives(store, record.id).await?;
        let mut reminded = reminded_campaigns(store, record, audience, &own).await?;
        reminded.retain(|campaign| !campaign.again);
        if reminded.is_empty() {
            return Ok(None);
        }
        let mut ids =
            BTreeSet::from_iter(reminded.into_iter().flat_map(|campaign| campaign.recent));
        // The attempts of one reminder already send each of its rows only once.
        for id in own
            .attempt_ids()
            .chain(own.ancestors.iter().copied())
            .chain([record.id])
            .chain(record.replaces())
        {
            ids.remove(&id);
        }
        let sent_until = record.sends_from(self.0.ports.clock.now()) - REMINDER_GAP;
        let mut batches = read(store, record, ids).await?;
        batches.retain(|other| {
            says_the_same(&other.text, &record.text)
                && other.is_simulated() == record.is_simulated()
                && may_send_after(other, sent_until)
        });
        Ok(Some(OtherReminders {
            sent_until,
            batches,
        }))
    }
}

/// Lists a batch with the campaigns of which it is a reminder. Its own ancestors must be linked.
#[boxed]
pub(crate) async fn link(
    store: &dyn RowStore,
    record: &BatchRecord,
    audience: &Audience,
    now: Timestamp,
) -> Result<(), BatchError> {
    if audience.batches.is_empty() {
        return Ok(());
    }
    let own = stored_relatives(store, record.id).await?;
    for campaign in reminded_campaigns(store, record, audience, &own).await? {
        let mut old = read(store, record, campaign.recent).await?;
        old.retain(|other| !may_send_after(other, now - REMINDER_GAP));
        let add = |relatives: &mut Relatives| {
            relatives
                .recent_reminders
                .retain(|id| old.iter().all(|other| other.id != *id));
            relatives.add_reminder(record.id, campaign.is_inherited);
        };
        change_relatives(store, campaign.id, add).await?;
    }
    Ok(())
}

/// A source of a reminder, or an ancestor of that source.
struct RemindedCampaign {
    id: BatchId,
    /// The [recent reminders](Relatives::recent_reminders) of the batch.
    recent: BTreeSet<BatchId>,
    again: bool,
    /// Whether the batch is only an attempt of the reminder.
    is_inherited: bool,
}

async fn reminded_campaigns(
    store: &dyn RowStore,
    record: &BatchRecord,
    audience: &Audience,
    own: &Relatives,
) -> Result<Vec<RemindedCampaign>, StoreError> {
    let ancestors = read(store, record, own.ancestors.iter().copied().collect()).await?;
    let mut all = Vec::new();
    for batch in std::iter::once(record).chain(&ancestors) {
        let is_own = batch.id == record.id;
        let sources = if is_own { audience } else { &batch.audience };
        for rows in &sources.batches {
            // A retry has the audience of its first batch, which is among its ancestors.
            if batch.retry_of.is_some() || !is_reminder(store, batch, rows).await? {
                continue;
            }
            let mut line = vec![rows.batch];
            while let Some(id) = line.pop() {
                let relatives = stored_relatives(store, id).await?;
                if id == rows.batch {
                    line.extend(relatives.ancestors.into_iter().filter(|other| *other != id));
                }
                all.push(RemindedCampaign {
                    id,
                    recent: relatives.recent_reminders,
                    again: rows.again,
                    is_inherited: !is_own,
                });
            }
        }
    }
    Ok(all)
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

fn may_send_after(record: &BatchRecord, time: Timestamp) -> bool {
    let life = record.life();
    life.ended_at
        .is_none_or(|end| life.started_at.is_some() && end > time)
}

/// Reads batches of the same account, except those that are lost or damaged.
async fn read(
    store: &dyn RowStore,
    of: &BatchRecord,
    ids: BTreeSet<BatchId>,
) -> Result<Vec<BatchRecord>, StoreError> {
    let read = |id| async move { BATCHES.row(of.account, id).get_if_intact(store).await };
    let all = read_all(ids.into_iter().map(read)).await?;
    Ok(all.into_iter().flatten().collect())
}
