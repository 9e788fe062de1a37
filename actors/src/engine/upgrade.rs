//! Changes that have to wait until every live node can read them.

use std::sync::Arc;

use zajil_model::id::AccountId;
use zajil_storage::StoredFormat;

use super::Engine;
use crate::directory::{ApiKey, DirectoryError, KeySecret, NewKey, Permission};
use crate::runtime::EngineError;

impl Engine {
    /// Begins to write the newest format that every live node can read. Returns `false` if that is
    /// not yet the newest of this build.
    ///
    /// # Errors
    /// The store failed. The call can be repeated.
    pub async fn allow_newest_format(&self) -> Result<bool, EngineError> {
        let readable = self.0.node.readable_format().await?;
        if readable >= StoredFormat::V2 && !self.ownership().is_alone() {
            self.0.idempotency.let_owners_decide().await?;
        }
        self.0.node.allow_format(readable).await?;
        Ok(readable == StoredFormat::NEWEST)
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
        if is_new && !self.0.node.all_have_webhooks().await {
            let message = "The permission manage_webhooks needs this version on all nodes.";
            return Err(DirectoryError::Field {
                field: "permissions",
                message: message.to_owned(),
            });
        }
        self.directory().create_key(account, new).await
    }
}
