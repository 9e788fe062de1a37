//! Reads the few rows that each of many keys has, with one request for several partitions.
//!
//! A request has one range of sort keys for all its partitions, so it also finds rows that lie
//! between the wanted ones. If these fill its page, it is divided.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::stream::{self, StreamExt as _};
use zajil_storage::{Result, Row, RowKey};

use super::Cell;
use super::listing::MAX_SORT_KEY;
use crate::cql::db::CqlDatabase;
use crate::cql::statements::PAGE_ROWS;
use crate::intents::{StoredRow, add_locked};
use crate::kv::continue_if;

/// Number of keys in a request. ScyllaDB refuses more than 100 partitions by default.
const MAX_KEYS: usize = 48;

/// Number of keys in the parts of a divided request. Each finds a sixteenth of its rows.
const PART_KEYS: usize = MAX_KEYS / 4;

/// Number of requests of one call at a time. Each makes a server ask the replicas of all its keys.
const CONCURRENT_REQUESTS: usize = 8;

/// Which rows of its partition a key asks for.
#[derive(Clone, Copy, Debug)]
pub(in crate::cql) enum Wanted {
    /// The rows whose sort keys begin with the sort key.
    WithPrefix,
    /// The rows behind the sort key.
    Behind,
}

impl Wanted {
    fn includes(self, key: &RowKey, row: &Row) -> bool {
        row.key.partition == key.partition
            && match self {
                Self::WithPrefix => row.key.sort.starts_with(&key.sort),
                Self::Behind => row.key.sort > key.sort,
            }
    }

    /// Returns a sort key above all wanted rows.
    fn end(self, key: &RowKey) -> Vec<u8> {
        match self {
            Self::WithPrefix => [&key.sort[..], &[u8::MAX; MAX_SORT_KEY]].concat(),
            Self::Behind => vec![u8::MAX; MAX_SORT_KEY],
        }
    }
}

pub(in crate::cql) async fn rows_of_many(
    db: &CqlDatabase,
    prefixes: &[RowKey],
    wanted: Wanted,
    limit: usize,
) -> Result<Vec<Vec<Row>>> {
    let mut keys = prefixes.to_vec();
    keys.sort_by(|one, other| (one.table, &one.sort).cmp(&(other.table, &other.sort)));
    let mut reads = Vec::new();
    for of_table in keys.chunk_by(|one, other| one.table == other.table) {
        reads.extend(
            of_table
                .chunks(MAX_KEYS)
                .map(|some| read_in_parts(db, some, wanted, limit)),
        );
    }
    let (mut reads, mut found) = (
        stream::iter(reads).buffer_unordered(CONCURRENT_REQUESTS),
        BTreeMap::new(),
    );
    while let Some(read) = reads.next().await {
        found.extend(read?);
    }
    Ok(prefixes.iter().map(|key| found[key].clone()).collect())
}

async fn read_in_parts(
    db: &CqlDatabase,
    keys: &[RowKey],
    wanted: Wanted,
    limit: usize,
) -> Result<Vec<(RowKey, Vec<Row>)>> {
    let (mut parts, mut found) = (vec![keys], Vec::new());
    while let Some(keys) = parts.pop() {
        if let Some(rows) = read(db, keys, wanted, limit).await? {
            for key in keys {
                let is_wanted = |row: &&Row| wanted.includes(key, row);
                found.push((
                    key.clone(),
                    rows.iter().filter(is_wanted).take(limit).cloned().collect(),
                ));
            }
        } else if keys.len() > PART_KEYS {
            parts.extend(keys.chunks(PART_KEYS));
        } else if keys.iter().any(|key| key.sort != keys[0].sort) {
            parts.extend(keys.chunk_by(|one, other| one.sort == other.sort));
        } else {
            parts.extend(keys.chunks(1));
        }
    }
    Ok(found)
}

/// Returns up to `limit` rows of a single key. For several keys, returns all rows in their range,
/// or `None` if these fill a page.
async fn read(
    db: &CqlDatabase,
    keys: &[RowKey],
    wanted: Wanted,
    limit: usize,
) -> Result<Option<Vec<Row>>> {
    let (table, mut rows, mut returned) = (keys[0].table, Vec::new(), 0);
    let (limit, max_returned) = match keys {
        [_] => (limit, i32::MAX),
        _ => (PAGE_ROWS as usize, PAGE_ROWS),
    };
    let partitions: BTreeSet<_> = keys.iter().map(|key| &key.partition).collect();
    let end = keys.iter().map(|key| wanted.end(key)).max();
    let (statement, count) = (&db.statements.row_reads.range_of_many, partitions.len());
    let partitions = Vec::from_iter(partitions);
    let values = (table as i8, partitions, &keys[0].sort, end, max_returned);
    let mut locked = Vec::new();
    let visit = |(partition, sort, value, lock): (Vec<u8>, Vec<u8>, Cell, Cell)| {
        // The database also counts a row without a value towards its limit.
        returned += 1;
        let key = RowKey::new(table, partition, sort);
        if lock.is_some() {
            locked.push((key, StoredRow { value, lock }));
        } else {
            rows.extend(value.map(|value| Row { key, value }));
        }
        continue_if(rows.len() < limit)
    };
    let read = db.scan_partitions(statement, count, limit, values, visit);
    read.await.map_err(|failed| failed.of("read rows"))?;
    if !locked.is_empty() {
        add_locked(db, &mut rows, locked).await?;
    }
    Ok((returned < max_returned).then_some(rows))
}

