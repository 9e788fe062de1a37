//! Finishes the interrupted writes of version 0.7 and earlier.
//!
//! Such an intent has the old and the new value of each row. Its writer first changed the partitions
//! with conditions, without locks, then stored a decision if these were several, and then changed
//! the other partitions. So only the values of the rows show how far it got.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use zajil_storage::{Result, RowWrite, StoreError};

use super::Columns;
use crate::cql::db::CqlDatabase;
use crate::intents::{MAX_ATTEMPTS, OldValues, Prepared, contended, is_plain, unlocked_value};

mod change;
#[cfg(test)]
mod tests;

use change::{RowIntent, decode};

const BUCKETS: Range<i8> = 0..16;

/// The stored decisions.
const COMMIT: i8 = 1;
const ROLL_BACK: i8 = 2;

/// Initial page size of a scan. There are few intents, or none.
const INITIAL_PAGE_SIZE: usize = 64;

/// Size of an id range that is not split further: a 65,536th of a bucket. Cassandra accepts 100,000
/// deleted rows in one read, so a bucket may contain 6.5 billion deleted intents.
const NARROWEST_RANGE: i128 = 1 << 48;

#[derive(Clone, Copy, Debug)]
struct IntentKey {
    bucket: i8,
    id: i64,
    /// Start of the write in microseconds; `None` in the remains of a deleted intent.
    begun: Option<i64>,
}

/// Finishes all intents, whose writers must be dead. Returns whether none is left.
pub(super) async fn finish_all(db: &CqlDatabase) -> Result<bool> {
    Ok(finish_each(db).await? == 0 || finish_each(db).await? == 0)
}

/// Returns the number of intents, or the first error after all intents have had their turn.
async fn finish_each(db: &CqlDatabase) -> Result<usize> {
    let (mut count, mut first) = (0, Ok(()));
    for bucket in BUCKETS {
        let keys = read_bucket(db, bucket).await.unwrap_or_else(|error| {
            first = first.clone().and(Err(error));
            Vec::new()
        });
        for key in keys {
            count += usize::from(key.begun.is_some());
            first = first.and(finish(db, key).await);
        }
    }
    first.map(|()| count)
}

/// The database keeps deleted intents for days, and Cassandra refuses a read that finds too many of
/// them. After such a refusal, each half of the range is read separately.
async fn read_bucket(db: &CqlDatabase, bucket: i8) -> Result<Vec<IntentKey>> {
    let (mut all, mut ranges) = (Vec::new(), vec![(i64::MIN, i64::MAX)]);
    while let Some((from, to)) = ranges.pop() {
        let mut keys = Vec::new();
        let visit = |(id, begun)| {
            keys.push(IntentKey { bucket, id, begun });
            ControlFlow::Continue(())
        };
        let range = &db.statements.earlier_intents.range;
        let read = db.scan(range, INITIAL_PAGE_SIZE, (bucket, from, to), visit);
        match read.await {
            Ok(()) => all.append(&mut keys),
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

/// Completes or reverts an intent, and deletes it.
async fn finish(db: &CqlDatabase, key: IntentKey) -> Result<()> {
    let skip = |error: &StoreError| tracing::warn!(%error, "dropping a damaged interrupted write");
    if let (_, state, Some(changes)) = read(db, key).await?
        && let Ok(changes) = decode(&changes).inspect_err(skip)
    {
        let forward = is_committed(db, key, &changes, state).await?;
        tracing::info!(forward, "completing an interrupted write");
        let changes = changes.into_iter().filter(|one| one.decides != forward);
        let changes = changes.map(|one| if forward { one } else { one.reversed() });
        apply(db, key, &Vec::from_iter(changes)).await?;
    }
    let dropped = db.write(&db.statements.earlier_intents.drop, (key.bucket, key.id));
    dropped
        .await
        .map_err(|failed| failed.of("delete an intent"))
}

async fn read(db: &CqlDatabase, key: IntentKey) -> Result<Columns> {
    let read = db.read_first(&db.statements.intents.get, (key.bucket, key.id));
    let columns = read.await.map_err(|failed| failed.of("read an intent"))?;
    Ok(columns.unwrap_or_default())
}

/// Decides an intent, unless it has a decision.
async fn is_committed(
    db: &CqlDatabase,
    key: IntentKey,
    changes: &[RowIntent],
    state: Option<i8>,
) -> Result<bool> {
    if let Some(decision) = state {
        return Ok(decision == COMMIT);
    }
    let deciding = || changes.iter().filter(|change| change.decides);
    let partitions = deciding().map(|change| (change.key.table, &change.key.partition));
    if BTreeSet::from_iter(partitions).len() > 1 {
        let values = (ROLL_BACK, key.bucket, key.id, key.begun);
        let decided = db.write_if(&db.statements.earlier_intents.decide, values);
        let is_ours = decided
            .await
            .map_err(|failed| failed.of("decide an intent"))?;
        return Ok(!is_ours && read(db, key).await?.1 == Some(COMMIT));
    }
    for change in deciding() {
        if unlocked_value(db, &change.key).await? != change.after {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Changes those rows that still have their old values, unless the intent is gone.
async fn apply(db: &CqlDatabase, key: IntentKey, changes: &[RowIntent]) -> Result<()> {
    for _ in 0..MAX_ATTEMPTS {
        let (mut rows, mut old) = (Vec::new(), OldValues::new());
        for change in changes {
            if unlocked_value(db, &change.key).await? == change.before {
                rows.push(RowWrite {
                    value: change.after.clone(),
                    ..RowWrite::delete(change.key.clone())
                });
                if !is_plain(&change.key) {
                    old.insert(change.key.clone(), change.before.clone());
                }
            }
        }
        if rows.is_empty() || read(db, key).await?.0.is_none() {
            return Ok(());
        }
        let Ok(prepared) = Prepared::new(db, &rows, old).await? else {
            continue;
        };
        // Look again while the rows are locked. If this node has stood still, another one may have
        // finished the intent, and a request may have written the same values again.
        if read(db, key).await?.0.is_none() {
            return prepared.cancel().await;
        }
        if prepared.commit().await? {
            return Ok(());
        }
    }
    Err(contended())
}
