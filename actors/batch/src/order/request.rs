//! The requests that give an order: for a whole campaign, for a retry, or to add an audience.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::batch::order::{Kept, Order, Source, Start, StoredList};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::{self, Problem};
use zajil_storage::RowWrite;
use zajil_tasks::boxed;

use super::steps::OrderStep;
use crate::command::JOB_TIMEOUT;
use crate::job::BatchJob;
use crate::provenance::PROVENANCE;
use crate::{
    BatchError, BatchRecord, BatchUpdate, BatchView, Batches, NewBatch, Provenance, RetryPlan,
    UploadReport,
};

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

#[derive(Debug)]
pub enum Recipients {
    Audience(Audience),
    List(StoredList),
    /// Those of the draft that the request replaces.
    Same,
}

/// A batch and its order, neither of which is stored yet.
#[derive(Debug)]
pub struct PlannedBatch {
    pub record: BatchRecord,
    pub order: Order,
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
        let mut record = self.new_record(account, id, request.batch).await?;
        let starts = request.starts_now || record.start_at.is_some();
        // A draft that was cancelled meanwhile has no place to give up.
        let edited = request.replaces.as_ref();
        let old = match edited.filter(|old| !old.was_given_up()) {
            Some(old) => Some(self.replaceable(old).await?),
            None => None,
        };
        let source = match (request.recipients, edited) {
            (Recipients::Audience(audience), _) => Source::Audience(None, audience),
            (Recipients::List(list), _) => Source::List(Box::new(list)),
            (Recipients::Same, Some(draft)) => same_people(draft, &mut record),
            (Recipients::Same, None) => {
                return Err(problem::required().in_field("replaces").into());
            }
        };
        record.audience.add(&source.audience());
        let has_list = matches!(source, Source::List(_));
        let order = Order {
            source,
            seals: true,
            start: if starts {
                Start::Wanted
            } else {
                Start::Separate
            },
            replaces: old
                .as_ref()
                .map(|old| record.prepare_to_replace(old, has_list)),
        };
        Ok(PlannedBatch { record, order })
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
        let checked = planned.record.check_columns(&block);
        checked.map_err(|error| super::rows::explained(error, rows.missing_columns()))?;
        Ok(rows.dropped_languages().collect())
    }

    /// Stores a batch together with its order and the rows in `along`.
    ///
    /// # Errors
    /// `Outdated` if a condition in `along` does not hold.
    #[boxed]
    pub async fn create_planned(
        &self,
        PlannedBatch { mut record, order }: PlannedBatch,
        provenance: &Provenance,
        mut along: Vec<RowWrite>,
    ) -> Result<(), BatchError> {
        let audience = order.source.audience();
        record.inherited = Box::pin(self.inheritance(&record, &audience)).await?;
        record.copying = Some(audience);
        record.order = Some(Box::new(order));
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
        let begun = record.copying.clone();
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
            after: record.life.commands,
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
        /// [`RunBatchCommand::after`](crate::command::RunBatchCommand::after).
        after: u64,
    }

    #[number(350)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let open = batches.find(self.account, self.id).await?;
        if open.shared.record().order.is_none() && open.shared.upload.try_lock().is_err() {
            return Err(open.shared.row_gap());
        }
        // The caller waits for the next attempt, not for one that has failed before.
        open.shared.order.lock().error = None;
        let step = OrderStep::Place(Box::new(self.order), self.after);
        let job = |reply| BatchJob::Order(step.clone(), reply);
        batches
            .run_job((self.account, self.id), self.after, job)
            .await
    }
);

/// Nobody who has joined a group since is added. The rows of earlier batches are always read again.
fn same_people(draft: &BatchRecord, record: &mut BatchRecord) -> Source {
    if draft.was_given_up() {
        let audience = Audience {
            batches: vec![EarlierRows::of(draft.id, RowOutcome::All)],
            ..Audience::default()
        };
        return Source::Audience(None, audience);
    }
    record.audience.clone_from(&draft.audience);
    record.deleted_groups.of_audience = draft.deleted_groups.of_audience;
    let kept = Kept {
        batch: draft.id,
        with_groups: true,
    };
    Source::Audience(Some(kept), draft.audience.only_batches())
}
