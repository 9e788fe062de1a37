//! Conditional writes within one partition. They need no intent, and usually a single request.

use zajil_storage::{Condition, Result, RowWrite, StoreError, WriteResult, is_violated};

use super::{MAX_ATTEMPTS, Partitions, Swapped, backoff, contended, unlocked_value};

enum Attempt {
    Written(WriteResult),
    /// Nothing was written. The reason is this error of the database, or a concurrent write
    /// (`None`).
    Again(Option<StoreError>),
}

/// Writes rows of one partition if every condition holds.
pub(super) async fn write(db: &dyn Partitions, rows: &[RowWrite]) -> Result<WriteResult> {
    let mut last = None;
    for number in 0..MAX_ATTEMPTS {
        match attempt(db, rows).await? {
            Attempt::Written(written) => return Ok(written),
            Attempt::Again(error) => last = error.or(last),
        }
        db.pause(backoff(number)).await;
    }
    Err(last.unwrap_or_else(contended))
}

/// Returns the first row whose condition does not hold.
pub(super) async fn first_conflict(
    db: &dyn Partitions,
    rows: &[RowWrite],
) -> Result<Option<WriteResult>> {
    for row in rows.iter().filter(|row| has_condition(row)) {
        let current = unlocked_value(db, &row.key).await?;
        if is_violated(&row.condition, current.as_deref()) {
            let key = row.key.clone();
            return Ok(Some(WriteResult::Conflict { key, current }));
        }
    }
    Ok(None)
}

async fn attempt(db: &dyn Partitions, rows: &[RowWrite]) -> Result<Attempt> {
    let mut sent = rows.to_vec();
    if !rows.iter().any(has_condition) {
        // With a condition, a request that arrives late does not replace a newer value.
        let current = unlocked_value(db, &rows[0].key).await?;
        sent[0].condition = current.map_or(Condition::Absent, Condition::Is);
    }
    match db.write_unlocked(&sent).await {
        Swapped::Applied => Ok(Attempt::Written(WriteResult::Applied)),
        Swapped::Refused => {
            if let Some(conflict) = first_conflict(db, rows).await? {
                return Ok(Attempt::Written(conflict));
            }
            for row in sent.iter().filter(|row| !has_condition(row)) {
                unlocked_value(db, &row.key).await?;
            }
            Ok(Attempt::Again(None))
        }
        Swapped::NotSent(error) => Ok(Attempt::Again(Some(error))),
        Swapped::Unknown(error) => resolve_lost_write(db, &sent, error).await,
    }
}

/// Reads back the outcome of a write whose response was lost.
async fn resolve_lost_write(
    db: &dyn Partitions,
    rows: &[RowWrite],
    error: StoreError,
) -> Result<Attempt> {
    let (mut is_there, mut may_be_repeated) = (true, true);
    for row in rows {
        let current = unlocked_value(db, &row.key).await?;
        is_there &= current == row.value;
        may_be_repeated &= !is_violated(&row.condition, current.as_deref());
    }
    if is_there {
        return Ok(Attempt::Written(WriteResult::Applied));
    }
    if may_be_repeated {
        return Ok(Attempt::Again(Some(error)));
    }
    // Another write has changed the rows. It is unknown whether this write had succeeded before.
    Err(error)
}

fn has_condition(row: &RowWrite) -> bool {
    row.condition != Condition::None
}
