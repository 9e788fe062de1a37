//! Background tasks of the CQL store: periodic flushes, the completion of interrupted writes, and
//! the filling of indexes.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use rustc_hash::FxHashMap;
use tokio::runtime::Handle;
use tokio::task::{self, JoinError, JoinSet};
use tokio::time::{Duration, Instant, timeout};
use zajil_model::id::Shard;
use zajil_storage::metrics;
use zajil_tasks::SpawnBoxed as _;

use super::db::CqlDatabase;
use super::person_index::fill;
use super::shard::{OpenShard, ShardProjection};
use super::{CqlInner, intents, writer};

/// Number of groups of shards that are flushed one after the other during each interval, so that the
/// load of the database is even.
const FLUSH_GROUPS: u16 = 5;

/// Maximum number of concurrent flushes. Small enough that they do not overload a database with a
/// few nodes.
const MAX_CONCURRENT_FLUSHES: usize = 16;

/// Time after which a flush is considered to hang. A hanging flush no longer counts against
/// [`MAX_CONCURRENT_FLUSHES`], because it only waits for the database.
const HANGS_AFTER: Duration = Duration::from_secs(5);

/// Interval between searches for interrupted writes.
const INTENTS_INTERVAL: Duration = Duration::from_secs(60);

/// Pause of the backfill while no shard has work or room for it. A flush makes room.
const BACKFILL_PAUSE: Duration = Duration::from_secs(1);

/// Starts the background tasks, which end with the store.
pub(super) fn start(handle: &Handle, shared: &Arc<CqlInner>) {
    handle.spawn_boxed(flush_periodically(
        Arc::downgrade(shared),
        shared.config.flush_every,
    ));
    handle.spawn_boxed(finish_intents_periodically(Arc::downgrade(shared)));
    handle.spawn_boxed(backfill(Arc::downgrade(shared)));
    handle.spawn_boxed(fill::follow_logs(Arc::downgrade(shared)));
    handle.spawn_boxed(fill::fill_gaps(Arc::downgrade(shared)));
}

impl CqlInner {
    /// Returns the shards that this node serves and has not lost.
    pub(super) fn live_shards(&self) -> Vec<Arc<OpenShard>> {
        let shards = self.shards.read();
        let open = shards.values().map(|serving| Arc::clone(&serving.open));
        open.filter(|open| open.context.lifetime.ensure_open().is_ok())
            .collect()
    }
}

