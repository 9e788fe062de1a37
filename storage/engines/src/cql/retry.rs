//! Retries of database requests, with growing pauses.
//!
//! Most of these requests complete operations that are already durable, so they are repeated until
//! they succeed. Only requests of queries have a time limit.

use tokio::time::{Duration, Instant};
use zajil_storage::{StoreError, metrics};

use super::db::{INITIAL_BACKOFF, next_backoff};
use super::lifetime::GroupLifetime;
use super::request_error::RequestError;

/// Time after which a failing request counts as stalled. Long enough to switch from a failed
/// database server to another one.
pub(super) const STALLED_AFTER: Duration = Duration::from_secs(10);

/// Repeats a request until it succeeds, or until this node no longer serves the group. A request of
/// a query is not repeated after the deadline of the query.
///
/// # Errors
/// The reason why this node no longer serves the group, or the last error of a query.
pub(super) async fn retry_until_success<T, F>(
    lifetime: &GroupLifetime,
    what: &'static str,
    request: impl Fn() -> F,
) -> Result<T, StoreError>
where
    F: Future<Output = Result<T, RequestError>>,
{
    let mut retries = Retries::new(lifetime, what);
    loop {
        lifetime.ensure_open()?;
        match request().await {
            Ok(answer) => return Ok(answer),
            Err(failed) if lifetime.queries.must_give_up() => return Err(failed.of(what)),
            Err(failed) => retries.wait(&failed.reason).await,
        }
    }
}

/// Retries of one request, with growing pauses. Reports the request if it takes too long.
pub(super) struct Retries<'a> {
    lifetime: &'a GroupLifetime,
    what: &'static str,
    begun: Instant,
    pause: Duration,
    is_stalled: bool,
}

impl<'a> Retries<'a> {
    pub(super) fn new(lifetime: &'a GroupLifetime, what: &'static str) -> Self {
        Self {
            lifetime,
            what,
            begun: Instant::now(),
            pause: INITIAL_BACKOFF,
            is_stalled: false,
        }
    }

    /// Waits before the next attempt. `reason` is the error of the last one.
    pub(super) async fn wait(&mut self, reason: &str) {
        metrics::cql_retried();
        tracing::debug!(what = self.what, reason, "a database request is retried");
        if self.begun.elapsed() >= STALLED_AFTER {
            self.is_stalled = true;
            self.lifetime.stall(self.what, reason);
        }
        self.lifetime.sleep(self.pause).await;
        self.pause = next_backoff(self.pause);
    }
}

impl Drop for Retries<'_> {
    fn drop(&mut self) {
        if self.is_stalled {
            self.lifetime.clear_stall(self.what);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;
    use tokio::time::timeout;

    use super::*;

    #[test]
    fn only_queries_give_up() {
        let runtime = Builder::new_current_thread().enable_time().build().unwrap();
        let lifetime = GroupLifetime::default();
        let read = || {
            let refused = || async { Err::<(), _>(RequestError::unreadable(&"no quorum")) };
            let read = retry_until_success(&lifetime, "read a key", refused);
            runtime.block_on(async { timeout(Duration::from_millis(200), read).await })
        };

        let query = lifetime.queries.run(Instant::now(), read);
        let append = read();

        assert!(matches!(query, Ok(Err(StoreError::Io { .. }))));
        assert!(append.is_err());
    }
}
