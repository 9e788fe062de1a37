//! Opens, closes and queries the shards that this node serves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout_at};
use zajil_model::id::{Epoch, Shard};
use zajil_model::time::Mono;
use zajil_storage::{Append, ShardOpened, StoreError, metrics};
use zajil_tasks::SpawnBoxed as _;

use super::lifetime::ShardLifetime;
use super::retry::STALLED_AFTER;
use super::shard::{OpenShard, ShardProjection, time_to_live};
use super::writer::{self, MAX_QUEUED_CALLS, WriterMsg};
use super::{CqlInner, ServedShard, read_view};
use crate::codec;

/// Maximum size of all waiting appends, in bytes.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// Time after which a query of a projection fails.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for which a shard is reported as stalled after the last failed attempt to open it. If this
/// node has not tried again by then, another node has taken over the shard.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Registers a shard that is being opened or closed, so that `drop_shard` finds it.
struct ShardTransition<'a> {
    shared: &'a CqlInner,
    key: Option<(Shard, Epoch)>,
    lifetime: Arc<ShardLifetime>,
}

impl<'a> ShardTransition<'a> {
    fn new(
        shared: &'a CqlInner,
        shard: Shard,
        epoch: Option<Epoch>,
        lifetime: Arc<ShardLifetime>,
    ) -> Self {
        let key = epoch.map(|epoch| (shard, epoch));
        if let Some(key) = key {
            shared.changing.lock().insert(key, Arc::clone(&lifetime));
        }
        Self {
            shared,
            key,
            lifetime,
        }
    }
}

impl Drop for ShardTransition<'_> {
    fn drop(&mut self) {
        let Some(key) = self.key else { return };
        let mut changing = self.shared.changing.lock();
        // A later transition may have replaced this entry.
        if changing
            .get(&key)
            .is_some_and(|lifetime| Arc::ptr_eq(lifetime, &self.lifetime))
        {
            changing.remove(&key);
        }
    }
}

#[derive(Debug)]
pub(super) struct FailedOpening {
    /// Start of the first failed attempt in a row.
    since: Mono,
    /// End of the last failed attempt.
    until: Mono,
    reason: String,
}

impl FailedOpening {
    fn is_stalled(&self, now: Mono) -> bool {
        self.until.since(self.since) >= STALLED_AFTER && now.since(self.until) < RETRY_TIMEOUT
    }
}

impl CqlInner {
    pub(super) fn check(&self) -> Result<(), StoreError> {
        if self.closed.load(Ordering::Acquire) {
            return Err(StoreError::Closed);
        }
        Ok(())
    }

    /// Returns a shard that this node serves.
    pub(super) fn serving(&self, shard: Shard) -> Result<ServedShard, StoreError> {
        self.check()?;
        let served = self.shards.read().get(&shard).cloned();
        served.ok_or(StoreError::NotOpen(shard))
    }

    /// Returns a shard that this node serves in this epoch.
    pub(super) fn served_in_epoch(
        &self,
        shard: Shard,
        ours: Epoch,
    ) -> Result<ServedShard, StoreError> {
        let serving = self.serving(shard)?;
        if serving.open.epoch != ours {
            let current = serving.open.epoch;
            return Err(StoreError::Fenced {
                shard,
                ours,
                current,
            });
        }
        serving.open.context.lifetime.ensure_open()?;
        Ok(serving)
    }

    /// Returns the shards with a request that has failed for a while, and the reasons.
    pub(super) fn stalled_shards(&self) -> BTreeMap<Shard, String> {
        let mut stalled = BTreeMap::new();
        for ((shard, _), lifetime) in self.changing.lock().iter() {
            stalled.extend(lifetime.stalled().map(|reason| (*shard, reason)));
        }
        let now = self.db.clock.mono();
        for (shard, failed) in self.failed_openings.lock().iter() {
            if failed.is_stalled(now) {
                stalled.insert(*shard, format!("cannot be opened: {}", failed.reason));
            }
        }
        for (shard, served) in self.shards.read().iter() {
            let reason = served.open.context.lifetime.stalled();
            stalled.extend(reason.map(|reason| (*shard, reason)));
        }
        stalled
    }

    /// Describes each operation that has failed for a while, in one sentence.
    pub(super) fn stalled(&self) -> Vec<String> {
        let shards = self.stalled_shards().into_iter();
        let mut all: Vec<_> = shards
            .map(|(shard, reason)| format!("shard {shard} {reason}"))
            .collect();
        if self.db.intents_fail.load(Ordering::Acquire) {
            all.push("interrupted writes cannot be completed: see the log".to_owned());
        }
        all
    }

