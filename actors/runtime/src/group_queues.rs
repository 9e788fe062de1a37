//! Queues whose items are processed in groups, with one queue for each key.
//!
//! One task empties each queue. While it works on a group, the next group forms, so groups grow
//! with the load. A queue exists only while its task runs, so an idle key costs nothing, and a key
//! whose work fails delays no other key.

use std::collections::VecDeque;
use std::hash::Hash;
use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::oneshot;
use zajil_model::problem;
use zajil_tasks::Tasks;

use super::EngineError;

/// Maximum number of [submitted](GroupQueues::submit) requests that wait for one key: four for each
/// of 5,000 numbers.
const MAX_WAITING_REQUESTS: usize = 20_000;

/// An item of a queue. An item is never split among groups.
pub trait Grouped {
    /// Total size at which a group takes no further item. A thousand small changes fit into one
    /// append.
    const GROUP_SIZE: usize = 1_000;

    fn size(&self) -> usize {
        1
    }
}

/// Queues of items `T` by a key `K`. Each queue can have a state `S`, which ends with the queue.
#[derive(Debug)]
pub struct GroupQueues<K, T, S = ()>(Mutex<FxHashMap<K, Queue<T, S>>>);

#[derive(Debug)]
pub struct Queue<T, S = ()> {
    /// Items that are not part of a group yet, oldest first.
    pub waiting: VecDeque<T>,
    pub state: S,
}

/// The right to empty one queue. If its task panics or is cancelled, the queue is dropped with its
/// items, and the next item starts another task.
#[derive(derive_more::Debug)]
#[debug("Groups")]
pub struct Groups<K: Eq + Hash, T, S = ()> {
    queues: Arc<GroupQueues<K, T, S>>,
    key: K,
    /// Once this is set, a queue with the same key belongs to another task.
    has_ended: bool,
}

/// An item whose caller waits for an answer `A`.
#[derive(Debug)]
pub struct Request<Q, A> {
    pub request: Q,
    pub size: usize,
    pub reply: oneshot::Sender<Result<A, EngineError>>,
}

impl<Q, A> Grouped for Request<Q, A> {
    fn size(&self) -> usize {
        self.size
    }
}

impl<K, T, S> Default for GroupQueues<K, T, S> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Clone + Eq + Hash, T, S: Default> GroupQueues<K, T, S> {
    /// Whether items of a key wait, or are being processed.
    pub fn is_busy(&self, key: &K) -> bool {
        self.0.lock().contains_key(key)
    }

    /// Lets `add` add items to the queue of a key, and returns its result. `add` also enforces the
    /// limit of the queue. If the queue is new, `start` must start the task that empties it.
    pub fn add<R>(
        self: &Arc<Self>,
        key: K,
        add: impl FnOnce(&mut Queue<T, S>) -> R,
        start: impl FnOnce(Groups<K, T, S>),
    ) -> R {
        let mut queues = self.0.lock();
        let is_new = !queues.contains_key(&key);
        let result = add(queues.entry(key.clone()).or_insert_with(|| Queue {
            waiting: VecDeque::new(),
            state: S::default(),
        }));
        drop(queues);
        if is_new {
            start(Groups {
                queues: Arc::clone(self),
                key,
                has_ended: false,
            });
        }
        result
    }
}

impl<K, Q, A> GroupQueues<K, Request<Q, A>>
where
    K: Copy + Eq + Hash + Send + Sync + 'static,
    Q: Send + 'static,
    A: Clone + Send + 'static,
{
    /// Queues a request with `size` changes, and waits for its answer. `store` gets the requests of
    /// a group, and returns an answer for each.
    pub async fn submit<F>(
        self: &Arc<Self>,
        tasks: &Tasks,
        key: K,
        size: usize,
        request: Q,
        store: impl Fn(Vec<Q>) -> F + Send + Sync + 'static,
    ) -> Result<A, EngineError>
    where
        F: Future<Output = Result<Vec<A>, EngineError>> + Send + 'static,
    {
        let (reply, answered) = oneshot::channel();
        let add = |queue: &mut Queue<_>| {
            if queue.waiting.len() >= MAX_WAITING_REQUESTS {
                return Err(EngineError::Unavailable(problem::counts_waiting()));
            }
            queue.waiting.push_back(Request {
                request,
                size,
                reply,
            });
            Ok(())
        };
        self.add(key, add, |groups| drop(tasks.spawn(groups.answer(store))))?;
        answered.await.unwrap_or(Err(EngineError::OutcomeUnknown))
    }
}

