//! Tests of write intents whose writer has died. They need a database.

use super::super::testing::TestKeyspace;
use super::*;

fn change(of: &str, before: Option<&str>, after: Option<&str>, decides: bool) -> RowIntent {
    let bytes = |value: Option<&str>| value.map(|value| value.as_bytes().to_vec());
    RowIntent {
        key: RowKey::new(Table::Contacts, of, "sort"),
        before: bytes(before),
        after: bytes(after),
        decides,
    }
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn abandoned_writes_are_committed_if_decided_and_rolled_back_otherwise() {
    TestKeyspace::with(async |keyspace| {
        let db = &keyspace.db;
        let decided = [
            change("name", None, Some("1"), true),
            change("index", None, Some("1"), false),
        ];
        let open = [
            change("first", None, Some("2"), true),
            change("second", None, Some("2"), true),
            change("other", None, Some("2"), false),
        ];
        let begun = [
            change("third", None, Some("3"), true),
            change("fourth", None, Some("3"), false),
        ];
        // Each writer dies after it has written this many rows.
        for (changes, written) in [(&decided[..], 1), (&open[..], 1), (&begun[..], 0)] {
            begin(db, changes).await.unwrap();
            for change in &changes[..written] {
                row_table::write(db, &[change.forward()]).await.unwrap();
            }
        }

        let early = finish_abandoned(db).await.unwrap();
        keyspace.clock.later(ABANDONED_TIMEOUT);
        let late = finish_abandoned(db).await.unwrap();
        let again = finish_abandoned(db).await.unwrap();

        assert_eq!((early, late, again), (0, 3, 0));
        let mut found = Vec::new();
        for change in decided.iter().chain(&open).chain(&begun) {
            let value = super::read_serial(db, &change.key).await.unwrap();
            found.extend(value.map(|_| change.key.partition.clone()));
        }
        assert_eq!(found, [b"name".to_vec(), b"index".to_vec()]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn writer_that_slept_does_not_commit_what_was_rolled_back() {
    TestKeyspace::with(async |keyspace| {
        let db = &keyspace.db;
        let changes = [
            change("first", None, Some("1"), true),
            change("second", None, Some("1"), true),
        ];
        let id = begin(db, &changes).await.unwrap();
        keyspace.clock.later(ABANDONED_TIMEOUT);
        finish_abandoned(db).await.unwrap();

        let decision = decide(db, id, COMMIT).await.unwrap();

        assert_ne!(decision, Some(COMMIT));
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn second_node_does_not_commit_a_write_that_was_rolled_back() {
    TestKeyspace::with(async |keyspace| {
        let db = &keyspace.db;
        let changes = [
            change("first", None, Some("1"), true),
            change("second", None, Some("1"), true),
            change("other", None, Some("1"), false),
        ];
        let id = begin(db, &changes).await.unwrap();

        // Both nodes read the intent before one of them completes it.
        let found_by_both = [
            read_bucket(db, id.bucket).await.unwrap(),
            read_bucket(db, id.bucket).await.unwrap(),
        ];
        for intent in found_by_both.into_iter().flatten() {
            finish_stored(db, intent).await.unwrap();
        }

        for change in &changes {
            assert_eq!(read_serial(db, &change.key).await.unwrap(), None);
        }
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn conflict_with_a_reverted_write_is_no_failure() {
    TestKeyspace::with(async |keyspace| {
        let rows = [change("count", None, Some("1"), true).forward()];
        let (key, current) = (rows[0].key.clone(), Some(b"reverted".to_vec()));

        let found = conflict(&keyspace.db, &rows, key.clone(), current.clone()).await;

        assert_eq!(found, Ok(WriteResult::Conflict { key, current }));
    });
}
