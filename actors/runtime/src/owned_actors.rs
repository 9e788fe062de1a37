//! Registry of the actors that belong to a shard, with a supervisor for each shard.
//!
//! There is one registry for each kind of actor: instances, batches, webhook endpoints and API key
//! quotas. The trait [`ActorKind`] contains what differs between them: how an actor starts, when it
//! is idle, and what follows a crash.
//!
//! Each actor has a key, such as the id of its instance. The first request for a key starts the
//! actor. It ends when it is idle, when its shard leaves this node, or when the node stops.
//!
//! If a supervisor fails, the actors of its shard restart, and other shards are not affected.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use ractor::{ActorCell, ActorId, ActorProcessingErr, SpawnErr};
use rustc_hash::FxHashMap;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use zajil_model::id::Shard;
use zajil_tasks::{Tasks, join_all};

mod kind;
mod supervisor;
#[cfg(test)]
mod tests;

pub use kind::{ActorKind, AfterEnd, Started, spawn};
pub use supervisor::ShardSupervisor;

/// The actors of one kind on this node.
#[derive(derive_more::Debug)]
#[debug("OwnedActors(count: {})", self.count())]
pub struct OwnedActors<K: ActorKind>(Arc<Registry<K>>);

struct Registry<K: ActorKind> {
    runtime: Handle,
    kind: K,
    tasks: Tasks,
    list: RwLock<List<K>>,
    /// Notified after each end of an actor.
    ended: Notify,
    stopped: CancellationToken,
}

struct List<K: ActorKind> {
    entries: FxHashMap<K::Key, Entry<K>>,
    shards: FxHashMap<Shard, ShardActors<K>>,
}

struct Entry<K: ActorKind> {
    handle: Arc<K::Handle>,
    /// `None` after a crash.
    actor: Option<ActorCell>,
}

struct ShardActors<K: ActorKind> {
    supervisor: ShardSupervisor,
    /// Keys of all actors that have not ended, including those whose handle was replaced.
    keys: FxHashMap<ActorId, K::Key>,
}

impl<K: ActorKind> Clone for OwnedActors<K> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<K: ActorKind> OwnedActors<K> {
    /// Must be called within the Tokio runtime.
    pub fn start(kind: K, tasks: Tasks) -> Self {
        let actors = Self(Arc::new(Registry {
            runtime: kind.runtime(),
            kind,
            tasks,
            list: RwLock::new(List {
                entries: FxHashMap::default(),
                shards: FxHashMap::default(),
            }),
            ended: Notify::new(),
            stopped: CancellationToken::new(),
        }));
        if let Some(interval) = K::TICK {
            let stopped = actors.0.stopped.clone();
            let ticks = stopped.run_until_cancelled_owned(actors.clone().tick(interval));
            actors.0.tasks.spawn(ticks);
        }
        actors
    }

    async fn tick(self, interval: Duration) {
        loop {
            tokio::time::sleep(interval).await;
            // A panic must not stop the following ticks. The panic hook logs its message.
            if catch_unwind(AssertUnwindSafe(|| K::on_tick(&self))).is_err() {
                tracing::error!("the regular work of a kind of actors failed");
            }
        }
    }

    pub fn kind(&self) -> &K {
        &self.0.kind
    }

    pub fn count(&self) -> usize {
        self.0.list.read().entries.len()
    }

    /// Calls `read` with the handle of a key. Returns `None` if the key has no handle.
    pub fn read<T>(&self, key: K::Key, read: impl FnOnce(&Arc<K::Handle>) -> T) -> Option<T> {
        let list = self.0.list.read();
        list.entries.get(&key).map(|entry| read(&entry.handle))
    }

    /// Calls `read` with every handle, and returns the results that are not `None`.
    pub fn collect<T>(&self, read: impl Fn(&Arc<K::Handle>) -> Option<T>) -> Vec<T> {
        let list = self.0.list.read();
        let handles = list.entries.values().map(|entry| &entry.handle);
        handles.filter_map(read).collect()
    }

    /// Returns the handle of a key, and whether this call started its actor. `None` if the node is
    /// stopping.
    pub fn open(&self, key: K::Key, start: K::Start) -> Option<(Arc<K::Handle>, bool)> {
        let mut list = self.0.list.write();
        if let Some(entry) = list.entries.get(&key) {
            return Some((Arc::clone(&entry.handle), false));
        }
        let handle = self.start_actor(&mut list, key, start)?;
        Some((handle, true))
    }

