//! Rows in a CQL table: reads, and conditional writes within one partition.

use scylla::serialize::row::SerializeRow;
use zajil_storage::{Condition, Result, RowKey, RowWrite, StoreError, Table, idempotency};

use super::db::CqlDatabase;
use super::either_values::EitherValues::{Left, Right};
use super::request_error::RequestError;
use super::shared_requests::{self, PlainRequest};
use super::statements::{Prepared, RequestKind};
use crate::intents::{StoredRow, Swap, UNCONDITIONAL_TABLES, visible_value};

mod full_scan;
mod listing;
mod named;
mod packing;
mod prefixes;

pub(super) use full_scan::{each_row, scan_page};
pub(super) use listing::rows;
pub(super) use named::{MAX_READ_PARTITIONS, values};
pub(super) use packing::{
    MAX_PARTITIONS, MAX_SHARED_BYTES, PlainWrite, ROW_OVERHEAD, pack, pack_sizes,
};
pub(super) use prefixes::{Wanted, rows_of_many};

/// Tables with unique names, leases, owners and limits. A read must not miss an acknowledged write,
/// because decisions depend on it.
const SERIAL_TABLES: [Table; 6] = [
    Table::UniqueNames,
    Table::Idempotency,
    Table::Buckets,
    Table::Leases,
    Table::ShardOwners,
    Table::DayCaps,
];

/// Seconds after which the database deletes a plain row; 0 means never.
fn time_to_live(key: &RowKey) -> i32 {
    if idempotency::is_owner_row(key) {
        idempotency::EXPIRY.as_secs() as i32
    } else if key.table == Table::Places {
        Table::PLACES_LIFETIME.as_secs() as i32
    } else if key.table == Table::StatusBodies {
        Table::STATUS_BODIES_LIFETIME.as_secs() as i32
    } else {
        0
    }
}

pub(super) async fn row(db: &CqlDatabase, key: &RowKey) -> Result<Option<Vec<u8>>> {
    let statement = if SERIAL_TABLES.contains(&key.table) {
        &db.statements.row_reads.get_serial
    } else {
        &db.statements.row_reads.get
    };
    let read = read_with(db, statement, key).await;
    visible_value(db, key, read.map_err(|failed| failed.of("read a row"))?).await
}

pub(super) async fn read_with(
    db: &CqlDatabase,
    statement: &Prepared,
    key: &RowKey,
) -> Result<StoredRow, RequestError> {
    let columns = (key.table as i8, &key.partition[..], &key.sort[..]);
    let row = db.read_first::<(Cell, Cell)>(statement, columns);
    let (value, lock) = row.await?.unwrap_or_default();
    Ok(StoredRow { value, lock })
}

/// The column `value` or `lock`.
type Cell = Option<Vec<u8>>;

/// New value of a row, with timestamp and time to live.
pub(super) type OwnedPut = (i64, i32, Option<Vec<u8>>, i8, Vec<u8>, Vec<u8>);

