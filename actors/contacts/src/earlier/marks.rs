//! Enters the marks that versions up to 0.8 have kept only in contacts.
//!
//! The writer enters the marks of each contact that changes or is deleted meanwhile.

use zajil_actors_limits::opt_outs::marks::AWAITED_MARKS;
use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::contacts::Action;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use crate::rows::partitions;
use crate::{ContactError, Contacts};

/// Lets the marketing of an account wait, unless it has no contacts.
#[boxed]
pub async fn begin_wait(store: &dyn RowStore, account: AccountId) -> Result<(), StoreError> {
    let first = async { partitions::all(store, account, None, 1).await?.next().await };
    match first.await {
        Ok(None) => Ok(()),
        Ok(Some(_)) | Err(StoreError::Corrupt { .. }) => {
            AWAITED_MARKS.row(account, ()).set(store, &0).await
        }
        Err(error) => Err(error),
    }
}

impl Contacts {
    /// Continues where the last call has ended, and then ends the wait. `on_page` gets the number of
    /// contacts that it has read.
    #[boxed]
    pub async fn enter_earlier_marks(
        &self,
        account: AccountId,
        on_page: &(dyn Fn(usize) + Sync),
    ) -> Result<(), ContactError> {
        let (store, row) = (self.store(), AWAITED_MARKS.row(account, ()));
        let progress @ Some(_) = row.get_bytes(store).await? else {
            return Ok(());
        };
        let last = row.decode(&progress).ok().flatten().filter(|id| *id != 0);
        let last = last.and_then(ContactId::new);
        let mut all = partitions::all(store, account, last, SCAN_ROWS).await?;
        let (mut marked, mut read) = (Vec::new(), 0_usize);
        while let Some((id, stored)) = all.next_row().await? {
            match stored.value() {
                Ok(contact) if contact.lasting_marks().is_empty() => {}
                Ok(_) => marked.push(id),
                Err(error) => tracing::error!(%account, %id, %error, "a contact is damaged"),
            }
            read += 1;
            if read.is_multiple_of(SCAN_ROWS) {
                let marked = std::mem::take(&mut marked);
                self.change_each(account, Action::EnterMarks, marked)
                    .await?;
                row.set(store, &id.get()).await?;
                on_page(read);
            }
        }
        self.change_each(account, Action::EnterMarks, marked)
            .await?;
        store.write(vec![row.delete()]).await?;
        Ok(self.0.opt_outs.follow_migration().await?)
    }
}
