//! Reads many rows by their keys, with one request for dozens.
//!
//! A request names some partitions and some sort keys, and finds the rows of all their combinations.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use zajil_storage::{Result, RowKey};
use zajil_tasks::try_join_some_at_a_time;

use super::Cell;
use crate::cql::db::CqlDatabase;
use crate::cql::statements::PAGE_ROWS;
use crate::intents::{StoredRow, visible_value};

/// ScyllaDB refuses a request with more than 100 partitions, and a large one is slow.
pub(in crate::cql) const MAX_READ_PARTITIONS: usize = 48;

/// ScyllaDB refuses more by default (`max_clustering_key_restrictions_per_query`).
const MAX_SORT_KEYS: usize = 100;

/// Number of requests of one call at a time. Each makes a server ask the replicas of all its keys.
const CONCURRENT_REQUESTS: usize = 8;

/// The keys of one table.
struct Request<'a> {
    first: &'a RowKey,
    partitions: BTreeSet<&'a [u8]>,
    sorts: BTreeSet<&'a [u8]>,
}

pub(in crate::cql) async fn values(
    db: &CqlDatabase,
    keys: &[RowKey],
) -> Result<Vec<Option<Vec<u8>>>> {
    let reads = requests(keys).into_iter().map(|request| read(db, request));
    let found = try_join_some_at_a_time(Vec::from_iter(reads), CONCURRENT_REQUESTS).await?;
    let (found, mut values) = (BTreeMap::from_iter(found.into_iter().flatten()), Vec::new());
    for key in keys {
        values.push(match found.get(key).cloned() {
            Some(row) => visible_value(db, key, row).await?,
            None => None,
        });
    }
    Ok(values)
}

fn requests(keys: &[RowKey]) -> Vec<Request<'_>> {
    let mut requests: Vec<Request<'_>> = Vec::new();
    for key in BTreeSet::from_iter(keys) {
        match requests.last_mut().filter(|last| last.has_room(key)) {
            Some(last) => {
                last.partitions.insert(&key.partition);
                last.sorts.insert(&key.sort);
            }
            None => requests.push(Request {
                first: key,
                partitions: [&key.partition[..]].into(),
                sorts: [&key.sort[..]].into(),
            }),
        }
    }
    requests
}

impl Request<'_> {
    /// All combinations must fit into one page, so that its limit cuts no row off.
    fn has_room(&self, key: &RowKey) -> bool {
        let with =
            |known: &BTreeSet<&[u8]>, new: &[u8]| known.len() + usize::from(!known.contains(new));
        let (partitions, sorts) = (
            with(&self.partitions, &key.partition),
            with(&self.sorts, &key.sort),
        );
        key.table == self.first.table
            && partitions <= MAX_READ_PARTITIONS
            && sorts <= MAX_SORT_KEYS
            && partitions * sorts <= PAGE_ROWS as usize
    }
}

async fn read(db: &CqlDatabase, request: Request<'_>) -> Result<Vec<(RowKey, StoredRow)>> {
    let (table, count, mut rows) = (request.first.table, request.partitions.len(), Vec::new());
    let [partitions, sorts] = [request.partitions, request.sorts].map(Vec::from_iter);
    let visit = |(partition, sort, value, lock): (Vec<u8>, Vec<u8>, Cell, Cell)| {
        rows.push((
            RowKey::new(table, partition, sort),
            StoredRow { value, lock },
        ));
        ControlFlow::Continue(())
    };
    let (statement, page) = (&db.statements.row_reads.get_many, PAGE_ROWS as usize);
    let values = (table as i8, partitions, sorts, PAGE_ROWS);
    let read = db.scan_partitions(statement, count, page, values, visit);
    read.await.map_err(|failed| failed.of("read rows"))?;
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use zajil_storage::Table;

    use super::*;

    #[test]
    fn requests_stay_within_all_limits() {
        let sizes = |key: fn(u8) -> RowKey| {
            let keys = Vec::from_iter((0..110).chain(0..5).map(key));
            let size = |request: &Request<'_>| (request.partitions.len(), request.sorts.len());
            Vec::from_iter(requests(&keys).iter().map(size))
        };

        let of_partition = sizes(|n| RowKey::new(Table::Contacts, [1], [n]));
        let of_sort = sizes(|n| RowKey::new(Table::Contacts, [n], []));
        let spread = sizes(|n| RowKey::new(Table::Contacts, [n % 40], [n % 40]));
        let of_tables = sizes(|n| RowKey::new(Table::ALL[usize::from(n % 2)], [1], []));

        assert_eq!(of_partition, [(1, 100), (1, 10)]);
        assert_eq!(of_sort, [(48, 1), (48, 1), (14, 1)]);
        assert_eq!(spread, [(16, 16), (16, 16), (8, 8)]);
        assert_eq!(of_tables, [(1, 1), (1, 1)]);
    }
}
