//! Cache for what requests read from the store.
//!
//! All callers of a key share one read, which goes on when they stop waiting. So a slow store gets
//! no more reads than a fast one, and a read that outlasts every request still fills the cache.

use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt as _, Shared, TryFutureExt as _, WeakShared};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use zajil_model::time::{Clock, Mono};
use zajil_storage::StoreError;
use zajil_tasks::Tasks;

use super::cache::Cache;

/// Maximum number of reads of a cache that go on without a caller: a second of them with 5,000
/// numbers in use. Further reads end with their last caller.
const MAX_DETACHED_READS: usize = 1_024;

/// How long a value is served, from the start of its read.
#[derive(Clone, Copy, Debug)]
pub struct Lifetime {
    /// After this time, a caller starts another read, and gets the old value.
    pub fresh: Duration,
    /// After this time, callers wait for the read.
    pub usable: Duration,
}

impl Lifetime {
    /// For values that never change, or only through this node.
    pub const FOREVER: Self = Self::of(Duration::MAX);

    /// The manual promises that a change, such as a revocation, applies on all nodes within 5 s.
    pub const SETTINGS: Self = Self {
        fresh: Duration::from_secs(4),
        usable: Duration::from_secs(5),
    };

    pub const fn of(usable: Duration) -> Self {
        let fresh = usable;
        Self { fresh, usable }
    }
}

/// Values should be cheap to clone. Errors are never kept.
#[derive(derive_more::Debug)]
#[debug("ReadCache")]
pub struct ReadCache<K, V, E = StoreError> {
    /// A change replaces or removes the slot, so a read from before it fills one that nobody finds.
    slots: Arc<Cache<K, SharedSlot<V, E>>>,
    lifetime: Lifetime,
    clock: Arc<dyn Clock>,
    tasks: Tasks,
    detached: Arc<Semaphore>,
}

type SharedSlot<V, E> = Arc<Mutex<Slot<V, E>>>;
type Read<V, E> = BoxFuture<'static, Result<Option<V>, E>>;

/// Both times are the start of a read.
struct Slot<V, E> {
    value: Option<(Mono, V)>,
    running: Option<(Mono, WeakShared<Read<V, E>>)>,
}

