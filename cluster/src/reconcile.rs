//! Reconciles the groups of this node with their rows in the store: acquires, hands over or drops
//! groups.
//!
//! The reconciler receives no commands. It reads the rows after each relevant event, and lets
//! [`plan`](zajil_model::cluster::placement::plan) decide. If a task fails, the next plan contains its group
//! again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use zajil_model::cluster::lease::shard::{ShardOwner, ShardRow};
use zajil_model::cluster::lease::{LeaseRow, NodeId, NodeState};
use zajil_model::cluster::placement::plan::{
    ClusterView, RECHECK_INTERVAL, ShardPlan, ShardPlanner, ShardStep,
};
use zajil_model::cluster::placement::unresponsive::UnresponsiveNodes;
use zajil_model::cluster::shard_group::ShardGroup;

use crate::membership::{MembershipView, PeerUpdate};
use crate::ownership::{ShardLocation, count_shards};
use crate::state::ClusterState;

mod acquire;
mod clock_check;
mod hand_over;
mod offer;
mod progress;
mod revoke;
mod scan;
mod tasks;

pub use offer::AcquireError;
pub(crate) use offer::{MAX_PENDING_OFFERS, ShardOffer};
use progress::Progress;
pub(crate) use revoke::drop_all;
use scan::{ScanTimer, ShardScan};
use tasks::TaskQueue;

/// Time between two reads of the rows while nothing moves. Every change causes an event, so these
/// reads only limit the harm of a missed one.
const SETTLED_SCAN_INTERVAL: Duration = Duration::from_secs(60);

/// Interval and time limit of the checks for which there is no event: the clock, and groups that
/// have stopped. It is shorter than the time limit of a request.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Minimum time between two reads of the shard rows.
const MIN_PAUSE: Duration = Duration::from_millis(100);

/// Minimum time between two reads after groups have moved. Many groups often move together, and one
/// read should find them all. Until the read, the old owner redirects callers to the new one.
const MOVED_SCAN_DELAY: Duration = Duration::from_millis(500);

/// Minimum time between two reads after callers reported an unreachable owner. Many callers report
/// the same owner, and more reads would not help: the rows do not change before the owner's lease
/// has expired.
const UNREACHABLE_SCAN_DELAY: Duration = Duration::from_secs(2);

/// One incarnation (run) of this node. `ended` is cancelled when the incarnation ends.
#[derive(Clone, Debug)]
pub(crate) struct ActiveIncarnation {
    pub(crate) me: ShardOwner,
    pub(crate) ended: CancellationToken,
}

#[derive(Debug)]
enum TaskResult {
    Scanned(Option<ShardScan>),
    Checked,
    Acquired(ShardGroup, Result<(), AcquireError>),
    Dropped(ShardGroup),
    HandedOver(ShardGroup, Option<hand_over::ReleasedGroup>),
}

/// Runs until the incarnation has ended and its last task is finished.
pub(crate) async fn run(
    shared: &Arc<ClusterState>,
    incarnation: &ActiveIncarnation,
    offers: &mut mpsc::Receiver<ShardOffer>,
) {
    let mut peers = shared.peers.subscribe();
    let peers_read = peers.wait_for(Option::is_some);
    tokio::select! {
        biased;
        () = incarnation.ended.cancelled() => return,
        _ = peers_read => {}
    }
    let mut reconciler = Reconciler::new(shared, incarnation);
    reconciler.check_later();
    let mut gossip = shared.ports.membership.changed();
    while !incarnation.ended.is_cancelled() {
        reconciler.start_tasks();
        let wait = reconciler.wait();
        tokio::select! {
            biased;
            () = incarnation.ended.cancelled() => {}
            Some(result) = reconciler.work.next() => reconciler.on_result(result),
            Some(offer) = offers.recv() => reconciler.on_offer(offer),
            () = shared.scan_now.notified() => reconciler.scan_timer.within(MIN_PAUSE),
            () = shared.ports.ownership.wait_unreachable() => reconciler.on_unreachable(),
            () = gossip_changed(&mut gossip) => reconciler.on_gossip(&shared.ports.membership.peers()),
            () = sleep(wait) => {}
        }
    }
    // Tasks that open or close shards watch the incarnation themselves, and end soon.
    while reconciler.work.next().await.is_some() {}
    shared.metrics.takeover_pending(0);
}

/// Waits for a change of gossip. Never returns after gossip has ended.
async fn gossip_changed(gossip: &mut watch::Receiver<MembershipView>) {
    if gossip.changed().await.is_err() {
        std::future::pending::<()>().await;
    }
}

struct Reconciler<'a> {
    shared: &'a Arc<ClusterState>,
    incarnation: &'a ActiveIncarnation,
    planner: ShardPlanner,
    work: FuturesUnordered<BoxFuture<'a, TaskResult>>,
    tasks: TaskQueue,
    /// The rows from which the waiting tasks were planned.
    rows: BTreeMap<ShardGroup, ShardRow>,
    /// Offers of groups that already have a running task. They get a reply when that task ends. The
    /// task may be acquiring the offered group already, because this node found the released row
    /// before the offer arrived.
    waiting_offers: Vec<ShardOffer>,
    scan_timer: ScanTimer,
    gossip: GossipSignals,
    progress: Progress,
}

