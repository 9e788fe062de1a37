//! Membership of the cluster by gossip: which peers seem alive, and what they publish about
//! themselves.
//!
//! Gossip is only a hint. Rows in the store decide which nodes may send and which node owns a
//! shard. Gossip provides the addresses of the nodes, and helps to decide which rows to read first.
//! While it reports that a node renews its lease, most other nodes read the lease row of that node
//! less often. The view of a node may be outdated, empty or wrong, and differ from the views of
//! other nodes.
//!
//! - [`gossip`] is the real implementation, over UDP. On a network, [`encryption`] encrypts its
//!   datagrams.
//! - `fake` (feature `test-util`) is for tests and simulations, which choose what each node
//!   believes.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::sync::watch;
use zajil_model::cluster::lease::{Incarnation, NodeId};

#[cfg(feature = "gossip")]
mod codec;
pub mod encryption;
#[cfg(feature = "test-util")]
pub mod fake;
#[cfg(feature = "gossip")]
pub mod gossip;
pub mod keys;
pub mod peer_state;
#[cfg(feature = "gossip")]
mod seeds;
#[cfg(feature = "gossip")]
mod socket;

/// Gossip of one node: what it knows about its peers, and what it publishes about itself.
pub trait Membership: Send + Sync + fmt::Debug {
    /// Returns the peers that seem alive, without this node.
    fn peers(&self) -> MembershipView;

    /// Notifies about each change of [`Self::peers`].
    fn changed(&self) -> watch::Receiver<MembershipView>;

    /// Publishes a change of this node to its peers. Never blocks.
    fn publish(&self, update: PeerUpdate);
}

/// A change that a node publishes about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerUpdate {
    /// Number of the last lease renewal.
    LeaseSequence(u64),
    /// Whether the node is draining.
    Draining(bool),
    /// Rises each time the node acquired or released shards. Peers then read the shard rows.
    ShardsVersion(u64),
}

/// A peer that seems alive, as it describes itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// Address of its link.
    pub link: SocketAddr,
    /// Address of its API, if published.
    pub api: Option<SocketAddr>,
    /// Sequence number of its last lease renewal.
    pub lease_sequence: u64,
    pub draining: bool,
    /// Rises each time the peer acquired or released shards.
    pub shards_version: u64,
    /// Software version.
    pub version: String,
}

impl Peer {
    pub const fn apply(&mut self, update: PeerUpdate) {
        match update {
            PeerUpdate::LeaseSequence(sequence) => self.lease_sequence = sequence,
            PeerUpdate::Draining(draining) => self.draining = draining,
            PeerUpdate::ShardsVersion(version) => self.shards_version = version,
        }
    }
}

/// The peers as one node sees them at one time. Each node occurs once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipView {
    peers: Arc<BTreeMap<NodeId, Peer>>,
}

impl MembershipView {
    pub fn get(&self, node: NodeId) -> Option<&Peer> {
        self.peers.get(&node)
    }

    /// Iterates in the order of node ids.
    pub fn iter(&self) -> impl Iterator<Item = &Peer> {
        self.peers.values()
    }

    pub fn len(&self) -> usize {
        self.peers.len()
    }

    pub fn is_empty(&self) -> bool {
        self.peers.is_empty()
    }
}

impl FromIterator<Peer> for MembershipView {
    /// If a node occurs with several incarnations, the latest one counts.
    fn from_iter<T: IntoIterator<Item = Peer>>(peers: T) -> Self {
        let mut latest = BTreeMap::<NodeId, Peer>::new();
        for peer in peers {
            let current = latest.get(&peer.node).map(|current| current.incarnation);
            if current < Some(peer.incarnation) {
                latest.insert(peer.node, peer);
            }
        }
        Self {
            peers: Arc::new(latest),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::fake::peer;
    use super::*;

    #[test]
    fn latest_incarnation_of_a_node_counts() {
        let view = MembershipView::from_iter([peer(1, 2), peer(1, 3), peer(1, 1), peer(2, 1)]);

        assert_eq!(view.len(), 2);
        assert_eq!(view.get(NodeId(1)), Some(&peer(1, 3)));
    }
}
