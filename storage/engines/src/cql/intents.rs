//! Write intents: atomic writes of rows to several partitions of the database.
//!
//! The database writes only single partitions atomically. So a writer first stores an *intent*,
//! which contains the old and the new value of each row. If the writer dies, another node completes
//! or reverts the write a minute later.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{Condition, RowKey, RowWrite, StoreError, Table, WriteResult, is_violated};

use super::db::CqlDatabase;
use super::random::random;
use super::row_table::{self, is_plain, read_serial};

mod change;

use change::{RowIntent, decode, encode};

/// Number of partitions for intents. There are few, because all are read to find abandoned intents.
const BUCKETS: i8 = 16;

/// Age above which an intent has no live writer any more, because writers stop after
/// [`WRITER_TIMEOUT`].
const ABANDONED_TIMEOUT: Duration = Duration::from_secs(60);

/// Time after which a writer stops and leaves its intent to other nodes. Well below
/// [`ABANDONED_TIMEOUT`], and longer than two requests can take.
const WRITER_TIMEOUT: Duration = Duration::from_secs(25);

/// Decision to commit: every condition held.
const COMMIT: i8 = 1;

/// Decision to roll back.
const ROLL_BACK: i8 = 2;

/// Maximum number of attempts to write an unconditional row while others change it.
const MAX_ATTEMPTS: usize = 8;

/// Intents are written with a timestamp this far in the past. They are deleted with the current
/// time of a database server. So the deletion is newer even if the clocks differ.
const BACKDATED: Duration = Duration::from_secs(3_600);

/// Initial page size of a scan. There are few intents, or none.
const INITIAL_PAGE_SIZE: usize = 64;

/// Size of an id range that is not split further: a 65,536th of a bucket. Cassandra accepts 100,000
/// deleted rows in one read, so a bucket may contain 6.5 billion deleted intents.
const NARROWEST_RANGE: i128 = 1 << 48;

#[derive(Clone, Copy, Debug)]
struct IntentId {
    bucket: i8,
    id: i64,
    /// Start of the write in microseconds; 0 in the remains of a deleted intent.
    begun: i64,
}

struct FoundIntent {
    id: IntentId,
    /// Encoded changes; `None` in the remains of a deleted intent.
    changes: Option<Vec<u8>>,
    state: Option<i8>,
}

/// Writes all rows if every condition holds, otherwise none.
///
/// With several partitions, those with conditions are written one after the other. If a condition
/// fails, the partitions that were already written are restored. Otherwise the partitions without
/// conditions are written, and the intent is deleted. Meanwhile, readers may see only some of the
/// new rows.
///
/// Commit and rollback change a row only if it still has the value that this write has read or
/// written. So no later write is lost.
pub(super) async fn write(
    db: &CqlDatabase,
    rows: Vec<RowWrite>,
) -> Result<WriteResult, StoreError> {
    if rows
        .iter()
        .all(|row| is_plain(&row.key) && row.condition == Condition::None)
    {
        return put_all(db, rows).await;
    }
    let is_same_part = |pair: &[RowWrite]| {
        let (one, next) = (&pair[0].key, &pair[1].key);
        (one.table, &one.partition) == (next.table, &next.partition)
    };
    if rows.windows(2).all(is_same_part) {
        return row_table::write(db, &rows).await;
    }
    let changes = match changes(db, &rows).await? {
        Ok(changes) => changes,
        Err(conflict) => return Ok(conflict),
    };
    execute(db, &rows, changes).await
}

/// Writes rows that need no compare-and-set. Does not copy their values: parts of files are large.
async fn put_all(db: &CqlDatabase, rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
    // Keep only the last write of each row, because all have the same timestamp.
    let last: BTreeMap<_, _> = rows
        .iter()
        .map(|row| (&row.key, row.value.as_deref()))
        .collect();
    let (rows, stamp): (Vec<_>, _) = (last.into_iter().collect(), db.stamp());
    for request in row_table::pack(&rows) {
        row_table::put(db, request, stamp)
            .await
            .map_err(|failed| failed.of("write rows"))?;
    }
    Ok(WriteResult::Applied)
}

