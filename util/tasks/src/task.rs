//! A running task. For Tokio, all tasks have the same type, whatever they return.

use std::any::Any;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::task::{AbortHandle, JoinError, JoinHandle};

/// A box of `()` needs no allocation, so only tasks with a result pay for one.
pub(crate) type Output = Box<dyn Any + Send>;

pub(crate) type Work = BoxFuture<'static, Output>;

/// Awaiting it returns the result of the task. Dropping it lets the task run on.
#[derive(Debug)]
pub struct Task<T>(JoinHandle<Output>, PhantomData<fn() -> T>);

/// A [`Task`] that is aborted when this value is dropped.
#[derive(Debug)]
#[must_use = "dropping it aborts the task"]
pub struct AbortOnDrop<T>(Task<T>);

/// Starts tasks for which no drain waits. Prefer [`Tasks`](crate::Tasks).
pub trait SpawnBoxed {
    fn spawn_boxed<F: Future<Output: Send> + Send + 'static>(&self, work: F) -> Task<F::Output>;

    /// Runs a function on a thread on which it may block.
    fn spawn_blocking_boxed<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Task<T>;
}

/// Runs a function on a thread of the current runtime on which it may block.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Task<T> {
    Handle::current().spawn_blocking_boxed(work)
}

impl SpawnBoxed for Handle {
    fn spawn_boxed<F: Future<Output: Send> + Send + 'static>(&self, work: F) -> Task<F::Output> {
        Task::new(start(erase(work), self))
    }

    fn spawn_blocking_boxed<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Task<T> {
        Task::new(start_blocking(Box::new(move || Box::new(work())), self))
    }
}

impl<T> Task<T> {
    pub(crate) const fn new(handle: JoinHandle<Output>) -> Self {
        Self(handle, PhantomData)
    }

    pub fn abort(&self) {
        self.0.abort();
    }

    pub fn abort_handle(&self) -> AbortHandle {
        self.0.abort_handle()
    }

    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }
}

impl<T: 'static> Future for Task<T> {
    type Output = Result<T, JoinError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Poll::Ready(
            match ready!(Pin::new(&mut self.get_mut().0).poll(context)) {
                Ok(output) => Ok(*output
                    .downcast()
                    .expect("a task returns the type of its work")),
                Err(error) => Err(error),
            },
        )
    }
}

impl<T> AbortOnDrop<T> {
    pub const fn new(task: Task<T>) -> Self {
        Self(task)
    }

    pub fn abort(&self) {
        self.0.abort();
    }

    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }
}

impl<T: 'static> Future for AbortOnDrop<T> {
    type Output = Result<T, JoinError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.get_mut().0).poll(context)
    }
}

impl<T> Drop for AbortOnDrop<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

pin_project_lite::pin_project! {
    /// Boxes the output of a future. An `async` block would need room for the future twice.
    struct Erasing<F> {
        #[pin]
        work: F,
    }
}

impl<F: Future<Output: Send + 'static>> Future for Erasing<F> {
    type Output = Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Output> {
        Poll::Ready(Box::new(ready!(self.project().work.poll(context))))
    }
}

pub(crate) fn erase(work: impl Future<Output: Send> + Send + 'static) -> Work {
    Box::pin(Erasing { work })
}

#[expect(clippy::disallowed_methods, reason = "this is the one copy")]
fn start(work: Work, runtime: &Handle) -> JoinHandle<Output> {
    runtime.spawn(work)
}

#[expect(clippy::disallowed_methods, reason = "this is the one copy")]
fn start_blocking(work: Box<dyn FnOnce() -> Output + Send>, on: &Handle) -> JoinHandle<Output> {
    on.spawn_blocking(work)
}
