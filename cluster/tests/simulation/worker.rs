//! Simulated engine of a node: sends for each open group, and appends to its log. The first shard
//! of a group stands for all of them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::SmallRng;
use tokio::time::{sleep, timeout};
use zajil_cluster::link::{LinkError, RequestOutcome};
use zajil_cluster::{ClosedShard, Handover, Ownership, ShardError, ShardHost};
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::lease::shard::ShardOwner;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, MessageId, Shard, Tick};
use zajil_model::time::Clock;
use zajil_tasks::boxed;

use crate::client::Client;
use crate::network::Network;
use crate::oracle::{Oracle, ProcessId};
use crate::rare::Rare;

/// Interval of sends and appends for each shard.
const WORK_INTERVAL: Duration = Duration::from_millis(450);

/// Time to wait for the response to an append before repeating it.
const APPEND_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Maximum number of checks whether an append still runs while a shard closes.
const MAX_CLOSE_CHECKS: u32 = 100;

#[derive(Debug)]
pub(crate) struct Worker {
    pub(crate) id: ProcessId,
    pub(crate) client: Client,
    pub(crate) ownership: Ownership,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) oracle: Arc<Oracle>,
    pub(crate) network: Arc<Network>,
    pub(crate) random: Mutex<SmallRng>,
    /// False only in runs with `Variant::NoLeaseCheck`.
    pub(crate) looks_at_lease: bool,
    /// Whether opens and offers fail at random.
    pub(crate) trouble: AtomicBool,
    pub(crate) shards: Mutex<BTreeMap<Shard, Open>>,
    pub(crate) opening: Mutex<BTreeMap<Shard, Epoch>>,
    /// Simulated time until all acks have arrived.
    pub(crate) acks_take: Mutex<Duration>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Open {
    epoch: Epoch,
    closing: bool,
    appending: bool,
}

impl Worker {
    pub(crate) const fn node(&self) -> NodeId {
        self.client.node
    }

    pub(crate) fn serves(&self) -> usize {
        self.shards.lock().len()
    }

    pub(crate) fn open_shards(&self) -> BTreeMap<Shard, Epoch> {
        self.shards
            .lock()
            .iter()
            .map(|(shard, open)| (*shard, open.epoch))
            .collect()
    }

    /// Returns the epoch in which this process could send for a shard now.
    pub(crate) fn can_send(&self, shard: Shard) -> Option<Epoch> {
        let open = *self.shards.lock().get(&ShardGroup::of(shard).first())?;
        let may = self
            .ownership
            .may_send_for(shard, open.epoch, self.clock.mono());
        (!open.closing && (may || !self.looks_at_lease)).then_some(open.epoch)
    }

    pub(crate) async fn run(&self) {
        let mut appends = FuturesUnordered::<BoxFuture<'_, ()>>::new();
        loop {
            tokio::select! {
                biased;
                Some(()) = appends.next() => {}
                () = sleep(WORK_INTERVAL) => {
                    for shard in self.work() {
                        appends.push(Box::pin(self.append(shard)));
                    }
                }
            }
        }
    }

    /// Sends for every shard, and returns the shards that start an append.
    fn work(&self) -> Vec<Shard> {
        let shards: Vec<Shard> = self.shards.lock().keys().copied().collect();
        let may = |shard: &Shard| match self.can_send(*shard) {
            Some(epoch) => {
                self.oracle.sends(self.id, *shard, epoch);
                true
            }
            None => false,
        };
        let appends = |shard: &Shard| {
            let mut shards = self.shards.lock();
            let idle = shards.get_mut(shard).filter(|open| !open.appending);
            idle.map(|open| open.appending = true).is_some()
        };
        shards.into_iter().filter(may).filter(appends).collect()
    }

    /// Appends one entry. Repeats the append until its outcome is known or the shard is closed.
    async fn append(&self, shard: Shard) {
        let Some(epoch) = self.shards.lock().get(&shard).map(|open| open.epoch) else {
            return;
        };
        let tick = self.network.ticks.fetch_add(1, Ordering::Relaxed) + 1;
        let id = MessageId::from_tick(Tick(tick), shard);
        let is_open = |open: Option<&Open>| open.is_some_and(|open| open.epoch == epoch);
        while is_open(self.shards.lock().get(&shard)) {
            let append = self.client.append(shard, epoch, id);
            if let Ok(Some(())) = timeout(APPEND_TIMEOUT, append).await {
                // Confirm the append only if the lease is still valid. Otherwise, another node may
                // have opened the log without this entry.
                let now = self.clock.mono();
                if self.ownership.may_answer_for(shard, epoch, now) || !self.looks_at_lease {
                    self.oracle.acked(shard, id);
                }
                break;
            }
        }
        let mut shards = self.shards.lock();
        if let Some(open) = shards.get_mut(&shard).filter(|open| open.epoch == epoch) {
            open.appending = false;
        }
    }

