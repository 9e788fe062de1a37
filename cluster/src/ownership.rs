//! Owner of each shard as this node knows it, and what this node may do under its lease.
//!
//! All parts of a node read this state: an actor before each message, the router for each request.
//! So a read is an atomic load, or a lock that is held for a few instructions. Few parts write this
//! state: the lease renewal, the lease monitor, the reconciler, and the request router when another
//! node names the owner of a shard.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;
use tokio::sync::Notify;
use zajil_model::cluster::lease::send_check::check_send;
use zajil_model::cluster::lease::{Lease, NodeId};
use zajil_model::cluster::shard_group::{GROUP_SHARDS, GROUPS, ShardGroup};
use zajil_model::id::{Epoch, SHARDS, Shard};
use zajil_model::time::Mono;

mod changes;

pub use changes::ChangeListener;

use changes::ChangeNotifier;

/// Owner of a shard, as this node knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShardLocation {
    Local(Epoch),
    Remote(NodeId, Epoch),
    /// The shard is between two owners. Wait for [`Ownership::changed`].
    Moving,
    /// No owner is known.
    Unowned,
}

/// Shard owners and lease of this node. Clones share one state.
#[derive(Clone, Debug)]
pub struct Ownership(Arc<OwnershipInner>);

#[derive(Debug)]
enum OwnershipInner {
    Alone(Lease),
    Shared(SharedOwnership),
}

#[derive(Debug)]
struct SharedOwnership {
    node: NodeId,
    /// Number of shards.
    count: u16,
    /// Time until which this node may send, in nanoseconds of its monotonic clock.
    send_until: AtomicU64,
    groups: RwLock<Box<[GroupEntry]>>,
    nodes: RwLock<BTreeSet<NodeId>>,
    /// The nodes that have stepped aside.
    aside: RwLock<BTreeSet<NodeId>>,
    changes: ChangeNotifier,
    /// Notified when a caller could not reach the owner that is recorded here.
    unreachable: Notify,
}

/// Known state of a group. `epoch` is the epoch under which this node holds the group, or else the
/// highest epoch that this node has seen.
#[derive(Clone, Copy, Debug)]
struct GroupEntry {
    epoch: Epoch,
    state: LocalShardState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LocalShardState {
    Unowned,
    Moving,
    Remote(NodeId),
    Opening,
    Local,
    /// Still served, but no more messages are submitted: the shard is about to close.
    Leaving,
    Closing,
}

impl GroupEntry {
    const fn held_epoch(&self) -> Option<Epoch> {
        match self.state {
            LocalShardState::Opening
            | LocalShardState::Local
            | LocalShardState::Leaving
            | LocalShardState::Closing => Some(self.epoch),
            LocalShardState::Unowned | LocalShardState::Moving | LocalShardState::Remote(_) => None,
        }
    }

    /// Returns the epoch under which messages may be submitted.
    const fn sends(&self) -> Option<Epoch> {
        match self.state {
            LocalShardState::Opening | LocalShardState::Local => Some(self.epoch),
            LocalShardState::Leaving
            | LocalShardState::Closing
            | LocalShardState::Unowned
            | LocalShardState::Moving
            | LocalShardState::Remote(_) => None,
        }
    }

    const fn location(&self) -> ShardLocation {
        match self.state {
            LocalShardState::Local | LocalShardState::Leaving => ShardLocation::Local(self.epoch),
            LocalShardState::Remote(node) => ShardLocation::Remote(node, self.epoch),
            LocalShardState::Moving | LocalShardState::Opening | LocalShardState::Closing => {
                ShardLocation::Moving
            }
            LocalShardState::Unowned => ShardLocation::Unowned,
        }
    }
}

impl Ownership {
    /// Creates the ownership of a single node, which owns everything. The lock on its data folder
    /// guarantees that there is no other node.
    pub fn alone() -> Self {
        Self(Arc::new(OwnershipInner::Alone(Lease::local())))
    }