    /// Removes the handle of a key if `is_old` returns true for it. The next request starts another
    /// actor.
    pub fn forget(&self, key: K::Key, is_old: impl FnOnce(&K::Handle) -> bool) {
        let mut list = self.0.list.write();
        let entry = list.entries.get(&key);
        if entry.is_some_and(|entry| is_old(&entry.handle)) {
            list.entries.remove(&key);
        }
    }

    /// Starts another actor for a handle after a delay. Does nothing if the handle has an actor by
    /// then, or is no longer registered.
    pub fn restart(&self, key: K::Key, handle: Arc<K::Handle>, wait: Duration, start: K::Start) {
        let actors = self.clone();
        let restart = async move {
            tokio::time::sleep(wait).await;
            actors.replace(key, &handle, start);
        };
        let stopped = self.0.stopped.clone();
        let restart = stopped.run_until_cancelled_owned(restart);
        self.0.tasks.spawn(restart);
    }

    /// Waits until the actor of a key has ended, so that the key can get another one.
    pub async fn wait_ended(&self, key: K::Key, actor: &ActorCell) {
        // `wait` can only fail if it has a time limit.
        drop(actor.wait(None).await);
        loop {
            let ended = self.0.ended.notified();
            if !self.is_listed(key, actor.get_id()) {
                return;
            }
            ended.await;
        }
    }

    /// Whether an actor is still registered. It is removed when its end is processed.
    fn is_listed(&self, key: K::Key, actor: ActorId) -> bool {
        let list = self.0.list.read();
        let of_shard = list.shards.get(&K::shard(key));
        of_shard.is_some_and(|of_shard| of_shard.keys.contains_key(&actor))
    }

    /// Ends the actors of a shard that leaves this node. Waits for each up to `limit`.
    pub async fn end_shard(&self, shard: Shard, limit: Option<Duration>) {
        self.end(|other| other == shard, limit).await;
    }

    /// Ends all actors, and starts no more. Waits for each up to `limit`.
    pub async fn end_all(&self, limit: Option<Duration>) {
        self.0.stopped.cancel();
        self.end(|_| true, limit).await;
    }

    async fn end(&self, is_leaving: impl Fn(Shard) -> bool, limit: Option<Duration>) {
        let (leaving, supervisors) = self.remove(is_leaving);
        let actors = self.clone();
        // Wait in a separate task. The caller may have a time limit and stop waiting, but the
        // supervisors must be stopped in any case.
        let ending = self.0.tasks.spawn(async move {
            let ends = leaving
                .into_iter()
                .map(|actor| async move { actor.wait(limit).await });
            if join_all(ends).await.iter().any(Result::is_err) {
                tracing::warn!("some actors of a shard did not end in time");
            }
            for supervisor in supervisors {
                // This kills the actors that did not end in time.
                supervisor.stop(None);
            }
            actors.0.ended.notify_waiters();
        });
        // An error means that the runtime is shutting down.
        drop(ending.await);
    }

    /// Removes the actors of some shards from the list and tells them to end. Returns them, and
    /// their supervisors.
    fn remove(&self, is_leaving: impl Fn(Shard) -> bool) -> (Vec<ActorCell>, Vec<ActorCell>) {
        // Remove the actors from the list first. Otherwise new requests would keep them from
        // ending.
        let mut list = self.0.list.write();
        let List { entries, shards } = &mut *list;
        let entries = entries.extract_if(|key, _| is_leaving(K::shard(*key)));
        let leaving = entries.filter_map(|(_, entry)| {
            let actor = entry.actor?;
            K::stop(&entry.handle, &actor);
            Some(actor)
        });
        let leaving = leaving.collect();
        let shards = shards.extract_if(|shard, _| is_leaving(*shard));
        let supervisors = shards.map(|(_, of_shard)| of_shard.supervisor.actor);
        (leaving, supervisors.collect())
    }

