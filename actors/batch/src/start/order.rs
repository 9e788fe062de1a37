//! Carries out the [order](zajil_model::batch::order) of a batch: copies its rows, lets it take the
//! place of a draft, seals it and starts it.
//!
//! | step | file |
//! |---|---|
//! | A request stores the order, with a new batch or in an existing one. | [`request`] |
//! | The actor runs a task until the order is done, also after a crash or a takeover. | [`task`] |
//! | The task reads the rows, and stores them with a bookmark. | [`rows`], [`list`], [`copy`] |
//! | One change of the batch ends the order, and starts the batch. | [`OrderStep`](zajil_model::batch::machine::OrderStep) |
//! | A request may wait for the result. | [`wait`] |

use std::fmt;

use futures_util::TryStreamExt as _;
use zajil_actors_records::media::MediaLibrary;
use zajil_model::batch::order::StoredList;
use zajil_model::id::AccountId;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

mod copy;
pub(crate) mod list;
pub mod request;
pub(crate) mod rows;
pub(crate) mod task;
pub mod wait;

/// What orders need of their node.
#[boxed]
pub trait OrderPorts: Send + Sync + fmt::Debug {
    /// Returns `None` if the file is no longer stored.
    async fn read_list(
        &self,
        account: AccountId,
        list: &StoredList,
    ) -> Result<Option<Vec<u8>>, StoreError>;

    /// A file that cannot be deleted now expires later.
    async fn delete_list(&self, account: AccountId, list: &StoredList);
}

#[derive(Debug)]
pub struct NodeOrderPorts {
    pub media: MediaLibrary,
}

#[boxed]
impl OrderPorts for NodeOrderPorts {
    async fn read_list(
        &self,
        account: AccountId,
        list: &StoredList,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let Some(mut parts) = self.media.read(account, &list.file).await? else {
            return Ok(None);
        };
        let mut file = Vec::new();
        while let Some(part) = parts.try_next().await.map_err(|_| StoreError::Closed)? {
            file.extend_from_slice(&part);
        }
        Ok(Some(file))
    }

    async fn delete_list(&self, account: AccountId, list: &StoredList) {
        if let Err(error) = Box::pin(self.media.delete(account, list.id)).await {
            tracing::debug!(%error, "cannot delete the list of a campaign");
        }
    }
}