/// Adds the messages that an earlier version has stored to the search indexes of the shards. Makes
/// one request to the database at a time, so that other work hardly notices.
async fn backfill(weak: Weak<CqlInner>) {
    while let Some(shards) = weak.upgrade().map(|shared| shards_to_backfill(&shared)) {
        let mut has_progressed = false;
        for shard in shards {
            let Some(shared) = weak.upgrade() else { return };
            match shared
                .read_owned(shard, ShardProjection::backfill_step)
                .await
            {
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

async fn flush_periodically(shared: Weak<CqlInner>, every: Duration) {
    let mut flushes = Flushes::default();
    let mut stalled = BTreeSet::new();
    for group in (0..FLUSH_GROUPS).cycle() {
        tokio::time::sleep(every / u32::from(FLUSH_GROUPS)).await;
        let Some(shared) = shared.upgrade() else {
            return;
        };
        for open in shared.live_shards() {
            if open.context.shard.number() % FLUSH_GROUPS == group
                && open.context.lifetime.ensure_open().is_ok()
                && open.projection.is_behind()
            {
                flushes.start(open).await;
            }
        }
        report_stalled(&shared, &mut stalled);
    }
}

/// Running flushes. A flush that hangs delays only its own shard.
#[derive(Default)]
struct Flushes {
    tasks: JoinSet<()>,
    begun: FxHashMap<task::Id, (Shard, Instant)>,
}

impl Flushes {
    /// Starts a flush, unless one of the same shard is running. Waits while too many others run.
    async fn start(&mut self, open: Arc<OpenShard>) {
        while let Some(joined) = self.tasks.try_join_next_with_id() {
            self.end(&joined);
        }
        let shard = open.context.shard;
        if self.begun.values().any(|(other, _)| *other == shard) {
            return;
        }
        while self.running() >= MAX_CONCURRENT_FLUSHES {
            let joined = self.tasks.join_next_with_id();
            // Check the limit again after this time, because hanging flushes no longer count.
            if let Ok(Some(joined)) = timeout(HANGS_AFTER, joined).await {
                self.end(&joined);
            }
        }
        let id = self.tasks.spawn(writer::flush(open)).id();
        self.begun.insert(id, (shard, Instant::now()));
    }

    fn end(&mut self, joined: &Result<(task::Id, ()), JoinError>) {
        let id = joined.as_ref().map_or_else(JoinError::id, |(id, ())| *id);
        self.begun.remove(&id);
    }

    fn running(&self) -> usize {
        let begun = self.begun.values();
        begun
            .filter(|(_, begun)| begun.elapsed() < HANGS_AFTER)
            .count()
    }
}

/// Logs shards that stall or recover, and counts the stalled ones.
fn report_stalled(shared: &CqlInner, reported: &mut BTreeSet<Shard>) {
    let now = shared.stalled_shards();
    metrics::cql_shards_stalled(now.len());
    for (shard, reason) in &now {
        if reported.insert(*shard) {
            tracing::warn!(%shard, reason, "a shard is stalled: the database refuses its requests; retrying");
        }
    }
    reported.retain(|shard| {
        let has_recovered = !now.contains_key(shard);
        if has_recovered {
            tracing::info!(%shard, "a shard is no longer stalled");
        }
        !has_recovered
    });
}

async fn finish_intents_periodically(shared: Weak<CqlInner>) {
    loop {
        tokio::time::sleep(INTENTS_INTERVAL).await;
        let Some(shared) = shared.upgrade() else {
            return;
        };
        finish_intents(&shared.db).await;
    }
}

/// Completes or reverts writes whose writer has died. A failure is only reported, so that the store
/// can start and work without it. The next run tries again.
pub(super) async fn finish_intents(db: &CqlDatabase) {
    let finished = intents::finish_abandoned(db).await;
    db.intents_fail.store(finished.is_err(), Ordering::Release);
    metrics::cql_interrupted_writes(finished.is_err());
    if let Err(error) = finished {
        tracing::warn!(%error, "cannot finish interrupted writes; retrying in a minute");
    }
}

#[cfg(test)]
mod tests {
    use zajil_storage::Entry;

    use super::super::testing::TestKeyspace;
    use super::super::writer::{AppendCall, AppendReply, WriterMsg};
    use super::*;
    use crate::codec;
    use crate::projection::testing::{START, chunk};

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn owner_indexes_older_messages() {
        TestKeyspace::with(async |keyspace| {
            let (shared, chunk) = (keyspace.shared().await, chunk(START, 0));
            let shard = chunk.instance.shard();
            Arc::clone(&shared).open_shard(shard, None).await.unwrap();
            let serving = shared.serving(shard).unwrap();
            let (reply, applied) = tokio::sync::oneshot::channel();
            let record = codec::encode(vec![Entry::Accept(Arc::clone(&chunk))]).unwrap();
            let (reply, begun) = (AppendReply::Own(reply), shared.db.clock.mono());
            let call = AppendCall::new(record, reply, begun, &shared.waiting);
            assert!(serving.writer.try_send(WriterMsg::AppendCall(call)).is_ok());
            applied.await.unwrap().unwrap();

            let wake = move || start(&shared.open_context.handle, &shared);
            let found = move || serving.open.projection.await_backfill(&chunk, &wake);

            assert_eq!(keyspace.run_blocking(found).await, 256);
        });
    }
}