/// What gossip reports about the shards of the peers, and the version that this node publishes for
/// its own shards.
#[derive(Debug, Default)]
struct GossipSignals {
    /// Id, shards version and draining state of each peer, as last reported by gossip.
    peers: Vec<(NodeId, u64, bool)>,
    /// Nodes that did not acquire a shard that was released to them.
    unresponsive: UnresponsiveNodes,
    /// Whether shards of this node changed since it last published `version`.
    shards_changed: bool,
    version: u64,
}

impl<'a> Reconciler<'a> {
    fn new(shared: &'a Arc<ClusterState>, incarnation: &'a ActiveIncarnation) -> Self {
        Self {
            shared,
            incarnation,
            planner: ShardPlanner::default(),
            work: FuturesUnordered::new(),
            tasks: TaskQueue::default(),
            rows: BTreeMap::new(),
            waiting_offers: Vec::new(),
            scan_timer: ScanTimer::default(),
            gossip: GossipSignals::default(),
            progress: Progress::default(),
        }
    }

    fn start_tasks(&mut self) {
        let shared = self.shared;
        if self.scan_timer.begin(shared.mono(), SETTLED_SCAN_INTERVAL) {
            let read = scan::read(shared, self.rows.is_empty());
            self.work
                .push(Box::pin(async { TaskResult::Scanned(read.await) }));
        }
        while let Some((group, step)) = self.tasks.next() {
            self.work.push(self.run_step(group, step));
        }
        shared.set_busy(count_shards(self.tasks.running.keys()));
        if self.gossip.shards_changed && self.tasks.running.is_empty() {
            self.gossip.shards_changed = false;
            self.gossip.version += 1;
            let version = PeerUpdate::ShardsVersion(self.gossip.version);
            shared.ports.membership.publish(version);
        }
    }