    fn dice(&self, range: std::ops::Range<u64>) -> u64 {
        self.random.lock().random_range(range)
    }
}

#[boxed]
impl ShardHost for Worker {
    fn on_joined(&self) {}

    async fn open(
        &self,
        group: ShardGroup,
        _owner: ShardOwner,
        epoch: Epoch,
        from: Option<Handover>,
    ) -> Result<(), ShardError> {
        let shard = group.first();
        match from {
            Some(from) if from.released.next() != epoch => {
                self.oracle.wrong("a handover has another epoch");
            }
            Some(_) => self.oracle.reached(Rare::HandedOver),
            None => {}
        }
        self.opening.lock().insert(shard, epoch);
        let failed = |why: String| {
            self.oracle.reached(Rare::OpenFailed);
            ShardError(why)
        };
        let opened = self.client.open_log(shard, epoch).await;
        opened.map_err(|error| failed(error.to_string()))?;
        let (wait, unlucky) = (self.dice(2..300), self.dice(0..100) < 2);
        sleep(Duration::from_millis(wait)).await;
        if unlucky && self.trouble.load(Ordering::Relaxed) {
            return Err(failed("injected failure".to_owned()));
        }
        if self.opening.lock().remove(&shard) != Some(epoch) {
            self.oracle.reached(Rare::LostWhileOpening);
        }
        // The shard opens even if this node has lost it in the meantime. The caller must then drop
        // the shard.
        let open = Open {
            epoch,
            closing: false,
            appending: false,
        };
        self.shards.lock().insert(shard, open);
        Ok(())
    }

    async fn stop_sending(&self, _group: ShardGroup, _epoch: Epoch) {
        let acks_take = *self.acks_take.lock();
        sleep(acks_take).await;
    }

    async fn close(&self, group: ShardGroup, epoch: Epoch) -> Result<ClosedShard, ShardError> {
        let shard = group.first();
        let appending = || {
            let mut shards = self.shards.lock();
            let open = shards.get_mut(&shard).filter(|open| open.epoch == epoch);
            open.is_some_and(|open| {
                open.closing = true;
                open.appending
            })
        };
        for _ in 0..MAX_CLOSE_CHECKS {
            if !appending() {
                self.shards.lock().remove(&shard);
                return Ok(ClosedShard {
                    state: Bytes::from_static(b"pace"),
                });
            }
            sleep(Duration::from_millis(20)).await;
        }
        Err(ShardError("an append has no response".to_owned()))
    }

    fn check(&self, group: ShardGroup, epoch: Epoch) -> Result<(), ShardError> {
        if self.open_shards().get(&group.first()) == Some(&epoch) {
            Ok(())
        } else {
            Err(ShardError("the shard is not open".to_owned()))
        }
    }

    async fn drop_shard(&self, group: ShardGroup, epoch: Epoch) {
        let (shard, mut shards) = (group.first(), self.shards.lock());
        if shards.get(&shard).is_some_and(|open| open.epoch == epoch) {
            shards.remove(&shard);
        }
        drop(shards);
        self.opening.lock().remove(&shard);
    }

    async fn offer(&self, next: NodeId, group: ShardGroup, handover: Handover) -> Option<Epoch> {
        sleep(Duration::from_millis(self.dice(1..6))).await;
        let unlucky = self.dice(0..100) < 3 && self.trouble.load(Ordering::Relaxed);
        let has_link = self.network.cuts.lock().has_link(self.node(), next);
        if unlucky || !has_link || self.network.loses_offers.load(Ordering::Relaxed) {
            return None;
        }
        let next = self.network.nodes.lock().get(&next).cloned()?;
        next.cluster.accept_group(group, handover).await.ok()
    }

    async fn probe(&self, node: NodeId, timeout: Duration) -> Result<(), LinkError> {
        if self.network.is_busy.load(Ordering::Relaxed) {
            sleep(timeout).await;
            let outcome = RequestOutcome::NotExecuted;
            return Err(LinkError::DeadlineExceeded { outcome });
        }
        if self.network.probe(self.node(), node).await {
            return Ok(());
        }
        Err(LinkError::Unreachable {
            node,
            reason: "no connection".to_owned(),
            outcome: RequestOutcome::NotExecuted,
        })
    }
}
