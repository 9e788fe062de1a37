//! Tests of id allocation: ids are unique even after a crash, because each shard stores an upper
//! limit of its ids.

use std::collections::BTreeSet;

use zajil_model::id::{Shard, TemplateId};
use zajil_model::time::Clock;

use crate::records::support::{Node, seconds};

#[tokio::test]
async fn no_id_is_assigned_twice_after_a_crash() {
    let node = Node::new();
    let mut given = BTreeSet::new();

    for _ in 0..3 {
        let node = node.restarted();
        for _ in 0..50 {
            let id: TemplateId = node.ids.allocate().await.unwrap();
            assert!(given.insert(id), "{id} was given before");
        }
    }
}

#[tokio::test]
async fn open_shard_always_has_ids_without_waiting() {
    let node = Node::new();
    let shard = Shard::of(42);
    assert_eq!(node.clocks.try_allocate(shard, 1, node.clock.now()), None);

    node.clocks.ensure_available(shard, 1).await.unwrap();

    for _ in 0..600 {
        assert!(
            node.clocks
                .try_allocate(shard, 100, node.clock.now())
                .is_some()
        );
        node.clock.pass(seconds(1));
        node.settle().await;
    }
}

#[tokio::test]
async fn large_allocation_raises_the_ceiling_far_enough() {
    let node = Node::new();
    let shard = Shard::of(42);

    let (first, _) = node.clocks.allocate(shard, 1_000_000).await.unwrap();
    let (second, _) = node.clocks.allocate(shard, 1_000_000).await.unwrap();

    assert!(second.0 >= first.0 + 1_000_000);
}
