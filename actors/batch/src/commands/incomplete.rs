//! Marks a batch while the rows of its [order](crate::start::order) are copied into it, so that no node
//! takes it for a whole one.
//!
//! With the mark, the batch also stores the sources of the audience, against which it later
//! [checks](crate::start::check) its rows.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::audience::{Audience, Inherited};
use zajil_model::batch::machine::{CopyMark, Event};
use zajil_model::id::{AccountId, BatchId};
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use crate::Batches;
use crate::definition::notify;
use crate::types::{BatchError, BatchUpdate, BatchView};

impl Batches {
    /// Marks a batch as incomplete before an audience is copied into it.
    ///
    /// # Errors
    /// `NotPossible` if the copy of another audience is incomplete.
    #[boxed]
    pub async fn begin_copy(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<BatchView, BatchError> {
        let mut request = MarkCopy::new(record, audience);
        request.inherited = Box::pin(self.inheritance(record, audience)).await?;
        let view = self.mark_copy(request).await?;
        Box::pin(self.link_to_sources(record, audience)).await?;
        Ok(view)
    }

    /// Removes the mark of a copy that has added no row, and forgets its sources. `record` is the
    /// batch as it was before the copy.
    #[boxed]
    pub(crate) async fn undo_copy(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<BatchView, BatchError> {
        let mut request = MarkCopy::new(record, audience);
        request.former_audience = Some(record.audience.clone());
        request.inherited.clone_from(&record.inherited);
        self.mark_copy(request).await
    }

    async fn mark_copy(&self, request: MarkCopy) -> Result<BatchView, BatchError> {
        Ok(Box::pin(self.ask_owner(request.id, request)).await?.view)
    }
}

owner_request!(
    /// Asks the owner of a batch to set or remove the mark.
    pub struct MarkCopy {
        account: AccountId,
        id: BatchId,
        audience: Audience,
        /// Set to undo the copy and remove the mark: the sources that the batch had before.
        former_audience: Option<Audience>,
        /// What the batch takes over with the audience, or what it had before a copy that is undone.
        inherited: Inherited,
        /// The number of commands that the batch had when the caller read it, as in
        /// [`RunBatchCommand::after`](super::command::RunBatchCommand::after).
        after: u64,
    }

    #[number(230)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let open = batches.find(self.account, self.id).await?;
        notify::after_block(&open.shared).await;
        let mark = CopyMark {
            audience: self.audience,
            former_audience: self.former_audience,
            inherited: self.inherited,
            after: self.after,
        };
        let event = Event::MarkCopy(Box::new(mark));
        batches
            .submit((self.account, self.id), self.after, event)
            .await
    }
);

impl MarkCopy {
    fn new(record: &BatchRecord, audience: &Audience) -> Self {
        Self {
            account: record.account,
            id: record.id,
            audience: audience.clone(),
            former_audience: None,
            inherited: Inherited::default(),
            after: record.life().commands,
        }
    }
}