    /// Records the result of an attempt to open a shard.
    fn record_opening(&self, shard: Shard, begun: Mono, error: Option<&StoreError>) {
        let mut failed = self.failed_openings.lock();
        let Some(StoreError::Io { reason, .. }) = error else {
            failed.remove(&shard);
            return;
        };
        let now = self.db.clock.mono();
        let before = failed.remove(&shard);
        let before = before.filter(|before| begun.since(before.until) < RETRY_TIMEOUT);
        let since = before.map_or(begun, |before| before.since);
        let (until, reason) = (now, reason.clone());
        failed.insert(
            shard,
            FailedOpening {
                since,
                until,
                reason,
            },
        );
    }

    fn open_lock(&self, shard: Shard) -> &tokio::sync::Mutex<()> {
        &self.open_locks[usize::from(shard.number())]
    }

    pub(super) async fn open_shard(
        self: Arc<Self>,
        shard: Shard,
        epoch: Option<Epoch>,
    ) -> Result<ShardOpened, StoreError> {
        self.check()?;
        let changing = ShardTransition::new(&self, shard, epoch, Arc::default());
        let _one_at_a_time = self.open_lock(shard).lock().await;
        if let Ok(serving) = self.serving(shard) {
            let current = serving.open.epoch;
            let is_alive = serving.open.context.lifetime.ensure_open().is_ok();
            match epoch {
                None if is_alive => return Ok(serving.open.summary()),
                Some(ours) if ours <= current => {
                    return Err(StoreError::Fenced {
                        shard,
                        ours,
                        current,
                    });
                }
                _ => serving
                    .open
                    .context
                    .lifetime
                    .end(StoreError::NotOpen(shard)),
            }
            self.shards.write().remove(&shard);
        }
        let begun = self.db.clock.mono();
        // `drop_shard` ends this attempt at once, so that the next one does not have to wait for
        // it.
        let acquired = tokio::select! {
            acquired = OpenShard::acquire(&self.open_context, shard, epoch, changing.lifetime.clone()) => acquired,
            why = changing.lifetime.wait_ended() => Err(why),
        };
        self.record_opening(shard, begun, acquired.as_ref().err());
        let (open, opened) = acquired?;
        let (writer, jobs) = mpsc::channel(MAX_QUEUED_CALLS);
        let open = Arc::new(open);
        let ttl = time_to_live(self.config.retention, self.db.clock.now());
        let handle = self.open_context.handle.clone();
        handle.spawn_boxed(writer::run(Arc::clone(&open), ttl, jobs));
        self.shards
            .write()
            .insert(shard, ServedShard { open, writer });
        metrics::cql_shards(self.shards.read().len());
        // Do not serve the shard if the store was closed meanwhile, because nothing would close the
        // shard. The same applies if the shard was dropped.
        if let Err(error) = self.check().and_then(|()| changing.lifetime.ensure_open()) {
            self.shards.write().remove(&shard);
            return Err(error);
        }
        Ok(opened)
    }

    pub(super) async fn close_shard(
        self: Arc<Self>,
        shard: Shard,
        epoch: Epoch,
    ) -> Result<(), StoreError> {
        let _one_at_a_time = self.open_lock(shard).lock().await;
        let serving = match self.shards.read().get(&shard) {
            Some(serving) if serving.open.epoch == epoch => serving.clone(),
            _ => return Ok(()),
        };
        let lifetime = Arc::clone(&serving.open.context.lifetime);
        let _changing = ShardTransition::new(&self, shard, Some(epoch), lifetime);
        self.shards.write().remove(&shard);
        metrics::cql_shards(self.shards.read().len());
        self.end(serving).await
    }

