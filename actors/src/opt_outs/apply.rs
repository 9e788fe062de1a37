//! Applies a changed opt-out on every node that may send.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::address::Address;
use zajil_model::barrier::{BarrierStatus, Confirmations};
use zajil_model::id::AccountId;

use crate::opt_outs::OptOuts;
use crate::runtime::shard_router::{CONFIRM_TIMEOUT, OwnerRequest, RetryPolicy};
use crate::runtime::{Barrier, EngineError};

/// Applies an opt-out or opt-in that is already durable.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ApplySuppression {
    pub account: AccountId,
    #[serde(rename = "phone")]
    pub recipient: Address,
}

impl OwnerRequest for ApplySuppression {
    const METHOD: Method = Method(110);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// Instances that have not confirmed the change yet.
    type Response = Vec<String>;
    type Owner = OptOuts;

    async fn execute(self, opt_outs: &OptOuts) -> Self::Response {
        let Self { account, recipient } = self;
        let list = &opt_outs.list;
        if let Err(error) = list.on_suppression_changed(account, &recipient).await {
            tracing::error!(%account, %error, "cannot apply an opt-out on this node");
            return vec![format!("node {}", opt_outs.node.ownership.node().0)];
        }
        opt_outs.senders.confirm(account).await
    }
}

impl OptOuts {
    /// Notifies every node that may send of a changed opt-out. Each node confirms that it has
    /// submitted or dropped all messages that it had checked before the change.
    pub(super) async fn apply_suppression(
        &self,
        account: AccountId,
        recipient: Address,
    ) -> Result<Barrier, EngineError> {
        let request = ApplySuppression { account, recipient };
        let me = self.node.ownership.node();
        let mut confirmations = Confirmations::required(&self.node.lease_rows().await?);
        let required: Vec<_> = confirmations.missing().collect();
        let request = &request;
        let others = required.into_iter().map(|(node, incarnation)| async move {
            if node == me {
                // The missing instances of this node are added by name below.
                return (node, incarnation, Some(Vec::new()));
            }
            let reply = self
                .node
                .shard_router
                .call_node(node, request, CONFIRM_TIMEOUT)
                .await;
            (node, incarnation, reply.ok())
        });
        let others = futures_util::future::join_all(others);
        let (mut missing, reply) = tokio::join!(request.clone().execute(self), others);
        for (node, incarnation, reply) in reply {
            if let Some(instances) = reply {
                confirmations.confirmed(node, incarnation);
                missing.extend(instances);
            }
        }
        if confirmations.status() != BarrierStatus::Confirmed {
            // A node whose incarnation has ended by now need not confirm.
            let rows = self.node.lease_rows().await.unwrap_or_default();
            rows.iter()
                .for_each(|(node, row)| confirmations.observe(*node, row));
        }
        let silent = confirmations
            .missing()
            .map(|(node, _)| format!("node {}", node.0));
        missing.extend(silent);
        Ok(Barrier { missing })
    }
}
