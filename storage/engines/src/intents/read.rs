//! Reads of locked rows. A reader never waits for a writer, and never cancels a write.

use zajil_storage::{Result, Row, RowKey, StoreError};

use super::finish::{unfinished, unlock, write_plain_rows};
use super::format::{Lock, Plan};
use super::{MAX_ATTEMPTS, Partitions, State, StoredRow};

/// Returns the value of a row that was just read. Makes requests only if the row is locked.
pub(crate) async fn visible_value(
    db: &dyn Partitions,
    key: &RowKey,
    mut row: StoredRow,
) -> Result<Option<Vec<u8>>> {
    for _ in 0..MAX_ATTEMPTS {
        let Some(lock) = Lock::of(&row)? else {
            return Ok(row.value);
        };
        if let Some(intent) = unfinished(db, lock.intent).await? {
            write_plain_rows(db, &Plan::decode(&intent.plan)?).await?;
            return Ok(lock.value(&row, intent.state));
        }
        // Usually the write has just been finished. If its lock is still there, it was cancelled.
        row = db.read(key).await?;
        unlock(
            db,
            lock.intent,
            State::Cancelled,
            &[(key.clone(), row.clone())],
        )
        .await?;
        if Lock::of(&row)?.is_some_and(|left| left.intent == lock.intent) {
            // The old value in the lock does not count if the log has written the row since.
            row = db.read(key).await?;
        }
    }
    Err(StoreError::io("read a row", "too many concurrent writes"))
}

/// Adds the locked rows that a listing has passed to its other rows, and then sorts all by their
/// keys. A locked row may turn out to be missing, so it must not count towards a limit before.
pub(crate) async fn add_locked(
    db: &dyn Partitions,
    rows: &mut Vec<Row>,
    locked: Vec<(RowKey, StoredRow)>,
) -> Result<()> {
    for (key, row) in locked {
        let value = visible_value(db, &key, row).await?;
        rows.extend(value.map(|value| Row { key, value }));
    }
    rows.sort_by(|one, other| one.key.cmp(&other.key));
    // After a failed request, a listing reads a part again.
    rows.dedup_by(|one, other| one.key == other.key);
    Ok(())
}
