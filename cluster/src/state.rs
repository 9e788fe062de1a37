//! State that the lease renewal, the lease monitor and the reconciler of a node share.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;
use zajil_model::cluster::lease::holder::LeaseHolder;
use zajil_model::cluster::lease::{LeaseRow, NodeId, NodeState};
use zajil_model::cluster::placement::reach::Role;
use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::time::Mono;

use crate::cluster::{ClusterPorts, Config};
use crate::lease::ClusterError;
use crate::metrics::OwnershipMetrics;
use crate::ownership_store::Member;
use crate::reach::ReachView;
use crate::status::Problem;

/// Number of recent problems to store for the status: enough to see how they began.
const MAX_PROBLEMS: usize = 16;

/// Last known lease rows of the other nodes.
pub(crate) type PeerLeases = Arc<BTreeMap<NodeId, LeaseRow>>;

#[derive(Debug)]
pub(crate) struct ClusterState {
    pub(crate) ports: ClusterPorts,
    pub(crate) config: Config,
    /// Lease of this incarnation, or `None` between two incarnations. Written by the lease renewal.
    pub(crate) holder: watch::Sender<Option<LeaseHolder>>,
    /// `None` until all rows were read in this incarnation. Written by the lease monitor.
    pub(crate) peers: watch::Sender<Option<PeerLeases>>,
    /// Number of peers that are not declared dead yet although their lease has expired. Written by
    /// the lease monitor.
    held_back: AtomicUsize,
    /// Shards that are being acquired or handed over. Written by the reconciler.
    busy: AtomicUsize,
    /// Wakes the reconciler.
    pub(crate) scan_now: Notify,
    /// Requests an immediate renewal, because the state in the lease row has changed.
    pub(crate) renew: Notify,
    /// Requests an immediate write of the member row, because the report in it has changed.
    pub(crate) publish_reach: Notify,
    /// Written by the probes and by the lease monitor.
    pub(crate) reach: Mutex<ReachView>,
    /// The node is draining.
    pub(crate) leaving: AtomicBool,
    /// The difference between the clocks of this node and of the store is too large to acquire
    /// shards.
    pub(crate) clock_off: AtomicBool,
    /// [`ShardHost::prepare`](crate::ShardHost::prepare) takes long, and has not returned yet.
    preparing: AtomicBool,
    /// Ends the cluster tasks of this node.
    pub(crate) stop: CancellationToken,
    /// Result after the cluster tasks have ended.
    pub(crate) end_result: watch::Sender<Option<Result<(), ClusterError>>>,
    pub(crate) metrics: OwnershipMetrics,
    problems: Mutex<VecDeque<Problem>>,
}

impl ClusterState {
    pub(crate) fn new(ports: ClusterPorts, config: Config) -> Arc<Self> {
        Arc::new(Self {
            ports,
            config,
            holder: watch::Sender::new(None),
            peers: watch::Sender::new(None),
            held_back: AtomicUsize::new(0),
            busy: AtomicUsize::new(0),
            scan_now: Notify::new(),
            renew: Notify::new(),
            publish_reach: Notify::new(),
            reach: Mutex::default(),
            leaving: AtomicBool::new(false),
            clock_off: AtomicBool::new(false),
            preparing: AtomicBool::new(false),
            stop: CancellationToken::new(),
            end_result: watch::Sender::new(None),
            metrics: OwnershipMetrics::new(),
            problems: Mutex::default(),
        })
    }

    pub(crate) fn me(&self) -> NodeId {
        self.ports.ownership.node()
    }

    pub(crate) fn mono(&self) -> Mono {
        self.ports.clock.mono()
    }

    /// Whether this node may currently acquire shards, declare peers dead, and send.
    pub(crate) fn is_active(&self) -> bool {
        self.ports.ownership.may_send(self.mono())
    }

    pub(crate) fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Acquire)
    }

    pub(crate) fn is_preparing(&self) -> bool {
        self.preparing.load(Ordering::Acquire)
    }

    pub(crate) fn set_preparing(&self, is_preparing: bool) {
        if self.preparing.swap(is_preparing, Ordering::AcqRel) != is_preparing {
            self.on_state_changed();
        }
    }

    /// Whether this node has stepped aside, because it is cut off from the nodes that stay.
    pub(crate) fn is_aside(&self) -> bool {
        self.ports.ownership.has_stepped_aside(self.me())
    }

    /// Publishes a change of [`Self::state`], and lets the reconciler act on it.
    pub(crate) fn on_state_changed(&self) {
        self.renew.notify_one();
        self.publish_reach.notify_one();
        self.scan_now.notify_one();
    }

    /// State for the lease row of this node. A node that may not acquire shards appears as
    /// draining, so that no other node hands shards over to it.
    pub(crate) fn state(&self) -> NodeState {
        if self.is_unable() || self.is_aside() {
            NodeState::Draining
        } else {
            NodeState::Alive
        }
    }

    /// Returns what the member row of this node should contain.
    pub(crate) fn member(&self) -> Member {
        let role = if self.is_unable() {
            Role::Unable
        } else if self.is_aside() {
            Role::Aside
        } else if self.ports.ownership.held_shards() > 0 {
            Role::Owner
        } else {
            Role::Spare
        };
        let reach = self.reach.lock().report(self.me(), role);
        Member {
            node: self.config.node,
            link: self.config.link,
            api: self.config.api,
            reach,
        }
    }

    /// Whether this node may not acquire shards, even if all its links work.
    fn is_unable(&self) -> bool {
        self.is_leaving() || self.is_preparing() || self.clock_off.load(Ordering::Acquire)
    }

    pub(crate) fn groups(&self) -> Vec<ShardGroup> {
        let count = self.config.shards.div_ceil(GROUP_SHARDS);
        ShardGroup::all().take(count.into()).collect()
    }

    pub(crate) fn set_held_back(&self, peers: usize) {
        self.held_back.store(peers, Ordering::Relaxed);
        self.metrics.held_back(peers);
    }

    pub(crate) fn held_back(&self) -> usize {
        self.held_back.load(Ordering::Relaxed)
    }

    pub(crate) fn set_busy(&self, shards: usize) {
        self.busy.store(shards, Ordering::Relaxed);
        self.metrics.busy(shards);
    }

    pub(crate) fn busy(&self) -> usize {
        self.busy.load(Ordering::Relaxed)
    }

    /// Stores and logs a problem for operators. Repetitions only update its time.
    pub(crate) fn report_problem(&self, what: String) {
        let at = self.ports.clock.now();
        let mut problems = self.problems.lock();
        if let Some(last) = problems.back_mut().filter(|last| last.what == what) {
            last.at = at;
            return;
        }
        tracing::warn!(node = self.me().0, "{what}");
        if problems.len() == MAX_PROBLEMS {
            problems.pop_front();
        }
        problems.push_back(Problem { at, what });
    }

    pub(crate) fn problems(&self) -> Vec<Problem> {
        self.problems.lock().iter().cloned().collect()
    }
}
