//! Sends signed callbacks in batches, and repeats them until the receiver responds with 200.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use http::Uri;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;
use zajil_model::time::{Clock, Mono};
use zajil_tasks::Tasks;

pub(crate) use client::{CallbackClient, CallbackError};
pub(crate) use render::{contact, envelope};
pub(crate) use update::Update;

use queue::Queue;
use update::Batch;

mod client;
mod queue;
mod render;
mod update;

/// Receivers of the callbacks.
#[derive(Debug, Default)]
pub(crate) struct Receivers {
    /// Default address.
    pub(crate) app: Option<Uri>,
    /// Whether the app is subscribed to the account. Otherwise no callbacks are sent.
    pub(crate) subscribed: bool,
    /// Separate address for the field `messages`, as set by the subscription.
    pub(crate) messages: Option<Uri>,
    /// Whether the app has not subscribed to the field `messages`.
    pub(crate) lacks_messages: bool,
}

impl Receivers {
    fn of(&self, batch: &Batch) -> Option<Uri> {
        let other = self.messages.as_ref().filter(|_| batch.of_messages());
        let receiver = other.or(self.app.as_ref())?;
        let is_wanted = self.subscribed && !(self.lacks_messages && batch.of_messages());
        is_wanted.then(|| receiver.clone())
    }
}

/// Counters since the start.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub(crate) posts: AtomicU64,
    pub(crate) failed_posts: AtomicU64,
    pub(crate) delivered: AtomicU64,
    pub(crate) without_receiver: AtomicU64,
    pub(crate) dropped: AtomicU64,
}

/// Queue of updates, and their delivery.
#[derive(Debug)]
pub(crate) struct Callbacks {
    queue: Mutex<Queue>,
    pushed: Notify,
    clock: Arc<dyn Clock>,
    pub(crate) client: CallbackClient,
    pub(crate) receivers: Mutex<Receivers>,
    pub(crate) counts: Counts,
    failing: AtomicBool,
}

impl Callbacks {
    pub(crate) fn new(clock: Arc<dyn Clock>, receivers: Receivers, separate_posts: bool) -> Self {
        Self {
            queue: Mutex::new(Queue::new(separate_posts)),
            pushed: Notify::new(),
            clock,
            client: CallbackClient::new(),
            receivers: Mutex::new(receivers),
            counts: Counts::default(),
            failing: AtomicBool::new(false),
        }
    }

    pub(crate) fn set_serial(&self, is_serial: bool) {
        self.queue.lock().is_serial = is_serial;
    }

    /// Schedules an update.
    pub(crate) fn push(&self, at: Mono, update: Update) {
        self.add(|queue| queue.push(at, update));
    }

    /// Returns the number of updates that are not delivered yet.
    pub(crate) fn waiting(&self) -> usize {
        self.queue.lock().waiting()
    }

    /// Sends due updates until `stop`.
    pub(crate) async fn run(self: Arc<Self>, tasks: Tasks, stop: CancellationToken) {
        let posts = match self.queue.lock().separate_posts {
            true => client::MAX_SEPARATE_POSTS,
            false => client::MAX_POSTS,
        };
        let posts = Arc::new(Semaphore::new(posts));
        loop {
            let next = async {
                let permit = posts.clone().acquire_owned().await;
                (permit, self.next().await)
            };
            let (permit, batch) = tokio::select! {
                () = stop.cancelled() => return,
                next = next => next,
            };
            let (callbacks, stop) = (self.clone(), stop.clone());
            let is_serial = self.queue.lock().is_serial;
            let post = async move {
                let _permit = permit;
                tokio::select! {
                    () = stop.cancelled() => {}
                    () = callbacks.post(batch) => {}
                }
            };
            if is_serial {
                post.await;
            } else {
                tasks.spawn(post);
            }
        }
    }

    async fn next(&self) -> Batch {
        loop {
            let now = self.clock.mono();
            let due = {
                let mut queue = self.queue.lock();
                match queue.pop(now) {
                    Some(batch) => return batch,
                    None => queue.next_due(),
                }
            };
            match due {
                None => self.pushed.notified().await,
                Some(due) => tokio::select! {
                    () = self.pushed.notified() => {}
                    () = tokio::time::sleep(due.since(now)) => {}
                },
            }
        }
    }

    async fn post(&self, batch: Batch) {
        let Some(receiver) = self.receivers.lock().of(&batch) else {
            count(&self.counts.without_receiver, batch.updates.len());
            return;
        };
        count(&self.counts.posts, 1);
        let posted = match render::body(&batch.updates) {
            Ok(body) => self.client.post(receiver, body).await,
            Err(error) => Err(CallbackError::Response(error.into())),
        };
        match posted {
            Ok(()) => {
                self.failing.store(false, Ordering::Relaxed);
                count(&self.counts.delivered, batch.updates.len());
                batch.mark_delivered();
            }
            Err(error) => self.requeue(batch, &error),
        }
    }

    fn requeue(&self, batch: Batch, error: &CallbackError) {
        count(&self.counts.failed_posts, 1);
        // Log once per outage, not for each failed POST.
        if !self.failing.swap(true, Ordering::Relaxed) {
            tracing::warn!(%error, "cannot deliver a webhook; retrying");
        }
        let now = self.clock.mono();
        self.add(|queue| queue.push_failed(now, batch));
    }

    /// Changes the queue, and wakes the task if the next due time has changed.
    fn add(&self, add: impl FnOnce(&mut Queue) -> usize) {
        let (is_due_changed, dropped) = {
            let mut queue = self.queue.lock();
            let before = queue.next_due();
            let dropped = add(&mut queue);
            (queue.next_due() != before, dropped)
        };
        if is_due_changed {
            self.pushed.notify_one();
        }
        if dropped > 0 {
            count(&self.counts.dropped, dropped);
            tracing::warn!(dropped, "webhook queue is full: dropped the oldest updates");
        }
    }
}

fn count(counter: &AtomicU64, by: usize) {
    counter.fetch_add(by as u64, Ordering::Relaxed);
}