/// Finds the old value of every row, either in the condition of the write or by reading the row.
/// Returns a conflict if a row that must exist is missing.
async fn changes(
    db: &CqlDatabase,
    rows: &[RowWrite],
) -> Result<Result<Vec<RowIntent>, WriteResult>, StoreError> {
    let decides = |key: &RowKey| {
        rows.iter().any(|other| {
            (other.key.table, &other.key.partition) == (key.table, &key.partition)
                && other.condition != Condition::None
        })
    };
    let mut changes = Vec::with_capacity(rows.len());
    for row in rows {
        let before = match &row.condition {
            Condition::Absent => None,
            Condition::Is(value) => Some(value.clone()),
            Condition::None | Condition::Present => read_serial(db, &row.key).await?,
        };
        if row.condition == Condition::Present && before.is_none() {
            let (key, current) = (row.key.clone(), None);
            return Ok(Err(WriteResult::Conflict { key, current }));
        }
        changes.push(RowIntent {
            key: row.key.clone(),
            before,
            after: row.value.clone(),
            decides: decides(&row.key),
        });
    }
    Ok(Ok(changes))
}

async fn execute(
    db: &CqlDatabase,
    rows: &[RowWrite],
    changes: Vec<RowIntent>,
) -> Result<WriteResult, StoreError> {
    let begun = db.clock.mono();
    let id = begin(db, &changes).await?;
    let parts = parts(&changes, true);
    for (index, part) in parts.iter().enumerate() {
        check_deadline(db, begun)?;
        match row_table::write(db, &part.iter().map(RowIntent::forward).collect::<Vec<_>>()).await?
        {
            WriteResult::Applied => {}
            WriteResult::Conflict { key, current } => {
                restore_rows(db, &parts[..index]).await?;
                drop_intent(db, id).await;
                return conflict(db, rows, key, current).await;
            }
        }
    }
    // If only one partition has conditions, its successful write has decided the whole write. A
    // write without conditions needs no decision.
    let is_decided = parts.len() <= 1;
    if let Err(late) = check_deadline(db, begun) {
        if !is_decided {
            return Err(late);
        }
        // This writer is late. Another node may have found that the conditional write was missing,
        // and deleted the intent, just before that write succeeded. Then no other node writes the
        // remaining partitions, so do it here.
        finish(db, id, &changes, Some(COMMIT)).await?;
        drop_intent(db, id).await;
        return Ok(WriteResult::Applied);
    }
    if !is_decided && decide(db, id, COMMIT).await? != Some(COMMIT) {
        restore_rows(db, &parts).await?;
        return Err(too_slow_error());
    }
    for part in self::parts(&changes, false) {
        for change in part {
            force_write(db, &change).await?;
        }
    }
    drop_intent(db, id).await;
    Ok(WriteResult::Applied)
}

/// Groups changes by partition. Returns either the partitions with conditions (`deciding`) or the
/// others. The partitions are sorted. So if two concurrent writes change the same partitions, the
/// write that is first in one of them is first in all.
fn parts(changes: &[RowIntent], deciding: bool) -> Vec<Vec<RowIntent>> {
    let mut parts: BTreeMap<(Table, &[u8]), Vec<RowIntent>> = BTreeMap::new();
    for change in changes.iter().filter(|change| change.decides == deciding) {
        let part = (change.key.table, change.key.partition.as_slice());
        parts.entry(part).or_default().push(change.clone());
    }
    parts.into_values().collect()
}

/// Fails if the writer is so slow that another node may soon complete or revert its intent.
fn check_deadline(db: &CqlDatabase, begun: Mono) -> Result<(), StoreError> {
    if db.clock.mono().since(begun) < WRITER_TIMEOUT {
        return Ok(());
    }
    Err(too_slow_error())
}

fn too_slow_error() -> StoreError {
    StoreError::io(
        "write rows of several partitions",
        "the write took too long; another node completes it",
    )
}

