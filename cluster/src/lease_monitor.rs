//! Reads the lease rows of the other nodes, and declares a node dead that stopped renewing its
//! lease.
//!
//! Every node watches all others. If several declare the same peer dead, compare-and-set lets only
//! the first one succeed. Gossip only decides [how often](peer) a row is read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use zajil_model::lease::{
    LeaseRow, NodeId, NodeState, RENEWAL_TIMEOUT, expired_peers, is_primary_monitor,
};
use zajil_model::time::Mono;

use crate::membership::MembershipView;
use crate::ownership_store::CasResult;
use crate::state::ClusterState;
use peer::{MonitoredPeer, READ_INTERVAL, READ_SUSPECT_INTERVAL};

mod peer;

/// Maximum number of concurrent reads. With this value, reading the rows of 100 nodes takes about
/// as long as two reads in sequence.
pub(crate) const MAX_CONCURRENT_READS: usize = 64;

/// Minimum time between two rounds of reads and checks, however often gossip reports changes.
const MIN_PAUSE: Duration = Duration::from_millis(100);

pub(crate) async fn watch(shared: &ClusterState, ended: &CancellationToken) {
    let mut monitor = PeerLeaseMonitor::new(shared);
    let mut changed = shared.ports.membership.changed();
    loop {
        let wait = tokio::select! {
            biased;
            () = ended.cancelled() => return,
            wait = monitor.run_once() => wait,
        };
        tokio::select! {
            biased;
            () = ended.cancelled() => return,
            () = sleep(wait) => {}
            heard = async {
                sleep(MIN_PAUSE).await;
                changed.changed().await
            } => if heard.is_err() {
                // Gossip has ended, so only the timer is left.
                sleep(wait).await;
            },
        }
    }
}

struct PeerLeaseMonitor<'a> {
    shared: &'a ClusterState,
    peers: BTreeMap<NodeId, MonitoredPeer>,
    members_read: Option<Mono>,
}

impl<'a> PeerLeaseMonitor<'a> {
    const fn new(shared: &'a ClusterState) -> Self {
        Self {
            shared,
            peers: BTreeMap::new(),
            members_read: None,
        }
    }

    /// Runs one round and returns the time to wait before the next.
    async fn run_once(&mut self) -> Duration {
        let view = self.shared.ports.membership.peers();
        self.discover_peers(&view).await;
        self.on_gossip(&view);
        self.read_due().await;
        self.publish();
        self.expire_peers().await;
        self.wait()
    }

    /// Reads the list of members every five seconds, and each second while gossip names an unknown
    /// node.
    async fn discover_peers(&mut self, view: &MembershipView) {
        let now = self.shared.mono();
        let is_new = view.iter().any(|peer| !self.peers.contains_key(&peer.node));
        let every = if is_new {
            READ_SUSPECT_INTERVAL
        } else {
            READ_INTERVAL
        };
        if self
            .members_read
            .is_some_and(|read| now.since(read) < every)
        {
            return;
        }
        if let Ok(Ok(members)) =
            timeout(RENEWAL_TIMEOUT, self.shared.ports.ownership_store.members()).await
        {
            let me = self.shared.me();
            for member in members.iter().filter(|member| member.node != me) {
                self.peers.entry(member.node).or_default();
            }
            self.members_read = Some(now);
        }
    }

    fn on_gossip(&mut self, view: &MembershipView) {
        let now = self.shared.mono();
        for (node, peer) in &mut self.peers {
            peer.on_gossip(view.get(*node), now);
        }
        self.assign_monitors();
    }

    fn assign_monitors(&mut self) {
        let me = self.shared.me();
        let is_alive =
            |peer: &MonitoredPeer| peer.row.is_none_or(|row| row.state != NodeState::Dead);
        let living = self.peers.iter().filter(|(_, peer)| is_alive(peer));
        let mut living: BTreeSet<NodeId> = living.map(|(node, _)| *node).collect();
        living.insert(me);
        for (node, peer) in &mut self.peers {
            peer.is_primary = is_primary_monitor(me, *node, &living);
            peer.nodes = living.len();
        }
    }