#[cfg(test)]
mod tests {
    use zajil_storage::{RowWrite, Table};

    use super::*;
    use crate::cql::{intents, testing};

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn many_keys_share_requests_and_get_only_their_rows() {
        testing::TestKeyspace::with(async |keyspace| {
            let db = &keyspace.db;
            let key = |partition: u8, sort: &[u8]| RowKey::new(Table::People, [partition], sort);
            let sparse = (0..96).map(|n| key(n, &[]));
            let dense = (100..102)
                .flat_map(|n| (0..900_u16).map(move |i| key(n, &[(i / 9) as u8, (i % 9) as u8])));
            let stored = Vec::from_iter(sparse.clone().step_by(2).chain(dense));
            let put = |key: &RowKey| RowWrite::put(key.clone(), vec![1]);
            intents::write(db, stored.iter().map(put).collect())
                .await
                .unwrap();
            let sent = || db.requests().iter().map(|(_, count)| count).sum::<u64>();

            for (keys, requests) in [
                (Vec::from_iter(sparse), 2),
                (vec![key(100, &[7]), key(101, &[7]), key(100, &[7])], 1),
                (vec![key(100, &[90]), key(101, &[2]), key(100, &[2])], 3),
                ((0..48).map(|n| key(100, &[2 * n])).collect(), 5),
                (vec![key(100, &[]), key(101, &[])], 3),
            ] {
                let before = sent();
                let found = rows_of_many(db, &keys, Wanted::WithPrefix, 5)
                    .await
                    .unwrap();

                assert_eq!(sent() - before, requests);
                for (key, rows) in keys.iter().zip(found) {
                    let own = stored.iter().filter(|row| {
                        row.partition == key.partition && row.sort.starts_with(&key.sort)
                    });
                    assert!(rows.iter().map(|row| &row.key).eq(own.take(5)), "{key:?}");
                }
            }
        });
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn limit_of_the_statement_cuts_no_result_short() {
        testing::TestKeyspace::with(async |keyspace| {
            let db = &keyspace.db;
            let key = |partition: u8, sort: &[u8]| RowKey::new(Table::People, [partition], sort);
            let long = (0..600_u16).map(|n| key(1, &n.to_be_bytes()));
            let stored = long.chain([key(2, &[9]), key(3, &[9])]);
            let rows = stored.map(|key| RowWrite::put(key, vec![1])).collect();
            intents::write(db, rows).await.unwrap();
            for sort in 0..PAGE_ROWS {
                let without_value = format!(
                    "INSERT INTO rows (tab, part, sort) VALUES ({}, 0x02, 0x{sort:04x})",
                    Table::People as i8
                );
                keyspace.run(&without_value).await;
            }

            for (partitions, counts) in [([1, 3], [500, 1]), ([2, 3], [1, 1])] {
                let keys = partitions.map(|partition| key(partition, &[]));
                let found = rows_of_many(db, &keys, Wanted::Behind, 500).await.unwrap();

                assert_eq!(Vec::from_iter(found.iter().map(Vec::len)), counts);
            }
        });
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn recent_places_of_many_people_share_a_request_and_expire() {
        testing::TestKeyspace::with(async |keyspace| {
            let db = &keyspace.db;
            let key = |person: u8, sort: &[u8]| RowKey::new(Table::Places, [person], sort);
            let stored = (0..48).flat_map(|person| (0..20).map(move |day| key(person, &[day, 0])));
            let rows = stored.map(|key| RowWrite::put(key, Vec::new())).collect();
            intents::write(db, rows).await.unwrap();
            let sent = || db.requests().iter().map(|(_, count)| count).sum::<u64>();
            let (keys, before) = (Vec::from_iter((0..48).map(|n| key(n, &[18]))), sent());

            let found = rows_of_many(db, &keys, Wanted::Behind, 100).await.unwrap();

            assert_eq!(sent() - before, 1);
            for (person, rows) in (0..).zip(found) {
                let keys = Vec::from_iter(rows.into_iter().map(|row| row.key));
                assert_eq!(keys, [key(person, &[18, 0]), key(person, &[19, 0])]);
            }
            let query = "SELECT TTL(value) FROM rows WHERE tab = 41 AND part = 0x00 LIMIT 1";
            let left = db.session.query_unpaged(query, ()).await.unwrap();
            let (left,): (i32,) = left.into_rows_result().unwrap().first_row().unwrap();
            assert_eq!((left + 3_600) / 86_400, 93);
        });
    }
}
