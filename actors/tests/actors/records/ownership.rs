//! Tests of the stored cluster data: its name, its certificate authority and the owners of groups.

use std::net::SocketAddr;

use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_actors::runtime::shard_router::ownership_store::CLUSTER;
use zajil_cluster::{Member, OwnershipStore};
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::lease::{LeaseRow, NodeId};
use zajil_model::cluster::placement::reach::Reach;
use zajil_model::cluster::shard_group::ShardGroup;

use crate::records::support::Node;

fn rows() -> StoredOwnership {
    let node = Node::new();
    StoredOwnership::new(node.store, node.clock)
}

#[tokio::test]
async fn store_belongs_to_the_first_cluster() {
    let rows = rows();

    let named = rows.cluster("first").await.unwrap();

    assert_eq!(named, "first");
    assert_eq!(rows.cluster("second").await.unwrap(), "first");
    assert_eq!(rows.cluster("first").await.unwrap(), "first");
    assert_eq!(rows.members().await.unwrap(), []);
}

#[tokio::test]
async fn authority_changes_only_while_no_other_node_has_a_lease() {
    let rows = rows();
    let (me, other) = (NodeId(1), NodeId(2));
    let member = Member {
        node: other,
        link: SocketAddr::from(([127, 0, 0, 1], 7_947)),
        api: None,
        reach: Reach::default(),
    };
    rows.add_member(member).await.unwrap();
    let alive = LeaseRow::next_incarnation(None);
    let dead = alive.marked_dead(&alive).unwrap();
    assert_eq!(rows.authority(me, "first").await.unwrap(), "first");

    rows.cas_lease(other, None, alive).await;
    let while_it_lives = rows.authority(me, "second").await.unwrap();
    rows.cas_lease(other, Some(alive), dead).await;
    let when_it_left = rows.authority(me, "second").await.unwrap();

    assert_eq!(
        (while_it_lives.as_str(), when_it_left.as_str()),
        ("first", "second")
    );
}

#[tokio::test]
async fn new_cluster_has_free_groups() {
    let owners = rows().owner_rows(ShardGroup::all().collect()).await;

    let free = ShardGroup::all().map(|group| (group, ShardRow::default()));
    assert_eq!(owners.unwrap(), Vec::from_iter(free));
}

#[tokio::test]
async fn name_that_version_0_8_stored_is_read() {
    let (node, name) = (Node::new(), "shop (version 0.6 or later)".to_owned());
    CLUSTER.row((), ()).set(&*node.store, &name).await.unwrap();

    let rows = StoredOwnership::new(node.store, node.clock);

    assert_eq!(rows.cluster("other").await.unwrap(), "shop");
}
