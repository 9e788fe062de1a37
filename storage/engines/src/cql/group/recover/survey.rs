//! Compares the head of a restored group with its projections and its log.
//!
//! A takeover trusts the head. But after a restore, the projections may be older than the head
//! says, and then the replay must begin earlier. They and the log may also be newer, with shards,
//! positions and epochs of which the head knows nothing.

use std::collections::BTreeMap;

use zajil_model::cluster::lease::shard::LogSeals;
use zajil_model::id::{Epoch, SHARD_BITS, Shard, TICKS_PER_BUCKET, Tick};
use zajil_storage::{Result, StoreError};
use zajil_tasks::try_join_all;

use crate::cql::context::{GroupContext, ShardContext};
use crate::cql::group_head::{GroupHead, StoredHead};
use crate::cql::log_clock::shard_of;
use crate::cql::redo_log::{self, KvChanges};
use crate::cql::{group_log, kv_table};
use crate::kv::KvSpace;
use crate::projection::key;
use crate::projection::load::ProjectionPosition;

/// How far the log is read above all that the head and the projections know: three hours. The head
/// of an idle group is written once an hour, and the tables of a snapshot are minutes apart at
/// most.
const READ_AHEAD: u64 = 3 * TICKS_PER_BUCKET;

#[derive(Debug)]
pub(super) struct Survey {
    /// Highest epoch in the head and the log.
    pub(super) epoch: Epoch,
    /// What the table of the projections contains of each shard.
    projected: BTreeMap<Shard, ProjectionPosition>,
    /// No table has a later log position.
    last: Tick,
    /// Where the replay must begin.
    flushed_to: u64,
}

impl Survey {
    /// Also completes the last flush, where it has begun.
    pub(super) async fn of(context: &GroupContext, stored: &StoredHead) -> Result<Self> {
        let (group, head) = (context.group, &stored.head);
        Box::pin(complete_last_flush(context, stored)).await?;
        let read = |shard| projected(context.of(shard));
        let positions = try_join_all(group.shards().map(read)).await?;
        let mut survey = Self {
            epoch: stored.epoch,
            projected: group.shards().zip(positions).collect(),
            last: head.log_ceiling.max(tick(head.flushed_to)),
            flushed_to: head.flushed_to,
        };
        let (mut searched, mut behind) = (head.clone(), Vec::new());
        for ((shard, found), summary) in survey.projected.iter().zip(&head.shards) {
            survey.last = survey.last.max(tick(found.applied.max(found.position)));
            if found.applied < summary.applied {
                behind.push(*shard);
                searched.flushed_to = searched.flushed_to.min(found.applied);
            }
        }
        searched.log_ceiling = Tick(survey.last.0 + READ_AHEAD);
        for row in group_log::rows(context, &searched).await? {
            survey.epoch = survey.epoch.max(row.epoch);
            survey.last = survey.last.max(tick(row.lsn));
            for record in group_log::decode(&row)? {
                if behind.contains(&shard_of(record.lsn)) && !survey.is_applied(record.lsn) {
                    survey.flushed_to = survey.flushed_to.min(tick(record.lsn).id(group.first()));
                }
            }
        }
        Ok(survey)
    }

    pub(super) fn is_applied(&self, lsn: u64) -> bool {
        let found = self.projected.get(&shard_of(lsn));
        found.is_some_and(|found| lsn <= found.applied)
    }

    /// Turns the head into that of an owner who has crashed with these tables.
    pub(super) fn correct(&self, head: &mut GroupHead) {
        if self.flushed_to < head.flushed_to {
            head.flushed_to = self.flushed_to;
            // After a flush, the seals exclude all records of former owners.
            head.seals = LogSeals::default();
        }
        head.log_ceiling = self.last;
        head.last_flush.is_applied = true;
        for (summary, found) in head.shards.iter_mut().zip(self.projected.values()) {
            summary.applied = found.applied;
            summary.has_work = found.applied > 0;
        }
    }
}

const fn tick(lsn: u64) -> Tick {
    Tick(lsn >> SHARD_BITS)
}

async fn projected(context: ShardContext) -> Result<ProjectionPosition> {
    let stored = kv_table::read_key(&context, KvSpace::Main, key::PROJECTED).await?;
    let position = stored.map(|bytes| ProjectionPosition::decode(&bytes));
    Ok(position.transpose()?.unwrap_or_default())
}

/// A flush contains only changes, so it would damage a projection that lacks the flush before it.
/// Where the last flush has not begun, or is missing itself, the replay takes its place.
async fn complete_last_flush(context: &GroupContext, stored: &StoredHead) -> Result<()> {
    let shards = match redo_log::last_changes(context, stored, None).await {
        Err(StoreError::Corrupt { .. }) => Vec::new(),
        read => read?,
    };
    for (shard, changes) in shards {
        let context = context.of(shard);
        if has_begun(&context, &changes).await? {
            redo_log::apply(&context, stored.head.last_flush.at, &changes).await?;
        }
    }
    Ok(())
}

/// Whether the table has a later flush, or the first value that this one writes to a partition.
async fn has_begun(context: &ShardContext, changes: &KvChanges) -> Result<bool> {
    if let Some(Some(bytes)) = changes.get(&(KvSpace::Main, key::PROJECTED.to_vec())) {
        let flushed = ProjectionPosition::decode(bytes)?;
        if projected(context.clone()).await?.applied >= flushed.applied {
            return Ok(true);
        }
    }
    let mut checked = None;
    for ((space, key), value) in changes {
        if value.is_some()
            && checked.replace(*space) != Some(*space)
            && kv_table::read_key(context, *space, key).await? == *value
        {
            return Ok(true);
        }
    }
    Ok(false)
}
