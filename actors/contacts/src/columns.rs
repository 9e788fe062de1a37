//! The stored [names](ColumnNames) of an account's columns, and the search for unused ones.

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::contacts::Change;
use zajil_model::contacts::column::consent::{AskedColumns, StoredConsent};
use zajil_model::contacts::column::{ColumnNames, Columns};
use zajil_model::id::AccountId;
use zajil_storage::{DiskPressure, StoreError};
use zajil_tasks::boxed;

use crate::rows::{NAMES, partitions};
use crate::writer::{Job, Step};
use crate::{ContactError, Contacts};

/// Contacts that a reader of the names searches for holders. A page of the console may be waiting.
pub const READER_SEARCH_ROWS: u64 = 8_000;

/// Contacts that the writer searches in one turn, while other changes wait.
const STEP_ROWS: u64 = READER_SEARCH_ROWS;

/// The steps of a search that read no full page: its last page and its end.
const FURTHER_STEPS: u64 = 2;

impl Contacts {
    /// Returns the names of the account's columns in the order of their first use, without `name`
    /// and `label`. A large account may list an unused name until its search has ended.
    #[boxed]
    pub async fn columns(&self, account: AccountId) -> Result<Vec<String>, StoreError> {
        Ok(self.column_names(account).await?.into_names())
    }

    /// Like [`Self::columns`], with what else the account knows about its columns. A reader cannot
    /// wait for the writer, so it searches a little by itself, and stores nothing of that.
    #[boxed]
    pub async fn column_names(&self, account: AccountId) -> Result<ColumnNames, StoreError> {
        let mut names = self.stored_names(account).await?;
        self.check_holders(account, &mut names).await?;
        if names.lacks_holders() {
            self.search_contacts(account, &mut names, READER_SEARCH_ROWS)
                .await?;
            self.forget_in_background(account);
        }
        Ok(names)
    }

    #[boxed]
    pub async fn asked_columns(&self, account: AccountId) -> Result<AskedColumns, StoreError> {
        Ok(self.stored_names(account).await?.asked)
    }

    /// Prepares to judge many contacts of an account.
    #[boxed]
    pub async fn stored_consent(&self, account: AccountId) -> Result<StoredConsent, StoreError> {
        Ok(StoredConsent::of_account(
            &self.column_names(account).await?,
        ))
    }

    #[boxed]
    pub async fn note_asked_columns(
        &self,
        account: AccountId,
        asked: AskedColumns,
    ) -> Result<(), ContactError> {
        if !asked.is_empty() {
            self.change(account, Change::NoteAsked(asked)).await?;
        }
        Ok(())
    }

    /// Removes the names that no contact has. An interrupted call is continued by the next one.
    #[boxed]
    pub async fn forget_unused_columns(&self, account: AccountId) -> Result<(), EngineError> {
        // Changes can restart the search, so it is limited to one pass.
        self.search_holders(account, self.count(account).await?)
            .await
    }

    /// Lets the writer continue its search for unused names through about `contacts` contacts.
    #[boxed]
    pub async fn search_holders(
        &self,
        account: AccountId,
        contacts: u64,
    ) -> Result<(), EngineError> {
        for _ in 0..contacts / STEP_ROWS + FURTHER_STEPS {
            if !self.submit(account, Job::SearchHolders).await?.has_more {
                break;
            }
        }
        Ok(())
    }

    /// Frees unused names if these rows have more new ones than the account has room for.
    pub(crate) async fn make_room(
        &self,
        account: AccountId,
        rows: &[&Columns],
    ) -> Result<(), EngineError> {
        if rows.iter().any(|row| !row.is_empty())
            && self.stored_names(account).await?.admit(rows).lacks_room
        {
            self.forget_unused_columns(account).await?;
        }
        Ok(())
    }

    /// Works out one turn of the search, on the writer.
    pub(crate) async fn search_step(&self, account: AccountId) -> Result<Step, StoreError> {
        let mut names = self.stored_names(account).await?;
        self.check_holders(account, &mut names).await?;
        if !names.lacks_holders() || self.store().disk_pressure() > DiskPressure::None {
            return Ok(Step::default());
        }
        self.search_contacts(account, &mut names, STEP_ROWS).await?;
        Ok(Step {
            has_more: names.lacks_holders(),
            writes: vec![NAMES.row(account, ()).put(&names)],
            ..Step::default()
        })
    }

    /// Needs one request, but may still name a column that no contact has any more.
    pub async fn stored_names(&self, account: AccountId) -> Result<ColumnNames, StoreError> {
        let names = NAMES.row(account, ()).get(self.store()).await?;
        Ok(names.unwrap_or_default())
    }

    async fn check_holders(
        &self,
        account: AccountId,
        names: &mut ColumnNames,
    ) -> Result<(), StoreError> {
        let ids = Vec::from_iter(names.holders());
        let holders = self.by_id(account, &ids).await?.into_iter().flatten();
        names.check_holders(&holders.map(|holder| (holder.id, holder.columns)).collect());
        Ok(())
    }

    /// Reads up to `limit` contacts to replace the holders that are lost.
    async fn search_contacts(
        &self,
        account: AccountId,
        names: &mut ColumnNames,
        limit: u64,
    ) -> Result<(), StoreError> {
        let all = partitions::all(self.store(), account, names.searched_to(), limit as usize);
        let (mut all, mut read) = (all.await?, 0);
        while names.lacks_holders() && read < limit {
            let page = all.take(SCAN_ROWS).await?;
            read += page.len() as u64;
            let page = page.iter().map(|(id, contact)| (*id, &contact.columns));
            names.search(&Vec::from_iter(page));
        }
        Ok(())
    }

    /// Spares later readers the search. After an error, the next reader starts it again.
    fn forget_in_background(&self, account: AccountId) {
        if !self.0.forgetting.lock().insert(account) {
            return;
        }
        let contacts = self.clone();
        self.0.node.duties.spawn(async move {
            if let Err(error) = contacts.forget_unused_columns(account).await {
                tracing::debug!(%account, %error, "cannot forget unused columns yet");
            }
            contacts.0.forgetting.lock().remove(&account);
        });
    }
}
