//! Recovery of a group whose tables were restored from a snapshot, and so have different ages.
//!
//! 1. The head is [made to describe](survey) what the other tables really contain.
//! 2. The group is taken over as after a crash, but the replay passes over missing chunks.
//! 3. The heads of queues are made to agree with the states of their messages.
//! 4. Unsettled messages without bodies become `unknown`, and only then get empty bodies.
//!
//! No node may run meanwhile. After an interruption, all steps can be repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, SHARD_BITS, Tick};
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_model::restore::missing::MissingData;
use zajil_storage::{Entry, Result, StoreError};
use zajil_tasks::{SpawnBoxed as _, try_join_all};

use super::OpenGroup;
use crate::codec::{self, Record};
use crate::cql::context::{GroupContext, OpenContext};
use crate::cql::group_head::{self, AcquiredHead, GroupHead};
use crate::cql::group_log::{self, LogWrite};
use crate::cql::log_table::{self, LogRecord, time_to_live};
use crate::cql::replay::Replay;
use crate::cql::retention::wait_stalled;
use crate::cql::shard::OpenShard;
use crate::cql::shared_requests::Urgency;
use crate::cql::{CqlStore, writer};
use crate::projection::Positioned;
use crate::projection::lost_chunks::{ChunkCheck, LostChunk};

mod survey;

use survey::Survey;

/// How far before the last flush the rows of the log, such as replies, are written again: three
/// minutes. Log positions can be a minute ahead of the clock, and a snapshot takes seconds.
const ROWS_REPEATED: Tick = Tick(3 * 60 * 4_000);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveredGroup {
    /// Neither the head nor the log has a higher epoch. The next owner needs one above it.
    pub epoch: Epoch,
    pub missing: MissingData,
}

impl CqlStore {
    /// Makes the tables of a group agree, and writes off what they lack. All nodes must be
    /// stopped, and sending must be on hold. Returns `None` if the group never had an owner, or
    /// still has to be migrated.
    ///
    /// # Errors
    /// The database has failed for ten seconds. The call can be repeated.
    pub async fn recover(&self, group: ShardGroup) -> Result<Option<RecoveredGroup>> {
        let shared = Arc::clone(&self.shared);
        self.run(async move {
            let node = &shared.open_context;
            let context = node.of(group.into(), Arc::default());
            let ttl = time_to_live(shared.config.retention, shared.db.clock.now());
            let recovered = tokio::select! {
                recovered = Box::pin(recover(node, &context, ttl)) => recovered,
                problem = wait_stalled(&context.lifetime) => {
                    Err(StoreError::io("recover a group", format!("{group} {problem}")))
                }
            };
            context.lifetime.end(StoreError::NotOpen(group.first()));
            recovered
        })
        .await
    }
}

struct CheckedShard {
    shard: Arc<OpenShard>,
    chunks: ChunkCheck,
    /// Whether the head of a queue was wrong.
    is_mended: bool,
}

async fn recover(
    node: &OpenContext,
    context: &GroupContext,
    ttl: i32,
) -> Result<Option<RecoveredGroup>> {
    let stored = Box::pin(group_head::read(&context.db, context.group)).await?;
    let Some(stored) = stored.filter(|stored| !stored.head.awaits_merge()) else {
        return Ok(None);
    };
    let survey = Box::pin(Survey::of(context, &stored)).await?;
    let (open, mut missing) = Box::pin(take_over(node, context, &survey)).await?;
    let shards = context.group.shards().zip(&stored.head.shards);
    let behind = shards.filter(|(shard, summary)| open.applied(*shard) < summary.applied);
    let mut incomplete = BTreeSet::from_iter(behind.map(|(shard, _)| shard));
    open.flush().await?;
    let checks = try_join_all(open.loaded_shards().into_iter().map(check_shard));
    let mut last_id = Tick(0);
    for checked in checks.await? {
        let CheckedShard {
            shard,
            chunks,
            is_mended,
        } = checked;
        incomplete.extend(is_mended.then_some(shard.context.shard));
        last_id = last_id.max(chunks.last_id);
        missing.add(Box::pin(write_off(&open, shard, &chunks.lost, ttl)).await?);
    }
    missing.shards = incomplete.len() as u64;
    open.flush().await?;
    open.raise_ids(last_id).await?;
    open.release().await?;
    let epoch = open.epoch;
    Ok(Some(RecoveredGroup { epoch, missing }))
}

