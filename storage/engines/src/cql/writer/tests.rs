//! Tests of the writer task of a shard. They need a database.

use futures_util::FutureExt as _;
use zajil_model::id::{InstanceId, Shard};
use zajil_storage::{RowKey, Table};

use super::super::testing;
use super::*;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn group_fails_if_its_shard_is_lost_meanwhile() {
    testing::TestKeyspace::with(async |keyspace| {
        let (shard, open_context) = (Shard::new(1).unwrap(), keyspace.open_context());
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let open = Arc::new(acquired.await.unwrap().0);
        let (reply, answer) = oneshot::channel();
        // Applying this record needs no database request. Such a request would fail, and reveal
        // that the shard is lost.
        let record = Record::ApplyCancel(InstanceId::new(3).unwrap());
        let record = vec![encode_single(record)];
        let begun = keyspace.db.clock.mono();
        let call = AppendCall::new(record, AppendReply::Own(reply), begun, &Arc::default());

        let append_timer = metrics::AppendTimer::register();
        let mut written = Box::pin(commit_group(&open, 3_600, vec![call], &append_timer));
        assert!(written.as_mut().now_or_never().is_none());
        // The record is being written. It becomes durable, but after the next owner has read the
        // log.
        open.context.lifetime.end(StoreError::NotOpen(shard));
        let claims = written.await;

        assert_eq!(answer.await, Ok(Err(StoreError::Closed)));
        assert!(claims.is_none());
        assert_eq!(open.projection.position().0, 0);
    });
}

/// Returns the result of an append with a row, after another node has taken its shard. Only a check in
/// the database can reveal that.
async fn facts_after_a_takeover(keyspace: &testing::TestKeyspace, has_lease: bool) -> bool {
    let (shard, context) = (
        Shard::new(has_lease.into()).unwrap(),
        keyspace.open_context(),
    );
    let acquire = async || OpenShard::acquire(&context, shard, None, Arc::default()).await;
    let open = Arc::new(acquire().await.unwrap().0);
    acquire().await.unwrap();
    let key = RowKey::new(Table::ChannelIds, [u8::from(has_lease)], [1]);
    let record = vec![encode_single(Record::Rows(vec![(key, Some(vec![2]))]))];
    let reply = AppendReply::Facts(Box::new(drop), Box::new(move || has_lease));
    let call = AppendCall::new(record, reply, keyspace.db.clock.mono(), &Arc::default());
    write(&open, 3_600, &mut [call]).await.is_ok()
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn facts_need_the_check_of_ownership_only_without_a_lease() {
    testing::TestKeyspace::with(async |keyspace| {
        assert!(facts_after_a_takeover(&keyspace, true).await);
        assert!(!facts_after_a_takeover(&keyspace, false).await);
    });
}
