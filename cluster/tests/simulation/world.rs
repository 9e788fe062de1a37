//! Simulated cluster: nodes with real code, and a simulated store, gossip and clocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use zajil_cluster::membership::Membership;
use zajil_cluster::membership::fake::{FakeGossip, peer};
use zajil_cluster::{
    Cluster, ClusterError, ClusterPorts, Config, IncarnationStore, MemoryIncarnationStore,
    Ownership, RenewalMode, ShardLocation,
};
use zajil_model::cluster::lease::{Incarnation, LeaseState, NodeId, NodeState};
use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::id::Shard;
use zajil_tasks::Tasks;

use crate::client::Client;
use crate::clock::SimClock;
use crate::network::{Endpoint, Network};
use crate::oracle::{Oracle, ProcessId};
use crate::pause::{Pausable, Switch};
use crate::rare::Rare;
use crate::store::Store;
use crate::worker::Worker;

/// Number of groups. It is low, so that thousands of runs are fast. It is not divisible by 2, 3 or
/// 4, the possible numbers of nodes, so some nodes own one group more than the others.
pub(crate) const GROUPS: u16 = 11;

/// Safeguard that is missing in a run. This tests the checks: they must find an error in such runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Variant {
    #[default]
    Whole,
    /// Nodes acquire the shards of peers that are missing in gossip.
    GossipDecides,
    /// New owners do not seal the log of previous owners.
    NoSeal,
    /// Nodes do not check their lease before they send.
    NoLeaseCheck,
    /// The clocks run at very different speeds.
    WildClocks,
}

/// Process of a node, with controls to disturb it.
#[derive(Clone, Debug)]
pub(crate) struct Process {
    pub(crate) id: ProcessId,
    pub(crate) node: NodeId,
    pub(crate) cluster: Cluster,
    pub(crate) worker: Arc<Worker>,
    pub(crate) switch: Arc<Switch>,
    pub(crate) clock: Arc<SimClock>,
    pub(crate) kill: CancellationToken,
    pub(crate) over: Arc<AtomicBool>,
    folder: Arc<MemoryIncarnationStore>,
    /// The last incarnation that was suspended.
    suspended: Arc<Mutex<Option<Incarnation>>>,
}

impl Process {
    pub(crate) fn runs(&self) -> bool {
        !self.over.load(Ordering::Relaxed)
    }
}

pub(crate) struct World {
    pub(crate) variant: Variant,
    pub(crate) groups: u16,
    pub(crate) random: SmallRng,
    pub(crate) zero: Instant,
    pub(crate) oracle: Arc<Oracle>,
    pub(crate) store: Arc<Store>,
    pub(crate) gossip: Arc<FakeGossip>,
    pub(crate) network: Arc<Network>,
    pub(crate) tasks: Tasks,
    pub(crate) folders: BTreeMap<NodeId, Arc<MemoryIncarnationStore>>,
    /// The last process of each node, even if it has ended.
    pub(crate) nodes: BTreeMap<NodeId, Process>,
    started: u32,
}

impl World {
    pub(crate) fn new(seed: u64, variant: Variant) -> Self {
        let zero = Instant::now();
        let oracle = Oracle::new(zero);
        let mut random = SmallRng::seed_from_u64(seed);
        let (seals, clock) = (variant != Variant::NoSeal, SimClock::new(zero, 1_000));
        let store = Store::new(random.random(), clock, oracle.clone(), seals);
        Self {
            variant,
            groups: GROUPS,
            random,
            zero,
            oracle,
            store,
            gossip: FakeGossip::new(),
            network: Arc::default(),
            tasks: Tasks::new(),
            folders: BTreeMap::new(),
            nodes: BTreeMap::new(),
            started: 0,
        }
    }

    /// Starts a process of a node with its own data folder.
    pub(crate) fn start(&mut self, node: NodeId) {
        let folder = self.folders.entry(node).or_default().clone();
        let lease = self
            .store
            .lease(node)
            .filter(|row| row.state != NodeState::Dead);
        if lease.is_some() && lease.map(|row| row.incarnation) == folder.previous() {
            self.oracle.reached(Rare::QuickRestart);
        }
        let membership = self.gossip.join(peer(node.0, u64::from(self.started)));
        let process = self.process(node, folder, membership);
        let endpoint = Endpoint {
            cluster: process.cluster.clone(),
            switch: process.switch.clone(),
            over: process.over.clone(),
        };
        self.network.nodes.lock().insert(node, endpoint);
        self.nodes.insert(node, process);
    }

    /// Starts a process with the id of a node, as if from a copy of its data folder.
    pub(crate) fn start_twin(&mut self, node: NodeId) -> Process {
        let elsewhere = FakeGossip::new().join(peer(node.0, u64::from(self.started)));
        self.process(node, Arc::default(), elsewhere)
    }

