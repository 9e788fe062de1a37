//! Response of `/cluster`: nodes, shards and problems, as this node knows them.

use serde_json::{Value, json};
use zajil_actors::engine::{ClusterStatus, Engine, PeerStatus};
use zajil_model::id::SHARDS;
use zajil_model::lease::{LeaseState, NodeState};

use crate::api_time::ApiTime;

pub(crate) fn status(engine: &Engine, is_draining: bool) -> Value {
    let running = engine.instances().running();
    match engine.cluster() {
        Some(cluster) => multi_node(&cluster.status(), running, is_draining),
        None => single_node(running, is_draining),
    }
}

fn single_node(running: usize, is_draining: bool) -> Value {
    json!({
        "store": "embedded",
        "shards": SHARDS,
        "nodes": [{
            "node": "local",
            "here": true,
            "state": if is_draining { "draining" } else { "live" },
            "shards_owned": SHARDS,
            "instances_running": running,
            "version": env!("CARGO_PKG_VERSION"),
        }],
    })
}

fn multi_node(status: &ClusterStatus, running: usize, is_draining: bool) -> Value {
    let here = json!({
        "node": status.node,
        "here": true,
        "state": own_state(status, is_draining),
        "shards_owned": status.shards.here,
        "instances_running": running,
        "lease_age_ms": status.lease_age_ms,
        "link": status.link,
        "version": env!("CARGO_PKG_VERSION"),
    });
    let mut nodes: Vec<Value> = status.peers.iter().map(peer).collect();
    let before = status.peers.iter().filter(|it| it.node < status.node);
    nodes.insert(before.count(), here);
    let problems = status.troubles.iter();
    let problems = problems.map(|it| json!({ "at": ApiTime(it.at), "what": it.what }));
    json!({
        "store": "cql",
        "shards": SHARDS,
        "nodes": nodes,
        "moving": status.shards.moving,
        "nobody": status.shards.nobody,
        "held_back": status.shards.held_back,
        "not_ready": status.not_ready,
        "troubles": problems.collect::<Vec<_>>(),
        "status": status,
    })
}

fn own_state(status: &ClusterStatus, is_draining: bool) -> &'static str {
    match (status.incarnation, status.standing) {
        (None, _) => "joining",
        _ if is_draining || status.draining => "draining",
        (_, LeaseState::Active) => "live",
        (_, LeaseState::Suspended) => "suspended",
        (_, LeaseState::Fenced) => "fenced",
    }
}

fn peer(peer: &PeerStatus) -> Value {
    json!({
        "node": peer.node,
        "here": false,
        "state": peer_state(peer),
        "shards_owned": peer.shards,
        "link": peer.link,
        "version": peer.version,
    })
}

/// Returns the state of another node. The lease in the database decides. Gossip between the nodes
/// only tells whether a node with a valid lease is silent.
fn peer_state(peer: &PeerStatus) -> &'static str {
    match peer.lease.map(|lease| lease.state) {
        Some(NodeState::Dead) => "dead",
        Some(NodeState::Draining) => "draining",
        Some(NodeState::Alive) if peer.heard => "live",
        Some(NodeState::Alive) => "silent",
        None => "joining",
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::net::SocketAddr;

    use zajil_actors::engine::{Problem, ShardsStatus};
    use zajil_model::lease::{Incarnation, LeaseRow, NodeId};
    use zajil_model::time::Timestamp;

    use super::*;

    fn link(node: u64) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, node as u8], 7_947))
    }

    /// A node that holds its lease, in a cluster where no shard has an owner yet.
    pub(in super::super) fn status(node: u64) -> ClusterStatus {
        ClusterStatus {
            node: NodeId(node),
            link: link(node),
            incarnation: Some(Incarnation(1)),
            standing: LeaseState::Active,
            lease_age_ms: Some(700),
            draining: false,
            not_ready: Vec::new(),
            peers: Vec::new(),
            shards: ShardsStatus::default(),
            troubles: Vec::new(),
        }
    }

    /// Node 2 of three nodes that own all shards.
    pub(in super::super) fn second_of_three() -> ClusterStatus {
        let shares = [(1, 341), (2, 341), (3, 342)];
        let mut status = status(2);
        status.shards.here = 341;
        status.shards.by_node = shares.map(|(node, count)| (NodeId(node), count)).into();
        status.peers = vec![other(1, NodeState::Alive), other(3, NodeState::Alive)];
        status
    }

    fn other(node: u64, state: NodeState) -> PeerStatus {
        PeerStatus {
            node: NodeId(node),
            heard: true,
            lease: Some(LeaseRow {
                incarnation: Incarnation(1),
                sequence: 9,
                state,
            }),
            link: Some(link(node)),
            version: Some("0.1.0".to_owned()),
            shards: 341,
        }
    }

    fn states(shown: &Value) -> Vec<(u64, String)> {
        let nodes = shown["nodes"].as_array().unwrap();
        let state = |it: &Value| it["state"].as_str().unwrap().to_owned();
        nodes
            .iter()
            .map(|it| (it["node"].as_u64().unwrap(), state(it)))
            .collect()
    }

    #[test]
    fn nodes_are_sorted_and_show_their_shards() {
        let shown = multi_node(&second_of_three(), 7, false);

        let live = |node: u64| (node, "live".to_owned());
        assert_eq!(states(&shown), [live(1), live(2), live(3)]);
        let here = &shown["nodes"][1];
        assert_eq!(
            (&here["here"], &here["shards_owned"]),
            (&json!(true), &json!(341))
        );
        assert_eq!(here["lease_age_ms"], 700);
        assert_eq!(shown["nodes"][2]["link"], "10.0.0.3:7947");
        assert_eq!(
            (&shown["store"], &shown["shards"]),
            (&json!("cql"), &json!(1_024))
        );
    }

    #[test]
    fn silent_nodes_differ_from_dead_ones() {
        let mut status = second_of_three();
        status.peers[0].heard = false;
        status.peers[1] = other(3, NodeState::Dead);

        let shown = multi_node(&status, 0, true);

        let expected = [(1, "silent"), (2, "draining"), (3, "dead")];
        assert_eq!(
            states(&shown),
            expected.map(|(node, state)| (node, state.to_owned()))
        );
    }

    #[test]
    fn problems_are_shown_with_their_time() {
        let mut status = second_of_three();
        status.troubles = vec![Problem {
            at: Timestamp::from_seconds(1_800_000_000),
            what: "a takeover failed".to_owned(),
        }];

        let shown = multi_node(&status, 0, false);

        let problem = json!({"at": "2027-01-15T08:00:00.000000Z", "what": "a takeover failed"});
        assert_eq!(shown["troubles"], json!([problem]));
    }
}
