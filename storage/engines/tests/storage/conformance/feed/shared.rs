//! The change feed in a database that two nodes share, and what a read costs it.

use zajil_storage::{ChangeFeed as _, MessageLog as _, StoreError};

use super::{days_ahead, entries, query, read};
use crate::conformance::shared::{Two, append, with_database};
use crate::conformance::world::{account, instance};

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn next_owner_appends_above_the_advanced_position() {
    with_database(async || {
        let (two, shard) = (Two::new(), instance(1).shard());
        let advanced = two
            .first
            .store
            .advance_logs(Some(&[shard]), days_ahead())
            .await;
        advanced.unwrap();
        let in_shard = query(None, 10).in_shards(vec![shard]);
        assert_eq!(
            two.second.feed(&in_shard).await,
            Err(StoreError::NotOpen(shard))
        );

        let epoch = two.second.open_shard(shard, None).await.unwrap().epoch;
        assert_eq!(two.second.shards_with_feed(account()), []);
        append(&*two.second, epoch, entries(0..1)).await.unwrap();

        let page = two.second.feed(&in_shard).await.unwrap();
        assert!(page.changes[0].0.record > days_ahead());
        assert_eq!(two.second.shards_with_feed(account()), [shard]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn reader_at_the_end_sends_no_request_to_the_database() {
    with_database(async || {
        let two = Two::new();
        two.first.append(1, entries(0..3)).await.unwrap();
        let (_, cursor) = read(&*two.first.store, None).await;
        two.first.store.close().await.unwrap();
        for of in 1..3 {
            let opened = two.second.open_shard(instance(of).shard(), None).await;
            opened.unwrap();
        }
        read(&*two.second, cursor).await;
        let before = two.second.requests();

        for _ in 0..10 {
            assert_eq!(read(&*two.second, cursor).await.0, []);
        }

        assert_eq!(two.second.requests(), before);
    });
}
