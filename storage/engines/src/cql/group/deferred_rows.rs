//! Rows that a group writes with its next flush, instead of with their append.
//!
//! A further partition costs the database ten times as much as a further row, and the rows of half a
//! minute share far more partitions than those of one append. Until the flush, the log keeps these
//! rows durable, and the owner has them in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use zajil_storage::{Result, RowKey, Table};
use zajil_tasks::try_join_some_at_a_time;

use crate::codec::RowChange;
use crate::cql::context::GroupContext;
use crate::cql::row_table;
use crate::cql::shared_requests::Urgency;

/// Maximum number of rows in a request: about 150 KiB.
const MAX_REQUEST_ROWS: usize = 1_024;

/// Maximum number of requests of a group at a time. A handover waits for them, and the rows of a
/// number with 80 messages a second need about 60.
const MAX_CONCURRENT_PUTS: usize = 16;

/// The size of the unflushed log limits the number of these rows.
#[derive(Debug, Default)]
pub(in crate::cql) struct DeferredRows(Mutex<Generations>);

#[derive(Debug, Default)]
struct Generations {
    fresh: Rows,
    /// What the running flush writes.
    frozen: Arc<Rows>,
}

#[derive(Debug, Default)]
struct Rows {
    values: BTreeMap<RowKey, Option<Vec<u8>>>,
    /// Timestamp of the newest append. That of the flush could be above those of the next owner.
    at: i64,
}

impl DeferredRows {
    pub(in crate::cql) fn include((key, _): &RowChange) -> bool {
        key.table == Table::SentIds
    }

    pub(in crate::cql) fn add(&self, at: i64, rows: Vec<RowChange>) {
        if !rows.is_empty() {
            let fresh = &mut self.0.lock().fresh;
            fresh.values.extend(rows);
            fresh.at = fresh.at.max(at);
        }
    }

    pub(in crate::cql) fn is_empty(&self) -> bool {
        let Generations { fresh, frozen } = &*self.0.lock();
        fresh.values.is_empty() && frozen.values.is_empty()
    }

    /// Returns the value of the first of some rows that is here.
    pub(in crate::cql) fn first_of(&self, keys: &[RowKey]) -> Option<Vec<u8>> {
        let Generations { fresh, frozen } = &*self.0.lock();
        let value_of = |key| fresh.values.get(key).or_else(|| frozen.values.get(key));
        keys.iter().find_map(|key| value_of(key)?.clone())
    }

    /// Writes all rows to their table. Only one call may run at a time, and none after an error.
    pub(in crate::cql) async fn write(&self, context: &GroupContext) -> Result<()> {
        let frozen = self.freeze();
        let (values, at) = (frozen.values.iter(), frozen.at);
        let all = Vec::from_iter(values.map(|(key, value)| (key, value.as_deref())));
        let put = |rows| async move {
            let (what, request) = ("write deferred rows", row_table::request(rows, at));
            let (requests, lifetime) = (&context.requests, &context.lifetime);
            requests.write(lifetime, what, request, Urgency::Now).await
        };
        let requests = all.chunks(MAX_REQUEST_ROWS).flat_map(row_table::pack);
        let puts = Vec::from_iter(requests.map(put));
        try_join_some_at_a_time(puts, MAX_CONCURRENT_PUTS).await?;
        self.0.lock().frozen = Arc::default();
        Ok(())
    }

    fn freeze(&self) -> Arc<Rows> {
        let mut generations = self.0.lock();
        generations.frozen = Arc::new(std::mem::take(&mut generations.fresh));
        Arc::clone(&generations.frozen)
    }
}

#[cfg(test)]
mod tests {
    use zajil_storage::{Entry, MessageLog as _, RowStore as _, RowWrite, Store as _};

    use super::*;
    use crate::cql::CqlStore;
    use crate::cql::testing::{TestKeyspace, append, open, requests, whole};

    fn key(number: u8) -> RowKey {
        RowKey::new(Table::SentIds, [number % 2], [number])
    }

    async fn put(store: &CqlStore, number: u8, value: u8) {
        let rows = vec![Entry::Rows(vec![RowWrite::put(key(number), vec![value])])];
        append(store, whole(0).first(), rows).await.unwrap();
    }

    /// Returns the value of a row that waits for a flush, and its value in the table.
    async fn find(store: &CqlStore, number: u8) -> [Option<u8>; 2] {
        let deferred = store.deferred_value(whole(0).first(), vec![key(99), key(number)]);
        let deferred = deferred.await.unwrap();
        let stored = store.row(&key(number)).await.unwrap().map(|row| row.value);
        [deferred, stored].map(|value| Some(value?[0]))
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn deferred_rows_are_found_at_every_step() {
        TestKeyspace::with(async |keyspace| {
            let crashing = keyspace.store().await;
            open(&crashing, whole(0)).await;
            put(&crashing, 0, 1).await;
            let before = requests(&crashing);
            for number in 0..10 {
                put(&crashing, number, 2).await;
            }
            assert_eq!(requests(&crashing) - before, 10, "only the log is written");
            assert_eq!(find(&crashing, 0).await, [Some(2), None]);

            crashing.write_deferred(whole(0).first()).await.unwrap();
            assert_eq!(find(&crashing, 0).await, [None, Some(2)]);

            for number in 0..3 {
                put(&crashing, number, 3).await;
            }
            drop(crashing);
            let next = keyspace.store().await;
            assert_eq!(find(&next, 0).await, [Some(3), Some(2)], "without an owner");
            open(&next, whole(0)).await;
            assert_eq!(find(&next, 0).await, [Some(3), Some(2)], "after a takeover");

            next.close().await.unwrap();
            let last = keyspace.store().await;
            open(&last, whole(0)).await;
            assert_eq!(find(&last, 0).await, [None, Some(3)], "after a handover");

            put(&last, 0, 4).await;
            put(&last, 1, 4).await;
            drop(last);
            let exporting = keyspace.store().await;
            exporting.source().await.unwrap();
            assert_eq!(find(&exporting, 0).await[1], Some(4), "for an export");
        });
    }
}
