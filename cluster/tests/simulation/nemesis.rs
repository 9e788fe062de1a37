//! Fault injection: causes random faults in a simulated cluster, and checks that it recovers.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rand::RngExt;
use tokio::time::{Instant, sleep};
use zajil_cluster::membership::fake::GossipRounds;
use zajil_model::cluster::lease::NodeId;

use crate::network::Cuts;
use crate::oracle::Verdict;
use crate::rare::Rare;
use crate::store::Connection;
use crate::world::{Process, Variant, World};

/// Duration of the phase with faults.
const TROUBLE_FOR: Duration = Duration::from_secs(45);

/// Time for the cluster to recover and balance its shards after the last fault. It covers a lease
/// expiry, the delay before rebalancing, the 30 s in which an unresponsive node receives no shards,
/// and the 30 s after which a node that was cut off returns.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(105);

/// Interval of checks and of simulated gossip.
const STEP: Duration = Duration::from_millis(500);

/// Scheduled end of a fault, such as the restart of a crashed node.
enum Until {
    Resumed(NodeId),
    Connection(NodeId),
    Started(NodeId),
    Clock(NodeId),
    Gossip(NodeId),
    Offers,
    Cuts,
    Twin(Process),
}

pub(crate) struct Nemesis {
    pub(crate) world: World,
    pending: Vec<(Instant, Until)>,
    gossip: GossipRounds,
    next: Instant,
}

/// Runs one simulation: a cluster of two to four nodes, a phase with faults, and the recovery.
pub(crate) async fn run(seed: u64, variant: Variant) -> Verdict {
    let mut nemesis = Nemesis::new(seed, variant);
    for node in 1..=nemesis.world.random.random_range(2..=4) {
        nemesis.start(NodeId(node));
    }
    nemesis.run_with_faults().await;
    if !nemesis.world.oracle.is_wrong() {
        nemesis.check_recovery().await;
    }
    nemesis.world.oracle.verdict()
}

impl Nemesis {
    pub(crate) fn new(seed: u64, variant: Variant) -> Self {
        let world = World::new(seed, variant);
        Self {
            gossip: GossipRounds::new(Arc::clone(&world.gossip)),
            world,
            pending: Vec::new(),
            next: Instant::now() + Duration::from_secs(2),
        }
    }

    pub(crate) async fn quiet(nodes: u64) -> Self {
        Self::new(nodes, Variant::Whole).settle(nodes).await
    }

    /// Starts a cluster without random faults and waits until it has settled.
    pub(crate) async fn settle(mut self, nodes: u64) -> Self {
        self.world.store.calm();
        for node in 1..=nodes {
            self.start(NodeId(node));
        }
        for process in self.world.nodes.values() {
            process.worker.trouble.store(false, Ordering::Relaxed);
        }
        self.until(Duration::from_secs(60), |world| world.unsettled().is_none())
            .await;
        self
    }

    /// Waits until a condition holds, and returns how long that took.
    pub(crate) async fn until(
        &mut self,
        within: Duration,
        holds: impl Fn(&World) -> bool,
    ) -> Duration {
        let began = Instant::now();
        while !holds(&self.world) {
            assert!(
                began.elapsed() < within,
                "the condition does not hold after {within:?}"
            );
            self.round().await;
        }
        assert_eq!(self.world.oracle.verdict().wrong, None);
        began.elapsed()
    }

    /// Drops all gossip from and to a node.
    pub(crate) fn unheard(&mut self, node: NodeId) {
        self.gossip.disturb(node, false);
    }

    pub(crate) async fn pass(&mut self, time: Duration) {
        let end = Instant::now() + time;
        while Instant::now() < end {
            self.round().await;
        }
    }

    async fn run_with_faults(&mut self) {
        let end = Instant::now() + TROUBLE_FOR;
        while Instant::now() < end && !self.world.oracle.is_wrong() {
            let now = Instant::now();
            if now >= self.next {
                self.inject_fault();
                let pause = self.world.random.random_range(500..5_000);
                self.next = now + Duration::from_millis(pause);
            }
            self.end_due_faults(now);
            self.round().await;
        }
    }

    /// Ends all faults and checks that the cluster recovers.
    async fn check_recovery(&mut self) {
        for (_, until) in std::mem::take(&mut self.pending) {
            self.end(until);
        }
        self.world.store.calm();
        let nodes: Vec<NodeId> = self.world.nodes.keys().copied().collect();
        for node in nodes {
            self.world.nodes[&node].switch.resume();
        }
        let end = Instant::now() + SETTLE_TIMEOUT;
        let mut why = None;
        while Instant::now() < end && !self.world.oracle.is_wrong() {
            self.restart_ended_nodes();
            self.round().await;
            why = self.world.unsettled();
            if why.is_none() {
                break;
            }
        }
        for why in [why, self.world.leftovers()].into_iter().flatten() {
            self.world
                .oracle
                .wrong(&format!("not recovered after all faults ended: {why}"));
        }
        self.world.store.compare();
    }

    async fn round(&mut self) {
        self.run_gossip();
        self.world.sample();
        sleep(STEP).await;
    }

    fn restart_ended_nodes(&mut self) {
        let over = |process: &&Process| !process.runs();
        let ended: Vec<NodeId> = self
            .world
            .nodes
            .values()
            .filter(over)
            .map(|process| process.node)
            .collect();
        for node in ended {
            self.start(node);
        }
        for process in self.world.nodes.values() {
            process.worker.trouble.store(false, Ordering::Relaxed);
        }
    }

