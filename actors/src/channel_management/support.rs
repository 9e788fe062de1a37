//! Checks that all nodes support a channel, before an instance of this channel is created.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::barrier::Confirmations;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_transport::SecretsError;

use crate::channel_management::ChannelManagement;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct SupportsChannel {
    pub kind: TransportKind,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Support {
    pub has_channel: bool,
    /// Id of the node's key for secrets.
    pub key: Option<String>,
}

impl OwnerRequest for SupportsChannel {
    const METHOD: Method = Method(112);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Support;
    type Owner = ChannelManagement;

    async fn execute(self, management: &ChannelManagement) -> Self::Response {
        let channels = &management.channels;
        Support {
            has_channel: channels.get(self.kind).is_some(),
            key: channels.key_id().map(|id| id.to_string()),
        }
    }
}

impl ChannelManagement {
    /// Checks that every live node has a channel, and the same key for secrets. Any node may become
    /// the owner of the instance. A node that cannot read the row of the instance would also fail
    /// all requests that list the instances of the account.
    ///
    /// # Errors
    /// The reason, as a sentence for users.
    pub async fn supported_everywhere(
        &self,
        kind: TransportKind,
        settings: &TransportSettings,
    ) -> Result<(), String> {
        let Some(factory) = self.channels.get(kind) else {
            return Err(format!("This node has no channel {kind}."));
        };
        let is_device = factory.capabilities(settings).is_device;
        let has_secrets = is_device || factory.fields().iter().any(|field| field.secret);
        let own_key = self.channels.key_id().map(|id| id.to_string());
        if has_secrets && own_key.is_none() {
            return Err(SecretsError::NoKey.to_string());
        }
        if (kind == TransportKind::SIMULATOR && !is_device) || self.node.ownership.is_alone() {
            return Ok(());
        }
        let rows = self
            .node
            .lease_rows()
            .await
            .map_err(|error| error.to_string())?;
        let me = self.node.ownership.node();
        for (node, _) in Confirmations::required(&rows)
            .missing()
            .filter(|(node, _)| *node != me)
        {
            let request = SupportsChannel { kind };
            let support = self
                .node
                .shard_router
                .call_node(node, &request, READ_TIMEOUT)
                .await;
            match support {
                Ok(Support {
                    has_channel: true,
                    key,
                }) if !has_secrets || key == own_key => {}
                Ok(Support {
                    has_channel: true, ..
                }) => {
                    return Err(format!(
                        "Node {} has another key for secrets: give all nodes the same key file.",
                        node.0
                    ));
                }
                Ok(_) | Err(_) => {
                    return Err(format!(
                        "Node {} does not support the channel {kind} yet: upgrade all nodes first.",
                        node.0
                    ));
                }
            }
        }
        Ok(())
    }
}
