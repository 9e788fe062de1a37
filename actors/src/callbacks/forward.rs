//! Forwards plain statuses to the owners of their instances, in groups.
//!
//! In a cluster, most statuses arrive at a node that does not own their instance. That node collects
//! them for each owner, and makes one call for all. A call does not wait for the one before it. If
//! the owner cannot be reached or has lost a shard, the general path finds the next owner.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_cluster::ShardLocation;
use zajil_model::cluster::lease::NodeId;
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;
use zajil_tasks::join_all;
use zajil_transport::{Change, PlainReport, TransportEvent};

use super::dispatch::InstanceKey;
use super::plain::{Changes, Plain};
use super::report::ReportEvents;
use super::{AppKey, Callbacks, STORE_TIMEOUT, SignedBody};
use crate::runtime::EngineError;
use crate::runtime::group_queues::{GroupQueues, Grouped, Groups};
use crate::runtime::shard_router::{OwnerRequest as _, owner_request};

/// How long the first status of a group waits for others. With the owner's own 60 ms, this usually
/// leaves most of the 250 ms that Meta allows for a response.
const COLLECT_FOR: Duration = Duration::from_millis(20);

/// Time limit of one status on the owner. It is below the limit of the call, so that a status which
/// hangs does not fail the others of its group.
const STATUS_TIMEOUT: Duration = STORE_TIMEOUT.saturating_sub(Duration::from_millis(500));

/// The statuses that wait for the next call to each node. The posts in progress limit their number.
pub(super) type Forwards = GroupQueues<NodeId, WaitingStatus>;

