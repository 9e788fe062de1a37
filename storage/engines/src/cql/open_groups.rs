//! Opens, closes and queries the groups that this node serves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, Shard};
use zajil_model::time::Mono;
use zajil_storage::{Append, OwnLease, Result, ShardOpened, StoreError, metrics};
use zajil_tasks::{SpawnBoxed as _, join_all};

use super::group::OpenGroup;
use super::lifetime::GroupLifetime;
use super::log_table::time_to_live;
use super::retry::STALLED_AFTER;
use super::shard::{OpenShard, ShardProjection};
use super::writer::{self, MAX_QUEUED_CALLS, WriterMsg};
use super::{CqlInner, ServedGroup, read_view};
use crate::codec;

/// Maximum size of all waiting appends, in bytes.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// Time after which a query of a projection fails.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for which a group is reported as stalled after the last failed attempt to open it. If this
/// node has not tried again by then, another node has taken over the group.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Registers a group that is being opened or closed, so that `drop_group` finds it.
struct Transition<'a> {
    shared: &'a CqlInner,
    key: Option<(ShardGroup, Epoch)>,
    lifetime: Arc<GroupLifetime>,
}

impl<'a> Transition<'a> {
    fn new(
        shared: &'a CqlInner,
        group: ShardGroup,
        epoch: Option<Epoch>,
        lifetime: Arc<GroupLifetime>,
    ) -> Self {
        let key = epoch.map(|epoch| (group, epoch));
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

impl Drop for Transition<'_> {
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
    pub(super) fn check(&self) -> Result<()> {
        if self.closed.load(Ordering::Acquire) {
            return Err(StoreError::Closed);
        }
        Ok(())
    }

    /// Returns the group of a shard that this node serves.
    pub(super) fn serving(&self, shard: Shard) -> Result<ServedGroup> {
        self.check()?;
        let served = self.shards.read().get(&shard).cloned();
        served.ok_or(StoreError::NotOpen(shard))
    }

    /// Returns the group of a shard that this node serves in this epoch.
    pub(super) fn served_in_epoch(&self, shard: Shard, ours: Epoch) -> Result<ServedGroup> {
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

    /// Returns each group that this node serves, once.
    pub(super) fn groups(&self) -> Vec<ServedGroup> {
        let shards = self.shards.read();
        let firsts = shards
            .iter()
            .filter(|(shard, served)| served.open.context.group.first() == **shard);
        firsts.map(|(_, served)| served.clone()).collect()
    }

    /// Returns the groups with a request that has failed for a while, and the reasons.
    pub(super) fn stalled_groups(&self) -> BTreeMap<ShardGroup, String> {
        let mut stalled = BTreeMap::new();
        for ((group, _), lifetime) in self.changing.lock().iter() {
            stalled.extend(lifetime.stalled().map(|reason| (*group, reason)));
        }
        let now = self.db.clock.mono();
        for (group, failed) in self.failed_openings.lock().iter() {
            if failed.is_stalled(now) {
                stalled.insert(*group, format!("cannot be opened: {}", failed.reason));
            }
        }
        for ServedGroup { open, .. } in self.groups() {
            let reason = open.context.lifetime.stalled();
            stalled.extend(reason.map(|reason| (open.context.group.whole(), reason)));
        }
        stalled
    }

    /// Describes each operation that has failed for a while, in one sentence.
    pub(super) fn stalled(&self) -> Vec<String> {
        let groups = self.stalled_groups().into_iter();
        let mut all = Vec::from_iter(groups.map(|(group, reason)| format!("{group} {reason}")));
        if self.db.intents_fail.load(Ordering::Acquire) {
            all.push("interrupted writes cannot be completed: see the log".to_owned());
        }
        all
    }

    /// Records the result of an attempt to open a group.
    fn record_opening(&self, group: ShardGroup, begun: Mono, error: Option<&StoreError>) {
        let mut failed = self.failed_openings.lock();
        let Some(StoreError::Io { reason, .. } | StoreError::Corrupt { detail: reason, .. }) =
            error
        else {
            failed.remove(&group);
            return;
        };
        let now = self.db.clock.mono();
        let before = failed.remove(&group);
        let before = before.filter(|before| begun.since(before.until) < RETRY_TIMEOUT);
        let since = before.map_or(begun, |before| before.since);
        let (until, reason) = (now, reason.clone());
        failed.insert(
            group,
            FailedOpening {
                since,
                until,
                reason,
            },
        );
    }

    fn open_lock(&self, group: ShardGroup) -> &tokio::sync::Mutex<()> {
        &self.open_locks[usize::from(group.number())]
    }

    pub(super) async fn open_group(
        self: Arc<Self>,
        group: ShardGroup,
        epoch: Option<Epoch>,
        lease: Option<OwnLease>,
    ) -> Result<ShardOpened> {
        self.check()?;
        let changing = Transition::new(&self, group, epoch, Arc::default());
        let _one_at_a_time = self.open_lock(group).lock().await;
        let shard = group.first();
        if let Ok(ServedGroup { open, .. }) = self.serving(shard) {
            let (current, is_alive) = (open.epoch, open.context.lifetime.ensure_open().is_ok());
            match epoch {
                None if is_alive => return Ok(open.summary().await),
                Some(ours) if ours <= current => {
                    return Err(StoreError::Fenced {
                        shard,
                        ours,
                        current,
                    });
                }
                _ => self.drop_group(shard, current),
            }
        }
        let (node, begun) = (&self.open_context, self.db.clock.mono());
        let context = node.of(group.into(), Arc::clone(&changing.lifetime));
        // `drop_group` ends this attempt at once, so that the next one does not have to wait for
        // it.
        let acquired = tokio::select! {
            acquired = OpenGroup::acquire(node, context, epoch) => acquired,
            why = changing.lifetime.wait_ended() => Err(why),
        };
        self.record_opening(group, begun, acquired.as_ref().err());
        // After an error, other shards of the group may still be loading.
        let (mut open, opened) = acquired.inspect_err(|why| changing.lifetime.end(why.clone()))?;
        open.lease = lease;
        self.serve(Arc::new(open));
        // Do not serve the group if the store was closed meanwhile, because nothing would close the
        // group. The same applies if the group was dropped.
        let is_wanted = self.check().and_then(|()| changing.lifetime.ensure_open());
        is_wanted.inspect_err(|_| self.drop_group(group.first(), opened.epoch))?;
        Ok(opened)
    }

    fn serve(&self, open: Arc<OpenGroup>) {
        let (writer, jobs) = mpsc::channel(MAX_QUEUED_CALLS);
        let ttl = time_to_live(self.config.retention, self.db.clock.now());
        let handle = &self.open_context.handle;
        handle.spawn_boxed(writer::run(Arc::clone(&open), ttl, jobs));
        handle.spawn_boxed(Arc::clone(&open).flush_periodically(self.config.flush_every));
        let (group, served) = (open.context.group, ServedGroup { open, writer });
        let mut shards = self.shards.write();
        shards.extend(group.shards().map(|shard| (shard, served.clone())));
        metrics::cql_shards(shards.len());
    }

    /// Removes the group of a shard from those that are served, if it has this epoch.
    fn remove(&self, shard: Shard, epoch: Epoch) -> Option<ServedGroup> {
        let mut shards = self.shards.write();
        let served = shards.get(&shard).cloned();
        let served = served.filter(|served| served.open.epoch == epoch)?;
        for shard in served.open.context.group.shards() {
            shards.remove(&shard);
        }
        metrics::cql_shards(shards.len());
        Some(served)
    }

    /// Finishes the waiting appends of the group of a shard, and releases the group.
    pub(super) async fn close_group(self: Arc<Self>, shard: Shard, epoch: Epoch) -> Result<()> {
        let served = self.shards.read().get(&shard).cloned();
        let Some(ServedGroup { open, writer }) = served.filter(|served| served.open.epoch == epoch)
        else {
            return Ok(());
        };
        let (group, lifetime) = (open.context.group.whole(), &open.context.lifetime);
        let _one_at_a_time = self.open_lock(group).lock().await;
        let _changing = Transition::new(&self, group, Some(epoch), Arc::clone(lifetime));
        if self.remove(shard, epoch).is_none() {
            return Ok(());
        }
        let (reply, done) = oneshot::channel();
        let finishing = async {
            if writer.send(WriterMsg::End(reply)).await.is_ok() {
                // A writer that has lost the group does not reply.
                done.await.ok();
            }
            open.release().await
        };
        tokio::select! {
            biased;
            finished = finishing => finished,
            why = lifetime.wait_ended() => Err(why),
        }
    }

    /// Ends the service of the group of a shard in this epoch, even while it is being opened or
    /// closed.
    pub(super) fn drop_group(&self, shard: Shard, epoch: Epoch) {
        // Locked throughout, so that a group cannot slip from one list to the other.
        let changing = self.changing.lock();
        if let Some(lifetime) = changing.get(&(ShardGroup::of(shard), epoch)) {
            lifetime.end(StoreError::NotOpen(shard));
        }
        if let Some(served) = self.remove(shard, epoch) {
            served.open.context.lifetime.end(StoreError::NotOpen(shard));
        }
    }

    pub(super) async fn close(self: Arc<Self>) -> Result<()> {
        if self.closed.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        let close = |ServedGroup { open, .. }| {
            Arc::clone(&self).close_group(open.context.group.first(), open.epoch)
        };
        let closing = join_all(self.groups().into_iter().map(close));
        closing.await.into_iter().collect()
    }

    /// Checks whether an append is allowed, and encodes it.
    pub(super) fn prepare_append(
        &self,
        append: Append,
    ) -> Result<(ServedGroup, Vec<codec::Encoded>)> {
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
        query: impl FnOnce(&ShardProjection) -> Result<T> + Clone + Send + 'static,
    ) -> Result<T> {
        self.check()?;
        if let Some(open) = self.live_group(shard) {
            let result = self.read_owned(shard, query.clone()).await;
            // A query fails if its shard leaves this node meanwhile.
            if result.is_ok() || self.served_in_epoch(shard, open.epoch).is_ok() {
                return result;
            }
        }
        let view = read_view::read_view(self, shard).await?;
        self.run_blocking(Arc::clone(&view.projection), query).await
    }

    /// Returns a group that this node serves and has not lost.
    pub(super) fn live_group(&self, shard: Shard) -> Option<Arc<OpenGroup>> {
        let open = self.serving(shard).ok()?.open;
        open.context.lifetime.ensure_open().ok()?;
        Some(open)
    }

    /// Queries a shard that this node serves.
    pub(super) async fn read_owned<T: Send + 'static>(
        &self,
        shard: Shard,
        query: impl FnOnce(&ShardProjection) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let open = self.load(shard).await?;
        self.run_blocking(Arc::clone(&open.projection), query).await
    }

    /// Returns a shard that this node serves, for a query.
    async fn load(&self, shard: Shard) -> Result<Arc<OpenShard>> {
        let open = self.serving(shard)?.open;
        open.context.lifetime.ensure_open()?;
        let loaded = timeout(READ_TIMEOUT, open.shard(shard)).await;
        loaded.unwrap_or_else(|_| Err(no_response()))
    }

    /// Returns a shard if this node serves it and has it in memory.
    pub(super) fn loaded(&self, shard: Shard) -> Option<Arc<OpenShard>> {
        self.live_group(shard)?.loaded(shard).cloned()
    }

    /// Returns all shards that [`loaded`](Self::loaded) would return.
    pub(super) fn live_shards(&self) -> Vec<Arc<OpenShard>> {
        let groups = self.groups().into_iter().map(|served| served.open);
        let live = groups.filter(|open| open.context.lifetime.ensure_open().is_ok());
        live.flat_map(|open| open.loaded_shards()).collect()
    }

    /// Queries a projection on a blocking thread.
    async fn run_blocking<T: Send + 'static>(
        &self,
        projection: Arc<ShardProjection>,
        query: impl FnOnce(&ShardProjection) -> Result<T> + Send + 'static,
    ) -> Result<T> {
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
        let answer = timeout_at(until, answer).await;
        answer.unwrap_or_else(|_| Err(no_response()))
    }
}

fn no_response() -> StoreError {
    StoreError::io("read a projection", "the database does not respond")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_is_stalled_while_opening_it_keeps_failing() {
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
