//! Injects faults: crashed, frozen and drained nodes, new nodes, cut or slow connections, disturbed
//! gossip, and wrong clocks. The fault and its duration are random.

use std::time::Duration;

use rand::RngExt;
use zajil_model::cluster::lease::NodeId;

use super::FAULTS_DURATION;
use super::schedule::{Recovery, WrongClocks};
use crate::rare::Rare;
use crate::variant::Variant;
use crate::wire::End;
use crate::world::World;

/// Number of seconds by which a wrong clock is ahead or behind. With an error of more than 300 s, a
/// node acquires no shards.
const CLOCK_OFF: i64 = 320;

/// Maximum number of nodes.
const MAX_NODES: u64 = 4;

impl World {
    /// Injects a random fault.
    pub(super) fn inject_fault(&mut self) {
        let nodes: Vec<NodeId> = self.nodes.keys().copied().collect();
        let dice = self.random.random_range(0..100);
        if dice >= 96 && (nodes.len() as u64) < MAX_NODES {
            return self.join();
        }
        if nodes.is_empty() {
            return;
        }
        // This safeguard matters only if a node lacks the database until others have taken over its
        // shards, which few seeds would bring about by chance.
        if self.variant == Variant::NoLeaseCheck {
            return self.disturb_database_link(nodes[0], self.now() + FAULTS_DURATION);
        }
        let node = nodes[self.random.random_range(0..nodes.len())];
        let lasts = Duration::from_millis(self.random.random_range(500..13_000));
        let until = self.now() + lasts;
        self.oracle
            .trace(|| format!("node {}: fault {dice} for {lasts:?}", node.0));
        match dice {
            _ if self.faults.wrong_clocks == WrongClocks::Frequent && dice % 3 == 0 => {
                self.set_clock_wrong(node, until);
            }
            ..20 => self.crash(node, until),
            20..36 => self.freeze(node, until),
            36..54 => self.disturb_database_link(node, until),
            54..68 => self.cut_link(node, until),
            68..76 => {
                let nonsense = self.random.random_bool(0.5);
                self.faults.gossip.disturb(node, nonsense);
                self.faults.pending.push((until, Recovery::Gossip(node)));
            }
            76..80 => self.set_clock_wrong(node, until),
            _ => self.drain(node),
        }
    }

    /// Starts a new node.
    fn join(&mut self) {
        let new = self.folders.keys().map(|node| node.0).max().unwrap_or(0) + 1;
        if new <= MAX_NODES {
            self.start(NodeId(new));
        }
    }

    fn set_clock_wrong(&mut self, node: NodeId, until: Duration) {
        let off = [CLOCK_OFF, -CLOCK_OFF][self.random.random_range(0..2)];
        self.nodes[&node].clock.wall_off(off);
        self.faults.pending.push((until, Recovery::Clock(node)));
    }

    fn crash(&mut self, node: NodeId, until: Duration) {
        if let Some(process) = self.nodes.get(&node) {
            if self.whatsapp.in_flight(process.number) > 0 {
                self.reached.note(Rare::InFlightAtDeath);
            }
            if process.leaving {
                self.reached.note(Rare::DiedInHandOver);
            }
        }
        self.end(node);
        self.faults.pending.push((until, Recovery::Started(node)));
    }

    fn freeze(&mut self, node: NodeId, until: Duration) {
        let now = self.now();
        if let Some(process) = self.nodes.get_mut(&node)
            && !process.is_paused()
        {
            process.pause();
            self.faults
                .pending
                .push((until, Recovery::Resumed(node, now)));
        }
    }

    /// Disturbs the connection to the database: requests, responses or both get lost, or both are
    /// late.
    fn disturb_database_link(&mut self, node: NodeId, until: Duration) {
        let (here, wire) = (End::Node(node), &self.wire);
        match self.random.random_range(0..4) {
            0 => wire.cut(here, End::Store),
            1 => wire.cut(End::Store, here),
            2 => {
                wire.cut(here, End::Store);
                wire.cut(End::Store, here);
            }
            _ => {
                wire.slow(here, End::Store);
                wire.slow(End::Store, here);
            }
        }
        self.faults.pending.push((until, Recovery::Mended(node)));
    }

    /// Cuts the connection to another node or to WhatsApp, in one direction or both.
    fn cut_link(&mut self, node: NodeId, until: Duration) {
        let others: Vec<NodeId> = self
            .nodes
            .keys()
            .copied()
            .filter(|other| *other != node)
            .collect();
        let mut ends: Vec<End> = others.into_iter().map(End::Node).collect();
        ends.push(End::WhatsApp);
        let other = ends[self.random.random_range(0..ends.len())];
        let (here, wire) = (End::Node(node), &self.wire);
        match self.random.random_range(0..3) {
            0 => wire.cut(here, other),
            1 => wire.cut(other, here),
            _ => {
                wire.cut(here, other);
                wire.cut(other, here);
            }
        }
        self.faults.pending.push((until, Recovery::Mended(node)));
    }

    fn drain(&mut self, node: NodeId) {
        let Some(process) = self.nodes.get_mut(&node) else {
            return;
        };
        if process.leaving || process.engine().is_none() {
            return;
        }
        if self.whatsapp.in_flight(process.number) > 0 {
            self.reached.note(Rare::DrainedInFlight);
        }
        process.leave();
    }
}
