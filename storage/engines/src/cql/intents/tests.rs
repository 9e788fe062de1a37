//! Tests of locks and intents in a real database. The protocol itself is tested in memory.

use zajil_storage::{Condition, Row, Table};

use super::*;
use crate::cql::row_table::Wanted;
use crate::cql::testing::TestKeyspace;
use crate::intents::{OldValues, Prepared, Sweep};

fn user(number: u8) -> RowKey {
    RowKey::new(Table::Users, "account", [number])
}

fn name() -> RowKey {
    RowKey::new(Table::UniqueNames, "name", [])
}

fn put(key: RowKey, value: u8) -> RowWrite {
    RowWrite::put(key, vec![value])
}

fn sent(db: &CqlDatabase) -> u64 {
    db.requests().iter().map(|(_, count)| count).sum()
}

/// Stores the users 1, 3 and 4. Then locks the rows of a write that deletes user 1, adds user 2,
/// changes user 3 and takes a name.
async fn prepare(db: &CqlDatabase) -> Prepared<'_> {
    let users = [1, 3, 4].map(|number| put(user(number), 0));
    write(db, users.into()).await.unwrap();
    let rows = [
        RowWrite::delete(user(1)),
        put(user(2), 1),
        put(user(3), 1),
        put(name(), 1),
    ];
    let old = [Some(vec![0]), None, Some(vec![0]), None];
    let old = OldValues::from_iter(rows.iter().map(|row| row.key.clone()).zip(old));
    Prepared::new(db, &rows, old).await.unwrap().unwrap()
}

/// Returns the number and the value of each user, and checks that all kinds of reads agree.
async fn users(db: &CqlDatabase) -> Vec<[u8; 2]> {
    let list = |limit, reverse| row_table::rows(db, Table::Users, b"account", None, limit, reverse);
    let all = list(9, false).await.unwrap();
    assert_eq!(list(2, false).await.unwrap(), all[..2]);
    let last = Vec::from_iter(all.iter().rev().take(3).cloned());
    assert_eq!(list(3, true).await.unwrap(), last);
    let named = row_table::values(db, &[1, 2, 3, 4].map(user)).await;
    let values = named.unwrap().into_iter().flatten();
    assert!(values.eq(all.iter().map(|row| row.value.clone())));
    let many = row_table::rows_of_many(db, &[user(0)], Wanted::Behind, 2).await;
    assert_eq!(many.unwrap(), [&all[..2]]);
    let mut scanned = row_table::scan_page(db, None).await.unwrap().rows;
    scanned.retain(|row| row.key.table == Table::Users);
    assert_eq!(scanned, all);
    for key in [1, 2, 3, 4].map(user) {
        let listed = all.iter().find(|row| row.key == key);
        let value = row_table::row(db, &key).await.unwrap();
        assert_eq!(value.as_ref(), listed.map(|row| &row.value));
    }
    let pair = |row: &Row| [row.key.sort[0], row.value[0]];
    all.iter().map(pair).collect()
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn all_reads_see_a_write_from_its_commit_on() {
    TestKeyspace::with(async |keyspace| {
        let db = &*keyspace.db;
        let _dead = prepare(db).await;
        assert_eq!(users(db).await, [[1, 0], [3, 0], [4, 0]]);

        let slot = db.unfinished_intents().await.unwrap()[0].slot();
        let open = db.intent_in(slot).await.unwrap().unwrap();
        let committed = Intent {
            state: State::Committed,
            ..open.clone()
        };
        assert_eq!(
            db.swap_intent(Some(&open), &committed).await,
            Swapped::Applied
        );
        assert_eq!(users(db).await, [[2, 1], [3, 1], [4, 0]]);

        let mut sweep = Sweep::default();
        for left in [1, 0] {
            sweep.run(db).await.unwrap();
            assert_eq!(db.unfinished_intents().await.unwrap().len(), left);
        }
        assert_eq!(users(db).await, [[2, 1], [3, 1], [4, 0]]);
        assert_eq!(db.read(&user(1)).await, Ok(StoredRow::default()));
        assert_eq!(db.read(&name()).await.unwrap().lock, None);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn frozen_writer_loses_its_name_to_a_later_write() {
    TestKeyspace::with(async |keyspace| {
        let db = &*keyspace.db;
        let frozen = prepare(db).await;

        let later = vec![put(name(), 1).when(Condition::Absent)];
        assert_eq!(write(db, later).await, Ok(WriteResult::Applied));

        assert_eq!(frozen.commit().await, Ok(false));
        assert_eq!(row_table::row(db, &name()).await, Ok(Some(vec![1])));
        assert_eq!(users(db).await, [[1, 0], [3, 0], [4, 0]]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn write_cannot_commit_after_all_were_finished() {
    TestKeyspace::with(async |keyspace| {
        let db = &*keyspace.db;
        let frozen = prepare(db).await;

        assert_eq!(finish_all(db).await, Ok(true));

        assert_eq!(frozen.commit().await, Ok(false));
        assert_eq!(users(db).await, [[1, 0], [3, 0], [4, 0]]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn requests_of_writes_stay_within_their_budget() {
    TestKeyspace::with(async |keyspace| {
        let db = &*keyspace.db;
        let insert = |key| put(key, 1).when(Condition::Absent);
        let lease = || insert(RowKey::new(Table::Leases, "node", []));
        let events = (0..500_u16).map(|sort| RowKey::new(Table::Events, [1], sort.to_be_bytes()));
        let several = [insert(name()), insert(user(1))].into_iter();
        let several = several.chain(events.map(|key| put(key, 1))).collect();

        // A write of one partition, its conflict, and a write of two with many plain rows.
        for (rows, requests) in [(vec![lease()], 1), (vec![lease()], 2), (several, 9)] {
            let before = sent(db);
            write(db, rows).await.unwrap();
            assert_eq!(sent(db) - before, requests);
        }
    });
}
