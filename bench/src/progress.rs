//! Progress reports and time limits for the steps of a benchmark. Progress is printed on standard
//! error, because standard output has only the results.

use std::time::Duration;

use anyhow::{Context, Result, bail};

use crate::measure::now;

/// How much longer than planned a step with a load may take, or stand still, before it fails.
pub(crate) const LOAD_MARGIN: Duration = Duration::from_secs(180);

/// Runs one step of a benchmark. Reports its start and how long it took.
///
/// # Errors
/// The step fails, or does not end within `limit`.
pub(crate) fn step<T>(
    name: impl Into<String>,
    limit: Duration,
    work: impl Future<Output = Result<T>>,
) -> impl Future<Output = Result<T>> {
    let name = name.into();
    // On the heap, because some steps start a whole cluster.
    let work = Box::pin(work);
    async move {
        eprintln!("{name} ...");
        let began = now();
        let Ok(done) = tokio::time::timeout(limit, work).await else {
            bail!("{name}: not done after {} s", limit.as_secs_f64());
        };
        let seconds = (now() - began).as_secs_f64();
        let done = done.with_context(|| format!("{name}: failed after {seconds:.1} s"))?;
        eprintln!("{name}: {seconds:.1} s");
        Ok(done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn step_that_never_ends_is_named_in_the_error() {
        let endless = std::future::pending::<Result<()>>();

        let late = step("count to infinity", Duration::ZERO, endless).await;

        assert_eq!(
            late.unwrap_err().to_string(),
            "count to infinity: not done after 0 s"
        );
    }
}
