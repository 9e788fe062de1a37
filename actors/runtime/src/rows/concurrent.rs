//! Runs the requests of a group at the same time.

use futures_util::future::BoxFuture;
use zajil_tasks::{join_some_at_a_time, try_join_some_at_a_time};

/// Maximum number of reads that one group has in progress. A group of 1,000 then takes 32 round
/// trips, and leaves the database to others in between.
const MAX_CONCURRENT_READS: usize = 32;

/// Returns the results in the order of the reads, or the first error.
pub fn read_all<'a, T: Send + 'a, E: Send + 'a>(
    reads: impl IntoIterator<Item: Future<Output = Result<T, E>> + Send + 'a>,
) -> BoxFuture<'a, Result<Vec<T>, E>> {
    try_join_some_at_a_time(reads, MAX_CONCURRENT_READS)
}

/// Like [`read_all`], for changes: one that fails does not interrupt the others.
pub fn run_all<'a, T: Send + 'a>(
    changes: Vec<impl Future<Output = T> + Send + 'a>,
) -> BoxFuture<'a, Vec<T>> {
    join_some_at_a_time(changes, MAX_CONCURRENT_READS)
}
