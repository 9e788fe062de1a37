//! Creation of webhook endpoints, and of API keys that may manage them.
//!
//! Nodes of the first release know neither webhook endpoints nor the permission to manage them. So
//! both are refused while such a node is live.

use std::sync::Arc;

use zajil_model::id::AccountId;

use super::Engine;
use crate::directory::{ApiKey, DirectoryError, KeySecret, NewKey, Permission};
use crate::endpoints::{
    EndpointError, EndpointPorts, EndpointRecord, EndpointSecret, Endpoints, NewEndpoint,
};

impl Engine {
    pub fn endpoints(&self) -> &Endpoints {
        &self.0.endpoints
    }

    /// Starts to post events to the webhook endpoints. Later calls change nothing.
    pub fn start_endpoints(&self, ports: EndpointPorts) {
        self.endpoints().start(ports);
    }

    /// Creates a webhook endpoint, which gets all events from now on, and returns its secret.
    ///
    /// # Errors
    /// `Field` if a value is invalid or the URL may not be used, `EarlierRelease` while a node of
    /// the first release is live.
    pub async fn create_endpoint(
        &self,
        account: AccountId,
        new: NewEndpoint,
    ) -> Result<(EndpointRecord, EndpointSecret), EndpointError> {
        if !self.is_upgraded().await {
            return Err(EndpointError::EarlierRelease);
        }
        self.endpoints().create(account, new).await
    }

    /// Creates an API key. Its secret text is only returned here: the store has a hash of it.
    ///
    /// # Errors
    /// `Field` if a field is invalid, or if the key would have a permission that some node cannot
    /// read. On such a node, no request with the key would work.
    pub async fn create_key(
        &self,
        account: AccountId,
        new: NewKey,
    ) -> Result<(Arc<ApiKey>, KeySecret), DirectoryError> {
        let is_new = new.permissions.contains(&Permission::ManageWebhooks);
        if is_new && !self.is_upgraded().await {
            let message = "The permission manage_webhooks needs this version on all nodes.";
            return Err(DirectoryError::Field {
                field: "permissions",
                message: message.to_owned(),
            });
        }
        self.directory().create_key(account, new).await
    }

    /// Whether all live nodes support webhook endpoints. A node supports them if it can read the
    /// newest stored format.
    async fn is_upgraded(&self) -> bool {
        matches!(self.is_newest_format_readable().await, Ok(true))
    }
}
