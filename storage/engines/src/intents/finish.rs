//! Decides and finishes intents. Any node may do that at any time, also several at once.

use std::collections::BTreeSet;
use std::time::Duration;

use zajil_storage::{Result, RowKey};

use super::format::{Lock, Plan};
use super::{
    Intent, IntentId, MAX_ATTEMPTS, Partitions, State, StoredRow, Swap, Swapped, backoff,
    contended, is_same_partition,
};

/// A write waits for a lock in pauses that double from the first to the last, 2.5 s in all, and
/// then cancels its holder. A live writer needs a small part of that time, even under load.
const FIRST_WAIT: Duration = Duration::from_millis(20);
const LAST_WAIT: Duration = Duration::from_millis(1_280);

/// Maximum number of reads of a row that successive writes keep locking.
const MAX_LOOKS: usize = 64;

/// Finishes the writes of dead nodes that no other write has met.
#[derive(Debug, Default)]
pub(crate) struct Sweep {
    /// The intents that were unfinished at the previous run.
    seen: BTreeSet<IntentId>,
}

impl Sweep {
    /// Finishes the intents that have been unfinished since the previous run.
    pub(crate) async fn run(&mut self, db: &dyn Partitions) -> Result<()> {
        let found = BTreeSet::from_iter(db.unfinished_intents().await?);
        let abandoned = Vec::from_iter(found.intersection(&self.seen).copied());
        self.seen = found;
        finish_each(db, &abandoned).await
    }
}

/// Finishes all intents, also those of live writers. Returns whether none of them remains.
pub(crate) async fn finish_all(db: &dyn Partitions) -> Result<bool> {
    let found = db.unfinished_intents().await?;
    finish_each(db, &found).await?;
    let left = db.unfinished_intents().await?;
    Ok(!left.iter().any(|id| found.contains(id)))
}

/// Returns the value of a row as soon as it has no lock. Takes over from a writer that is too slow.
pub(crate) async fn unlocked_value(db: &dyn Partitions, key: &RowKey) -> Result<Option<Vec<u8>>> {
    let (mut holder, mut pause) = (None, FIRST_WAIT);
    for _ in 0..MAX_LOOKS {
        let row = db.read(key).await?;
        let Some(Lock { intent, .. }) = Lock::of(&row)? else {
            return Ok(row.value);
        };
        if holder.replace(intent) != Some(intent) {
            pause = FIRST_WAIT;
        }
        if pause <= LAST_WAIT {
            db.pause(pause).await;
            pause *= 2;
        } else if let Some(intent) = unfinished(db, intent).await? {
            take_over(db, intent).await?;
        } else {
            unlock(db, intent, State::Cancelled, &[(key.clone(), row)]).await?;
        }
    }
    Err(contended())
}

pub(super) async fn unfinished(db: &dyn Partitions, id: IntentId) -> Result<Option<Intent>> {
    let stored = db.intent_in(id.slot()).await?;
    Ok(stored.filter(|intent| intent.id == id && !intent.is_finished()))
}

/// Stores a decision, unless the intent has one. Returns the decided intent, or `None` if it is
/// finished and its slot has been used again.
pub(super) async fn decide(
    db: &dyn Partitions,
    open: &Intent,
    decided: Intent,
) -> Result<Option<Intent>> {
    let mut error = contended();
    for attempt in 0..MAX_ATTEMPTS {
        match db.swap_intent(Some(open), &decided).await {
            Swapped::Applied => return Ok(Some(decided)),
            failed => error = failed.into_error(),
        }
        let stored = db.intent_in(open.id.slot()).await?;
        match stored.filter(|stored| stored.id == open.id) {
            Some(stored) if stored.state == State::Open => db.pause(backoff(attempt)).await,
            other => return Ok(other),
        }
    }
    Err(error)
}

/// Writes the rows that need no lock. Only the plan of a committed intent has any.
pub(super) async fn write_plain_rows(db: &dyn Partitions, plan: &Plan) -> Result<()> {
    if plan.plain.is_empty() {
        return Ok(());
    }
    db.put(&plan.plain, plan.stamp).await
}

/// Removes the locks of an intent that ends in this state, and then frees its slot.
pub(super) async fn release(
    db: &dyn Partitions,
    intent: &Intent,
    state: State,
    rows: &[(RowKey, StoredRow)],
) -> Result<()> {
    unlock(db, intent.id, state, rows).await?;
    let finished = Intent {
        id: intent.id,
        state,
        plan: Vec::new(),
    };
    // If this fails, a sweep frees the slot.
    db.swap_intent(Some(intent), &finished).await;
    Ok(())
}

/// Removes the locks of an intent from sorted rows, which probably still have the given columns.
pub(super) async fn unlock(
    db: &dyn Partitions,
    id: IntentId,
    state: State,
    rows: &[(RowKey, StoredRow)],
) -> Result<()> {
    for partition in rows.chunk_by(|one, other| is_same_partition(&one.0, &other.0)) {
        unlock_partition(db, id, state, partition.to_vec()).await?;
    }
    Ok(())
}

async fn unlock_partition(
    db: &dyn Partitions,
    id: IntentId,
    state: State,
    mut rows: Vec<(RowKey, StoredRow)>,
) -> Result<()> {
    let mut error = contended();
    for attempt in 0..MAX_ATTEMPTS {
        let mut swaps = Vec::new();
        for (key, before) in rows {
            if let Some(lock) = Lock::of(&before)?.filter(|lock| lock.intent == id) {
                let value = lock.value(&before, state);
                let after = StoredRow { value, lock: None };
                swaps.push(Swap { key, before, after });
            }
        }
        if swaps.is_empty() {
            return Ok(());
        }
        match db.swap(&swaps).await {
            Swapped::Applied => return Ok(()),
            Swapped::Refused => {}
            failed => {
                error = failed.into_error();
                db.pause(backoff(attempt)).await;
            }
        }
        rows = read_each(db, swaps.into_iter().map(|swap| swap.key).collect()).await?;
    }
    Err(error)
}

/// Returns the first error, after all intents have had their turn.
async fn finish_each(db: &dyn Partitions, ids: &[IntentId]) -> Result<()> {
    let mut first = Ok(());
    for id in ids {
        let finished = match unfinished(db, *id).await {
            Ok(Some(intent)) => take_over(db, intent).await,
            other => other.map(drop),
        };
        first = first.and(finished);
    }
    first
}

/// Finishes the intent of another writer, and cancels it first if it is open.
async fn take_over(db: &dyn Partitions, mut intent: Intent) -> Result<()> {
    if intent.state == State::Open {
        let cancelled = Intent {
            state: State::Cancelled,
            ..intent.clone()
        };
        match decide(db, &intent, cancelled).await? {
            Some(decided) if !decided.is_finished() => intent = decided,
            _ => return Ok(()),
        }
    }
    let forward = intent.state == State::Committed;
    tracing::info!(forward, "completing an interrupted write");
    let plan = Plan::decode(&intent.plan)?;
    write_plain_rows(db, &plan).await?;
    let rows = read_each(db, plan.locked).await?;
    release(db, &intent, intent.state, &rows).await
}

async fn read_each(db: &dyn Partitions, keys: Vec<RowKey>) -> Result<Vec<(RowKey, StoredRow)>> {
    let mut rows = Vec::with_capacity(keys.len());
    for key in keys {
        let row = db.read(&key).await?;
        rows.push((key, row));
    }
    Ok(rows)
}
