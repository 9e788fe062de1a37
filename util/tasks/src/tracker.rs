//! A group of tasks for whose end somebody can wait.

#![expect(clippy::disallowed_types, reason = "this module wraps the tracker")]

use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerWaitFuture;

use crate::task::{Output, Task, Work, erase, spawn_blocking};

/// Counts as a task of its group until it is dropped.
pub use tokio_util::task::task_tracker::TaskTrackerToken as TaskToken;

/// Clones refer to the same group.
#[derive(Clone, Debug, Default)]
pub struct Tasks(TaskTracker);

impl Tasks {
    pub fn new() -> Self {
        Self::default()
    }

    /// Starts a task on the current runtime.
    pub fn spawn<F: Future<Output: Send> + Send + 'static>(&self, work: F) -> Task<F::Output> {
        Task::new(self.start(erase(work), None))
    }

    pub fn spawn_on<F: Future<Output: Send> + Send + 'static>(
        &self,
        work: F,
        runtime: &Handle,
    ) -> Task<F::Output> {
        Task::new(self.start(erase(work), Some(runtime)))
    }

    pub fn spawn_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Task<T> {
        let token = self.token();
        spawn_blocking(move || {
            let _running = token;
            work()
        })
    }

    pub fn token(&self) -> TaskToken {
        self.0.token()
    }

    /// Lets [`Self::wait`] return. Further tasks can still be started.
    pub fn close(&self) {
        self.0.close();
    }

    pub fn reopen(&self) {
        self.0.reopen();
    }

    pub fn is_closed(&self) -> bool {
        self.0.is_closed()
    }

    /// Waits until the group is closed and has no tasks.
    pub fn wait(&self) -> TaskTrackerWaitFuture<'_> {
        self.0.wait()
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn start(&self, work: Work, runtime: Option<&Handle>) -> JoinHandle<Output> {
        match runtime {
            Some(runtime) => self.0.spawn_on(work, runtime),
            None => self.0.spawn(work),
        }
    }
}
