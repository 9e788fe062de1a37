//! Time limit for futures that almost always finish early, with reusable timers.
//!
//! Tokio protects the timers of all threads with one lock. A new timer for each wait would take
//! this lock twice, although most waits end within a millisecond.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::coop::unconstrained;
use tokio::time::{Instant, Sleep, sleep_until};

/// Maximum number of unused timers that are kept for later waits. Usually, fewer waits than this
/// run at the same time. Until an unused timer fires, it keeps the last task that used it in
/// memory, which takes a few KiB.
const MAX_UNUSED_TIMERS: usize = 256;

/// Time limit of all waits of one kind.
#[derive(Debug)]
pub struct TimeLimit {
    limit: Duration,
    /// Timers of earlier waits, which may still run. When one fires, it wakes the last task that
    /// used it, which does no harm.
    unused: Mutex<Vec<LazyTimer>>,
}

impl TimeLimit {
    pub fn new(limit: Duration) -> Self {
        Self {
            limit,
            unused: Mutex::default(),
        }
    }

    /// Returns the result of `wait`, or `None` if it takes longer than the limit. A future that is
    /// ready at once needs no timer.
    pub async fn run<F: Future + Unpin>(&self, mut wait: F) -> Option<F::Output> {
        let mut running = None;
        let result = poll_fn(|cx| {
            if let Poll::Ready(result) = Pin::new(&mut wait).poll(cx) {
                return Poll::Ready(Some(result));
            }
            let (timer, until) = running.get_or_insert_with(|| self.start());
            timer.poll(cx, *until).map(|()| None)
        })
        .await;
        if let Some((timer, _)) = running {
            self.keep(timer);
        }
        result
    }

    fn start(&self) -> (LazyTimer, Instant) {
        let timer = self.unused.lock().pop().unwrap_or_default();
        (timer, Instant::now() + self.limit)
    }

    fn keep(&self, timer: LazyTimer) {
        let mut unused = self.unused.lock();
        if unused.len() < MAX_UNUSED_TIMERS {
            unused.push(timer);
        }
    }
}

/// Timer that is reused without a reset for each wait. If it fires before the deadline of the
/// current wait, it is set to that deadline.
#[derive(Debug, Default)]
pub struct LazyTimer(Option<Pin<Box<Sleep>>>);

impl LazyTimer {
    /// Returns `Ready` when `until` has passed.
    pub fn poll(&mut self, cx: &mut Context<'_>, until: Instant) -> Poll<()> {
        let sleep = self.0.get_or_insert_with(|| Box::pin(sleep_until(until)));
        if sleep.deadline() > until {
            sleep.as_mut().reset(until);
        }
        loop {
            // Without `unconstrained`, the timer could not fire while the task has used up its
            // Tokio budget.
            ready!(Pin::new(&mut unconstrained(sleep.as_mut())).poll(cx));
            if sleep.deadline() >= until {
                return Poll::Ready(());
            }
            sleep.as_mut().reset(until);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::time::sleep;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(10);

    #[tokio::test(start_paused = true)]
    async fn reused_timer_allows_the_whole_limit() {
        let limit = TimeLimit::new(LIMIT);
        let short = limit.run(Box::pin(sleep(Duration::from_secs(7)))).await;
        let began = Instant::now();

        // The second wait reuses the timer of the first one, which fires after 3 s.
        let endless: Option<()> = limit.run(pending()).await;

        assert_eq!((short, endless), (Some(()), None));
        assert_eq!(began.elapsed().as_secs(), LIMIT.as_secs());
        assert_eq!(limit.unused.lock().len(), 1);
    }

    #[tokio::test]
    async fn finished_wait_needs_no_timer() {
        let limit = TimeLimit::new(LIMIT);

        assert_eq!(limit.run(ready(7)).await, Some(7));

        assert!(limit.unused.lock().is_empty());
    }
}
