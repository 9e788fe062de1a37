//! Runs the requests of a group at the same time.

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};

/// Maximum number of reads that one group has in progress. A group of 1,000 then takes 32 round
/// trips, and leaves the database to others in between.
const MAX_CONCURRENT_READS: usize = 32;

/// Returns the results in the order of the reads, or the first error.
pub(crate) fn read_all<T: Send, E: Send, F>(
    reads: impl IntoIterator<Item = F>,
) -> impl Future<Output = Result<Vec<T>, E>> + Send
where
    F: Future<Output = Result<T, E>> + Send,
{
    let reads: Vec<F> = reads.into_iter().collect();
    let results = stream::iter(reads).buffered(MAX_CONCURRENT_READS);
    results.try_collect()
}

/// Like [`read_all`], for changes: one that fails does not interrupt the others.
pub(crate) fn run_all<F: Future<Output: Send> + Send>(
    changes: Vec<F>,
) -> impl Future<Output = Vec<F::Output>> + Send {
    stream::iter(changes)
        .buffered(MAX_CONCURRENT_READS)
        .collect()
}
