//! Concurrency limit and deadlines for the queries of a group.
//!
//! A query occupies a thread until the database responds, and all groups of a node share the
//! threads. Without limits, the failing queries of one group could occupy all threads, and stop all
//! other groups.

use std::sync::Arc;
use std::thread::{self, ThreadId};

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// Maximum number of concurrent queries of a group. That is more than a busy group needs, and less
/// than a hundredth of all threads.
const MAX_QUERIES: usize = 32;

#[derive(Debug)]
pub(super) struct Queries {
    slots: Arc<Semaphore>,
    /// Deadlines of the running queries, by thread.
    deadlines: Mutex<FxHashMap<ThreadId, Instant>>,
}

impl Default for Queries {
    fn default() -> Self {
        Self {
            slots: Arc::new(Semaphore::new(MAX_QUERIES)),
            deadlines: Mutex::default(),
        }
    }
}

impl Queries {
    /// Waits until another query may run. The query must hold the returned permit until it ends.
    pub(super) async fn slot(&self) -> OwnedSemaphorePermit {
        let slot = Arc::clone(&self.slots).acquire_owned().await;
        slot.expect("the semaphore is never closed")
    }

    /// Runs a query on this thread. Its failed requests are not repeated after `until`.
    pub(super) fn run<T>(&self, until: Instant, query: impl FnOnce() -> T) -> T {
        let thread = thread::current().id();
        self.deadlines.lock().insert(thread, until);
        let _running = RunningQuery {
            queries: self,
            thread,
        };
        query()
    }

    /// Whether this thread runs a query.
    pub(super) fn is_running(&self) -> bool {
        self.deadlines.lock().contains_key(&thread::current().id())
    }

    /// Whether this thread runs a query whose deadline has passed. Other work of the group has no
    /// deadline.
    pub(super) fn must_give_up(&self) -> bool {
        let deadlines = self.deadlines.lock();
        let until = deadlines.get(&thread::current().id());
        until.is_some_and(|until| Instant::now() >= *until)
    }
}

/// Removes the deadline of a query when the query ends, because its thread is reused for other
/// work.
struct RunningQuery<'a> {
    queries: &'a Queries,
    thread: ThreadId,
}

impl Drop for RunningQuery<'_> {
    fn drop(&mut self) {
        self.queries.deadlines.lock().remove(&self.thread);
    }
}
