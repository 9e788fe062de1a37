//! Carries out the [order](zajil_model::batch::order) of a batch: copies its rows, lets it take the
//! place of a draft, seals it and starts it.
//!
//! | step | file |
//! |---|---|
//! | A request stores the order, with a new batch or in an existing one. | [`request`] |
//! | The actor runs a task until the order is done, also after a crash or a takeover. | [`task`] |
//! | The task reads the rows, and stores them with a bookmark. | [`rows`], [`list`], [`copy`] |
//! | One change of the batch ends the order, and starts the batch. | [`steps`] |
//! | A request may wait for the result. | [`wait`] |

use std::fmt;

use futures_util::TryStreamExt as _;
use zajil_actors_records::media::MediaLibrary;
use zajil_model::batch::order::{Order, StoredList};
use zajil_model::id::AccountId;
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::{BatchError, BatchRecord};

mod copy;
pub(super) mod list;
pub mod request;
pub(super) mod rows;
pub(super) mod steps;
pub(super) mod task;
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

impl BatchRecord {
    /// Returns the order that has yet to be carried out.
    pub fn open_order(&self) -> Option<&Order> {
        self.order
            .as_deref()
            .filter(|_| !self.life.state.is_ended())
    }

    /// Whether rows are missing, so that the batch can be neither started nor sealed.
    pub fn is_incomplete(&self) -> bool {
        self.open_order().is_some() || self.has_partial_copy()
    }

    /// Returns why the batch will not get all the rows of its copy.
    pub fn why_copy_ended(&self) -> Option<Problem> {
        let is_cancelled = self.order.is_some() && self.life.state.is_ended();
        let failure = self.copy_failure.clone();
        failure
            .filter(|_| self.copying.is_some())
            .or_else(|| (is_cancelled && self.retry_of.is_none()).then(problem::copy_cancelled))
    }

    /// Refuses rows from a client if the order of the batch brings all its rows.
    pub fn check_takes_uploads(&self) -> Result<(), BatchError> {
        match self.open_order() {
            Some(order) if !order.is_addition() => Err(BatchError::TakesNoRows),
            _ => Ok(()),
        }
    }

    pub(super) const fn has_partial_copy(&self) -> bool {
        self.life.takes_rows() && (self.copying.is_some() || self.retry_of.is_some())
    }

    pub(super) fn check_complete(&self) -> Result<(), BatchError> {
        if self.is_incomplete() {
            Err(self.why_incomplete().into())
        } else {
            Ok(())
        }
    }

    /// Whether a copy or an edit has begun without an order, as those of version 0.6 do.
    pub(super) fn lacks_order(&self) -> bool {
        let is_unfinished = self.has_partial_copy() || self.replaces().is_some();
        let is_explained = self.order.is_some() || self.copy_failure.is_some();
        is_unfinished && !is_explained && !self.life.state.is_ended()
    }

    pub(super) fn why_incomplete(&self) -> Problem {
        match &self.copy_failure {
            Some(failure) => problem::copy_stopped(failure),
            None => problem::copy_unfinished(self.id),
        }
    }
}
