//! The lifetime of a connection, which none of its tasks outlives, not even those of the library.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio_util::sync::CancellationToken;
use whatsapp_rust::TokioRuntime;
use whatsapp_rust::wacore::runtime::{AbortHandle, Runtime};
use zajil_tasks::Tasks;

use super::Ending;
use crate::diagnosis::Observer;

type Task = BoxFuture<'static, ()>;

pub(crate) struct Scope {
    /// Fires when the server accepts the login.
    logged_in: CancellationToken,
    /// Fires when the connection takes no more work. It may still write its keys.
    pub(crate) ended: CancellationToken,
    /// Drops all tasks, and with them the socket, and ends the access to the store.
    pub(crate) cut: CancellationToken,
    /// Counts what must be stored before the socket writes again.
    pub(super) unstored: Tasks,
    ending: OnceLock<Ending>,
    tasks: Tasks,
    observer: Arc<Observer>,
}

impl Scope {
    pub(super) fn new(cut: CancellationToken, observer: Arc<Observer>) -> Self {
        let unstored = Tasks::new();
        // Only a closed tracker reports that it is empty.
        unstored.close();
        Self {
            logged_in: CancellationToken::new(),
            ended: cut.child_token(),
            cut,
            unstored,
            ending: OnceLock::new(),
            tasks: Tasks::new(),
            observer,
        }
    }

    pub(crate) fn start(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.start_boxed(Box::pin(task));
    }

    pub(super) fn on_logged_in(&self) {
        self.logged_in.cancel();
    }

    pub(crate) fn has_logged_in(&self) -> bool {
        self.logged_in.is_cancelled()
    }

    pub(crate) async fn wait_logged_in(&self) {
        self.logged_in.cancelled().await;
    }

    /// The first reason counts.
    pub(crate) fn end(&self, ending: Ending) {
        if !self.ended.is_cancelled() {
            self.ending.get_or_init(|| ending);
            self.ended.cancel();
        }
    }

    pub(crate) fn ending(&self) -> Option<Ending> {
        self.ending.get().cloned()
    }

    pub(super) async fn close(&self) {
        self.cut.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }

    fn start_boxed(&self, task: Task) -> zajil_tasks::Task<()> {
        let (cut, task) = (self.cut.clone(), self.observer.watch(task));
        self.tasks.spawn(async move {
            tokio::select! {
                biased;
                () = cut.cancelled() => {}
                () = task => {}
            }
        })
    }
}

impl Runtime for Scope {
    fn spawn(&self, task: Task) -> AbortHandle {
        let handle = self.start_boxed(task);
        AbortHandle::new(move || handle.abort())
    }

    fn spawn_detached(&self, task: Task) {
        self.start_boxed(task);
    }

    fn sleep(&self, duration: Duration) -> Task {
        TokioRuntime.sleep(duration)
    }

    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) -> Task {
        let observer = self.observer.clone();
        TokioRuntime.spawn_blocking(Box::new(move || observer.watch_blocking(work)))
    }

    fn yield_now(&self) -> Option<Task> {
        None
    }
}
