//! Awaits several futures at the same time, within one task.
//!
//! Each future stores its output in a [`Slot`]. So the code that polls the futures does not depend
//! on the types of their outputs.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::future::{self, BoxFuture, FutureExt as _};
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};

/// Returns the outputs in the order of the futures.
pub fn join_all<'a, T: Send + 'a>(
    futures: impl IntoIterator<Item: Future<Output = T> + Send + 'a>,
) -> BoxFuture<'a, Vec<T>> {
    outputs(slots(futures), None)
}

/// Like [`join_all`]. A future begins only when fewer than `at_once` lie between it and the first
/// one that has not ended.
pub fn join_some_at_a_time<'a, T: Send + 'a>(
    futures: impl IntoIterator<Item: Future<Output = T> + Send + 'a>,
    at_once: usize,
) -> BoxFuture<'a, Vec<T>> {
    outputs(slots(futures), Some(at_once))
}

/// Returns the values in the order of the futures, or an error, which cancels the other futures.
pub fn try_join_all<'a, T: Send + 'a, E: Send + 'a>(
    futures: impl IntoIterator<Item: Future<Output = Result<T, E>> + Send + 'a>,
) -> BoxFuture<'a, Result<Vec<T>, E>> {
    values(slots(futures), None)
}

/// Like [`join_some_at_a_time`]. An error cancels the later futures, when the earlier ones have
/// ended.
pub fn try_join_some_at_a_time<'a, T: Send + 'a, E: Send + 'a>(
    futures: impl IntoIterator<Item: Future<Output = Result<T, E>> + Send + 'a>,
    at_once: usize,
) -> BoxFuture<'a, Result<Vec<T>, E>> {
    values(slots(futures), Some(at_once))
}

struct Slot<'a, T> {
    /// `None` when it has ended, so that it holds nothing while the others run.
    future: Option<BoxFuture<'a, T>>,
    output: Option<T>,
    is_error: fn(&T) -> bool,
}

/// A [`Slot`] without its type. It ends with `Err` if the other futures are to be cancelled.
type Job<'a> = &'a mut (dyn Future<Output = Result<(), ()>> + Send + Unpin);

fn slots<'a, T>(
    futures: impl IntoIterator<Item: Future<Output = T> + Send + 'a>,
) -> Vec<Slot<'a, T>> {
    let futures = futures.into_iter();
    let mut slots = Vec::with_capacity(futures.size_hint().0);
    for future in futures {
        slots.push(Slot {
            future: Some(Box::pin(future)),
            output: None,
            is_error: |_| false,
        });
    }
    slots
}

fn outputs<'a, T: Send + 'a>(
    mut slots: Vec<Slot<'a, T>>,
    at_once: Option<usize>,
) -> BoxFuture<'a, Vec<T>> {
    Box::pin(async move {
        let mut jobs = Vec::<Job<'_>>::with_capacity(slots.len());
        for slot in &mut slots {
            jobs.push(slot);
        }
        run(jobs, at_once).await;
        let mut outputs = Vec::with_capacity(slots.len());
        for slot in &mut slots {
            if let Some(output) = slot.output.take() {
                outputs.push(output);
            }
        }
        outputs
    })
}

fn values<'a, T: Send + 'a, E: Send + 'a>(
    mut slots: Vec<Slot<'a, Result<T, E>>>,
    at_once: Option<usize>,
) -> BoxFuture<'a, Result<Vec<T>, E>> {
    Box::pin(async move {
        let mut jobs = Vec::<Job<'_>>::with_capacity(slots.len());
        for slot in &mut slots {
            slot.is_error = Result::is_err;
            jobs.push(slot);
        }
        run(jobs, at_once).await;
        let mut values = Vec::with_capacity(slots.len());
        for slot in &mut slots {
            match slot.output.take() {
                Some(Ok(value)) => values.push(value),
                Some(Err(error)) => return Err(error),
                // A later future has failed.
                None => {}
            }
        }
        Ok(values)
    })
}

/// Polls the jobs until all have ended, or one has failed.
#[expect(clippy::disallowed_methods, reason = "this is the one copy")]
fn run(jobs: Vec<Job<'_>>, at_once: Option<usize>) -> BoxFuture<'_, ()> {
    match at_once {
        Some(at_once) => {
            let ends = stream::iter(jobs).buffered(at_once);
            ends.try_collect::<()>().map(drop).boxed()
        }
        None => future::try_join_all(jobs).map(drop).boxed(),
    }
}

impl<T> Unpin for Slot<'_, T> {}

impl<T> Future for Slot<'_, T> {
    type Output = Result<(), ()>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let slot = self.get_mut();
        let Some(future) = &mut slot.future else {
            panic!("a future is polled after its end");
        };
        let output = ready!(future.as_mut().poll(context));
        let is_error = (slot.is_error)(&output);
        (slot.future, slot.output) = (None, Some(output));
        Poll::Ready(if is_error { Err(()) } else { Ok(()) })
    }
}