    fn process(
        &mut self,
        node: NodeId,
        folder: Arc<MemoryIncarnationStore>,
        membership: Arc<dyn Membership>,
    ) -> Process {
        self.started += 1;
        let id = ProcessId(self.started);
        let speed = match self.variant {
            Variant::WildClocks => self.random.random_range(700..=1_400),
            _ => self.random.random_range(996..=1_004),
        };
        let clock = Arc::new(SimClock::new(self.zero, speed));
        let ownership = Ownership::of_shards(node, self.groups * GROUP_SHARDS);
        let believes = (self.variant == Variant::GossipDecides).then(|| membership.clone());
        let client = |believes| Client {
            store: self.store.clone(),
            node,
            believes,
        };
        let worker = Arc::new(Worker {
            id,
            client: client(None),
            ownership: ownership.clone(),
            clock: clock.clone(),
            oracle: self.oracle.clone(),
            network: self.network.clone(),
            random: Mutex::new(SmallRng::seed_from_u64(self.random.random())),
            looks_at_lease: self.variant != Variant::NoLeaseCheck,
            trouble: AtomicBool::new(true),
            shards: Mutex::default(),
            opening: Mutex::default(),
            acks_take: Mutex::default(),
        });
        let ports = ClusterPorts {
            ownership_store: Arc::new(client(believes)),
            shards: worker.clone(),
            membership,
            clock: clock.clone(),
            incarnation_store: folder.clone(),
            ownership,
        };
        let config = Config {
            shards: self.groups * GROUP_SHARDS,
            renewals: RenewalMode::CallerRuntime,
            ..Config::new(node, ([127, 0, 0, 1], 7_000).into(), None)
        };
        let process = Process {
            id,
            node,
            cluster: Cluster::new(ports, config),
            worker,
            switch: Arc::default(),
            clock,
            kill: CancellationToken::new(),
            over: Arc::default(),
            folder,
            suspended: Arc::default(),
        };
        self.run(process.clone());
        process
    }

    fn run(&self, process: Process) {
        let oracle = self.oracle.clone();
        oracle.begins(process.id, process.worker.clone());
        let (cluster, worker) = (process.cluster.clone(), process.worker.clone());
        let runs = async move {
            tokio::select! {
                biased;
                () = cluster.run() => {}
                () = worker.run() => {}
            }
        };
        let runs = Pausable {
            process: Box::pin(runs),
            switch: process.switch.clone(),
        };
        self.tasks.spawn(async move {
            tokio::select! {
                biased;
                () = process.kill.cancelled() => {}
                () = runs => note_end(&process, &oracle).await,
            }
            process.over.store(true, Ordering::Relaxed);
            oracle.ends(process.id);
        });
    }

    /// Records rare states that the status of the processes shows.
    pub(crate) fn sample(&self) {
        for process in self.nodes.values().filter(|process| process.runs()) {
            let status = process.cluster.status();
            let mut suspended = process.suspended.lock();
            match status.standing {
                LeaseState::Suspended => *suspended = status.incarnation,
                LeaseState::Active if suspended.is_some() && *suspended == status.incarnation => {
                    self.oracle.reached(Rare::SuspendedAndBack);
                    *suspended = None;
                }
                LeaseState::Active | LeaseState::Fenced => {}
            }
            if status.shards.held_back > 0 {
                self.oracle.reached(Rare::MassGuard);
            }
            if status.cut_off {
                self.oracle.reached(Rare::SteppedAside);
            }
            let off = status.not_ready.iter().any(|why| why.contains("clock"));
            if off && process.worker.serves() == 0 && !status.draining {
                self.oracle.reached(Rare::ClockOff);
            }
        }
    }

    fn expected_groups(&self) -> Vec<ShardGroup> {
        ShardGroup::all().take(self.groups.into()).collect()
    }

    /// Returns why the cluster has not settled, or `None` if each shard has one owner and all nodes
    /// own equally many.
    pub(crate) fn unsettled(&self) -> Option<String> {
        let mut owned = BTreeMap::<NodeId, usize>::new();
        let (groups, rows) = (self.expected_groups(), self.store.shards());
        for group in &groups {
            if !rows.contains_key(group) {
                return Some(format!("there is no row for {group}"));
            }
            let shard = group.first();
            let here = |process: &&Process| {
                matches!(
                    process.cluster.ownership().locate(shard),
                    ShardLocation::Local(_)
                ) && process.worker.can_send(shard).is_some()
            };
            let owners: Vec<NodeId> = self
                .nodes
                .values()
                .filter(here)
                .map(|process| process.node)
                .collect();
            let [owner] = owners.as_slice() else {
                return Some(format!("shard {shard} is served by {owners:?}"));
            };
            *owned.entry(*owner).or_default() += 1;
        }
        let (shards, nodes) = (groups.len(), self.nodes.len());
        let even = shards / nodes..=shards.div_ceil(nodes);
        let balanced = self
            .nodes
            .keys()
            .all(|node| even.contains(&owned.get(node).copied().unwrap_or(0)));
        (!balanced).then(|| format!("shards are not balanced: {owned:?}"))
    }

    /// Finds processes whose open shards differ from those that they own.
    pub(crate) fn leftovers(&self) -> Option<String> {
        self.nodes.values().find_map(|process| {
            let open: BTreeSet<Shard> = process.worker.open_shards().into_keys().collect();
            let held: BTreeSet<Shard> = self
                .expected_groups()
                .into_iter()
                .map(ShardGroup::first)
                .filter(|shard| process.cluster.ownership().epoch(*shard).is_some())
                .collect();
            (open != held).then(|| format!("{:?} has open {open:?}, but owns {held:?}", process.id))
        })
    }
}

/// The workers point to the network and the oracle, and both point back to the workers. If nothing
/// broke these cycles, every run would stay in memory: about 10 GB in a long run.
impl Drop for World {
    fn drop(&mut self) {
        self.network.nodes.lock().clear();
        for process in 1..=self.started {
            self.oracle.ends(ProcessId(process));
        }
    }
}

async fn note_end(process: &Process, oracle: &Oracle) {
    if let Err(ClusterError::DuplicateNode(_)) = process.cluster.wait_ended().await {
        let lived = process.folder.previous().is_some();
        oracle.reached(if lived {
            Rare::TwinTookOver
        } else {
            Rare::TwinRefused
        });
    }
    if process.worker.serves() > 0 {
        oracle.wrong(&format!("{:?} ended with open shards", process.id));
    }
}
