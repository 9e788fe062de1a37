//! The steps of a writer whose rows are in several partitions.

use std::collections::BTreeMap;

use zajil_storage::{Condition, Result, RowKey, RowWrite, StoreError, WriteResult, is_violated};

use super::finish::{decide, release, unlock, unlocked_value, write_plain_rows};
use super::format::{Lock, Plan};
use super::plain::needs_no_lock;
use super::single::first_conflict;
use super::{
    Intent, MAX_ATTEMPTS, Partitions, State, StoredRow, Swap, Swapped, backoff, contended,
    is_same_partition,
};

/// The values that the rows to be locked are expected to have.
pub(crate) type OldValues = BTreeMap<RowKey, Option<Vec<u8>>>;

/// A write that holds all its locks, and is not decided yet.
pub(crate) struct Prepared<'a> {
    db: &'a dyn Partitions,
    open: Intent,
    plan: Plan,
    locked: Vec<(RowKey, StoredRow)>,
}

/// Each attempt has an intent of its own, and holds no lock while it waits for another write. So
/// writes cannot wait for each other in a circle.
pub(super) async fn write(db: &dyn Partitions, rows: &[RowWrite]) -> Result<WriteResult> {
    let mut last = None;
    for attempt in 0..MAX_ATTEMPTS {
        if attempt > 1 {
            db.pause(backoff(attempt - 2)).await;
        }
        // At first, take the old values from the conditions, which usually hold.
        let is_guessed = attempt == 0;
        match old_values(db, rows, is_guessed).await? {
            Ok(old) => match Prepared::new(db, rows, old).await? {
                Ok(prepared) => {
                    if prepared.commit().await? {
                        return Ok(WriteResult::Applied);
                    }
                }
                Err(Swapped::Refused) => {}
                Err(failed) => last = Some(failed.into_error()),
            },
            Err(_) if is_guessed => {}
            Err(conflict) => return Ok(conflict),
        }
    }
    Err(last.unwrap_or_else(contended))
}

/// Returns the values of the rows that need a lock, or a conflict.
async fn old_values(
    db: &dyn Partitions,
    rows: &[RowWrite],
    is_guessed: bool,
) -> Result<Result<OldValues, WriteResult>> {
    let mut old = OldValues::new();
    for (index, row) in rows.iter().enumerate() {
        if needs_no_lock(row) {
            continue;
        }
        let current = match (old.remove(&row.key), &row.condition) {
            (Some(known), _) => known,
            (None, Condition::Absent) if is_guessed => None,
            (None, Condition::Is(value)) if is_guessed => Some(value.clone()),
            (None, _) => unlocked_value(db, &row.key).await?,
        };
        if is_violated(&row.condition, current.as_deref()) {
            // Callers rely on the first conflict, and the same write may have changed earlier rows.
            let earlier = first_conflict(db, &rows[..index]).await?;
            let key = row.key.clone();
            return Ok(Err(
                earlier.unwrap_or(WriteResult::Conflict { key, current })
            ));
        }
        old.insert(row.key.clone(), current);
    }
    Ok(Ok(old))
}

impl<'a> Prepared<'a> {
    /// Locks the rows in `old`. The other rows must be plain. The inner error says that a row has
    /// another value or is locked, or that a request has failed. This attempt can then never take
    /// effect.
    pub(crate) async fn new(
        db: &'a dyn Partitions,
        rows: &[RowWrite],
        old: OldValues,
    ) -> Result<Result<Self, Swapped>> {
        let mut plan = Plan {
            locked: old.keys().cloned().collect(),
            ..Plan::default()
        };
        let open = begin(db, plan.encode()).await?;
        let is_plain = |row: &&RowWrite| !old.contains_key(&row.key);
        plan.plain = rows.iter().filter(is_plain).cloned().collect();
        let new = BTreeMap::from_iter(rows.iter().map(|row| (&row.key, &row.value)));
        // The keys are sorted, so of two writes, the one that is first in a partition is first in all.
        let swaps = Vec::from_iter(old.into_iter().map(|(key, value)| Swap {
            after: Lock::row(open.id, value.as_deref(), new[&key].clone()),
            before: StoredRow { value, lock: None },
            key,
        }));
        let mut prepared = Self {
            db,
            open,
            plan,
            locked: Vec::new(),
        };
        for partition in swaps.chunk_by(|one, other| is_same_partition(&one.key, &other.key)) {
            let swapped = db.swap(partition).await;
            if matches!(swapped, Swapped::Applied | Swapped::Unknown(_)) {
                let locked = |swap: &Swap| (swap.key.clone(), swap.after.clone());
                prepared.locked.extend(partition.iter().map(locked));
            }
            // Never send a lock again: the first request could arrive after the commit.
            if swapped != Swapped::Applied {
                return prepared.cancel().await.map(|()| Err(swapped));
            }
        }
        Ok(Ok(prepared))
    }

    /// Returns false if another node has cancelled the write.
    pub(crate) async fn commit(mut self) -> Result<bool> {
        let (db, id) = (self.db, self.open.id);
        // Take the timestamp while the rows are locked, so that it is in the order of their changes.
        self.plan.stamp = db.stamp();
        let committed = Intent {
            id,
            state: State::Committed,
            plan: self.plan.encode(),
        };
        let decided = decide(db, &self.open, committed).await?;
        if let Some(intent) = decided
            .as_ref()
            .filter(|intent| intent.state == State::Committed)
        {
            write_plain_rows(db, &self.plan).await?;
            if let Err(error) = release(db, intent, State::Committed, &self.locked).await {
                tracing::debug!(%error, "cannot unlock the rows of a committed write yet");
            }
            return Ok(true);
        }
        // The node that cancelled the write may have missed the latest locks.
        unlock(db, id, State::Cancelled, &self.locked).await?;
        let unknown = || StoreError::io("write rows", "another node has finished this slow write");
        decided.map(|_| false).ok_or_else(unknown)
    }

    /// Needs no decision first, because only this writer could commit.
    pub(crate) async fn cancel(self) -> Result<()> {
        release(self.db, &self.open, State::Cancelled, &self.locked).await
    }
}

/// Stores an open intent in a free slot.
async fn begin(db: &dyn Partitions, plan: Vec<u8>) -> Result<Intent> {
    let mut error = StoreError::Overloaded;
    for _ in 0..MAX_ATTEMPTS {
        let open = Intent {
            id: db.new_intent_id(),
            state: State::Open,
            plan: plan.clone(),
        };
        let former = db.intent_in(open.id.slot()).await?;
        if former.as_ref().is_none_or(Intent::is_finished) {
            match db.swap_intent(former.as_ref(), &open).await {
                Swapped::Applied => return Ok(open),
                failed => error = failed.into_error(),
            }
        }
    }
    Err(error)
}
