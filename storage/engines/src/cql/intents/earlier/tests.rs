//! Tests of the intents that a dead node of version 0.7 has left. They need a database.

use zajil_storage::{RowKey, Table};

use super::*;
use crate::codec::varint;
use crate::cql::random::random;
use crate::cql::testing::TestKeyspace;
use crate::cql::{intents, row_table};

fn encode(changes: &[RowIntent]) -> Vec<u8> {
    let mut out = vec![1];
    varint::put(&mut out, changes.len() as u64);
    for change in changes {
        out.extend([change.key.table as u8, u8::from(change.decides)]);
        varint::put_bytes(&mut out, &change.key.partition);
        varint::put_bytes(&mut out, &change.key.sort);
        varint::put_optional(&mut out, change.before.as_deref(), varint::put_bytes);
        varint::put_optional(&mut out, change.after.as_deref(), varint::put_bytes);
    }
    out
}

fn insert(partition: &str, decides: bool) -> RowIntent {
    RowIntent {
        key: RowKey::new(Table::Contacts, partition, "sort"),
        before: None,
        after: Some(b"new".to_vec()),
        decides,
    }
}

async fn put(db: &CqlDatabase, change: &RowIntent) {
    let row = RowWrite::put(change.key.clone(), b"new".to_vec());
    intents::write(db, vec![row]).await.unwrap();
}

/// Stores an intent and its first rows, as version 0.7 does.
async fn interrupt(db: &CqlDatabase, changes: &[RowIntent], written: usize) -> IntentKey {
    let (id, begun) = (random().cast_signed(), db.clock.now().as_micros());
    let insert = "INSERT INTO intents (bucket, id, begun, writes) VALUES (3, ?, ?, ?) \
                  USING TIMESTAMP 1";
    let stored = db
        .session
        .query_unpaged(insert, (id, begun, encode(changes)));
    stored.await.unwrap();
    for change in &changes[..written] {
        put(db, change).await;
    }
    let (bucket, begun) = (3, Some(begun));
    IntentKey { bucket, id, begun }
}

async fn present(db: &CqlDatabase, changes: &[RowIntent]) -> Vec<bool> {
    let mut found = Vec::new();
    for change in changes {
        found.push(row_table::row(db, &change.key).await.unwrap().is_some());
    }
    found
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn abandoned_writes_are_committed_if_decided_and_rolled_back_otherwise() {
    TestKeyspace::with(async |keyspace| {
        let db = &keyspace.db;
        let single = [insert("name", true), insert("index", false)];
        let open = [insert("a", true), insert("b", true), insert("c", false)];
        let decided = [insert("d", true), insert("e", true), insert("f", false)];
        let begun = [insert("g", true), insert("h", false)];
        interrupt(db, &single, 1).await;
        interrupt(db, &open, 1).await;
        interrupt(db, &begun, 0).await;
        let key = interrupt(db, &decided, 2).await;
        let commit = (COMMIT, key.bucket, key.id, key.begun);
        let committed = db.write_if(&db.statements.earlier_intents.decide, commit);
        assert!(committed.await.unwrap());

        let first = finish_each(db).await.unwrap();
        let again = finish_each(db).await.unwrap();

        assert_eq!((first, again), (4, 0));
        assert_eq!(present(db, &single).await, [true; 2]);
        assert_eq!(present(db, &open).await, [false; 3]);
        assert_eq!(present(db, &decided).await, [true; 3]);
        assert_eq!(present(db, &begun).await, [false; 2]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn late_sweep_does_not_revert_a_value_that_was_written_again() {
    TestKeyspace::with(async |keyspace| {
        let db = &keyspace.db;
        let changes = [insert("first", true), insert("second", true)];
        let key = interrupt(db, &changes, 1).await;
        // The clock of the writer was ahead.
        let ahead = format!(
            "UPDATE intents SET begun = {} WHERE bucket = 3 AND id = {}",
            1_i64 << 61,
            key.id
        );
        keyspace.run(&ahead).await;

        assert_eq!(intents::finish_all(db).await, Ok(true));
        assert_eq!(present(db, &changes).await, [false; 2]);
        put(db, &changes[0]).await;
        let rollback = changes.clone().map(RowIntent::reversed);
        apply(db, key, &rollback).await.unwrap();

        assert_eq!(present(db, &changes).await, [true, false]);
    });
}