owner_request!(
    /// Stores plain statuses of instances that the called node owns.
    pub struct ReportStatuses(pub Vec<ForwardedStatus>);

    /// Returns a result for each status.
    #[number(410)]
    #[retry(Always)]
    #[traffic(Bulk)]
    async fn execute(self, callbacks: &Callbacks) -> Vec<ForwardResult> {
        let store = |status| async move {
            let stored = timeout(STATUS_TIMEOUT, callbacks.store_forwarded(status)).await;
            stored.unwrap_or(ForwardResult::NotStored)
        };
        join_all(self.0.into_iter().map(store)).await
    }
);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForwardedStatus {
    instance: InstanceKey,
    report: PlainReport,
    /// Set if the account has a webhook in Meta's format.
    change: Option<Box<Change>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForwardResult {
    Stored,
    /// The channel has to repeat its post.
    NotStored,
    /// The called node does not own the instance.
    Moved,
}

/// A status, and the node that owns its instance.
pub(super) struct Forward {
    owner: NodeId,
    status: ForwardedStatus,
}

#[derive(Debug)]
pub(super) struct WaitingStatus {
    status: ForwardedStatus,
    /// Dropped if the call fails.
    reply: oneshot::Sender<ForwardResult>,
}

impl Grouped for WaitingStatus {
    /// With the bodies for webhooks in Meta's format, a call then has at most about a MiB.
    const GROUP_SIZE: usize = 256;
}

impl Callbacks {
    /// Returns `None` if the post needs the general path.
    pub(super) async fn prepare_forward(&self, plain: &Plain<'_>) -> Option<Box<Forward>> {
        let (account, instance) = plain.instance;
        let ShardLocation::Remote(owner, _) = self.node.ownership.locate(instance.shard()) else {
            return None;
        };
        let mut change = None;
        if !self.webhooks.relays_nothing(account)
            && !self
                .webhooks
                .meta_selections(account)
                .await
                .ok()?
                .is_empty()
        {
            change = Some(Box::new(self.plain_change(plain)?));
        }
        let status = ForwardedStatus {
            instance: plain.instance,
            report: plain.parsed.to_report(),
            change,
        };
        Some(Box::new(Forward { owner, status }))
    }

    /// Returns when the status of a post is durable.
    pub(super) async fn forward(
        &self,
        Forward { owner, status }: Forward,
        app: AppKey,
        post: impl SignedBody,
    ) -> Result<(), Problem> {
        let (reply, answered) = oneshot::channel();
        self.forwards.add(
            owner,
            |queue| queue.waiting.push_back(WaitingStatus { status, reply }),
            |groups| drop(self.node.tasks.spawn(self.clone().collect(owner, groups))),
        );
        let stored = async move {
            match answered.await {
                Ok(ForwardResult::Stored) => {
                    self.record_for_proof(&app, &post);
                    Ok(())
                }
                Ok(ForwardResult::NotStored) => Err(problem::events_not_stored()),
                Ok(ForwardResult::Moved) | Err(_) => {
                    Box::pin(self.process_any(app, post, Changes::Unread)).await
                }
            }
        };
        let stored = timeout(STORE_TIMEOUT, stored).await;
        stored.unwrap_or_else(|_| Err(problem::events_not_stored()))
    }

    /// Takes the queue before the first call, so that the next status starts another task.
    async fn collect(self, owner: NodeId, mut groups: Groups<NodeId, WaitingStatus>) {
        tokio::time::sleep(COLLECT_FOR).await;
        let groups = Vec::from_iter(std::iter::from_fn(|| groups.next_group()));
        join_all(
            groups
                .into_iter()
                .map(|group| self.call_owner(owner, group)),
        )
        .await;
    }

    async fn call_owner(&self, owner: NodeId, group: Vec<WaitingStatus>) {
        let group = group.into_iter();
        let (statuses, replies): (_, Vec<_>) = group.map(|one| (one.status, one.reply)).unzip();
        let (router, request) = (&self.node.shard_router, ReportStatuses(statuses));
        let results = router.call_node(owner, &request, STORE_TIMEOUT).await;
        for (reply, result) in replies.into_iter().zip(results.unwrap_or_default()) {
            // The channel may have closed its connection.
            reply.send(result).ok();
        }
    }

    /// Stores a status on the owner of its instance, by the short path if that is possible.
    async fn store_forwarded(&self, mut status: ForwardedStatus) -> ForwardResult {
        let shard = status.instance.1.shard();
        if !self.node.ownership.owns(shard) {
            return ForwardResult::Moved;
        }
        match self.try_short_path(&mut status).await {
            Ok(true) => ForwardResult::Stored,
            Ok(false) if !self.node.ownership.owns(shard) => ForwardResult::Moved,
            Ok(false) => Box::pin(self.store_as_events(status)).await,
            Err(_) => ForwardResult::NotStored,
        }
    }

    /// Returns `false` if the status needs the general path. Removes a change that it has stored.
    async fn try_short_path(&self, status: &mut ForwardedStatus) -> Result<bool, Problem> {
        if let Some(change) = &status.change {
            let relayed = self.relay_change(status.instance, Change::clone(change));
            if Box::pin(relayed).await? == Changes::Unread {
                return Ok(false);
            }
            status.change = None;
        }
        let (instance, report) = (status.instance, &status.report);
        match self
            .add_plain(instance, report.status, &report.addresses)
            .await
        {
            Some(added) => self.await_plain(added).await,
            None => Ok(false),
        }
    }

    async fn store_as_events(&self, status: ForwardedStatus) -> ForwardResult {
        let (account, id) = status.instance;
        // The number of a deleted instance may have a new one, which the repeated post finds.
        let Ok(Some(instance)) = self.directory.recent_instance(account, id).await else {
            return ForwardResult::NotStored;
        };
        self.note_arrival(id);
        let mut events = status.report.into_events();
        events.extend(status.change.map(TransportEvent::Change));
        match (ReportEvents { instance, events }).execute(self).await {
            Ok(()) => ForwardResult::Stored,
            Err(EngineError::Store(StoreError::NotOpen(_))) => ForwardResult::Moved,
            Err(_) => ForwardResult::NotStored,
        }
    }
}