/// Writes a row without a condition. Repeats the write if the row is changed concurrently.
async fn force_write(db: &CqlDatabase, change: &RowIntent) -> Result<(), StoreError> {
    if is_plain(&change.key) {
        let row = [(&change.key, change.after.as_deref())];
        let put = row_table::put(db, &row, db.stamp()).await;
        return put.map_err(|failed| failed.of("write rows"));
    }
    let mut write = change.forward();
    for _ in 0..MAX_ATTEMPTS {
        match row_table::write(db, std::slice::from_ref(&write)).await? {
            WriteResult::Applied => return Ok(()),
            WriteResult::Conflict { current, .. } => {
                write.condition = current.map_or(Condition::Absent, Condition::Is);
            }
        }
    }
    Err(StoreError::io("write rows", "too many concurrent writes"))
}

/// Restores the old values of rows, except those that another write has changed since.
async fn restore_rows(db: &CqlDatabase, parts: &[Vec<RowIntent>]) -> Result<(), StoreError> {
    for change in parts.iter().flatten() {
        row_table::write(db, &[change.back()]).await?;
    }
    Ok(())
}

/// After a write with a failed condition, returns the first row whose condition does not hold.
/// If all hold again because the other write was reverted, returns `key` with the value `seen`.
async fn conflict(
    db: &CqlDatabase,
    rows: &[RowWrite],
    key: RowKey,
    seen: Option<Vec<u8>>,
) -> Result<WriteResult, StoreError> {
    for row in rows {
        if row.condition == Condition::None {
            continue;
        }
        let current = read_serial(db, &row.key).await?;
        if is_violated(&row.condition, current.as_deref()) {
            let key = row.key.clone();
            return Ok(WriteResult::Conflict { key, current });
        }
    }
    let has_failed =
        |row: &RowWrite| row.key == key && is_violated(&row.condition, seen.as_deref());
    if rows.iter().any(has_failed) {
        return Ok(WriteResult::Conflict { key, current: seen });
    }
    Err(StoreError::io(
        "write rows",
        "another write changed them at the same time",
    ))
}

async fn begin(db: &CqlDatabase, changes: &[RowIntent]) -> Result<IntentId, StoreError> {
    let number = random() as i64;
    let id = IntentId {
        bucket: number.rem_euclid(i64::from(BUCKETS)) as i8,
        id: number,
        begun: db.clock.now().as_micros(),
    };
    let at = id.begun - BACKDATED.as_micros() as i64;
    let values = (id.bucket, id.id, id.begun, encode(changes), at);
    let put = db.write(&db.statements.intents.put, values).await;
    put.map_err(|failed| failed.of("write an intent"))?;
    Ok(id)
}

/// Stores a decision about an intent, unless it already has one. Returns the stored decision, or
/// `None` if another node has completed and deleted the intent.
async fn decide(db: &CqlDatabase, id: IntentId, decision: i8) -> Result<Option<i8>, StoreError> {
    let swapped = db
        .write_if(
            &db.statements.intents.decide,
            (decision, id.bucket, id.id, id.begun),
        )
        .await;
    if matches!(swapped, Ok(true)) {
        return Ok(Some(decision));
    }
    let state = db
        .read_first::<(Option<i8>,)>(&db.statements.intents.state, (id.bucket, id.id))
        .await
        .map_err(|failed| failed.of("decide an intent"))?;
    match state {
        None => Ok(None),
        Some((Some(stored),)) => Ok(Some(stored)),
        Some((None,)) => Err(StoreError::io(
            "decide an intent",
            "the database did not store the decision",
        )),
    }
}

/// Deletes an intent. If the deletion fails, a later scan finds the intent and deletes it.
async fn drop_intent(db: &CqlDatabase, id: IntentId) {
    let dropped = db.write(&db.statements.intents.drop, (id.bucket, id.id));
    if let Err(failed) = dropped.await {
        tracing::debug!(reason = failed.reason, "cannot delete an intent yet");
    }
}