    /// Creates the ownership of a cluster node. It owns nothing and may not send before it joins.
    pub fn shared(node: NodeId) -> Self {
        Self::of_shards(node, SHARDS)
    }

    /// Like [`Self::shared`], with fewer shards for tests.
    pub fn of_shards(node: NodeId, count: u16) -> Self {
        let unowned = GroupEntry {
            epoch: Epoch(0),
            state: LocalShardState::Unowned,
        };
        Self(Arc::new(OwnershipInner::Shared(SharedOwnership {
            node,
            count,
            send_until: AtomicU64::new(0),
            groups: RwLock::new(vec![unowned; usize::from(GROUPS)].into()),
            nodes: RwLock::default(),
            aside: RwLock::default(),
            changes: ChangeNotifier::default(),
            unreachable: Notify::new(),
        })))
    }

    /// Whether this is a single node without a cluster.
    pub fn is_alone(&self) -> bool {
        self.cluster().is_none()
    }

    /// Id of this node; 0 for a single node.
    pub fn node(&self) -> NodeId {
        self.cluster().map_or(NodeId(0), |shared| shared.node)
    }

    /// Whether this node may submit messages now. Call this before each message.
    pub fn may_send(&self, now: Mono) -> bool {
        match &*self.0 {
            OwnershipInner::Alone(lease) => lease.may_send(now),
            OwnershipInner::Shared(shared) => now < shared.send_until(),
        }
    }

    /// Whether messages of a shard may be submitted now under the epoch in which it was opened.
    /// Also false if the lease belongs to a later incarnation of this node, or if the shard is
    /// about to be handed over.
    pub fn may_send_for(&self, shard: Shard, epoch: Epoch, now: Mono) -> bool {
        self.may_act(epoch, now, |shared| shared.entry(shard).sends())
    }

    /// Whether a response may confirm data that this node stored under an epoch. That is allowed
    /// while no other node can have acquired the shard.
    pub fn may_answer_for(&self, shard: Shard, epoch: Epoch, now: Mono) -> bool {
        self.may_act(epoch, now, |shared| shared.entry(shard).held_epoch())
    }

    fn may_act(
        &self,
        epoch: Epoch,
        now: Mono,
        held_epoch: impl FnOnce(&SharedOwnership) -> Option<Epoch>,
    ) -> bool {
        match &*self.0 {
            OwnershipInner::Alone(lease) => lease.may_send(now),
            OwnershipInner::Shared(shared) => {
                check_send(shared.send_until(), now, held_epoch(shared), Some(epoch)).is_ok()
            }
        }
    }

    /// Whether the shard is about to be handed over. It is still served, but must not start work
    /// that the next owner would have to finish.
    pub fn is_leaving(&self, shard: Shard) -> bool {
        let leaving = |shared: &SharedOwnership| {
            matches!(
                shared.entry(shard).state,
                LocalShardState::Leaving | LocalShardState::Closing
            )
        };
        self.cluster().is_some_and(leaving)
    }

    /// Reports that the recorded owner of a shard does not respond. The shard rows are then read
    /// again soon.
    pub fn report_unreachable(&self) {
        if let Some(shared) = self.cluster() {
            shared.unreachable.notify_one();
        }
    }

    pub fn owns(&self, shard: Shard) -> bool {
        matches!(self.locate(shard), ShardLocation::Local(_))
    }

    /// Returns the owner of a shard. On a single node, the epoch is always 0.
    pub fn locate(&self, shard: Shard) -> ShardLocation {
        let Some(shared) = self.cluster() else {
            return ShardLocation::Local(Epoch(0));
        };
        shared.entry(shard).location()
    }

    /// Returns the epoch under which this node holds a shard, also while it opens or closes it.
    /// Returns `None` if this node does not hold the shard. Always returns `None` on a single node,
    /// because its store counts epochs itself.
    pub fn epoch(&self, shard: Shard) -> Option<Epoch> {
        self.cluster()?.entry(shard).held_epoch()
    }

