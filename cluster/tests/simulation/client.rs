//! Client of the simulated store for one process: lease rows, shard rows and shard logs.

use std::sync::Arc;

use zajil_cluster::membership::Membership;
use zajil_cluster::{CasResult, Member, OwnershipStore, OwnershipStoreError};
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::lease::{LeaseRow, NodeId, NodeState};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, MessageId, Shard};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use crate::rare::Rare;
use crate::store::{Lateness, State, Store};

#[derive(Debug)]
pub(crate) struct Client {
    pub(crate) store: Arc<Store>,
    pub(crate) node: NodeId,
    /// Gossip of this node. Set only in runs with `Variant::GossipDecides`, which show that gossip
    /// must not decide about ownership. The leases of all nodes that this gossip does not report
    /// then appear as dead.
    pub(crate) believes: Option<Arc<dyn Membership>>,
}

impl Client {
    async fn ask<T: Send + 'static>(
        &self,
        action: &'static str,
        act: impl FnOnce(&mut State) -> T + Send + 'static,
    ) -> Result<T, OwnershipStoreError> {
        self.change(action, |state| (act(state), None)).await
    }

    async fn change<T: Send + 'static>(
        &self,
        action: &'static str,
        act: impl FnOnce(&mut State) -> (T, Option<Rare>) + Send + 'static,
    ) -> Result<T, OwnershipStoreError> {
        let answer = self.store.at(self.node, Lateness::Seldom, act).await;
        answer.ok_or_else(|| OwnershipStoreError::timeout(action))
    }

    /// Opens the log of a shard in an epoch: reads the valid entries of earlier epochs, and seals
    /// these epochs. Later appends in them are ignored.
    pub(crate) async fn open_log(
        &self,
        shard: Shard,
        epoch: Epoch,
    ) -> Result<(), OwnershipStoreError> {
        let fenced = self.ask("open the log", move |state| {
            let log = state.logs.entry(shard).or_default();
            let fenced = epoch < log.epoch;
            log.epoch = log.epoch.max(epoch);
            fenced
        });
        let refused = || OwnershipStoreError {
            action: "open the log",
            reason: "a later owner has opened the log".to_owned(),
        };
        if fenced.await? {
            return Err(refused());
        }
        let oracle = Arc::clone(&self.store.oracle);
        let tail = self
            .ask("read the log", move |state| {
                state.logs.entry(shard).or_default().valid()
            })
            .await?;
        let seals = self.store.seals;
        let (own, read) = (Arc::clone(&oracle), tail.clone());
        let sealed = self.ask("seal the log", move |state| {
            let log = state.logs.entry(shard).or_default();
            if log.epoch != epoch {
                return false;
            }
            if seals {
                log.seals.seal_below(epoch, read.iter().copied());
            }
            let view = read.iter().filter(|(of, _)| *of < epoch).map(|(_, id)| *id);
            own.read(shard, epoch, &view.collect());
            true
        });
        if sealed.await? {
            Ok(())
        } else {
            Err(refused())
        }
    }

    /// Appends to a log, even if the shard has another owner by now. `None` means an unknown
    /// outcome.
    pub(crate) async fn append(&self, shard: Shard, epoch: Epoch, id: MessageId) -> Option<()> {
        let oracle = Arc::clone(&self.store.oracle);
        let append = move |state: &mut State| {
            let log = state.logs.entry(shard).or_default();
            log.entries.insert((epoch, id));
            if log.seals.is_fenced(epoch, id) {
                oracle.reached(Rare::LateAppend);
            }
            ((), None)
        };
        self.store.at(self.node, Lateness::Often, append).await
    }
}

#[boxed]
impl OwnershipStore for Client {
    async fn read_lease(&self, node: NodeId) -> Result<Option<LeaseRow>, OwnershipStoreError> {
        let row = self
            .ask("read a lease", move |state| {
                state.lease_reads += 1;
                state.leases.get(&node).copied()
            })
            .await?;
        let unheard = self
            .believes
            .as_ref()
            .is_some_and(|view| view.peers().get(node).is_none());
        if unheard && node != self.node {
            return Ok(row.map(|row| LeaseRow {
                state: NodeState::Dead,
                ..row
            }));
        }
        Ok(row)
    }

    async fn cas_lease(
        &self,
        node: NodeId,
        before: Option<LeaseRow>,
        after: LeaseRow,
    ) -> CasResult<LeaseRow> {
        let oracle = Arc::clone(&self.store.oracle);
        let own = node == self.node;
        let change = move |state: &mut State| {
            let current = state.leases.get(&node).copied();
            // Imitate the CQL store. After a missing response, it reads the row, and reports
            // success if the row has the new value, even if another process wrote it.
            if own && current == Some(after) {
                return (Ok(()), None);
            }
            if current != before {
                return (Err(current), None);
            }
            state.leases.insert(node, after);
            oracle.traced(&("lease", node, after.incarnation, after.state));
            if after.state == NodeState::Dead {
                oracle.declared_dead(node);
            }
            (Ok(()), own.then_some(Rare::LostAnswerToRenewal))
        };
        match self.change("change a lease", change).await {
            Ok(Ok(())) => CasResult::Applied,
            Ok(Err(current)) => {
                if !own {
                    self.store.oracle.reached(Rare::ChallengeRefused);
                }
                CasResult::Conflict(current)
            }
            Err(error) => CasResult::Unknown(error),
        }
    }

    async fn members(&self) -> Result<Vec<Member>, OwnershipStoreError> {
        self.ask("read the members", |state| {
            state.member_requests += 1;
            state.members.values().cloned().collect()
        })
        .await
    }

    async fn add_member(&self, member: Member) -> Result<(), OwnershipStoreError> {
        let add = move |state: &mut State| {
            state.member_requests += 1;
            state.members.insert(member.node, member);
        };
        self.ask("add a member", add).await
    }

    async fn owner_rows(
        &self,
        groups: Vec<ShardGroup>,
    ) -> Result<Vec<(ShardGroup, ShardRow)>, OwnershipStoreError> {
        let all = move |state: &mut State| {
            state.scans += 1;
            let with_row = |group| (group, state.shards.get(&group).copied().unwrap_or_default());
            groups.into_iter().map(with_row).collect()
        };
        self.ask("read the owners", all).await
    }

    async fn read_group(&self, group: ShardGroup) -> Result<Option<ShardRow>, OwnershipStoreError> {
        self.ask("read an owner", move |state| {
            state.shards.get(&group).copied()
        })
        .await
    }

    async fn cas_group(
        &self,
        group: ShardGroup,
        before: Option<ShardRow>,
        after: ShardRow,
    ) -> CasResult<ShardRow> {
        let oracle = Arc::clone(&self.store.oracle);
        let change = move |state: &mut State| {
            state.owner_writes += 1;
            let current = state.shards.get(&group).copied();
            if current != before {
                return (Err(current), None);
            }
            state.shards.insert(group, after);
            oracle.row_changed(group.first(), before, after);
            (Ok(()), Some(Rare::LostAnswerToShard))
        };
        match self.change("change a shard", change).await {
            Ok(Ok(())) => CasResult::Applied,
            Ok(Err(current)) => CasResult::Conflict(current),
            Err(error) => CasResult::Unknown(error),
        }
    }

    async fn clock(&self) -> Result<Timestamp, OwnershipStoreError> {
        let now = self.store.read_clock();
        self.ask("read the clock", move |_| now).await
    }
}