    /// Ends the service of a shard in this epoch, even while it is being opened or closed.
    pub(super) fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        let lost = StoreError::NotOpen(shard);
        let changing = self.changing.lock().get(&(shard, epoch)).cloned();
        if let Some(lifetime) = changing {
            lifetime.end(lost.clone());
        }
        let mut shards = self.shards.write();
        let is_it = |served: &ServedShard| served.open.epoch == epoch;
        if let Some(served) = shards.get(&shard).filter(|served| is_it(served)) {
            served.open.context.lifetime.end(lost);
            shards.remove(&shard);
            metrics::cql_shards(shards.len());
        }
    }

    /// Finishes the waiting appends of a shard and releases it.
    async fn end(&self, serving: ServedShard) -> Result<(), StoreError> {
        let ServedShard { open, writer } = serving;
        let (reply, done) = oneshot::channel();
        let finishing = async {
            if writer.send(WriterMsg::End(reply)).await.is_ok() {
                // A writer that has lost the shard does not reply.
                done.await.ok();
            }
            OpenShard::release(&open).await
        };
        let finished = tokio::select! {
            finished = finishing => finished,
            why = open.context.lifetime.wait_ended() => Err(why),
        };
        let shard = open.context.shard;
        open.context.lifetime.end(StoreError::NotOpen(shard));
        finished
    }

    pub(super) async fn close(self: Arc<Self>) -> Result<(), StoreError> {
        if self.closed.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        let shards: Vec<ServedShard> = self
            .shards
            .write()
            .drain()
            .map(|(_, served)| served)
            .collect();
        let mut first = Ok(());
        let mut closing = tokio::task::JoinSet::new();
        for serving in shards {
            let shared = Arc::clone(&self);
            closing.spawn(async move { shared.end(serving).await });
        }
        while let Some(closed) = closing.join_next().await {
            first = first.and(closed.unwrap_or(Err(StoreError::Closed)));
        }
        first
    }

    /// Checks whether an append is allowed, and encodes it.
    pub(super) fn prepare_append(
        &self,
        append: Append,
    ) -> Result<(ServedShard, Vec<codec::Encoded>), StoreError> {
        let serving = self.served_in_epoch(append.shard, append.epoch)?;
        if self.waiting.load(Ordering::Acquire) > MAX_QUEUED_BYTES {
            return Err(StoreError::Overloaded);
        }
        Ok((serving, codec::encode(append.entries)?))
    }

    /// Queries a shard. If this node does not serve it, queries a read view of the stored data.
    pub(super) async fn read<T: Send + 'static>(
        self: &Arc<Self>,
        shard: Shard,
        query: impl FnOnce(&ShardProjection) -> Result<T, StoreError> + Clone + Send + 'static,
    ) -> Result<T, StoreError> {
        self.check()?;
        if let Ok(open) = self.serving(shard).map(|served| served.open)
            && open.context.lifetime.ensure_open().is_ok()
        {
            let result = self
                .run_blocking(Arc::clone(&open.projection), query.clone())
                .await;
            // A query fails if its shard leaves this node meanwhile.
            if result.is_ok() || open.context.lifetime.ensure_open().is_ok() {
                return result;
            }
        }
        let view = read_view::read_view(self, shard).await?;
        self.run_blocking(view, query).await
    }

    /// Queries a shard that this node serves.
    pub(super) async fn read_owned<T: Send + 'static>(
        &self,
        shard: Shard,
        query: impl FnOnce(&ShardProjection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let open = self.serving(shard)?.open;
        open.context.lifetime.ensure_open()?;
        self.run_blocking(Arc::clone(&open.projection), query).await
    }

    /// Queries a projection on a blocking thread.
    pub(super) async fn run_blocking<T: Send + 'static>(
        &self,
        projection: Arc<ShardProjection>,
        query: impl FnOnce(&ShardProjection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let until = Instant::now() + READ_TIMEOUT;
        let lifetime = Arc::clone(projection.kv().lifetime());
        let answer = async {
            let slot = lifetime.queries.slot().await;
            let lifetime = Arc::clone(&lifetime);
            let task = self.open_context.handle.spawn_blocking_boxed(move || {
                let _slot = slot;
                lifetime.queries.run(until, || query(&projection))
            });
            task.await.unwrap_or(Err(StoreError::Closed))
        };
        match timeout_at(until, answer).await {
            Ok(answer) => answer,
            Err(_) => Err(StoreError::io(
                "read a projection",
                "the database does not respond",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shard_is_stalled_while_opening_it_keeps_failing() {
        let at = |seconds: u64| Mono::from_nanos(seconds * 1_000_000_000);
        let failed = |until| FailedOpening {
            since: at(100),
            until: at(until),
            reason: String::new(),
        };

        assert!(!failed(105).is_stalled(at(106)), "it may still succeed");
        assert!(failed(130).is_stalled(at(140)));
        assert!(!failed(130).is_stalled(at(200)), "another node took it");
    }
}