    pub fn shards(&self) -> u16 {
        self.cluster().map_or(SHARDS, |shared| shared.count)
    }

    pub fn owned(&self) -> u16 {
        let Some(shared) = self.cluster() else {
            return SHARDS;
        };
        let is_local = |entry: &&GroupEntry| matches!(entry.location(), ShardLocation::Local(_));
        // There are fewer than 2^16 shards.
        shared.groups.read().iter().filter(is_local).count() as u16 * GROUP_SHARDS
    }

    /// Returns a listener for changes of shard owners from now on.
    pub fn changed(&self) -> ChangeListener {
        ChangeListener::new(self)
    }

    /// Returns the nodes that are not dead according to their last known lease rows, including this
    /// node. A node that has just joined may be missing here, but not in
    /// [`Cluster::lease_rows`](crate::Cluster::lease_rows).
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        match self.cluster() {
            Some(shared) => shared.nodes.read().clone(),
            None => BTreeSet::from([self.node()]),
        }
    }

    /// Whether a node has given up its groups, because it is cut off from the nodes that stay. For
    /// another node, the answer may be a few seconds old, so it must not replace a barrier.
    pub fn has_stepped_aside(&self, node: NodeId) -> bool {
        self.cluster()
            .is_some_and(|shared| shared.aside.read().contains(&node))
    }

    /// Records the owner that another node named. This is only a hint. It is ignored if this node
    /// holds the shard, or if it already knows the owner under this epoch or a higher one.
    pub fn on_redirect(&self, shard: Shard, owner: Option<NodeId>, epoch: Epoch) {
        self.on_owner_read(ShardGroup::of(shard), owner, epoch);
    }

    fn cluster(&self) -> Option<&SharedOwnership> {
        match &*self.0 {
            OwnershipInner::Alone(_) => None,
            OwnershipInner::Shared(shared) => Some(shared),
        }
    }
}

/// Updates by the other modules of this crate.
impl Ownership {
    pub(crate) fn lease(&self, lease: &Lease) {
        if let Some(shared) = self.cluster() {
            let until = lease.send_until().as_nanos();
            shared.send_until.store(until, Ordering::Release);
        }
    }

    pub(crate) fn set_nodes(&self, nodes: BTreeSet<NodeId>) {
        if let Some(shared) = self.cluster() {
            *shared.nodes.write() = nodes;
        }
    }

    pub(crate) fn set_aside(&self, nodes: BTreeSet<NodeId>) {
        if let Some(shared) = self.cluster() {
            *shared.aside.write() = nodes;
        }
    }

    /// Records the owner from a shard row or from another node. `None` means that the group is
    /// between two owners.
    pub(crate) fn on_owner_read(&self, group: ShardGroup, owner: Option<NodeId>, epoch: Epoch) {
        let node = self.node();
        self.change(group, |entry| {
            let state = owner
                .filter(|owner| *owner != node)
                .map_or(LocalShardState::Moving, LocalShardState::Remote);
            if entry.held_epoch().is_none() && epoch > entry.epoch {
                (entry.epoch, entry.state) = (epoch, state);
            }
        });
    }

    /// Records that the owner under this epoch is dead and has no successor yet.
    pub(crate) fn orphaned(&self, group: ShardGroup, epoch: Epoch) {
        self.change(group, |entry| {
            if entry.held_epoch().is_none() && epoch >= entry.epoch {
                let state = LocalShardState::Moving;
                (entry.epoch, entry.state) = (epoch, state);
            }
        });
    }

    /// Records that this node acquired the group and is opening it.
    pub(crate) fn opening(&self, group: ShardGroup, epoch: Epoch) {
        let opening = GroupEntry {
            epoch,
            state: LocalShardState::Opening,
        };
        self.change(group, |entry| *entry = opening);
    }

    /// Returns false if the group was lost while it opened.
    pub(crate) fn opened(&self, group: ShardGroup, epoch: Epoch) -> bool {
        self.set_state(group, epoch, LocalShardState::Local)
    }

