//! Simulated database that all nodes share. It is linearizable, but requests may be slow or lost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::oneshot;
use tokio::time::sleep;
use zajil_cluster::Member;
use zajil_model::cluster::lease::shard::{LogSeals, ShardRow};
use zajil_model::cluster::lease::{LeaseRow, NodeId};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, MessageId, Shard};
use zajil_model::time::{Clock as _, Timestamp};
use zajil_tasks::Tasks;

use crate::clock::SimClock;
use crate::oracle::Oracle;
use crate::rare::Rare;

/// Time after which a lost request ends, so that the run can finish.
const NEVER: Duration = Duration::from_secs(30);

/// Quality of a node's connection to the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Connection {
    #[default]
    Open,
    /// Requests are lost.
    Cut,
    /// Requests arrive, but responses are lost.
    Deaf,
    /// Requests and responses arrive seconds late.
    Slow,
    /// Responses arrive 200 ms late.
    Delayed,
}

#[derive(Debug)]
pub(crate) struct Store {
    pub(crate) state: Mutex<State>,
    random: Mutex<SmallRng>,
    clock: SimClock,
    clock_reads: AtomicU64,
    /// Whether one of three servers has a wrong clock.
    pub(crate) has_wrong_clock: AtomicBool,
    tasks: Tasks,
    pub(crate) oracle: Arc<Oracle>,
    pub(crate) seals: bool,
}

#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) members: BTreeMap<NodeId, Member>,
    pub(crate) member_requests: usize,
    pub(crate) leases: BTreeMap<NodeId, LeaseRow>,
    pub(crate) lease_reads: usize,
    pub(crate) scans: usize,
    pub(crate) owner_writes: usize,
    pub(crate) shards: BTreeMap<ShardGroup, ShardRow>,
    pub(crate) logs: BTreeMap<Shard, Log>,
    connections: BTreeMap<NodeId, Connection>,
    calm: bool,
}

/// Log of a shard. Every node can append to it; seals decide which entries are valid.
#[derive(Debug, Default)]
pub(crate) struct Log {
    pub(crate) epoch: Epoch,
    pub(crate) seals: LogSeals,
    pub(crate) entries: BTreeSet<(Epoch, MessageId)>,
}

impl Log {
    pub(crate) fn valid(&self) -> Vec<(Epoch, MessageId)> {
        let valid = |entry: &&(Epoch, MessageId)| !self.seals.is_fenced(entry.0, entry.1);
        self.entries.iter().filter(valid).copied().collect()
    }
}

impl Store {
    pub(crate) fn new(seed: u64, clock: SimClock, oracle: Arc<Oracle>, seals: bool) -> Arc<Self> {
        Arc::new(Self {
            state: Mutex::default(),
            random: Mutex::new(SmallRng::seed_from_u64(seed)),
            clock,
            clock_reads: AtomicU64::new(0),
            has_wrong_clock: AtomicBool::new(false),
            tasks: Tasks::new(),
            oracle,
            seals,
        })
    }

    pub(crate) fn set_connection(&self, node: NodeId, connection: Connection) {
        self.state.lock().connections.insert(node, connection);
    }

    /// Ends all faults of the store and of its connections.
    pub(crate) fn calm(&self) {
        let mut state = self.state.lock();
        state.calm = true;
        state.connections.clear();
    }

    /// Reads the clock of one of three servers.
    pub(crate) fn read_clock(&self) -> Timestamp {
        let server = self.clock_reads.fetch_add(1, Ordering::Relaxed) % 3;
        let now = self.clock.now();
        if server == 0 && self.has_wrong_clock.load(Ordering::Relaxed) {
            return now + Duration::from_secs(3_600);
        }
        now
    }

    pub(crate) fn shards(&self) -> BTreeMap<ShardGroup, ShardRow> {
        self.state.lock().shards.clone()
    }

    /// Compares the valid entries of each log with what its owners read.
    pub(crate) fn compare(&self) {
        let logs: Vec<_> = {
            let state = self.state.lock();
            state
                .logs
                .iter()
                .map(|(shard, log)| (*shard, log.valid()))
                .collect()
        };
        for (shard, valid) in logs {
            self.oracle.compare(shard, &valid);
        }
    }

    pub(crate) fn lease_reads(&self) -> usize {
        self.state.lock().lease_reads
    }

    pub(crate) fn lease(&self, node: NodeId) -> Option<LeaseRow> {
        self.state.lock().leases.get(&node).copied()
    }

    /// Executes a request of a node. Returns `None` if the response is lost. `act` also returns the
    /// rare state to record if the response is lost.
    pub(crate) async fn at<T: Send + 'static>(
        self: &Arc<Self>,
        node: NodeId,
        late: Lateness,
        act: impl FnOnce(&mut State) -> (T, Option<Rare>) + Send + 'static,
    ) -> Option<T> {
        let (answer, answered) = oneshot::channel();
        let route = self.route(node, late);
        let store = Arc::clone(self);
        self.tasks.spawn(async move {
            let Some(there) = route.there else {
                sleep(NEVER).await;
                return;
            };
            sleep(there).await;
            let (result, if_lost) = act(&mut store.state.lock());
            sleep(route.back.unwrap_or(NEVER)).await;
            let came = route.back.is_some() && answer.send(result).is_ok();
            if let Some(rare) = if_lost.filter(|_| !came) {
                store.oracle.reached(rare);
            }
        });
        answered.await.ok()
    }

    fn route(&self, node: NodeId, late: Lateness) -> Route {
        let (connection, calm) = {
            let state = self.state.lock();
            (
                state.connections.get(&node).copied().unwrap_or_default(),
                state.calm,
            )
        };
        let mut random = self.random.lock();
        let mut quick = || Duration::from_millis(random.random_range(1..8));
        let (there, back) = (quick(), quick());
        if calm && connection == Connection::Open {
            return Route {
                there: Some(there),
                back: Some(back),
            };
        }
        let mut chance = |per_mille: u32| random.random_range(0..1_000) < per_mille;
        let (lost, deaf, crawls) = (chance(3), chance(6), chance(late as u32));
        let long = Duration::from_millis(random.random_range(1_000..20_000));
        let slow = Duration::from_millis(random.random_range(300..3_000));
        match connection {
            Connection::Cut => Route {
                there: None,
                back: None,
            },
            Connection::Deaf => Route {
                there: Some(there),
                back: None,
            },
            Connection::Slow => Route {
                there: Some(slow),
                back: Some(slow / 2),
            },
            Connection::Delayed => Route {
                there: Some(there),
                back: Some(Duration::from_millis(200)),
            },
            Connection::Open if lost => Route {
                there: None,
                back: None,
            },
            Connection::Open if crawls => Route {
                there: Some(long),
                back: Some(back),
            },
            Connection::Open => Route {
                there: Some(there),
                back: (!deaf).then_some(back),
            },
        }
    }
}

/// How many of a thousand requests are delayed by seconds.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Lateness {
    Seldom = 4,
    /// For appends. These are plain writes, which a server may forward to the other servers much
    /// later.
    Often = 30,
}

/// Delays of a request and of its response. `None` means that it is lost.
struct Route {
    there: Option<Duration>,
    back: Option<Duration>,
}