    async fn read_due(&mut self) {
        let now = self.shared.mono();
        let due = self
            .peers
            .iter()
            .filter(|(_, peer)| peer.next_read(now) <= now);
        let store = &self.shared.ports.ownership_store;
        let read = |node: NodeId| async move {
            let answer = timeout(RENEWAL_TIMEOUT, store.read_lease(node)).await;
            (node, answer)
        };
        let due: Vec<NodeId> = due.map(|(node, _)| *node).collect();
        let mut answers = stream::iter(due).map(read).buffered(MAX_CONCURRENT_READS);
        while let Some((node, answer)) = answers.next().await {
            let now = self.shared.mono();
            let peer = self.peers.entry(node).or_default();
            peer.read = Some(now);
            match answer {
                Ok(Ok(Some(row))) => peer.observe(row, now),
                Ok(Ok(None)) => {}
                Ok(Err(_)) | Err(_) => peer.on_read_failed(),
            }
        }
    }

    async fn expire_peers(&mut self) {
        let now = self.shared.mono();
        if !self.shared.is_active() {
            return;
        }
        let monitors = self
            .peers
            .iter()
            .map(|(node, peer)| (*node, peer.monitor))
            .collect();
        let dead = expired_peers(&monitors, now);
        let silent = monitors
            .values()
            .filter(|monitor| monitor.is_expired(now))
            .count();
        self.shared.set_held_back(silent - dead.len());
        for (node, seen) in dead {
            self.declare_dead(node, seen).await;
        }
    }

    async fn declare_dead(&mut self, node: NodeId, seen: LeaseRow) {
        let dead = seen.as_dead();
        let request = self
            .shared
            .ports
            .ownership_store
            .cas_lease(node, Some(seen), dead);
        let answer = timeout(RENEWAL_TIMEOUT, request).await;
        let now = self.shared.mono();
        let peer = self.peers.entry(node).or_default();
        match answer {
            Ok(CasResult::Applied) => {
                tracing::warn!(
                    node = node.0,
                    life = seen.incarnation.0,
                    "declared a node dead"
                );
                peer.observe(dead, now);
                self.shared.metrics.challenged(Some(true));
                self.publish();
            }
            Ok(CasResult::Conflict(Some(row))) => {
                peer.observe(row, now);
                self.shared.metrics.challenged(Some(false));
                self.publish();
            }
            Ok(CasResult::Conflict(None) | CasResult::Unknown(_)) | Err(_) => {
                // The next read of the row shows the outcome.
                self.shared.metrics.challenged(None);
            }
        }
    }

    /// Publishes the rows. Wakes the reconciler only if an incarnation or a state changed: nothing
    /// else affects who owns shards.
    fn publish(&self) {
        let unread = |peer: &MonitoredPeer| peer.read.is_none();
        if self.members_read.is_none() || self.peers.values().any(unread) {
            return;
        }
        let seen = |(node, peer): (&NodeId, &MonitoredPeer)| Some((*node, peer.row?));
        let rows: BTreeMap<NodeId, LeaseRow> = self.peers.iter().filter_map(seen).collect();
        let matters = |row: &LeaseRow| (row.incarnation, row.state);
        let before = self.shared.peers.borrow().clone();
        let same = before.is_some_and(|before| {
            let (old, new) = (before.iter(), rows.iter());
            before.len() == rows.len()
                && old
                    .zip(new)
                    .all(|(a, b)| a.0 == b.0 && matters(a.1) == matters(b.1))
        });
        let living = rows.iter().filter(|(_, row)| row.state != NodeState::Dead);
        let mut nodes: BTreeSet<NodeId> = living.map(|(node, _)| *node).collect();
        nodes.insert(self.shared.me());
        self.shared.ports.ownership.set_nodes(nodes);
        self.shared.peers.send_replace(Some(Arc::new(rows)));
        if !same {
            self.shared.scan_now.notify_one();
        }
    }

    fn wait(&self) -> Duration {
        let now = self.shared.mono();
        let members = self
            .members_read
            .map_or(now + READ_SUSPECT_INTERVAL, |read| read + READ_INTERVAL);
        let checks = self.peers.values().flat_map(|peer| {
            let due = peer.monitor.next_check_at().filter(|due| *due > now);
            let suspect_at = peer.silent_at().filter(|suspect_at| *suspect_at > now);
            [due, suspect_at, Some(peer.next_read(now))]
        });
        let next = checks.flatten().fold(members, Mono::min);
        next.since(now).max(MIN_PAUSE)
    }
}
