//! Simulated gossip: tests decide what each node believes about its peers.
//!
//! ```
//! use zajil_cluster::membership::fake::{FakeGossip, peer};
//! use zajil_cluster::membership::{Membership, PeerUpdate};
//! use zajil_model::cluster::lease::NodeId;
//!
//! let gossip = FakeGossip::new();
//! let ann = gossip.join(peer(1, 1));
//! let bob = gossip.join(peer(2, 1));
//! gossip.spread();
//! bob.publish(PeerUpdate::LeaseSequence(7));
//!
//! // The change by bob reaches only nodes that the test updates.
//! assert_eq!(ann.peers().get(NodeId(2)).unwrap().lease_sequence, 0);
//! gossip.update_node(NodeId(1), &[NodeId(2)]);
//! assert_eq!(ann.peers().get(NodeId(2)).unwrap().lease_sequence, 7);
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;
use zajil_model::cluster::lease::{Incarnation, NodeId};

use super::{Membership, MembershipView, Peer, PeerUpdate};

mod rounds;

pub use rounds::GossipRounds;

/// Returns what an incarnation of a node publishes when it starts.
pub fn peer(node: u64, incarnation: u64) -> Peer {
    Peer {
        node: NodeId(node),
        incarnation: Incarnation(incarnation),
        link: ([127, 0, 0, 1], 7_000).into(),
        api: None,
        lease_sequence: 0,
        draining: false,
        shards_version: 0,
        version: env!("CARGO_PKG_VERSION").to_owned(),
    }
}

/// Gossip of a simulated cluster.
#[derive(Debug, Default)]
pub struct FakeGossip {
    nodes: Mutex<BTreeMap<NodeId, FakePeerState>>,
}

#[derive(Debug)]
struct FakePeerState {
    published: Peer,
    view: watch::Sender<MembershipView>,
}

impl FakeGossip {
    pub fn new() -> Arc<Self> {
        Arc::default()
    }

    /// Starts an incarnation of a node. It sees no peers, and no peer sees it.
    pub fn join(self: &Arc<Self>, peer: Peer) -> Arc<FakeMembership> {
        let node = peer.node;
        let (sender, view) = watch::channel(MembershipView::default());
        let state = FakePeerState {
            published: peer,
            view: sender,
        };
        self.nodes.lock().insert(node, state);
        Arc::new(FakeMembership {
            node,
            gossip: Arc::clone(self),
            view,
        })
    }

    /// Removes a node. Other nodes keep seeing it until the next update.
    pub fn leave(&self, node: NodeId) {
        self.nodes.lock().remove(&node);
    }

    /// Updates every node with the current state of all others.
    pub fn spread(&self) {
        let all: Vec<NodeId> = self.nodes.lock().keys().copied().collect();
        for node in &all {
            self.update_node(*node, &all);
        }
    }

    /// Updates one node with the current state of some others. The node no longer sees the rest.
    pub fn update_node(&self, node: NodeId, of: &[NodeId]) {
        let about: Vec<Peer> = of.iter().filter_map(|peer| self.published(*peer)).collect();
        self.set_view(node, about);
    }

    /// Sets the peers that a node sees, whether they are alive or not.
    pub fn set_view(&self, node: NodeId, peers: impl IntoIterator<Item = Peer>) {
        let view = peers.into_iter().filter(|peer| peer.node != node).collect();
        if let Some(state) = self.nodes.lock().get(&node) {
            state.view.send_replace(view);
        }
    }

    /// Returns what a node last published about itself.
    pub fn published(&self, node: NodeId) -> Option<Peer> {
        self.nodes
            .lock()
            .get(&node)
            .map(|state| state.published.clone())
    }
}

#[derive(Debug)]
pub struct FakeMembership {
    node: NodeId,
    gossip: Arc<FakeGossip>,
    view: watch::Receiver<MembershipView>,
}

impl Membership for FakeMembership {
    fn peers(&self) -> MembershipView {
        self.view.borrow().clone()
    }

    fn changed(&self) -> watch::Receiver<MembershipView> {
        self.view.clone()
    }

    fn publish(&self, update: PeerUpdate) {
        if let Some(state) = self.gossip.nodes.lock().get_mut(&self.node) {
            state.published.apply(update);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_sees_what_the_test_sets() {
        let gossip = FakeGossip::new();
        let [one, two, three] = [1, 2, 3].map(|node| gossip.join(peer(node, 1)));

        gossip.spread();
        gossip.update_node(NodeId(2), &[NodeId(1)]);
        gossip.set_view(NodeId(3), [peer(9, 4)]);

        assert_eq!(one.peers().len(), 2);
        assert_eq!(two.peers(), MembershipView::from_iter([peer(1, 1)]));
        assert_eq!(three.peers(), MembershipView::from_iter([peer(9, 4)]));
    }

    #[test]
    fn removed_node_stays_visible_until_the_next_update() {
        let gossip = FakeGossip::new();
        let [one, _two] = [1, 2].map(|node| gossip.join(peer(node, 1)));
        gossip.spread();
        let mut changed = one.changed();
        changed.mark_unchanged();

        gossip.leave(NodeId(2));
        assert_eq!(one.peers().len(), 1);
        gossip.spread();

        assert!(changed.has_changed().unwrap());
        assert!(one.peers().is_empty());
    }

    #[test]
    fn new_incarnation_replaces_published_values() {
        let gossip = FakeGossip::new();
        let before = gossip.join(peer(1, 1));
        before.publish(PeerUpdate::Draining(true));

        gossip.join(peer(1, 2));

        let published = gossip.published(NodeId(1)).unwrap();
        assert_eq!(
            (published.incarnation, published.draining),
            (Incarnation(2), false)
        );
    }
}