/// Completes the intents of dead writers. Returns their number.
pub(super) async fn finish_abandoned(db: &CqlDatabase) -> Result<usize, StoreError> {
    finish_older_than(db, ABANDONED_TIMEOUT).await
}

/// Completes the intents that are older than `age`, and returns their number. The writers of these
/// intents must be dead.
///
/// # Errors
/// The first error of an intent that cannot be read or completed. All others are completed.
pub(super) async fn finish_older_than(
    db: &CqlDatabase,
    age: Duration,
) -> Result<usize, StoreError> {
    let now = db.clock.now();
    let (mut count, mut first) = (0, Ok(()));
    for bucket in 0..BUCKETS {
        let intents = match read_bucket(db, bucket).await {
            Ok(intents) => intents,
            Err(error) => {
                first = first.and(Err(error));
                continue;
            }
        };
        for intent in intents {
            if now.since(Timestamp::from_micros(intent.id.begun)) < age {
                continue;
            }
            match finish_stored(db, intent).await {
                Ok(()) => count += 1,
                Err(error) => first = first.and(Err(error)),
            }
        }
    }
    first.map(|()| count)
}

/// Reads the intents of a bucket. The database keeps deleted intents for days, and Cassandra
/// refuses a read that finds too many of them. After such a refusal, each half of the range is read
/// separately.
async fn read_bucket(db: &CqlDatabase, bucket: i8) -> Result<Vec<FoundIntent>, StoreError> {
    type Columns = (i64, Option<i64>, Option<Vec<u8>>, Option<i8>);
    let mut all = Vec::new();
    let mut ranges = vec![(i64::MIN, i64::MAX)];
    while let Some((from, to)) = ranges.pop() {
        let mut intents = Vec::new();
        let visit = |(id, begun, changes, state): Columns| {
            let begun = begun.unwrap_or(0);
            intents.push(FoundIntent {
                id: IntentId { bucket, id, begun },
                changes,
                state,
            });
            ControlFlow::Continue(())
        };
        let range = &db.statements.intents.range;
        match db
            .scan(range, INITIAL_PAGE_SIZE, (bucket, from, to), visit)
            .await
        {
            Ok(()) => all.append(&mut intents),
            Err(failed)
                if failed.is_read_failure
                    && i128::from(to) - i128::from(from) > NARROWEST_RANGE =>
            {
                let middle = i64::midpoint(from, to);
                ranges.extend([(from, middle), (middle + 1, to)]);
            }
            Err(failed) => return Err(failed.of("read the intents")),
        }
    }
    Ok(all)
}

/// Completes or reverts an intent that was read from the database, and deletes it.
async fn finish_stored(db: &CqlDatabase, intent: FoundIntent) -> Result<(), StoreError> {
    if let Some(changes) = intent.changes {
        finish(db, intent.id, &decode(&changes)?, intent.state).await?;
    }
    drop_intent(db, intent.id).await;
    Ok(())
}

/// Completes or reverts an intent, depending on the decision in `state`. If there is no decision
/// yet, makes one.
async fn finish(
    db: &CqlDatabase,
    id: IntentId,
    changes: &[RowIntent],
    state: Option<i8>,
) -> Result<(), StoreError> {
    let deciding = parts(changes, true);
    let forward = match state {
        Some(decision) => decision == COMMIT,
        None if deciding.len() == 1 => {
            let mut is_written = true;
            for change in &deciding[0] {
                is_written &= read_serial(db, &change.key).await? == change.after;
            }
            is_written
        }
        // A write without conditions is always committed.
        None if deciding.is_empty() => true,
        None => match decide(db, id, ROLL_BACK).await? {
            Some(decision) => decision == COMMIT,
            // Another node has already completed or reverted the write, and deleted the intent.
            None => return Ok(()),
        },
    };
    tracing::info!(forward, "completing an interrupted write");
    if !forward {
        return restore_rows(db, &deciding).await;
    }
    for change in parts(changes, false).iter().flatten() {
        // This write has no effect if the row no longer has its old value.
        row_table::write(db, &[change.forward()]).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
