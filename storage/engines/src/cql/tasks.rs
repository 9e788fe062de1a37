//! Background tasks of the CQL store: reports of stalled groups, the completion of interrupted
//! writes, and the filling of indexes.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use tokio::runtime::Handle;
use tokio::time::Duration;
use zajil_model::id::Shard;
use zajil_storage::{Result, metrics};
use zajil_tasks::SpawnBoxed as _;

use super::CqlInner;
use super::person_index::fill;
use super::shard::ShardProjection;
use crate::intents::Sweep;

/// Interval between checks for stalled groups. A group counts as stalled after ten seconds.
const STALLED_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between searches for interrupted writes, each of which takes one request. The second
/// search that finds a write finishes it.
const INTENTS_INTERVAL: Duration = Duration::from_secs(20);

/// Pause of the backfill while no shard has work or room for it. A flush makes room.
const BACKFILL_PAUSE: Duration = Duration::from_secs(1);

/// Starts the background tasks, which end with the store.
pub(super) fn start(handle: &Handle, shared: &Arc<CqlInner>) {
    handle.spawn_boxed(report_stalled(Arc::downgrade(shared)));
    handle.spawn_boxed(finish_intents_periodically(Arc::downgrade(shared)));
    handle.spawn_boxed(backfill(Arc::downgrade(shared)));
    handle.spawn_boxed(fill::follow_logs(Arc::downgrade(shared)));
    handle.spawn_boxed(fill::fill_gaps(Arc::downgrade(shared)));
}

/// Adds the messages that an earlier version has stored to the search indexes of the shards. Makes
/// one request to the database at a time, so that other work hardly notices.
async fn backfill(weak: Weak<CqlInner>) {
    while let Some(shards) = weak.upgrade().map(|shared| shards_to_backfill(&shared)) {
        let mut has_progressed = false;
        for shard in shards {
            let Some(shared) = weak.upgrade() else { return };
            match backfill_step(&shared, shard).await {
                Ok(()) => has_progressed = true,
                // The shard has moved.
                Err(_) if shared.serving(shard).is_err() => {}
                Err(error) => {
                    tracing::warn!(%shard, %error, "cannot add older messages to the search index; retrying");
                    tokio::time::sleep(BACKFILL_PAUSE).await;
                }
            }
        }
        if !has_progressed {
            tokio::time::sleep(BACKFILL_PAUSE).await;
        }
    }
}

fn shards_to_backfill(shared: &CqlInner) -> Vec<Shard> {
    let mut shards = shared.live_shards();
    shards.retain(|open| open.projection.can_backfill());
    shards.iter().map(|open| open.context.shard).collect()
}

/// Flushes at once if memory has no room for another step.
async fn backfill_step(shared: &CqlInner, shard: Shard) -> Result<()> {
    let step = |projection: &ShardProjection| {
        projection.backfill_step()?;
        Ok(projection.can_backfill())
    };
    if !shared.read_owned(shard, step).await? {
        shared.serving(shard)?.open.flush().await?;
    }
    Ok(())
}

/// Logs groups that stall or recover, and counts the shards of the stalled ones.
async fn report_stalled(shared: Weak<CqlInner>) {
    let mut reported = BTreeSet::new();
    while let Some(now) = shared.upgrade().map(|shared| shared.stalled_groups()) {
        metrics::cql_shards_stalled(now.keys().flat_map(|group| group.shards()).count());
        for (group, reason) in &now {
            if reported.insert(*group) {
                tracing::warn!(%group, reason, "a shard is stalled: the database refuses its requests; retrying");
            }
        }
        for group in reported.extract_if(.., |group| !now.contains_key(group)) {
            tracing::info!(%group, "a shard is no longer stalled");
        }
        tokio::time::sleep(STALLED_INTERVAL).await;
    }
}

async fn finish_intents_periodically(shared: Weak<CqlInner>) {
    let mut sweep = Sweep::default();
    loop {
        tokio::time::sleep(INTENTS_INTERVAL).await;
        let Some(db) = shared.upgrade().map(|shared| Arc::clone(&shared.db)) else {
            return;
        };
        // A failure is only reported, because the store can work without a sweep.
        let finished = sweep.run(&*db).await;
        db.intents_fail.store(finished.is_err(), Ordering::Release);
        metrics::cql_interrupted_writes(finished.is_err());
        if let Err(error) = finished {
            tracing::warn!(%error, "cannot finish interrupted writes; retrying");
        }
    }
}

#[cfg(test)]
mod tests {
    use zajil_storage::{Entry, MessageLog as _};

    use super::super::testing::{TestKeyspace, append};
    use super::*;
    use crate::projection::testing::{START, chunk};

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn owner_indexes_older_messages() {
        TestKeyspace::with(async |keyspace| {
            let (store, chunk) = (keyspace.store().await, chunk(START, 0));
            let shard = chunk.instance.shard();
            store.open_shard(shard, None).await.unwrap();
            let accept = vec![Entry::Accept(Arc::clone(&chunk))];
            append(&store, shard, accept).await.unwrap();

            let open = store.shared.loaded(shard).unwrap();
            let group = store.shared.serving(shard).unwrap().open;
            let flush = move || group.context.handle.block_on(group.flush()).unwrap();
            let wake = move || start(&store.handle, &store.shared);
            let found = move || open.projection.await_backfill(&chunk, flush, &wake);

            assert_eq!(keyspace.run_blocking(found).await, 256);
        });
    }
}
