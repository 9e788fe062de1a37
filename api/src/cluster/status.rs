//! Response of `/cluster`: nodes, shards and problems, as this node knows them.

use serde_json::json;
use zajil_actors::engine::{ClusterStatus, CutStatus, Engine, PeerStatus};
use zajil_contract::cluster::ClusterTrouble;
use zajil_contract::operations::{ClusterReport, CutReport, NodeName, NodeReport};
use zajil_contract::time::ApiTime;
use zajil_contract::words::{NodeState, StoreKind};
use zajil_model::cluster::lease::{self, LeaseState};
use zajil_model::id::SHARDS;

const VERSION: &str = env!("CARGO_PKG_VERSION");

pub(crate) fn report(engine: &Engine, is_draining: bool) -> ClusterReport {
    let running = engine.instances().running() as u64;
    match engine.cluster() {
        Some(cluster) => multi_node(&cluster.status(), running, is_draining),
        None => single_node(running, is_draining),
    }
}

fn single_node(running: u64, is_draining: bool) -> ClusterReport {
    let here = NodeReport {
        node: NodeName::Word("local".to_owned()),
        here: true,
        state: if is_draining {
            NodeState::Draining
        } else {
            NodeState::Live
        },
        shards_owned: SHARDS.into(),
        instances_running: Some(running),
        lease_age_ms: None,
        link: None,
        version: Some(VERSION.to_owned()),
    };
    ClusterReport {
        store: StoreKind::Embedded,
        shards: SHARDS.into(),
        nodes: vec![here],
        moving: None,
        nobody: None,
        held_back: None,
        cuts: None,
        not_ready: None,
        troubles: None,
        status: None,
    }
}

fn multi_node(status: &ClusterStatus, running: u64, is_draining: bool) -> ClusterReport {
    let here = NodeReport {
        node: NodeName::Number(status.node.0),
        here: true,
        state: own_state(status, is_draining),
        shards_owned: status.shards.here.into(),
        instances_running: Some(running),
        lease_age_ms: Some(status.lease_age_ms),
        link: Some(Some(status.link)),
        version: Some(VERSION.to_owned()),
    };
    let mut nodes: Vec<_> = status.peers.iter().map(peer).collect();
    let before = status.peers.iter().filter(|peer| peer.node < status.node);
    nodes.insert(before.count(), here);
    let troubles = status.troubles.iter().map(|trouble| ClusterTrouble {
        at: ApiTime(trouble.at),
        what: trouble.what.clone(),
    });
    ClusterReport {
        store: StoreKind::Cql,
        shards: SHARDS.into(),
        nodes,
        moving: Some(status.shards.moving.into()),
        nobody: Some(status.shards.nobody.into()),
        held_back: Some(status.shards.held_back as u64),
        cuts: Some(status.cuts.iter().map(cut).collect()),
        not_ready: Some(status.not_ready.clone()),
        troubles: Some(troubles.collect()),
        status: Some(json!(status)),
    }
}

const fn cut(cut: &CutStatus) -> CutReport {
    CutReport {
        from: cut.from.0,
        to: cut.to.0,
        link: cut.link,
    }
}

fn own_state(status: &ClusterStatus, is_draining: bool) -> NodeState {
    match (status.incarnation, status.standing) {
        (None, _) => NodeState::Joining,
        _ if is_draining || status.draining => NodeState::Draining,
        (_, LeaseState::Active) if status.cut_off => NodeState::CutOff,
        (_, LeaseState::Active) => NodeState::Live,
        (_, LeaseState::Suspended) => NodeState::Suspended,
        (_, LeaseState::Fenced) => NodeState::Fenced,
    }
}

fn peer(peer: &PeerStatus) -> NodeReport {
    NodeReport {
        node: NodeName::Number(peer.node.0),
        here: false,
        state: peer_state(peer),
        shards_owned: peer.shards.into(),
        instances_running: None,
        lease_age_ms: None,
        link: Some(peer.link),
        version: peer.version.clone(),
    }
}