impl<K: Eq + Hash, T: Grouped, S> Groups<K, T, S> {
    /// Whether items wait. If none does, the queue is removed, and the task must end.
    pub fn has_more(&mut self) -> bool {
        let mut queues = self.queues.0.lock();
        if !self.has_ended && queues[&self.key].waiting.is_empty() {
            queues.remove(&self.key);
            self.has_ended = true;
        }
        !self.has_ended
    }

    /// Takes the oldest items. After `None`, the task must end.
    pub fn next_group(&mut self) -> Option<Vec<T>> {
        self.has_more().then(|| self.take_group())
    }

    /// Takes the oldest items, after [`Self::has_more`] has returned true.
    pub fn take_group(&self) -> Vec<T> {
        let (mut group, mut size) = (Vec::new(), 0);
        self.with_queue(|queue| {
            while size < T::GROUP_SIZE
                && let Some(item) = queue.waiting.pop_front()
            {
                size += item.size();
                group.push(item);
            }
        });
        group
    }

    pub fn with_queue(&self, change: impl FnOnce(&mut Queue<T, S>)) {
        if let Some(queue) = self.queues.0.lock().get_mut(&self.key) {
            change(queue);
        }
    }
}

impl<K: Eq + Hash, Q, A: Clone> Groups<K, Request<Q, A>> {
    async fn answer<F>(mut self, store: impl Fn(Vec<Q>) -> F)
    where
        F: Future<Output = Result<Vec<A>, EngineError>>,
    {
        while let Some(group) = self.next_group() {
            let (requests, replies): (_, Vec<_>) = group
                .into_iter()
                .map(|waiting| (waiting.request, waiting.reply))
                .unzip();
            let stored = store(requests).await;
            for (index, reply) in replies.into_iter().enumerate() {
                let answer = stored.as_ref().map(|answers| answers[index].clone());
                // The caller may have stopped waiting.
                drop(reply.send(answer.map_err(Clone::clone)));
            }
        }
    }
}

impl<K: Eq + Hash, T, S> Drop for Groups<K, T, S> {
    fn drop(&mut self) {
        if !self.has_ended {
            self.queues.0.lock().remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Grouped for usize {
        fn size(&self) -> usize {
            *self
        }
    }

    /// Returns the groups of the queue if the item has to start a task.
    fn add(queues: &Arc<GroupQueues<(), usize>>, item: usize) -> Option<Groups<(), usize>> {
        let mut started = None;
        let start = |groups| started = Some(groups);
        queues.add((), |queue| queue.waiting.push_back(item), start);
        started
    }

    #[test]
    fn one_task_gets_all_items_in_groups() {
        let queues = Arc::default();
        let mut groups = add(&queues, 600).unwrap();

        assert!([700, 5].iter().all(|item| add(&queues, *item).is_none()));

        let taken = Vec::from_iter(std::iter::from_fn(|| groups.next_group()));
        assert_eq!(taken, [vec![600, 700], vec![5]]);
    }

    #[test]
    fn ended_task_leaves_the_next_queue_alone() {
        let queues = Arc::default();
        let mut first = add(&queues, 1).unwrap();
        while first.next_group().is_some() {}

        let mut second = add(&queues, 2).unwrap();
        drop(first);

        assert_eq!(second.next_group(), Some(vec![2]));
    }

    #[test]
    fn item_after_a_crash_starts_another_task() {
        let queues = Arc::default();
        drop(add(&queues, 1));

        assert_eq!(add(&queues, 2).unwrap().next_group(), Some(vec![2]));
    }
}
