//! Changes that have to wait until every live node can read them.

use std::sync::Arc;

use zajil_model::id::AccountId;
use zajil_storage::{StoreError, StoredFormat};

use super::Engine;
use crate::directory::{Account, ApiKey, DirectoryError, KeySecret, NewKey, Permission};
use crate::inbound;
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

    /// Whether no live node would ignore what only the newest format has.
    pub fn is_upgraded(&self) -> bool {
        self.0.node.format() == StoredFormat::NEWEST
    }

    /// Converts the opt-outs and indexes the inbound messages that earlier versions stored. Call this
    /// when the newest format is allowed, and again until it returns `true`. Each node does the
    /// accounts whose shard it owns.
    ///
    /// # Errors
    /// The store failed for an account. The others are done all the same.
    pub async fn convert_earlier_data(&self) -> Result<bool, DirectoryError> {
        let mut result = Ok(true);
        for account in self.directory().accounts().await? {
            match self.convert_account(&account).await {
                Ok(true) => {}
                Ok(false) => result = result.and(Ok(false)),
                Err(error) => result = Err(error.into()),
            }
        }
        result
    }

    async fn convert_account(&self, account: &Account) -> Result<bool, StoreError> {
        // The mark of the messages is written last, so it stands for both steps.
        let is_done = inbound::is_indexed(self.rows(), account.id).await?;
        if is_done || !self.ownership().owns(account.id.shard()) {
            return Ok(is_done);
        }
        self.opt_outs().convert_earlier(account.id).await?;
        let (since, today) = ((account.id, account.created_at), self.clock().now().day());
        inbound::index_earlier(self.rows(), since, today).await?;
        Ok(true)
    }

    /// Spreads the further contacts of a large account over many partitions, once every node can
    /// read them there.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn spread_contacts(&self, account: AccountId) -> Result<(), StoreError> {
        if self.0.node.format() < StoredFormat::V3 {
            return Ok(());
        }
        self.directory().spread_contacts(account).await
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
