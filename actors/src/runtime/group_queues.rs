//! Queues of changes that are stored in groups.
//!
//! One task empties the queue of each key. While it stores a group, the next one forms.

use std::collections::VecDeque;
use std::hash::Hash;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::oneshot;
use tokio_util::task::TaskTracker;
use zajil_model::problem;

use super::EngineError;

/// Number of changes at which a group takes no further request: one read for each partition.
const GROUP_CHANGES: usize = 1_000;

/// Maximum number of waiting requests of a key: four for each of 5,000 numbers.
const MAX_WAITING: usize = 20_000;

/// A queue exists while its task runs.
#[derive(Debug)]
pub(crate) struct GroupQueues<K, Q, A>(Mutex<FxHashMap<K, VecDeque<Waiting<Q, A>>>>);

#[derive(Debug)]
struct Waiting<Q, A> {
    request: Q,
    changes: usize,
    reply: oneshot::Sender<Result<A, EngineError>>,
}

impl<K, Q, A> GroupQueues<K, Q, A>
where
    K: Copy + Eq + Hash + Send + Sync + 'static,
    Q: Send + 'static,
    A: Clone + Send + 'static,
{
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self(Mutex::default()))
    }

    /// Queues a request with this many changes. `store` answers each request of a group.
    pub(crate) async fn submit<F>(
        self: &Arc<Self>,
        tasks: &TaskTracker,
        key: K,
        changes: usize,
        request: Q,
        store: impl Fn(Vec<Q>) -> F + Send + Sync + 'static,
    ) -> Result<A, EngineError>
    where
        F: Future<Output = Result<Vec<A>, EngineError>> + Send + 'static,
    {
        let (reply, answered) = oneshot::channel();
        {
            let mut queues = self.0.lock();
            let queue = queues.entry(key).or_insert_with(|| {
                tasks.spawn(Arc::clone(self).empty(key, store));
                VecDeque::new()
            });
            if queue.len() >= MAX_WAITING {
                return Err(EngineError::Unavailable(problem::counts_waiting()));
            }
            queue.push_back(Waiting {
                request,
                changes,
                reply,
            });
        }
        answered.await.unwrap_or(Err(EngineError::OutcomeUnknown))
    }

    async fn empty<F>(self: Arc<Self>, key: K, store: impl Fn(Vec<Q>) -> F)
    where
        F: Future<Output = Result<Vec<A>, EngineError>>,
    {
        while let Some(group) = self.next_group(key) {
            let (requests, replies): (_, Vec<_>) = group
                .into_iter()
                .map(|waiting| (waiting.request, waiting.reply))
                .unzip();
            // After a panic, the queue would be left without a task.
            let stored = AssertUnwindSafe(store(requests)).catch_unwind().await;
            let stored = stored.unwrap_or(Err(EngineError::OutcomeUnknown));
            for (index, reply) in replies.into_iter().enumerate() {
                let answer = stored.as_ref().map(|answers| answers[index].clone());
                // The caller may have stopped waiting.
                drop(reply.send(answer.map_err(Clone::clone)));
            }
        }
    }

    /// Removes the queue if nothing waits.
    fn next_group(&self, key: K) -> Option<Vec<Waiting<Q, A>>> {
        let (mut queues, mut group, mut changes) = (self.0.lock(), Vec::new(), 0);
        while changes < GROUP_CHANGES
            && let Some(waiting) = queues.get_mut(&key)?.pop_front()
        {
            changes += waiting.changes;
            group.push(waiting);
        }
        if group.is_empty() {
            queues.remove(&key);
            return None;
        }
        Some(group)
    }
}