async fn take_over(
    node: &OpenContext,
    context: &GroupContext,
    survey: &Survey,
) -> Result<(Arc<OpenGroup>, MissingData)> {
    let correct = |head: &mut GroupHead, _: Epoch| {
        survey.correct(head);
        Ok(())
    };
    let epoch = Some(survey.epoch.next());
    let acquire = group_head::acquire(&context.db, context.group, epoch, &correct);
    let stored = Box::pin(acquire).await?.stored;
    let tail = group_log::tail_with_gaps(context, &stored.head, None).await?;
    // The projection knows the messages of the other missing chunks.
    let records = tail.missing.iter().filter(|lsn| !survey.is_applied(**lsn));
    let missing = MissingData {
        records: records.count() as u64,
        ..MissingData::default()
    };
    put_rows(context, &stored.head, &tail.records).await?;
    let previous = stored.head.clone();
    let acquired = AcquiredHead { previous, stored };
    let open = OpenGroup::open(node, context.clone(), acquired, Some(tail.records));
    Ok((Arc::new(Box::pin(open).await?.0), missing))
}

/// Writes the rows of recent commits again, because their table may be older than the log. They
/// keep their timestamps, and so replace nothing newer.
async fn put_rows(context: &GroupContext, head: &GroupHead, tail: &[LogRecord]) -> Result<()> {
    let (mut earlier, mut commits) = (head.clone(), Vec::new());
    earlier.flushed_to = head
        .flushed_to
        .saturating_sub(ROWS_REPEATED.0 << SHARD_BITS);
    for row in group_log::rows(context, &earlier).await? {
        for record in group_log::decode(&row)? {
            if row.lsn < head.flushed_to
                && !record.payload.is_empty()
                && let (_, Record::Rows(rows)) = codec::decode(&record.payload)?
            {
                commits.push((row.at, rows));
            }
        }
    }
    for commit in tail.chunk_by(|record, next| record.at == next.at) {
        let Replay { rows, rows_at, .. } = Replay::of(commit)?;
        commits.push((rows_at, rows));
    }
    // All rows of a commit together, so that only the last write of each row counts.
    let mut by_time: BTreeMap<i64, Vec<_>> = BTreeMap::new();
    for (at, rows) in commits {
        by_time.entry(at).or_default().extend(rows);
    }
    for (at, rows) in by_time {
        writer::put_rows(context, at, rows, Urgency::Now).await?;
    }
    Ok(())
}

async fn check_shard(shard: Arc<OpenShard>) -> Result<CheckedShard> {
    let handle = shard.context.handle.clone();
    let checked = handle.spawn_blocking_boxed(move || {
        let missing = |lsns: Vec<u64>| shard.projection.source().missing(lsns);
        let (chunks, mut is_mended) = (shard.projection.check_chunks(&missing)?, false);
        for queue in &chunks.queues {
            is_mended |= shard.projection.mend(*queue)?;
        }
        Ok(CheckedShard {
            shard,
            chunks,
            is_mended,
        })
    });
    checked.await.unwrap_or(Err(StoreError::Closed))
}

async fn write_off(
    open: &Arc<OpenGroup>,
    shard: Arc<OpenShard>,
    lost: &[LostChunk],
    ttl: i32,
) -> Result<MissingData> {
    let (context, number) = (&open.context, shard.context.shard.number() as i16);
    let (at, event) = (context.db.clock.now(), MessageEvent::Unknown);
    let (mut missing, mut outcomes) = (MissingData::default(), Vec::new());
    for chunk in lost {
        missing.bodies += u64::from(chunk.messages());
        outcomes.extend(chunk.unsettled.iter().map(|&id| Outcome { id, at, event }));
    }
    missing.unknown = outcomes.len() as u64;
    if !outcomes.is_empty() {
        settle(open, shard, outcomes).await?;
    }
    for chunk in lost {
        let mut records = codec::encode(vec![Entry::Accept(Arc::new(chunk.replacement()))])?;
        let record = records.pop().filter(|_| records.is_empty());
        let record = record.ok_or(StoreError::Invalid("a lost chunk is too large".into()))?;
        let write = LogWrite {
            epoch: open.epoch,
            at: context.db.stamp(),
            ttl,
            urgency: Urgency::Now,
        };
        log_table::write(context, number, write, vec![(chunk.lsn(), record.payload)]).await?;
    }
    Ok(missing)
}

/// Stores outcomes with a flush. They need no record in the log, because nobody reads them before.
async fn settle(
    open: &Arc<OpenGroup>,
    shard: Arc<OpenShard>,
    outcomes: Vec<Outcome>,
) -> Result<()> {
    let lsn = writer::allocate_lsns(open, &[shard.context.shard]).await?[0];
    // Nobody knows when these messages have left, if at all.
    let (len, record) = (0, Record::UndatedOutcomes(outcomes));
    let applied = open.context.handle.spawn_blocking_boxed(move || {
        let records = vec![Positioned { lsn, len, record }];
        shard.projection.apply(records).map(drop)
    });
    applied.await.unwrap_or(Err(StoreError::Closed))?;
    open.on_applied(0);
    open.flush().await
}
