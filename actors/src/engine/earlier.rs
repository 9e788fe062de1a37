//! Converts what earlier versions stored: the opt-outs and inbound messages of 0.1 and 0.2, the
//! retries, follow-ups and a default of accounts up to 0.4, and the recent replies of 0.5.

use zajil_model::id::Shard;
use zajil_storage::{DiskPressure, StoreError};
use zajil_tasks::boxed;

use super::Engine;
use crate::directory::{Account, DirectoryError};
use crate::inbound::{self, without_taps};
use crate::runtime::duties::DutyError;

mod ambiguous_words;
pub(super) mod marks;

/// The owner of this shard lets all accounts recount, one after the other, which spares the database.
const RECOUNTER: Shard = Shard::of(0);

impl Engine {
    /// Gives contacts their one writer when the cluster is upgraded, and corrects what earlier
    /// versions have counted. Call this again until it returns `true`.
    #[boxed]
    pub async fn recount_contacts(&self) -> Result<bool, DutyError> {
        if self.contacts().are_all_recounted().await? {
            return Ok(true);
        }
        if !self.ownership().owns(RECOUNTER) {
            return Ok(false);
        }
        let accounts = self.directory().accounts().await?.into_iter();
        let kept = accounts.filter(|account| account.deleted_at.is_none());
        let ids = Vec::from_iter(kept.map(|account| account.id));
        Ok(self.contacts().recount(&ids).await?)
    }

    /// Converts the opt-outs and indexes the inbound messages that earlier versions stored. Call
    /// this again until it returns `true`. Each node does the accounts whose shard it owns.
    ///
    /// # Errors
    /// The store failed for an account. The others are done all the same.
    #[boxed]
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
        let has_attempts = Box::pin(self.convert_attempts()).await?;
        let has_replies = Box::pin(self.index_replies()).await?;
        Ok(result? && has_attempts && has_replies)
    }

    async fn index_replies(&self) -> Result<bool, DirectoryError> {
        if without_taps::is_complete(self.rows()).await? {
            return Ok(true);
        }
        if self.rows().disk_pressure() > DiskPressure::None {
            return Ok(false);
        }
        let accounts = self.directory().accounts().await?;
        let ids = Vec::from_iter(accounts.iter().map(|account| account.id));
        without_taps::earlier::complete(self.rows(), &ids).await?;
        Ok(true)
    }

    /// Any node may convert all accounts, because the conversion can be repeated.
    async fn convert_attempts(&self) -> Result<bool, DirectoryError> {
        let batches = self.batches();
        if !batches.attempts().has_converted_attempts().await?
            && self.rows().disk_pressure() == DiskPressure::None
        {
            let converted = batches.attempts().convert_attempts().await;
            converted
                .map_err(|error| StoreError::io("convert the attempts of campaigns", error))?;
        }
        Ok(batches.attempts().has_converted_attempts().await?)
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
