//! Lets a request wait for the order of a batch, and tells how its copy went.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use zajil_actors_runtime::retry::wait_until;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use crate::types::{BatchError, BatchView};
use crate::upload::UploadReport;
use crate::{BatchShared, Batches};

/// How long one request to the owner waits. A small campaign has started by then, and the page that
/// follows "Send" still comes within a second.
const PATIENCE: Duration = Duration::from_millis(400);

/// Interval at which the request looks whether the order is done. That reads only memory.
const LOOK_INTERVAL: Duration = Duration::from_millis(2);

/// How long a batch shows the report of its copy: long enough for a client that polls slowly. The
/// report names people, so it is not stored.
const REPORT_LIFETIME: Duration = Duration::from_mins(10);

/// What the task of an order tells the requests about its batch.
#[derive(Debug, Default)]
pub(crate) struct OrderStatus {
    /// Why the last attempt has failed, until the next one begins.
    pub(crate) error: Option<Problem>,
    /// With the time at which the copy began.
    report: Option<(Arc<UploadReport>, Timestamp)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum OrderOutcome {
    Running,
    Done(Arc<UploadReport>),
    /// The order has failed, or its last attempt has.
    Failed(Problem),
}

owner_request!(
    /// Waits a moment for the order of a batch. It also starts the actor that carries it out.
    pub struct AwaitOrder {
        account: AccountId,
        id: BatchId,
    }

    #[number(351)]
    #[retry(Always)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<OrderOutcome, BatchError> {
        let open = batches.find(self.account, self.id).await?;
        let has_news = || !matches!(outcome(&open.shared), OrderOutcome::Running);
        timeout(PATIENCE, wait_until(LOOK_INTERVAL, has_news))
            .await
            .ok();
        Ok(outcome(&open.shared))
    }
);

impl Batches {
    /// Returns when the order of a batch is done.
    ///
    /// # Errors
    /// After an error that can pass, such as one of the store, the copy goes on without the caller.
    #[boxed]
    pub async fn await_order(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<UploadReport, BatchError> {
        loop {
            match self.ask_about_order(account, id).await? {
                OrderOutcome::Running => {}
                OrderOutcome::Done(report) => return Ok(Arc::unwrap_or_clone(report)),
                OrderOutcome::Failed(why) => return Err(why.into()),
            }
        }
    }

    /// Waits a moment for the order of a new batch, and then returns the batch as it is.
    #[boxed]
    pub async fn view_after_order(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<BatchView, BatchError> {
        self.ask_about_order(account, id).await?;
        self.get(account, id).await
    }

    /// Returns the report of a copy that has just given a batch all its rows.
    pub(crate) async fn recent_report(
        &self,
        shared: &BatchShared,
    ) -> Result<Option<Arc<UploadReport>>, StoreError> {
        let (ports, record) = (&self.0.ports, shared.record());
        let Some((report, at)) = shared.order.lock().report.clone() else {
            return Ok(None);
        };
        if ports.clock.now().since(at) > REPORT_LIFETIME || record.is_incomplete() {
            return Ok(None);
        }
        let opt_outs = ports.opt_outs.suppressions(record.account).await?;
        Ok(Some(report).filter(|report| report.is_whole && !opt_outs.has_erasure_since(at)))
    }

    async fn ask_about_order(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<OrderOutcome, BatchError> {
        let router = &self.0.ports.shard_router;
        Box::pin(router.execute(id.shard(), AwaitOrder { account, id }, self)).await?
    }
}

impl OrderStatus {
    pub(super) fn finish(&mut self, report: UploadReport, began_at: Timestamp) {
        self.report = Some((Arc::new(report), began_at));
    }
}

fn outcome(shared: &BatchShared) -> OrderOutcome {
    let (record, status) = (shared.record(), shared.order.lock());
    if let Some(why) = record
        .copy_failure()
        .cloned()
        .or_else(|| record.why_unconfirmed())
    {
        return OrderOutcome::Failed(why);
    }
    if record.open_order().is_some() || record.lacks_order() {
        return status
            .error
            .clone()
            .map_or(OrderOutcome::Running, OrderOutcome::Failed);
    }
    if record.has_order() {
        return OrderOutcome::Failed(BatchError::TakesNoRows.into());
    }
    // The report is lost if another actor has finished the copy.
    let progress = *shared.progress.lock();
    let report = status.report.as_ref().map(|(report, _)| Arc::clone(report));
    OrderOutcome::Done(report.unwrap_or_else(|| Arc::new(UploadReport::of_progress(progress))))
}
