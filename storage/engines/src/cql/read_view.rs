//! Read views: read-only projections of shards that this node does not serve.
//!
//! With them, queries continue while a shard moves to another node.
//!
//! A view is built from the last flush and the later log records, and is reused for a second. While
//! the owner flushes, a view may combine old and new data: a status may be newer than the counts.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{MessageId, Shard, Tick};
use zajil_storage::{Result, StoreError};
use zajil_tasks::SpawnBoxed as _;

use super::group::{DeferredRows, StoredGroup, earlier};
use super::group_head::{self, GroupHead, StoredHead};
use super::kv_table::Access;
use super::lifetime::GroupLifetime;
use super::replay::Replay;
use super::shard::{ShardProjection, build_projection};
use super::shared_requests::Urgency;
use super::{CqlInner, group_log, redo_log, writer};
use crate::codec::Record;
use crate::projection::Positioned;

/// How long a view is reused.
const VIEW_TTL: Duration = Duration::from_secs(1);

/// Time limit for the database requests of a view, counted from its creation. Long enough for a
/// query that starts at the end of [`VIEW_TTL`].
const VIEW_TIMEOUT: Duration = Duration::from_secs(15);

/// Maximum number of views. Each view holds the unflushed data of its shard in memory. More views
/// are needed only if a large part of all shards has no owner. Queries then wait for a place, which
/// leaves the database to the takeover.
const MAX_VIEWS: usize = 64;

#[derive(Debug)]
pub(super) struct ReadView {
    pub(super) projection: Arc<ShardProjection>,
    pub(super) deferred: DeferredRows,
}

/// Returns a current or recent view of a shard.
pub(super) async fn read_view(shared: &Arc<CqlInner>, shard: Shard) -> Result<Arc<ReadView>> {
    let until = tokio::time::Instant::now() + VIEW_TIMEOUT;
    loop {
        if let Some(view) = shared.views.lock().get(&shard) {
            return Ok(Arc::clone(view));
        }
        if shared.views.lock().len() < MAX_VIEWS {
            break;
        }
        if tokio::time::Instant::now() >= until {
            return Err(StoreError::NotOpen(shard));
        }
        tokio::time::sleep(VIEW_TTL / 10).await;
    }
    let view = Arc::new(build_view(shared, shard).await?);
    shared.views.lock().insert(shard, Arc::clone(&view));
    let weak = Arc::downgrade(shared);
    shared.open_context.handle.spawn_boxed(async move {
        tokio::time::sleep(VIEW_TTL).await;
        if let Some(shared) = weak.upgrade() {
            shared.views.lock().remove(&shard);
        }
    });
    Ok(view)
}

/// Returns the contents of a shard that no node serves any more, and the highest tick for which the
/// shard may have issued ids; `None` if the shard was never served. Unlike a view, the result does
/// not time out. Also writes the rows that a dead owner has left only in the log.
pub(super) async fn read_final(
    shared: &Arc<CqlInner>,
    shard: Shard,
) -> Result<Option<(ShardProjection, Tick)>> {
    let (group, stored) = earlier::read_head(&shared.db, shard).await?;
    let Some(stored) = stored else {
        return Ok(None);
    };
    let GroupHead {
        ids, log_ceiling, ..
    } = stored.head;
    let (projection, replay) = assemble(shared, group, shard, &stored, Arc::default()).await?;
    let context = shared.open_context.of(group, Arc::default());
    writer::put_rows(&context, replay.rows_at, replay.rows, Urgency::Now).await?;
    replay.deferred.write(&context).await?;
    // The next log record must come after the ceiling. Readers of the change feed may already have
    // reached the ceiling, even if the last record is far below it. They would miss new changes
    // below the ceiling.
    projection.raise_position(Tick(log_ceiling.0 + 1).id(shard));
    let applied = shared.open_context.handle.spawn_blocking_boxed(move || {
        apply_pending_cancels(&projection, shard)?;
        Ok(projection)
    });
    let projection = applied.await.unwrap_or(Err(StoreError::Closed))?;
    Ok(Some((projection, ids)))
}

/// Applies the mass cancels that the last owner left pending, so that the change feed contains the
/// cancelled messages. Changes only memory, not the database.
fn apply_pending_cancels(projection: &ShardProjection, shard: Shard) -> Result<()> {
    while let Some(instance) = projection.pending_cancels().first().copied() {
        let tick = MessageId::new(projection.position().0).map_or(Tick(0), MessageId::tick);
        projection.apply(vec![Positioned {
            lsn: Tick(tick.0 + 1).id(shard),
            len: 0,
            record: Record::ApplyCancel(instance),
        }])?;
    }
    Ok(())
}

async fn build_view(shared: &Arc<CqlInner>, shard: Shard) -> Result<ReadView> {
    let lifetime = Arc::new(GroupLifetime::default());
    let ending = Arc::clone(&lifetime);
    shared.open_context.handle.spawn_boxed(async move {
        tokio::time::sleep(VIEW_TIMEOUT).await;
        ending.end(StoreError::io(
            "read a shard of another node",
            "the database does not respond",
        ));
    });
    // A serial read would compete with the takeover for the same row.
    let (db, group) = (&shared.db, ShardGroup::of(shard).into());
    let read = group_head::read_by(db, &db.statements.shards.row_quorum, group);
    let stored = Box::pin(read).await?.unwrap_or_default();
    let (projection, replay) = assemble(shared, group, shard, &stored, lifetime).await?;
    Ok(ReadView {
        projection: Arc::new(projection),
        deferred: replay.deferred,
    })
}

async fn assemble(
    shared: &CqlInner,
    group: StoredGroup,
    shard: Shard,
    stored: &StoredHead,
    lifetime: Arc<GroupLifetime>,
) -> Result<(ShardProjection, Replay)> {
    let (node, head) = (&shared.open_context, &stored.head);
    let context = node.of(group, lifetime);
    // The flush is committed, so any node may write it to the table.
    redo_log::apply_last(&context, stored, Some(shard)).await?;
    let tail = group_log::tail(&context, head, Some(shard)).await?;
    let mut replay = Replay::of(&tail)?;
    let appends = replay.appends.remove(&shard);
    let summary = head.shards.get(group.index_of(shard)).copied();
    let (summary, appends) = (summary.unwrap_or_default(), appends.unwrap_or_default());
    let context = context.of(shard);
    let projection = build_projection(context, Access::ReadView, node.budgets, summary, appends);
    Ok((projection.await?, replay))
}
