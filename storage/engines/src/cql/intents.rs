//! Carries out the [writes of rows](crate::intents) in a CQL database.
//!
//! The slots of intents are rows of the table `intents`, whose column `begun` has the id. The
//! lower buckets belong to the [earlier form](earlier).

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

use zajil_storage::{Result, RowKey, RowWrite, WriteResult, metrics};
use zajil_tasks::boxed;

use super::db::CqlDatabase;
use super::random::random;
use super::request_error::RequestError;
use super::row_table;
use super::statements::PAGE_ROWS;
use crate::intents::{self, Intent, IntentId, Partitions, State, StoredRow, Swap, Swapped};

mod earlier;
#[cfg(test)]
mod tests;

/// Partitions of the slots. Writes to one partition obstruct each other, but each sweep reads all.
const BUCKETS: Range<i8> = 16..48;

/// The columns `begun`, `state` and `writes`.
type Columns = (Option<i64>, Option<i8>, Option<Vec<u8>>);

/// Writes all rows if every condition holds, otherwise none.
pub(super) async fn write(db: &CqlDatabase, rows: Vec<RowWrite>) -> Result<WriteResult> {
    intents::write(db, rows).await
}

/// Finishes all open writes, and returns whether none of them remains.
pub(super) async fn finish_all(db: &CqlDatabase) -> Result<bool> {
    // The earlier ones come first, because another node may have begun a write to finish one.
    let are_earlier_finished = earlier::finish_all(db).await?;
    Ok(intents::finish_all(db).await? && are_earlier_finished)
}

#[boxed]
impl Partitions for CqlDatabase {
    async fn read(&self, key: &RowKey) -> Result<StoredRow> {
        let read = row_table::read_with(self, &self.statements.row_reads.get_serial, key).await;
        read.map_err(|failed| failed.of("read a row"))
    }

    async fn write_unlocked(&self, rows: &[RowWrite]) -> Swapped {
        swapped(row_table::write_unlocked(self, rows).await)
    }

    async fn swap(&self, swaps: &[Swap]) -> Swapped {
        swapped(row_table::swap(self, swaps).await)
    }

    /// Does not copy the values first: parts of files are large.
    async fn put(&self, rows: &[RowWrite], stamp: i64) -> Result<()> {
        // Keep only the last write of each row, because all have the same timestamp.
        let last = BTreeMap::from_iter(rows.iter().map(|row| (&row.key, row.value.as_deref())));
        let rows = Vec::from_iter(last);
        for request in row_table::pack(&rows) {
            let put = row_table::put(self, request, stamp).await;
            put.map_err(|failed| failed.of("write rows"))?;
        }
        Ok(())
    }

    async fn intent_in(&self, slot: u8) -> Result<Option<Intent>> {
        let read = self.read_first(&self.statements.intents.get, key_of(slot));
        let columns = read.await.map_err(|failed| failed.of("read an intent"))?;
        intent_of(columns.unwrap_or_default())
    }

    async fn swap_intent(&self, before: Option<&Intent>, after: &Intent) -> Swapped {
        let header = |intent: &Intent| (intent.id.0.cast_signed(), intent.state as i8);
        let ((id, state), (bucket, row)) = (header(after), key_of(after.id.slot()));
        let (former_id, former_state) = before.map(header).unzip();
        let values = (id, state, &after.plan, bucket, row, former_id, former_state);
        swapped(self.write_if(&self.statements.intents.swap, values).await)
    }

    async fn unfinished_intents(&self) -> Result<Vec<IntentId>> {
        // A page has room for all slots.
        let (values, mut slots) = ((Vec::from_iter(BUCKETS), PAGE_ROWS), Vec::new());
        let visit = |columns: Columns| {
            slots.push(columns);
            ControlFlow::Continue(())
        };
        let statement = &self.statements.intents.slots;
        let read = self.scan_partitions(statement, BUCKETS.len(), usize::MAX, values, visit);
        read.await.map_err(|failed| failed.of("read the intents"))?;
        let mut ids = Vec::new();
        for columns in slots {
            let unfinished = intent_of(columns)?.filter(|intent| !intent.is_finished());
            ids.extend(unfinished.map(|intent| intent.id));
        }
        Ok(ids)
    }

    fn stamp(&self) -> i64 {
        Self::stamp(self)
    }

    fn new_intent_id(&self) -> IntentId {
        IntentId(random())
    }

    async fn pause(&self, time: Duration) {
        tokio::time::sleep(time).await;
    }
}

const _: () = assert!(PAGE_ROWS > u8::MAX as i32);

/// Returns the columns `bucket` and `id` of a slot.
fn key_of(slot: u8) -> (i8, i64) {
    let bucket = usize::from(slot) % BUCKETS.len();
    (BUCKETS.start + bucket as i8, slot.into())
}

fn intent_of((id, state, plan): Columns) -> Result<Option<Intent>> {
    let Some((id, state)) = id.zip(state) else {
        return Ok(None);
    };
    Ok(Some(Intent {
        id: IntentId(id.cast_unsigned()),
        state: State::from_number(state)?,
        plan: plan.unwrap_or_default(),
    }))
}

fn swapped(result: Result<bool, RequestError>) -> Swapped {
    match result {
        Ok(true) => Swapped::Applied,
        Ok(false) => Swapped::Refused,
        Err(failed) if failed.had_no_effect => Swapped::NotSent(failed.of("write rows")),
        Err(failed) => {
            metrics::cql_unknown("rows");
            Swapped::Unknown(failed.of("write rows"))
        }
    }
}
