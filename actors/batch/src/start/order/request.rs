//! The requests that give an order: for a whole campaign, for a retry, or to add an audience.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::machine::{Edited, Event, OrderStep, PlannedBatch, Recipients};
use zajil_model::batch::order::{Order, Source};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::Problem;
use zajil_storage::RowWrite;
use zajil_tasks::boxed;

use crate::Batches;
use crate::commands::command::JOB_TIMEOUT;
use crate::definition::provenance::{PROVENANCE, Provenance};
use crate::retry::RetryPlan;
use crate::rows::conversion::check_columns;
use crate::types::{BatchError, BatchUpdate, BatchView, NewBatch};
use crate::upload::UploadReport;

/// Describes a whole campaign.
#[derive(Debug)]
pub struct CampaignRequest {
    pub batch: NewBatch,
    pub recipients: Recipients,
    /// The draft that was edited into this one.
    pub replaces: Option<BatchRecord>,
    /// Whether a batch without a start time starts as soon as it has its rows.
    pub starts_now: bool,
}

impl Batches {
    /// Checks a request, and stores nothing. Without an `id`, the batch gets a new one.
    #[boxed]
    pub async fn plan(
        &self,
        account: AccountId,
        id: Option<BatchId>,
        request: CampaignRequest,
    ) -> Result<PlannedBatch, BatchError> {
        let record = self.new_record(account, id, request.batch).await?;
        // A draft that was cancelled meanwhile has no place to give up.
        let edited = request.replaces.as_ref();
        let old = match edited.filter(|old| !old.was_given_up()) {
            Some(old) => Some(self.replaceable(old).await?),
            None => None,
        };
        let edited = match &old {
            Some(view) => Some(Edited::Draft(&view.record, view.progress)),
            None => edited.map(Edited::GivenUp),
        };
        Ok(PlannedBatch::new(
            record,
            request.recipients,
            edited,
            request.starts_now,
        )?)
    }

    /// Finds the mistakes that the first rows of an audience show, such as a placeholder without a
    /// column. Returns the warnings that are known before the copy.
    #[boxed]
    pub async fn try_first_rows(&self, planned: &PlannedBatch) -> Result<Vec<Problem>, BatchError> {
        let Source::Audience(kept, audience) = &planned.order.source else {
            return Ok(Vec::new());
        };
        let mut rows = self.audience_rows(&planned.record, *kept, audience).await?;
        let block = rows.first_block().await?.unwrap_or_default();
        let checked = check_columns(&planned.record, &block);
        checked.map_err(|error| super::rows::explained(error, rows.missing_columns()))?;
        Ok(rows.dropped_settings)
    }

    /// Stores a batch together with its order and the rows in `along`.
    ///
    /// # Errors
    /// `Outdated` if a condition in `along` does not hold.
    #[boxed]
    pub async fn create_planned(
        &self,
        mut planned: PlannedBatch,
        provenance: &Provenance,
        mut along: Vec<RowWrite>,
    ) -> Result<(), BatchError> {
        let audience = planned.order.source.audience();
        planned.record.inherited = Box::pin(self.inheritance(&planned.record, &audience)).await?;
        let record = planned.into_record();
        along.push(PROVENANCE.row(record.id, ()).put(provenance));
        self.store_new(&record, along).await
    }

    /// Copies an audience into a batch, and returns when that is done. If the same audience is
    /// being copied already, waits for that copy.
    #[boxed]
    pub async fn add_audience(
        &self,
        record: &BatchRecord,
        audience: Audience,
    ) -> Result<UploadReport, BatchError> {
        // A copy goes on as it has begun.
        let begun = record.copying().cloned();
        let audience = begun
            .filter(|begun| begun.has_sources_of(&audience))
            .unwrap_or(audience);
        self.order_and_wait(record, Order::addition(audience)).await
    }

    /// Creates the retry of a plan, and returns it when it has its rows.
    #[boxed]
    pub async fn retry(&self, plan: &RetryPlan) -> Result<BatchView, BatchError> {
        let retry = self.begin_retry(plan).await?;
        self.order_and_wait(&retry, Order::retry()).await?;
        self.get(retry.account, retry.id).await
    }

    async fn order_and_wait(
        &self,
        record: &BatchRecord,
        order: Order,
    ) -> Result<UploadReport, BatchError> {
        let request = PlaceOrder {
            account: record.account,
            id: record.id,
            order,
            after: record.life().commands,
        };
        Box::pin(self.ask_owner(record.id, request)).await?;
        self.await_order(record.account, record.id).await
    }
}

owner_request!(
    /// Asks the owner of a batch to store an order, unless the batch has it already.
    pub struct PlaceOrder {
        account: AccountId,
        id: BatchId,
        order: Order,
        /// The number of commands that the batch had when the caller read it, as in
        /// [`RunBatchCommand::after`](crate::commands::command::RunBatchCommand::after).
        after: u64,
    }

    #[number(350)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let open = batches.find(self.account, self.id).await?;
        if !open.shared.record().has_order() && open.shared.upload.try_lock().is_err() {
            return Err(open.shared.row_gap());
        }
        // The caller waits for the next attempt, not for one that has failed before.
        open.shared.order.lock().error = None;
        let step = OrderStep::Place(Box::new(self.order), self.after);
        batches
            .submit((self.account, self.id), self.after, Event::Order(step))
            .await
    }
);
