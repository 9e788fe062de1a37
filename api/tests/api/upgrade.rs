//! Tests of what has to wait while a node of the cluster may still have version 0.5.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::time::{Instant, sleep};
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_cluster::membership::fake::{FakeGossip, peer};
use zajil_cluster::{
    Cluster, ClusterPorts, Config, Member, NoIncarnationStore, OwnershipStore, RenewalMode,
};
use zajil_model::lease::{LeaseRow, NodeId, NodeState};
use zajil_tasks::Tasks;

use crate::audiences::batch;
use crate::contacts::{found, import};
use crate::support::{TestClock, TestServer};

/// The other node is down, so nobody knows its version.
async fn beside_absent_node(tasks: &Tasks) -> TestServer {
    let (server, clock) = (
        TestServer::without_owners().await,
        Arc::new(TestClock(Instant::now())),
    );
    let store = Arc::new(StoredOwnership::new(server.store.clone(), clock.clone()));
    let (node, link) = (NodeId(2), SocketAddr::from(([127, 0, 0, 1], 0)));
    let lease = LeaseRow {
        state: NodeState::Dead,
        ..LeaseRow::next_incarnation(None)
    };
    store.cas_lease(node, None, lease).await;
    store
        .add_member(Member {
            node,
            link,
            api: None,
        })
        .await
        .unwrap();
    let ports = ClusterPorts {
        ownership_store: store,
        shards: server.engine.shards().shared(),
        membership: FakeGossip::new().join(peer(1, 1)),
        clock,
        incarnation_store: Arc::new(NoIncarnationStore),
        ownership: server.engine.ownership().clone(),
    };
    let config = Config {
        renewals: RenewalMode::CallerRuntime,
        ..Config::new(NodeId(1), link, None)
    };
    let cluster = Cluster::new(ports, config);
    server.engine.on_joined(cluster.clone());
    tasks.spawn(async move { cluster.run().await });
    sleep(Duration::from_secs(60)).await;
    server
}

#[tokio::test(start_paused = true)]
async fn batch_takes_only_the_filters_of_version_0_5() {
    let tasks = Tasks::new();
    let server = beside_absent_node(&tasks).await;

    for (only, order, status) in [
        ("City=Abha", None, 201),
        ("City!=Abha", None, 409),
        ("At=2027-01-01", Some("day_first"), 409),
    ] {
        let mut new = batch("Hi");
        (new["only"], new["date_order"]) = (json!([only]), json!(order));
        let answer = server.post("/batches", new).await;

        assert_eq!(answer.status, status, "{}", answer.text);
        assert_eq!(answer.has_cause("filter_awaits_upgrade"), status == 409);
    }
}

#[tokio::test(start_paused = true)]
async fn contacts_get_no_further_columns() {
    let tasks = Tasks::new();
    let server = beside_absent_node(&tasks).await;
    let export =
        "phone,name,contact_groups,Status\n+966501110001,Ann,,new\n+966501110002,Bob,,Blocked";
    let new = json!({ "phone_number": "+966501110003", "columns": { "City": "Abha" } });

    let imported = import(&server, "", export).await;
    let created = server.post("/contacts", new).await;

    for (answer, status) in [(&imported, 201), (&created, 409)] {
        assert_eq!(answer.status, status, "{}", answer.text);
        assert!(answer.has_cause("contact_columns_await_upgrade"));
    }
    assert_eq!(found(&server, "Ann").await["columns"], json!({}));
    // A no that cannot be stored as a cell must become an opt-out.
    assert_eq!(imported.data()["contacts"]["declined"], 1);
}