/// Writes rows without conditions, with one request: a part of what [`pack`] returns. The highest
/// timestamp wins.
pub(super) async fn put(
    db: &CqlDatabase,
    rows: &[PlainWrite<'_>],
    stamp: i64,
) -> Result<(), RequestError> {
    shared_requests::send(db, &[request(rows, stamp).into()]).await
}

/// Returns the request that [`put`] would send.
pub(super) fn request(rows: &[PlainWrite<'_>], stamp: i64) -> PlainRequest {
    let put = |(key, value): &PlainWrite<'_>| {
        Right((
            stamp,
            time_to_live(key),
            value.map(<[u8]>::to_vec),
            key.table as i8,
            key.partition.clone(),
            key.sort.clone(),
        ))
    };
    PlainRequest {
        values: rows.iter().map(put).collect(),
        partitions: rows.chunk_by(packing::is_same_partition).count(),
        bytes: rows.iter().map(packing::size_of_write).sum(),
    }
}

/// Deletes a partition with a single deletion marker. A marker for each row would slow down reads
/// for days.
pub(super) async fn delete_partition(
    db: &CqlDatabase,
    table: Table,
    partition: &[u8],
) -> Result<()> {
    if !UNCONDITIONAL_TABLES.contains(&table) {
        return Err(StoreError::Invalid(
            "the table has conditional writes".into(),
        ));
    }
    let values = (db.stamp(), table as i8, partition);
    let deleted = db.write(&db.statements.row_writes.delete_partition, values);
    deleted.await.map_err(|failed| failed.of("delete rows"))
}

/// Writes rows of one partition if every condition holds and none of them is locked.
pub(super) async fn write_unlocked(
    db: &CqlDatabase,
    rows: &[RowWrite],
) -> Result<bool, RequestError> {
    let (statements, mut writes) = (&db.statements.row_writes, Vec::new());
    for row in rows {
        let (value, key) = (row.value.as_deref(), &row.key);
        let (tab, part, sort) = (key.table as i8, &key.partition[..], &key.sort[..]);
        let expecting = |before| Right(Left((value, tab, part, sort, before)));
        writes.push(match &row.condition {
            Condition::None => (&statements.set, Left((value, tab, part, sort))),
            Condition::Present => (&statements.set_if_exists, Left((value, tab, part, sort))),
            Condition::Absent => (&statements.set_if_equal, expecting(None)),
            Condition::Is(before) if value.is_none() => {
                let values = (tab, part, sort, before, None::<&[u8]>);
                (&statements.delete, Right(Right(values)))
            }
            Condition::Is(before) => (&statements.set_if_equal, expecting(Some(&before[..]))),
        });
    }
    write_together(db, writes).await
}

/// Replaces the values and locks of rows of one partition by compare-and-set.
pub(super) async fn swap(db: &CqlDatabase, swaps: &[Swap]) -> Result<bool, RequestError> {
    let (statements, mut writes) = (&db.statements.row_writes, Vec::new());
    for Swap { key, before, after } in swaps {
        let (tab, part, sort) = (key.table as i8, &key.partition[..], &key.sort[..]);
        let (value, lock) = (before.value.as_deref(), before.lock.as_deref());
        writes.push(if *after == StoredRow::default() {
            (&statements.delete, Left((tab, part, sort, value, lock)))
        } else {
            let (new_value, new_lock) = (after.value.as_deref(), after.lock.as_deref());
            let values = (new_value, new_lock, tab, part, sort, value, lock);
            (&statements.swap, Right(values))
        });
    }
    write_together(db, writes).await
}

async fn write_together<V: SerializeRow>(
    db: &CqlDatabase,
    mut writes: Vec<(&Prepared, V)>,
) -> Result<bool, RequestError> {
    if writes.len() == 1 {
        let (statement, values) = writes.remove(0);
        return db.write_if(statement, values).await;
    }
    db.batch(RequestKind::Conditional, 1, writes).await
}

#[cfg(test)]
mod tests {
    use zajil_model::id::Epoch;
    use zajil_storage::WriteResult;

    use super::super::{intents, testing};
    use super::*;
    use crate::intents::is_plain;

    #[test]
    fn database_deletes_status_bodies_after_eight_days() {
        let key = RowKey::new(Table::StatusBodies, [1], [2]);

        assert!(is_plain(&key));
        assert_eq!(time_to_live(&key), 8 * 86_400);
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn idempotency_rows_of_owners_expire_and_sort_by_epoch() {
        testing::TestKeyspace::with(async |keyspace| {
            let (db, key) = (&keyspace.db, [7; 32]);
            let shared = RowWrite::put(idempotency::shared_row_key(&key), b"shared".to_vec());
            let written = intents::write(db, vec![shared.when(Condition::Absent)]).await;
            assert_eq!(written, Ok(WriteResult::Applied));
            for epoch in [256, 9] {
                let row = idempotency::owner_row_key(&key, Epoch(epoch));
                let write = RowWrite::put(row, epoch.to_string().into_bytes());
                intents::write(db, vec![write]).await.unwrap();
            }

            let found = rows(db, Table::Idempotency, &key, None, 8, true).await;
            let values: Vec<_> = found.unwrap().into_iter().map(|row| row.value).collect();
            assert_eq!(values, [b"256".to_vec(), b"9".to_vec(), b"shared".to_vec()]);

            let query = "SELECT TTL(value) FROM rows WHERE tab = 13 AND part = ? ORDER BY sort";
            let lives = db.session.query_unpaged(query, (&key[..],)).await.unwrap();
            let lives = lives.into_rows_result().unwrap();
            let lives: Vec<_> = lives.rows::<(Option<i32>,)>().unwrap().flatten().collect();
            assert_eq!(lives[0], (None,), "listed rows do not expire");
            let eight_days = 8 * 86_400;
            assert!(
                lives[1]
                    .0
                    .is_some_and(|left| (eight_days - 60..=eight_days).contains(&left))
            );
        });
    }
}
