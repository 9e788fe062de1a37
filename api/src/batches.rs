//! Routes that list, show and control batches. A batch sends a message to each row of uploaded
//! lists.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::batch::{BatchRecord, BatchUpdate};
use zajil_contract::batches::{
    BatchDetail, BatchSummary, CancelBatch, GetBatch, ListBatches, PauseBatch, ResumeBatch,
    SealBatch, StartBatch,
};
use zajil_contract::page::Paged;
use zajil_model::batch::BatchCommand;
use zajil_model::id::BatchId;

use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult, status};
use crate::error::ApiError;
use crate::page::{self, PageQuery};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;
use view::{show_batch_detail, show_batch_summary};

mod audience;
mod clocks;
mod content;
mod create;
mod csv_text;
mod downloads;
mod drafts;
mod list_columns;
mod preview;
mod refusals;
mod report;
pub(crate) mod results;
mod retry;
mod sources;
mod test_send;
pub(crate) mod troubles;
mod update;
mod upload;
pub(crate) mod view;
mod warnings;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    drafts::serve(router);
    router.serve(content::get_batch_content);
    router.serve(list_batches);
    router.serve(get_batch);
    router.serve(start_batch);
    router.serve(seal_batch);
    router.serve(pause_batch);
    router.serve(resume_batch);
    router.serve(cancel_batch);
    router.serve(audience::add_batch_audience);
    router.serve(audience::preview_batch_audience);
    router.serve(create::create_batch);
    router.serve(preview::preview_batch);
    router.serve(retry::retry_batch);
    router.serve(retry::preview_batch_retry);
    router.serve(test_send::test_batch);
    router.serve(update::update_batch);
    router.serve(upload::upload_recipients);
    router.serve(downloads::list_batch_messages);
    router.serve(report::get_batch_report);
    router.serve(refusals::get_batch_refusals);
}

pub(crate) async fn find(api: &ApiState, caller: &Caller, id: &str) -> Result<BatchId, ApiError> {
    find_record(api, caller, id).await.map(|record| record.id)
}

/// Finds a batch. Also returns `NotFound` if the batch has an instance that the caller may not use.
pub(crate) async fn find_record(
    api: &ApiState,
    caller: &Caller,
    id: &str,
) -> Result<BatchRecord, ApiError> {
    let id = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let record = api.engine.batches().record(caller.account, id).await?;
    if may_use(caller, &record) {
        Ok(record)
    } else {
        Err(ApiError::NOT_FOUND)
    }
}

fn may_use(caller: &Caller, record: &BatchRecord) -> bool {
    record
        .senders
        .iter()
        .all(|sender| caller.may_use(sender.instance))
}

async fn list_batches(
    State(api): State<ApiState>,
    caller: Authorized<ListBatches>,
    url: RequestUrl,
) -> HandlerResult<Paged<BatchSummary>> {
    let query = validate::query(url.uri(), PageQuery::read)?;
    let page = api
        .engine
        .batches()
        .list(caller.account, query.request())
        .await?;
    page::answer_stored(&url, query, page, |record| {
        may_use(&caller, &record).then(|| show_batch_summary(&record))
    })
}

async fn get_batch(
    State(api): State<ApiState>,
    caller: Authorized<GetBatch>,
    PathParam(id): PathParam,
) -> HandlerResult<BatchDetail> {
    let id = find(&api, &caller, &id).await?;
    let view = api.engine.batches().get(caller.account, id).await?;
    envelope::data(show_batch_detail(&api, &view, Vec::new()).await).answer()
}

async fn start_batch(
    State(api): State<ApiState>,
    caller: Authorized<StartBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    change(&api, &caller, &id, request, BatchCommand::Start).await
}

async fn seal_batch(
    State(api): State<ApiState>,
    caller: Authorized<SealBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    change(&api, &caller, &id, request, BatchCommand::Seal).await
}

async fn pause_batch(
    State(api): State<ApiState>,
    caller: Authorized<PauseBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    change(&api, &caller, &id, request, BatchCommand::Pause).await
}

async fn resume_batch(
    State(api): State<ApiState>,
    caller: Authorized<ResumeBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    change(&api, &caller, &id, request, BatchCommand::Resume).await
}

async fn cancel_batch(
    State(api): State<ApiState>,
    caller: Authorized<CancelBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    change(&api, &caller, &id, request, BatchCommand::Cancel).await
}

async fn change(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    request: Request,
    command: BatchCommand,
) -> HandlerResult<BatchDetail> {
    let request = WriteRequest::empty(api, request).await?;
    request
        .run_once(api, caller, async {
            let id = find(api, caller, id).await?;
            let BatchUpdate { view, barrier } = api
                .engine
                .batches()
                .command(caller.account, id, command)
                .await
                .map_err(|error| caller.doubting(error))?;
            let mut warnings = if command == BatchCommand::Start {
                Box::pin(warnings::at_start(api, &view)).await
            } else {
                warnings::late(&view, api.now())
            };
            // A scheduled batch starts without a request, and rows can follow a start.
            if command == BatchCommand::Seal {
                warnings.extend(clocks::of_batch(api, &view).await);
            }
            let code = status(&barrier, StatusCode::OK);
            envelope::data(show_batch_detail(api, &view, barrier.missing).await)
                .status(code)
                .message(format!("Batch {}", command.participle()))
                .warnings(warnings)
                .answer()
        })
        .await
}