    fn run_step(&self, group: ShardGroup, step: ShardStep) -> BoxFuture<'a, TaskResult> {
        let (shared, incarnation) = (self.shared, self.incarnation);
        match step {
            ShardStep::Acquire => {
                let task = acquire::acquire(shared, incarnation, group, self.rows[&group], None);
                Box::pin(async move { TaskResult::Acquired(group, task.await.map(drop)) })
            }
            ShardStep::HandOver(to) => {
                let task = hand_over::hand_over(shared, incarnation, group, self.rows[&group], to);
                Box::pin(async move { TaskResult::HandedOver(group, task.await) })
            }
            ShardStep::Release => {
                let task = hand_over::release(shared, incarnation, group, self.rows[&group], None);
                Box::pin(async move {
                    task.await;
                    TaskResult::Dropped(group)
                })
            }
            ShardStep::Drop => Box::pin(async move {
                revoke::drop_group(shared, group).await;
                TaskResult::Dropped(group)
            }),
        }
    }

    /// Schedules the next check. It runs beside the scans, so that it never delays a takeover.
    fn check_later(&self) {
        let (shared, incarnation) = (self.shared, self.incarnation);
        let check = async move {
            sleep(CHECK_INTERVAL).await;
            // The renewal of the lease reports a store that does not respond.
            drop(timeout(CHECK_INTERVAL, clock_check::check_clock(shared)).await);
        };
        self.work.push(Box::pin(async move {
            incarnation.ended.run_until_cancelled(check).await;
            TaskResult::Checked
        }));
    }

    fn on_result(&mut self, result: TaskResult) {
        match result {
            TaskResult::Scanned(scan) => {
                self.scan_timer.end(self.shared.mono());
                self.progress.report_failures(self.shared);
                let pause = scan.map_or(RECHECK_INTERVAL, |scan| self.decide(scan));
                self.scan_timer.within(pause.max(MIN_PAUSE));
            }
            TaskResult::Checked => {
                if revoke::stopped_groups(self.shared).next().is_some() {
                    self.scan_timer.within(MIN_PAUSE);
                }
                self.check_later();
            }
            TaskResult::Acquired(group, result) => {
                self.progress.on_acquired(self.shared, group, result);
                self.finished(group);
            }
            TaskResult::Dropped(group) => self.finished(group),
            TaskResult::HandedOver(group, release) => {
                let nodes = &mut self.gossip.unresponsive;
                match release {
                    Some(release) if release.confirmed => nodes.record_confirmed(release.to),
                    Some(release) => nodes.record_unconfirmed(group, release.to, release.released),
                    None => {}
                }
                self.finished(group);
            }
        }
    }

    fn finished(&mut self, group: ShardGroup) {
        self.tasks.running.remove(&group);
        self.gossip.shards_changed = true;
        self.scan_timer.within(MOVED_SCAN_DELAY);
        let is_due = |offer: &mut ShardOffer| !self.tasks.is_busy(offer.group);
        for offer in self.waiting_offers.extract_if(.., is_due) {
            offer.reply_whether_held(self.shared);
        }
    }

    /// Acquires a group that another node released to this one.
    fn on_offer(&mut self, offer: ShardOffer) {
        let group = offer.group;
        if self.shared.is_leaving() || self.shared.is_preparing() || self.shared.is_aside() {
            return offer.reply_whether_held(self.shared);
        }
        if self.tasks.is_busy(group) {
            return self.waiting_offers.push(offer);
        }
        self.tasks.start_offered(group);
        let task = offer::acquire_offered(self.shared, self.incarnation, offer);
        self.work.push(Box::pin(
            async move { TaskResult::Acquired(group, task.await) },
        ));
    }

    /// Reads the rows sooner if a group has no known owner, because they will soon name one.
    fn on_unreachable(&mut self) {
        let ownership = &self.shared.ports.ownership;
        let is_moving = |group: &ShardGroup| {
            matches!(
                ownership.locate(group.first()),
                ShardLocation::Moving | ShardLocation::Unowned
            )
        };
        self.scan_timer.within(if self.rows.keys().any(is_moving) {
            MOVED_SCAN_DELAY
        } else {
            UNREACHABLE_SCAN_DELAY
        });
    }

    fn on_gossip(&mut self, view: &MembershipView) {
        let matters =
            |peer: &crate::membership::Peer| (peer.node, peer.shards_version, peer.draining);
        let peers: Vec<_> = view.iter().map(matters).collect();
        if peers == self.gossip.peers {
            return;
        }
        let without_version = |(node, _, draining): &(NodeId, u64, bool)| (*node, *draining);
        let only_shards_changed = peers.iter().map(without_version).eq(self
            .gossip
            .peers
            .iter()
            .map(without_version));
        self.gossip.peers = peers;
        self.scan_timer.within(if only_shards_changed {
            MOVED_SCAN_DELAY
        } else {
            MIN_PAUSE
        });
    }

    fn wait(&self) -> Duration {
        let due = self.scan_timer.due_at();
        due.map_or(CHECK_INTERVAL, |due| due.since(self.shared.mono()))
    }

    /// Plans tasks from the rows that were read. Returns the pause before the next read.
    fn decide(&mut self, scan: ShardScan) -> Duration {
        let (shared, nodes) = (self.shared, self.nodes());
        scan::publish(shared, &scan, &nodes);
        self.rows = scan.rows;
        if !shared.is_active() || self.incarnation.ended.is_cancelled() {
            self.tasks.replan(&ShardPlan::default());
            return RECHECK_INTERVAL;
        }
        let silent = self.unresponsive_nodes(&nodes);
        let view = ClusterView {
            me: self.incarnation.me,
            leaving: shared.is_leaving() || shared.is_aside(),
            rows: &self.rows,
            nodes: &nodes,
            held_groups: &shared.ports.ownership.held_groups(),
            silent: &silent,
        };
        let mut plan = self.planner.plan(&view, shared.mono());
        // A node that may not acquire groups keeps the stopped ones until it can hand them over.
        if shared.state() == NodeState::Alive {
            for (group, error) in revoke::stopped_groups(shared) {
                shared.report_problem(format!("{group} stopped after a fault: {error}"));
                // The row still names this node, so the next plan acquires the group again.
                plan.steps.entry(group).or_insert(ShardStep::Drop);
            }
        }
        self.tasks.replan(&plan);
        self.progress.on_plan(shared, &view, &plan, &self.tasks);
        if plan.is_settled {
            return SETTLED_SCAN_INTERVAL;
        }
        plan.recheck_after
            .map_or(CHECK_INTERVAL, |wait| wait.min(CHECK_INTERVAL))
    }

    /// Returns the lease rows of all nodes. The row of this node contains the state that its next
    /// renewal will write.
    fn nodes(&self) -> BTreeMap<NodeId, LeaseRow> {
        let peers = self.shared.peers.borrow().clone().unwrap_or_default();
        let mut nodes = (*peers).clone();
        if let Some(holder) = self.shared.holder.borrow().as_ref() {
            let state = self.shared.state();
            nodes.insert(
                self.incarnation.me.node,
                LeaseRow {
                    state,
                    ..*holder.row()
                },
            );
        }
        nodes
    }

    /// Returns the nodes to which this node offers no shards. If it has stepped aside, these are
    /// all nodes: the nodes that stay divide its shards among themselves.
    fn unresponsive_nodes(&mut self, nodes: &BTreeMap<NodeId, LeaseRow>) -> BTreeSet<NodeId> {
        let now = self.shared.mono();
        let mut silent = self.gossip.unresponsive.evaluate(&self.rows, nodes, now);
        let view = self.shared.ports.membership.peers();
        let me = self.incarnation.me.node;
        let (is_aside, reach) = (self.shared.is_aside(), self.shared.reach.lock());
        let is_unfit = |node: &NodeId| {
            *node != me && (view.get(*node).is_none() || is_aside || reach.is_unfit(*node))
        };
        silent.extend(nodes.keys().copied().filter(is_unfit));
        silent
    }
}