    pub(crate) fn start(&mut self, node: NodeId) {
        self.world.start(node);
        self.gossip.on_restart(node);
    }

    fn inject_fault(&mut self) {
        let count = self.world.nodes.len() as u64;
        let node = NodeId(self.world.random.random_range(1..=count));
        let long = Duration::from_millis(self.world.random.random_range(300..14_000));
        let until = Instant::now() + long;
        match self.world.random.random_range(0..112) {
            0..18 => self.pause(node, until),
            18..34 => self.crash(node, until),
            34..58 => self.lose_the_store(node, until),
            58..66 => {
                let connection = self.faulty_connection();
                for node in 1..=count {
                    self.world.store.set_connection(NodeId(node), connection);
                    self.pending.push((until, Until::Connection(NodeId(node))));
                }
            }
            66..78 => {
                let lies = self.world.random.random_bool(0.5);
                self.gossip.disturb(node, lies);
                self.pending.push((until, Until::Gossip(node)));
            }
            78..83 => self.jump(node, until),
            83..88 => {
                self.lose_offers(true);
                self.pending.push((until, Until::Offers));
            }
            88..95 => self.drain(node),
            95..100 => self.twin(node, until),
            _ => {
                *self.world.network.cuts.lock() = Cuts::random(&mut self.world.random, count);
                // Only a long cut makes a node step aside.
                self.pending.push((until + long * 2, Until::Cuts));
            }
        }
    }

    fn lose_offers(&self, are_lost: bool) {
        let network = &self.world.network;
        network.loses_offers.store(are_lost, Ordering::Relaxed);
    }

    /// Starts a second process with the same node id. In half of the cases, the first process
    /// freezes for long enough to be declared dead.
    fn twin(&mut self, node: NodeId, until: Instant) {
        let mut until = until + Duration::from_secs(8);
        if self.world.random.random_bool(0.5) {
            self.pause(node, Instant::now() + Duration::from_secs(12));
            until += Duration::from_secs(12);
        }
        let twin = self.world.start_twin(node);
        self.pending.push((until, Until::Twin(twin)));
    }

    fn pause(&mut self, node: NodeId, until: Instant) {
        self.world.nodes[&node].switch.pause();
        self.pending.push((until, Until::Resumed(node)));
    }

    fn crash(&mut self, node: NodeId, until: Instant) {
        self.world.nodes[&node].kill.cancel();
        self.pending.push((until, Until::Started(node)));
    }

    fn lose_the_store(&mut self, node: NodeId, until: Instant) {
        let connection = self.faulty_connection();
        self.world.store.set_connection(node, connection);
        self.pending.push((until, Until::Connection(node)));
    }

    fn faulty_connection(&mut self) -> Connection {
        [Connection::Cut, Connection::Deaf, Connection::Slow][self.world.random.random_range(0..3)]
    }

    fn jump(&mut self, node: NodeId, until: Instant) {
        let off = if self.world.random.random_bool(0.5) {
            3_600
        } else {
            -3_600
        };
        self.world.nodes[&node].clock.wall_off(off);
        self.pending
            .push((until + Duration::from_secs(6), Until::Clock(node)));
    }

    fn drain(&mut self, node: NodeId) {
        let process = self.world.nodes[&node].clone();
        let deadline = Duration::from_millis(self.world.random.random_range(2_500..20_000));
        let oracle = self.world.oracle.clone();
        let after = Instant::now() + deadline + Duration::from_secs(2);
        self.pending.push((after, Until::Started(node)));
        self.world.tasks.spawn(async move {
            let report = process.cluster.drain(deadline).await;
            if report.dropped > 0 {
                oracle.reached(Rare::DrainCut);
            } else if report.handed_over > 0 {
                oracle.reached(Rare::Drained);
            }
        });
    }

    fn end_due_faults(&mut self, now: Instant) {
        let (due, rest) = std::mem::take(&mut self.pending)
            .into_iter()
            .partition(|(at, _)| *at <= now);
        self.pending = rest;
        let due: Vec<(Instant, Until)> = due;
        for (_, until) in due {
            self.end(until);
        }
    }

    fn end(&mut self, until: Until) {
        match until {
            Until::Resumed(node) => self.world.nodes[&node].switch.resume(),
            Until::Connection(node) => self.world.store.set_connection(node, Connection::Open),
            Until::Clock(node) => self.world.nodes[&node].clock.wall_off(0),
            Until::Gossip(node) => self.gossip.mend(node),
            Until::Offers => self.lose_offers(false),
            Until::Cuts => *self.world.network.cuts.lock() = Cuts::default(),
            Until::Twin(twin) => twin.kill.cancel(),
            Until::Started(node) => {
                // A killed process has ended by now, but a draining one may still be running. In
                // that case, a later event restarts the node.
                let process = &self.world.nodes[&node];
                process.switch.resume();
                if !process.runs() {
                    self.start(node);
                }
            }
        }
    }

    fn run_gossip(&mut self) {
        let runs = |process: &Process| process.runs() && !process.switch.is_paused();
        let nodes = self.world.nodes.iter();
        let nodes = nodes.map(|(node, process)| (*node, runs(process)));
        let now = Instant::now().duration_since(self.world.zero);
        let cuts = self.world.network.cuts.lock();
        let reaches = |from, to| cuts.has_gossip(from, to);
        self.gossip.run(now, &nodes.collect(), reaches);
    }
}