    /// Marks the group as leaving. It is still served, but no more of its messages are submitted.
    /// A group that is already closing stays so.
    pub(crate) fn leaving(&self, group: ShardGroup, epoch: Epoch) -> bool {
        self.set_state(group, epoch, LocalShardState::Leaving)
    }

    /// Waits until a caller reports that a recorded owner does not respond.
    pub(crate) async fn wait_unreachable(&self) {
        match self.cluster() {
            Some(shared) => shared.unreachable.notified().await,
            None => std::future::pending().await,
        }
    }

    /// Marks the group as closing. It counts as held until [`Self::dropped`].
    pub(crate) fn closing(&self, group: ShardGroup, epoch: Epoch) -> bool {
        self.set_state(group, epoch, LocalShardState::Closing)
    }

    /// Returns false if this node did not hold the group under this epoch.
    pub(crate) fn dropped(&self, group: ShardGroup, epoch: Epoch) -> bool {
        self.set_state(group, epoch, LocalShardState::Moving)
    }

    /// Returns the number of shards that this node holds.
    pub(crate) fn held_shards(&self) -> usize {
        count_shards(self.held_groups().keys())
    }

    /// Returns the groups that this node holds, with their epochs.
    pub(crate) fn held_groups(&self) -> BTreeMap<ShardGroup, Epoch> {
        let Some(shared) = self.cluster() else {
            return BTreeMap::new();
        };
        let groups = shared.groups.read();
        ShardGroup::all()
            .zip(groups.iter().take(usize::from(shared.count / GROUP_SHARDS)))
            .filter_map(|(group, entry)| Some((group, entry.held_epoch()?)))
            .collect()
    }

    /// Returns the nodes that own shards, including this node.
    pub(crate) fn owners(&self) -> BTreeSet<NodeId> {
        let owner = |location: ShardLocation| match location {
            ShardLocation::Local(_) => Some(self.node()),
            ShardLocation::Remote(node, _) => Some(node),
            ShardLocation::Moving | ShardLocation::Unowned => None,
        };
        let locations = self.locations(self.shards());
        locations.into_iter().filter_map(owner).collect()
    }

    /// Returns the owners of the first `shards` shards, for the status page.
    pub(crate) fn locations(&self, shards: u16) -> Vec<ShardLocation> {
        let Some(shared) = self.cluster() else {
            return vec![ShardLocation::Local(Epoch(0)); usize::from(shards)];
        };
        let groups = shared.groups.read();
        let locate = |shard| groups[usize::from(shard / GROUP_SHARDS)].location();
        (0..shards).map(locate).collect()
    }

    fn set_state(&self, group: ShardGroup, epoch: Epoch, state: LocalShardState) -> bool {
        let mut changed = false;
        self.change(group, |entry| {
            changed = entry.held_epoch() == Some(epoch);
            let reopens =
                (entry.state, state) == (LocalShardState::Closing, LocalShardState::Leaving);
            if changed && !reopens {
                entry.state = state;
            }
        });
        changed
    }

    fn change(&self, group: ShardGroup, change: impl FnOnce(&mut GroupEntry)) {
        let Some(shared) = self.cluster() else {
            return;
        };
        let mut groups = shared.groups.write();
        let entry = &mut groups[usize::from(group.number())];
        let before = (entry.epoch, entry.state);
        change(entry);
        let changed = before != (entry.epoch, entry.state);
        drop(groups);
        if changed {
            shared.changes.another();
        }
    }
}

pub(crate) fn count_shards<'a>(groups: impl IntoIterator<Item = &'a ShardGroup>) -> usize {
    groups.into_iter().count() * usize::from(GROUP_SHARDS)
}

impl SharedOwnership {
    fn send_until(&self) -> Mono {
        Mono::from_nanos(self.send_until.load(Ordering::Acquire))
    }

    fn entry(&self, shard: Shard) -> GroupEntry {
        self.groups.read()[usize::from(shard.number() / GROUP_SHARDS)]
    }
}

#[cfg(test)]
mod tests;
