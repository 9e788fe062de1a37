//! When the bytes of expired and erased data leave the files of the store.
//!
//! An erasure hides data at once. Rows that expire by themselves name the person for a further week,
//! and so do the log records of their deletion. A scrub in the next week ends that file of the log.
//! Retention deletes the file together with the week of messages in which it ended.

use std::time::Duration;

/// Time beyond the retention after which no file has the data: three weeks as described above, and
/// a reserve for the intervals of the tasks and for a pause of retention.
pub const GONE_AFTER_RETENTION: Duration = Duration::from_secs(30 * 86_400);

/// A scrub rewrites all rows and begins a new file of the log, so it is as rare as retention.
pub const SCRUB_INTERVAL: Duration = Duration::from_secs(7 * 86_400);
