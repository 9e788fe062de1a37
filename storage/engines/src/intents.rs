//! Atomic writes to several partitions, in a database that changes only one partition at a time.
//!
//! A writer takes four steps, each of which is a compare-and-set:
//! 1. It stores an *intent*, which is open and names the rows.
//! 2. Partition by partition, it gives each row its new value and a *lock*. The lock has the id of
//!    the intent and the old value.
//! 3. It commits the intent. At this moment, the whole write takes effect.
//! 4. It writes the [plain](is_plain) rows, removes the locks, and marks the intent as finished.
//!
//! Anybody may cancel an open intent, and may do step 4 for a decided one. So a clock only says
//! when somebody stops waiting, and never what is safe. These invariants hold after each step:
//!
//! - **An intent is decided once.** It goes from open to either committed or cancelled.
//! - **A locked row has its old value, unless its intent is committed.** Every read asks the intent.
//! - **Only the removal of its lock changes a locked row.** Every other write requires that there
//!   is no lock. The removal names the lock, whose id is never used again, so a late removal changes
//!   nothing, even if the row has the same value again.
//! - **A committed intent gets no further lock, and is finished only when it has none left.** A
//!   writer sends each lock once, and commits only if all were confirmed. So a lock that outlives its
//!   intent is that of a cancelled write.
//! - **Plain rows are written before any lock is removed**, and always with the timestamp of the
//!   commit. So whoever sees a part of a write also finds its plain rows, and later writes win.
//!
//! The new value is stored in the row, and the old one in the lock. A row that is to be deleted
//! keeps its value until its lock is removed.

use std::time::Duration;

use zajil_storage::{Result, RowKey, RowWrite, StoreError, WriteResult};

mod finish;
mod format;
mod partitions;
mod plain;
mod read;
mod several;
#[cfg(feature = "test-util")]
pub(crate) mod simulated;
mod single;
#[cfg(test)]
mod tests;

pub(crate) use finish::{Sweep, finish_all, unlocked_value};
pub(crate) use format::{Intent, IntentId, State};
pub(crate) use partitions::{Partitions, StoredRow, Swap, Swapped};
pub(crate) use plain::{UNCONDITIONAL_TABLES, is_plain};
pub(crate) use read::{add_locked, visible_value};
pub(crate) use several::{OldValues, Prepared};

/// Maximum number of attempts of a step, in case of concurrent writes or failed requests.
pub(crate) const MAX_ATTEMPTS: u32 = 8;

/// Writes all rows if every condition holds, otherwise none.
pub(crate) async fn write(db: &dyn Partitions, rows: Vec<RowWrite>) -> Result<WriteResult> {
    if rows.iter().all(plain::needs_no_lock) {
        db.put(&rows, db.stamp()).await?;
        return Ok(WriteResult::Applied);
    }
    let first = &rows[0].key;
    if rows.iter().all(|row| is_same_partition(&row.key, first)) {
        return single::write(db, &rows).await;
    }
    several::write(db, &rows).await
}

/// Returns the error of a step that has used up its attempts.
pub(crate) fn contended() -> StoreError {
    StoreError::io("write rows", "too many concurrent writes")
}

fn is_same_partition(one: &RowKey, other: &RowKey) -> bool {
    (one.table, &one.partition) == (other.table, &other.partition)
}

/// Returns the pause after a failed attempt. Attempts are counted from 0. The pauses grow, so that
/// retries do not overload a database that restarts.
fn backoff(attempt: u32) -> Duration {
    (Duration::from_millis(50) * (1 << attempt)).min(Duration::from_secs(2))
}
