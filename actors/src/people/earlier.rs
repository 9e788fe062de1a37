//! Makes what versions 0.1 and 0.2 stored about people findable by person.

use zajil_model::id::AccountId;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::People;
use crate::directory::{Account, DirectoryError};
use crate::inbound;

impl People {
    /// Converts the data of an account now, if the conversion in the background has not done so.
    #[boxed]
    pub async fn ensure_indexed(&self, account: AccountId) -> Result<(), DirectoryError> {
        if let Some(account) = self.directory.account(account).await? {
            self.convert_earlier(&account).await?;
        }
        Ok(())
    }

    /// Converts the opt-outs and indexes the inbound messages of an account, unless that is done.
    pub(crate) async fn convert_earlier(&self, account: &Account) -> Result<(), StoreError> {
        let store = &*self.node.store;
        // The mark of the messages is written last, so it stands for both steps.
        if inbound::is_indexed(store, account.id).await? {
            return Ok(());
        }
        self.opt_outs.convert_earlier(account.id).await?;
        inbound::index_earlier(store, account, self.node.clock.now().day()).await
    }
}
