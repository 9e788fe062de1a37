//! Converts what earlier versions stored: the opt-outs and inbound messages of 0.1 and 0.2, and a
//! default that accounts had up to 0.4.

use zajil_storage::{DiskPressure, StoreError};

use super::Engine;
use crate::directory::{Account, DirectoryError};
use crate::inbound;

mod ambiguous_words;

impl Engine {
    /// Converts the opt-outs and indexes the inbound messages that earlier versions stored. Call
    /// this again until it returns `true`. Each node does the accounts whose shard it owns.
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
            if let Err(error) = Box::pin(self.settle_ambiguous_scope(&account)).await {
                result = Err(error);
            }
        }
        result
    }

    async fn convert_account(&self, account: &Account) -> Result<bool, StoreError> {
        if !self.ownership().owns(account.id.shard())
            || self.rows().disk_pressure() > DiskPressure::None
        {
            return inbound::is_indexed(self.rows(), account.id).await;
        }
        self.people().convert_earlier(account).await?;
        Ok(true)
    }
}