impl<K, V, E> ReadCache<K, V, E>
where
    K: Hash + Eq + Clone + Send + Sync + 'static,
    V: Clone + Send + Sync + 'static,
    E: Clone + Send + Sync + 'static,
{
    pub fn new(capacity: usize, lifetime: Lifetime, clock: &Arc<dyn Clock>, tasks: &Tasks) -> Self {
        Self {
            slots: Arc::new(Cache::new(capacity)),
            lifetime,
            clock: Arc::clone(clock),
            tasks: tasks.clone(),
            detached: Arc::new(Semaphore::new(MAX_DETACHED_READS)),
        }
    }

    /// Returns the value of a key. `read` only creates the future: it must not use this cache.
    pub async fn get<F>(&self, key: &K, read: impl FnOnce() -> F) -> Result<V, E>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        self.get_within(key, self.lifetime, read).await
    }

    /// Like [`get`](Self::get), for callers that must go on while the store is down. If the read
    /// fails or takes longer than `patience`, returns the last known value, however old it is.
    pub async fn get_or_last<F>(
        &self,
        key: &K,
        patience: Duration,
        read: impl FnOnce() -> F,
    ) -> Result<V, E>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let current = self.get(key, read);
        let Some(last) = self.peek(key) else {
            return current.await;
        };
        let current = tokio::time::timeout(patience, current).await;
        Ok(current.ok().and_then(Result::ok).unwrap_or(last))
    }

    pub async fn get_within<F>(
        &self,
        key: &K,
        lifetime: Lifetime,
        read: impl FnOnce() -> F,
    ) -> Result<V, E>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let found = self.find_within(key, lifetime, || read().map_ok(Some));
        Ok(found.await?.expect("a cache uses either `get` or `find`"))
    }

    /// Like [`get`](Self::get), for values that may not exist. `None` is never older than the call,
    /// and takes no room, so invented keys evict nothing.
    pub async fn find<F>(&self, key: &K, read: impl FnOnce() -> F) -> Result<Option<V>, E>
    where
        F: Future<Output = Result<Option<V>, E>> + Send + 'static,
    {
        self.find_within(key, self.lifetime, read).await
    }

    /// With a lifetime of zero, the result is that of a read which began after the call.
    pub async fn find_within<F>(
        &self,
        key: &K,
        lifetime: Lifetime,
        read: impl FnOnce() -> F,
    ) -> Result<Option<V>, E>
    where
        F: Future<Output = Result<Option<V>, E>> + Send + 'static,
    {
        let (now, mut has_waited) = (self.clock.mono(), false);
        let is_usable = |began: Mono| began > now || now.since(began) < lifetime.usable;
        let own = loop {
            let (began, running) = {
                let add = || self.slots.get_or_insert(key.clone(), || Slot::shared(None));
                let shared = self.slots.get(key).unwrap_or_else(add);
                let mut slot = shared.lock();
                let running = slot.running.as_ref();
                let running = running.and_then(|(began, read)| Some((*began, read.upgrade()?)));
                if let Some((began, value)) = slot.value.clone()
                    && is_usable(began)
                {
                    if running.is_none() && began < now && now.since(began) >= lifetime.fresh {
                        drop(self.start(key, &shared, &mut slot, read().boxed()));
                    }
                    return Ok(Some(value));
                }
                match running {
                    Some(running) => running,
                    None => break self.start(key, &shared, &mut slot, read().boxed()),
                }
            };
            let result = running.await;
            if has_waited || (is_usable(began) && matches!(result, Ok(Some(_)))) {
                return result;
            }
            // The next read begins after this call, so its result counts in any case.
            has_waited = true;
        };
        own.await
    }

    /// Returns the value while it is fresh. Otherwise, the caller must use a function that reads.
    pub fn fresh(&self, key: &K) -> Option<V> {
        let (began, value) = self.slots.get(key)?.lock().value.clone()?;
        (self.clock.mono().since(began) < self.lifetime.fresh).then_some(value)
    }

    /// Returns the value of any age, without a read.
    pub fn peek(&self, key: &K) -> Option<V> {
        Some(self.slots.get(key)?.lock().value.clone()?.1)
    }

    /// Adds a value that was just written to the store.
    pub fn set(&self, key: K, value: V) {
        let slot = Slot::shared(Some((self.clock.mono(), value)));
        self.slots.insert_written(key, slot);
    }

    pub fn forget(&self, key: &K) {
        self.slots.forget(key);
    }

    pub fn forget_where(&self, has_changed: impl Fn(&K) -> bool) {
        self.slots.forget_where(has_changed);
    }

    pub fn clear(&self) {
        self.slots.clear();
    }

    fn start(
        &self,
        key: &K,
        shared: &SharedSlot<V, E>,
        slot: &mut Slot<V, E>,
        read: Read<V, E>,
    ) -> Shared<Read<V, E>> {
        let (key, shared, slots) = (key.clone(), Arc::clone(shared), Arc::clone(&self.slots));
        let began = self.clock.mono();
        let read = read.inspect(move |result| {
            let mut slot = shared.lock();
            slot.running = None;
            if let Ok(value) = result {
                slot.value = value.clone().map(|value| (began, value));
            }
            if slot.value.is_none() {
                slots.forget(&key);
            }
        });
        let read = read.boxed().shared();
        slot.running = read.downgrade().map(|read| (began, read));
        if let Ok(permit) = Arc::clone(&self.detached).try_acquire_owned() {
            self.tasks.spawn(read.clone().map(|_| drop(permit)));
        }
        read
    }
}

impl<V, E> Slot<V, E> {
    fn shared(value: Option<(Mono, V)>) -> SharedSlot<V, E> {
        let running = None;
        Arc::new(Mutex::new(Self { value, running }))
    }
}

#[cfg(test)]
mod tests;
