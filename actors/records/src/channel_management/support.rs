//! Checks that all nodes support a channel, before an instance of this channel is created.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::shard_router::{OwnerError, READ_TIMEOUT, owner_request};
use zajil_model::cluster::barrier::Confirmations;
use zajil_model::cluster::lease::NodeId;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;
use zajil_transport::SecretsError;

use crate::channel_management::ChannelManagement;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Support {
    pub has_channel: bool,
    /// Id of the node's key for secrets.
    pub key: Option<String>,
}

owner_request!(
    /// Asks a node whether it has a channel, and which key for secrets it uses.
    pub struct SupportsChannel {
        pub kind: TransportKind,
    }

    #[number(112)]
    #[retry(Always)]
    async fn execute(self, management: &ChannelManagement) -> Support {
        let channels = &management.channels;
        Support {
            has_channel: channels.get(self.kind).is_some(),
            key: channels.key_id().map(|id| id.to_string()),
        }
    }
);

impl ChannelManagement {
    /// Checks that every live node has a channel, and the same key for secrets. Any node may become
    /// the owner of the instance. A node that cannot read the row of the instance would also fail
    /// all requests that list the instances of the account.
    ///
    /// # Errors
    /// A node lacks the channel or the key, or does not respond.
    #[boxed]
    pub async fn supported_everywhere(
        &self,
        kind: TransportKind,
        settings: &TransportSettings,
    ) -> Result<(), Problem> {
        let Some(factory) = self.channels.get(kind) else {
            return Err(problem::channel_not_here(kind));
        };
        let is_device = factory.capabilities(settings).is_device;
        let has_secrets = is_device || factory.fields().iter().any(|field| field.secret);
        let own_key = self.channels.key_id().map(|id| id.to_string());
        if has_secrets && own_key.is_none() {
            return Err(problem::secrets_without_key(SecretsError::NoKey));
        }
        if (kind == TransportKind::SIMULATOR && !is_device) || self.node.ownership.is_alone() {
            return Ok(());
        }
        let rows = self
            .node
            .lease_rows()
            .await
            .map_err(problem::nodes_unknown)?;
        // Like a dead node, a node that has stepped aside cannot be asked, and gets no requests.
        let ownership = &self.node.ownership;
        for (node, _) in Confirmations::required(&rows)
            .missing()
            .filter(|(node, _)| *node != ownership.node() && !ownership.has_stepped_aside(*node))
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
) -> Result<(), Problem> {
    let Ok(support) = response else {
        return Err(problem::node_silent(node, kind));
    };
    if !support.has_channel {
        return Err(problem::node_lacks_channel(node, kind));
    }
    if own_key.is_some() && support.key.as_deref() != own_key {
        return Err(problem::node_has_other_key(node));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use zajil_model::problem::code;

    use super::*;

    fn check(response: Result<Support, OwnerError>) -> Result<(), Problem> {
        check_response(NodeId(2), TransportKind::SIMULATOR, Some("a"), response)
    }

    #[test]
    fn silent_node_is_not_said_to_lack_the_channel() {
        for error in [OwnerError::Unreachable, OwnerError::Unknown] {
            let reason = check(Err(error)).unwrap_err();
            assert!(reason.code() == code::NODE_SILENT, "{reason}");
        }
    }

    #[test]
    fn node_needs_the_channel_and_the_same_key() {
        let with = |has_channel, key: &str| {
            let key = Some(key.to_owned());
            check(Ok(Support { has_channel, key }))
        };

        assert_eq!(with(true, "a"), Ok(()));
        assert!(with(false, "a").unwrap_err().code() == code::CHANNEL_MISSING);
        assert!(with(true, "b").unwrap_err().code() == code::SECRETS_UNUSABLE);
    }
}
