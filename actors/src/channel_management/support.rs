//! Checks that all nodes support a channel, before an instance of this channel is created.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::barrier::Confirmations;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::lease::NodeId;
use zajil_transport::SecretsError;

use crate::channel_management::ChannelManagement;
use crate::runtime::shard_router::{OwnerError, OwnerRequest, READ_TIMEOUT, RetryPolicy};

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
            let own_key = own_key.as_deref().filter(|_| has_secrets);
            check_response(node, kind, own_key, support)?;
        }
        Ok(())
    }
}

/// `own_key` is the key for secrets that the node must have, if the channel needs one.
fn check_response(
    NodeId(node): NodeId,
    kind: TransportKind,
    own_key: Option<&str>,
    response: Result<Support, OwnerError>,
) -> Result<(), String> {
    let Ok(support) = response else {
        return Err(format!(
            "Node {node} does not respond, so it is unknown whether it has the channel {kind}: \
             check `zajil cluster status`, and try again."
        ));
    };
    if !support.has_channel {
        return Err(format!(
            "Node {node} does not support the channel {kind}: run the full program on all nodes."
        ));
    }
    if own_key.is_some() && support.key.as_deref() != own_key {
        return Err(format!(
            "Node {node} has another key for secrets: give all nodes the same key file."
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(response: Result<Support, OwnerError>) -> Result<(), String> {
        check_response(NodeId(2), TransportKind::SIMULATOR, Some("a"), response)
    }

    #[test]
    fn silent_node_is_not_said_to_lack_the_channel() {
        for error in [OwnerError::Unreachable, OwnerError::Unknown] {
            let reason = check(Err(error)).unwrap_err();
            assert!(reason.starts_with("Node 2 does not respond"), "{reason}");
        }
    }

    #[test]
    fn node_needs_the_channel_and_the_same_key() {
        let with = |has_channel, key: &str| {
            let key = Some(key.to_owned());
            check(Ok(Support { has_channel, key }))
        };

        assert_eq!(with(true, "a"), Ok(()));
        assert!(with(false, "a").unwrap_err().contains("does not support"));
        assert!(with(true, "b").unwrap_err().contains("another key"));
    }
}