/// Returns the state of another node. The lease in the database decides. Gossip between the nodes
/// only tells whether a node with a valid lease is silent.
fn peer_state(peer: &PeerStatus) -> NodeState {
    match peer.lease.map(|lease| lease.state) {
        Some(lease::NodeState::Dead) => NodeState::Dead,
        Some(lease::NodeState::Draining) if peer.cut_off => NodeState::CutOff,
        Some(lease::NodeState::Draining) => NodeState::Draining,
        Some(lease::NodeState::Alive) if peer.heard => NodeState::Live,
        Some(lease::NodeState::Alive) => NodeState::Silent,
        None => NodeState::Joining,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::Value;
    use std::net::SocketAddr;

    use zajil_actors::engine::{Problem, ShardsStatus};
    use zajil_model::cluster::lease::{Incarnation, LeaseRow, NodeId};
    use zajil_model::time::Timestamp;

    use super::*;

    fn link(node: u64) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, node as u8], 7_947))
    }

    /// A node that holds its lease, in a cluster where no shard has an owner yet.
    pub(crate) fn status(node: u64) -> ClusterStatus {
        ClusterStatus {
            node: NodeId(node),
            link: link(node),
            incarnation: Some(Incarnation(1)),
            standing: LeaseState::Active,
            lease_age_ms: Some(700),
            draining: false,
            cut_off: false,
            cuts: Vec::new(),
            not_ready: Vec::new(),
            peers: Vec::new(),
            shards: ShardsStatus::default(),
            troubles: Vec::new(),
        }
    }

    /// Node 2 of three nodes that own all shards.
    pub(crate) fn second_of_three() -> ClusterStatus {
        let shares = [(1, 341), (2, 341), (3, 342)];
        let mut status = status(2);
        status.shards.here = 341;
        status.shards.by_node = shares.map(|(node, count)| (NodeId(node), count)).into();
        status.peers = vec![
            other(1, lease::NodeState::Alive),
            other(3, lease::NodeState::Alive),
        ];
        status
    }

    fn other(node: u64, state: lease::NodeState) -> PeerStatus {
        PeerStatus {
            node: NodeId(node),
            heard: true,
            cut_off: false,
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
        let state = |node: &Value| node["state"].as_str().unwrap().to_owned();
        nodes
            .iter()
            .map(|node| (node["node"].as_u64().unwrap(), state(node)))
            .collect()
    }

    #[test]
    fn nodes_are_sorted_and_show_their_shards() {
        let shown = json!(multi_node(&second_of_three(), 7, false));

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
        status.peers[1] = other(3, lease::NodeState::Dead);

        let shown = json!(multi_node(&status, 0, true));

        let expected = [(1, "silent"), (2, "draining"), (3, "dead")];
        assert_eq!(
            states(&shown),
            expected.map(|(node, state)| (node, state.to_owned()))
        );
    }

    #[test]
    fn cuts_and_nodes_that_stepped_aside_are_shown() {
        let mut status = second_of_three();
        status.peers[1] = other(3, lease::NodeState::Draining);
        (status.cut_off, status.peers[1].cut_off) = (true, true);
        status.cuts = vec![CutStatus {
            from: NodeId(1),
            to: NodeId(3),
            link: link(3),
        }];

        let shown = json!(multi_node(&status, 0, false));

        let expected = [(1, "live"), (2, "cut_off"), (3, "cut_off")];
        assert_eq!(
            states(&shown),
            expected.map(|(node, state)| (node, state.to_owned()))
        );
        let cut = json!({"from": 1, "to": 3, "link": "10.0.0.3:7947"});
        assert_eq!(shown["cuts"], json!([cut]));
    }

    #[test]
    fn problems_are_shown_with_their_time() {
        let mut status = second_of_three();
        status.troubles = vec![Problem {
            at: Timestamp::from_seconds(1_800_000_000),
            what: "a takeover failed".to_owned(),
        }];

        let shown = json!(multi_node(&status, 0, false));

        let problem = json!({"at": "2027-01-15T08:00:00.000000Z", "what": "a takeover failed"});
        assert_eq!(shown["troubles"], json!([problem]));
    }
}
