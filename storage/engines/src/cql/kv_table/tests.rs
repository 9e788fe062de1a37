//! Tests of scans in the key-value table. They need a database.

use std::time::Duration;

use super::super::testing::TestKeyspace;
use super::*;

/// Number of deleted rows. Cassandra refuses a read that finds more than 100,000.
const DELETED: u64 = 120_000;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn scan_finds_a_key_behind_many_deleted_ones() {
    TestKeyspace::with(async |keyspace| {
        let context = ShardContext {
            shard: Shard::new(1).unwrap(),
            db: Arc::clone(&keyspace.db),
            handle: tokio::runtime::Handle::current(),
            lifetime: Arc::default(),
        };
        let lifetime = Arc::clone(&context.lifetime);
        let key = |number: u64| [&b"D"[..], &number.to_be_bytes()].concat();
        let deleted = (0..DELETED).map(|number| ((KvSpace::Main, key(number)), None));
        let mut changes: redo_log::KvChanges = deleted.collect();
        changes.insert((KvSpace::Main, key(DELETED)), Some(b"due".to_vec()));
        let applied = redo_log::apply(&context, 0, &changes);
        applied.await.unwrap();

        let scan = keyspace.run_blocking(move || {
            let kv = CqlKv::open(context, Access::ReadView, false)?;
            let (range, mut found) = (KeyRange::prefix(b"D"), Vec::new());
            kv.scan(KvSpace::Main, &range, Direction::Up, &mut |_, value| {
                found.push(value.to_vec());
                ControlFlow::Continue(())
            })?;
            Ok::<_, StoreError>(found)
        });
        let found = tokio::time::timeout(Duration::from_secs(60), scan).await;

        // End a scan that still fails. Otherwise it would be retried for ever.
        lifetime.end(StoreError::Closed);
        assert_eq!(found.unwrap(), Ok(vec![b"due".to_vec()]));
    });
}
