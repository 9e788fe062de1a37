//! Tests of a node that joins a cluster of an earlier version, and of an old node that joins.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::time::{Instant, sleep};
use zajil_actors::engine::{JoinError, OwnerRequestServer};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_cluster::Ownership;
use zajil_cluster::link::{Call, HandshakeError, Link, LinkError};
use zajil_cluster::membership::Peer;
use zajil_cluster::membership::fake::peer;
use zajil_model::lease::{EXPIRY_TIMEOUT, NodeId};
use zajil_storage::{RowKey, RowWrite, Table};

use crate::support::test_cluster::TestCluster;

/// The node that joins.
const NEW: NodeId = NodeId(9);

/// A link on which one node turns out to have version 0.3 or older.
#[derive(Debug)]
struct WithOldNode(Box<dyn Link>, Option<NodeId>);

#[async_trait]
impl Link for WithOldNode {
    async fn call(&self, node: NodeId, call: Call) -> Result<Bytes, LinkError> {
        let reply = self.0.call(node, call).await?;
        if self.1 == Some(node) {
            let error = HandshakeError::TooOld;
            return Err(LinkError::HandshakeFailed { node, error });
        }
        Ok(reply)
    }

    async fn send_one_way(&self, node: NodeId, call: Call) -> Result<(), LinkError> {
        self.0.send_one_way(node, call).await
    }
}

async fn prepare_to_join(cluster: &TestCluster, old: Option<u64>) -> Result<(), JoinError> {
    let link = cluster
        .network
        .join(NEW, Arc::new(OwnerRequestServer::default()));
    let access = ClusterAccess {
        ownership: Ownership::shared(NEW),
        link: Some(Arc::new(WithOldNode(Box::new(link), old.map(NodeId)))),
    };
    cluster.start_engine(access).await.prepare_to_join().await
}

/// Whether the store has each of the rows from which a node of 0.4 knows that older nodes have left.
async fn marks(cluster: &TestCluster) -> [bool; 2] {
    let has = async |name: &str| {
        let key = RowKey::new(Table::Meta, name, []);
        cluster.store.row(&key).await.unwrap().is_some()
    };
    [has("written_format").await, has("format_4").await]
}

#[tokio::test(start_paused = true)]
async fn running_node_of_version_0_3_prevents_the_join() {
    let cluster = TestCluster::new(2).await;

    let refused = prepare_to_join(&cluster, Some(2)).await.unwrap_err();

    let text = refused.to_string();
    assert!(
        text.starts_with("node 2 runs version 0.3 or older"),
        "{text}"
    );
    assert!(text.contains("one version at a time, to 0.4"), "{text}");
    assert_eq!(marks(&cluster).await, [false; 2]);
}

#[tokio::test(start_paused = true)]
async fn nodes_of_version_0_4_are_told_the_format_at_once() {
    let cluster = TestCluster::new(2).await;
    let begun = Instant::now();

    prepare_to_join(&cluster, None).await.unwrap();

    assert_eq!(marks(&cluster).await, [true; 2]);
    assert!(begun.elapsed() < EXPIRY_TIMEOUT);
}

#[tokio::test(start_paused = true)]
async fn leases_of_crashed_old_nodes_only_delay_the_join() {
    let mut cluster = TestCluster::new(2).await;
    cluster.kill(1);
    cluster.kill(2);

    prepare_to_join(&cluster, Some(2)).await.unwrap();

    assert_eq!(marks(&cluster).await, [true; 2]);
}

#[tokio::test(start_paused = true)]
async fn unreachable_node_prevents_the_join_before_format_4() {
    let cluster = TestCluster::new(2).await;
    let key = RowKey::new(Table::Meta, "written_format", []);
    let format_3 = RowWrite::put(key, 3_u32.to_be_bytes().to_vec());
    cluster.store.write(vec![format_3]).await.unwrap();
    cluster.network.crash(NodeId(2));

    let refused = prepare_to_join(&cluster, None).await.unwrap_err();

    let text = refused.to_string();
    assert!(text.starts_with("node 2 is running and may have"), "{text}");
    assert_eq!(marks(&cluster).await, [true, false]);
}

#[tokio::test(start_paused = true)]
async fn in_format_4_only_an_old_node_prevents_the_join() {
    let cluster = TestCluster::new(2).await;
    prepare_to_join(&cluster, None).await.unwrap();
    cluster.network.crash(NodeId(2));

    prepare_to_join(&cluster, None).await.unwrap();

    let refused = prepare_to_join(&cluster, Some(1)).await;
    assert!(matches!(refused, Err(JoinError::TooOld(NodeId(1)))));
}

#[tokio::test(start_paused = true)]
async fn node_of_version_0_3_is_given_no_shards() {
    let mut cluster = TestCluster::new(1).await;
    let old = Peer {
        version: "0.3.0".to_owned(),
        ..peer(2, 1)
    };

    cluster.start_as(old).await;
    sleep(Duration::from_secs(120)).await;

    assert_eq!(cluster.engine(1).ownership().owned(), 1_024);
}