    /// Starts an actor, and returns its new handle. `None` if the node is stopping.
    fn start_actor(
        &self,
        list: &mut List<K>,
        key: K::Key,
        start: K::Start,
    ) -> Option<Arc<K::Handle>> {
        // Check this only while the list is locked. Otherwise, `end_all` could empty the list
        // between this check and the start, and would miss the new actor.
        if self.0.stopped.is_cancelled() {
            return None;
        }
        let _runtime = self.0.runtime.enter();
        let shard = K::shard(key);
        let of_shard = list.shards.entry(shard);
        let of_shard = of_shard.or_insert_with(|| self.start_supervisor(shard));
        let Started {
            handle,
            actor,
            outcome,
        } = self.0.kind.start(key, start, &of_shard.supervisor);
        let (handle, id) = (Arc::new(handle), actor.get_id());
        of_shard.keys.insert(id, key);
        let entry = Entry {
            handle: Arc::clone(&handle),
            actor: Some(actor),
        };
        list.entries.insert(key, entry);
        let actors = self.clone();
        self.0.tasks.spawn(async move {
            let error = match outcome.await {
                Ok(Err(SpawnErr::StartupFailed(error))) => error,
                Ok(Err(error)) => error.into(),
                // The actor runs, or the runtime is shutting down.
                Ok(Ok(_)) | Err(_) => return,
            };
            actors.on_end(shard, id, Some(&error));
        });
        Some(handle)
    }

    fn start_supervisor(&self, shard: Shard) -> ShardActors<K> {
        let supervisor = ShardSupervisor::start(self.clone(), shard);
        let (actors, actor) = (self.clone(), supervisor.actor.clone());
        self.0.tasks.spawn(async move {
            // `wait` can only fail if it has a time limit.
            drop(actor.wait(None).await);
            actors.on_supervisor_end(shard, &actor);
        });
        ShardActors {
            supervisor,
            keys: FxHashMap::default(),
        }
    }

    /// Starts another actor for a handle, if the handle is still registered and has no actor.
    fn replace(&self, key: K::Key, handle: &Arc<K::Handle>, start: K::Start) {
        let mut list = self.0.list.write();
        let waits = |entry: &Entry<K>| entry.actor.is_none() && Arc::ptr_eq(&entry.handle, handle);
        if list.entries.get(&key).is_some_and(waits) {
            self.start_actor(&mut list, key, start);
        }
    }

    fn on_end(&self, shard: Shard, actor: ActorId, crash: Option<&ActorProcessingErr>) {
        let mut list = self.0.list.write();
        let List { entries, shards } = &mut *list;
        let is_current = |entry: &&mut Entry<K>| {
            let current = entry.actor.as_ref();
            current.is_some_and(|current| current.get_id() == actor)
        };
        let of_shard = shards.get_mut(&shard);
        if let Some(key) = of_shard.and_then(|of_shard| of_shard.keys.remove(&actor))
            && let Some(entry) = entries.get_mut(&key).filter(is_current)
        {
            let after = self.0.kind.on_end(key, &entry.handle, crash);
            if !self.follow_up(key, entry, after) {
                entries.remove(&key);
            }
        }
        drop(list);
        self.0.ended.notify_waiters();
    }

    /// Handles the failure of a supervisor. Its actors ended with it.
    fn on_supervisor_end(&self, shard: Shard, supervisor: &ActorCell) {
        let mut list = self.0.list.write();
        let List { entries, shards } = &mut *list;
        let of_shard = shards.get(&shard);
        if of_shard.is_none_or(|of_shard| of_shard.supervisor.actor != *supervisor) {
            // The supervisor was stopped, because its shard has left this node or the node stops.
            return;
        }
        tracing::error!(%shard, "the supervisor of a shard failed");
        // The next actor that starts in this shard gets a new supervisor.
        shards.remove(&shard);
        entries.retain(|key, entry| {
            let actor = entry.actor.as_ref();
            let Some(actor) = actor.filter(|_| K::shard(*key) == shard) else {
                return true;
            };
            // An actor that is still starting does not end with its supervisor, so end it here.
            actor.kill();
            let after = self.0.kind.on_supervisor_failure(*key, &entry.handle);
            self.follow_up(*key, entry, after)
        });
        drop(list);
        self.0.ended.notify_waiters();
    }

    /// Carries out what follows the end of an actor. Returns whether its handle stays in the list.
    fn follow_up(&self, key: K::Key, entry: &mut Entry<K>, after: AfterEnd<K::Start>) -> bool {
        entry.actor = None;
        match after {
            AfterEnd::Forget => false,
            AfterEnd::Restart(wait, start) => {
                self.restart(key, Arc::clone(&entry.handle), wait, start);
                true
            }
            AfterEnd::Quarantine => true,
        }
    }
}
