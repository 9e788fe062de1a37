//! Read views: read-only projections of shards that this node does not serve.
//!
//! With them, queries continue while a shard moves to another node.
//!
//! A view is built from the last flush and the later log records, and is reused for a second. While
//! the owner flushes, a view may combine old and new data: a status may be newer than the counts.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::{MessageId, Shard, Tick};
use zajil_storage::StoreError;
use zajil_tasks::SpawnBoxed as _;

use super::kv_table::ShardContext;
use super::lifetime::ShardLifetime;
use super::shard::{ShardProjection, apply_last_flush, build_projection};
use super::shard_head::StoredHead;
use super::{CqlInner, log_table, shard_head};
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

/// Returns a current or recent view of a shard.
pub(super) async fn read_view(
    shared: &Arc<CqlInner>,
    shard: Shard,
) -> Result<Arc<ShardProjection>, StoreError> {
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

fn context(shared: &Arc<CqlInner>, shard: Shard) -> ShardContext {
    ShardContext {
        shard,
        db: Arc::clone(&shared.db),
        handle: shared.open_context.handle.clone(),
        lifetime: Arc::new(ShardLifetime::default()),
    }
}

/// Returns the contents of a shard that no node serves any more, and the highest tick for which the
/// shard may have issued ids; `None` if the shard was never served. Unlike a view, the result does
/// not time out.
pub(super) async fn read_final(
    shared: &Arc<CqlInner>,
    shard: Shard,
) -> Result<Option<(ShardProjection, Tick)>, StoreError> {
    let Some(stored) = shard_head::read(&shared.db, shard).await? else {
        return Ok(None);
    };
    let (ids, log_ceiling) = (stored.head.ids, stored.head.log_ceiling);
    let projection = assemble(shared, &context(shared, shard), stored).await?;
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
fn apply_pending_cancels(projection: &ShardProjection, shard: Shard) -> Result<(), StoreError> {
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

async fn build_view(shared: &Arc<CqlInner>, shard: Shard) -> Result<ShardProjection, StoreError> {
    let context = context(shared, shard);
    let lifetime = Arc::clone(&context.lifetime);
    shared.open_context.handle.spawn_boxed(async move {
        tokio::time::sleep(VIEW_TIMEOUT).await;
        lifetime.end(StoreError::io(
            "read a shard of another node",
            "the database does not respond",
        ));
    });
    let stored = shard_head::read(&shared.db, shard)
        .await?
        .unwrap_or_default();
    assemble(shared, &context, stored).await
}

async fn assemble(
    shared: &Arc<CqlInner>,
    context: &ShardContext,
    stored: StoredHead,
) -> Result<ShardProjection, StoreError> {
    // The flush is committed, so any node may write it to the table.
    apply_last_flush(context, &stored).await?;
    let tail = log_table::tail(context, &stored.head).await?;
    build_projection(
        context,
        None,
        shared.open_context.budgets,
        &stored.head,
        tail,
    )
    .await
}
