//! Routes that list and show batches. A batch sends a message to each row of uploaded lists.

use zajil_actors::batch::{BatchRecord, ShownColumns};
use zajil_contract::batches::{BatchDetail, BatchSummary, GetBatch, ListBatches};
use zajil_contract::page::Paged;
use zajil_model::id::BatchId;

use crate::auth::Caller;
use crate::call::Call;
use crate::call::page;
use crate::call::router::Router;
use crate::edge::error::{Answer, ApiError};
use view::{show_batch_detail, show_batch_summary};

mod audience;
mod commands;
mod content;
mod create;
mod downloads;
mod drafts;
pub(crate) mod left_out;
mod preview;
mod refusals;
mod replace;
mod report;
pub(crate) mod results;
mod retry;
mod sources;
mod start;
mod template;
mod test_send;
mod translations;
pub(crate) mod troubles;
mod update;
mod upload;
pub(crate) mod view;
mod warnings;

pub(crate) fn serve(router: &mut Router) {
    drafts::serve(router);
    router
        .serve(content::get_batch_content)
        .serve(list_batches)
        .serve(get_batch)
        .serve(start::start_batch)
        .serve(commands::seal_batch)
        .serve(commands::pause_batch)
        .serve(commands::resume_batch)
        .serve(commands::cancel_batch)
        .serve(template::accept_batch_template)
        .serve(audience::add_batch_audience)
        .serve(audience::preview_batch_audience)
        .serve(create::create_batch)
        .serve(preview::preview_batch)
        .serve(retry::retry_batch)
        .serve(retry::preview_batch_retry)
        .serve(replace::replace_batch)
        .serve(test_send::test_batch)
        .serve(update::update_batch)
        .serve(upload::upload_recipients)
        .serve(downloads::list_batch_messages)
        .serve(left_out::list_left_out_rows)
        .serve(report::get_batch_report)
        .serve(refusals::get_batch_refusals);
}

/// Finds a batch. Also returns `NotFound` if the batch has an instance that the caller may not use.
pub(crate) async fn find_record(caller: &Caller, id: BatchId) -> Answer<BatchRecord> {
    let record = caller.batches().record(caller.account, id).await?;
    if may_use(caller, &record) {
        Ok(record)
    } else {
        Err(ApiError::NOT_FOUND)
    }
}

/// Finds the batch whose id is a number in a body.
async fn find_numbered(caller: &Caller, number: i64) -> Answer<BatchRecord> {
    find_record(caller, numbered_id(number)?).await
}

/// A number that is too large or negative gets 404, like any other unknown id.
fn numbered_id(number: i64) -> Answer<BatchId> {
    let id = u64::try_from(number).ok().and_then(BatchId::new);
    id.ok_or(ApiError::NOT_FOUND)
}

pub(crate) fn may_use(caller: &Caller, record: &BatchRecord) -> bool {
    record
        .senders
        .iter()
        .all(|sender| caller.may_use(sender.instance))
}

async fn shown_columns(caller: &Caller, record: &BatchRecord) -> Answer<ShownColumns> {
    let (batches, may_export) = (caller.batches(), caller.may_export_contacts());
    let shown = batches.shown_columns(record, &record.audience, may_export);
    Ok(shown.await?)
}

async fn list_batches(call: &Call<ListBatches>) -> Answer<Paged<BatchSummary>> {
    let (batches, query) = (call.batches(), &call.query.page);
    let page = batches.list(call.account, page::request(query)).await?;
    Ok(page::of_stored(&call.url(), query, page, |record| {
        may_use(call, &record).then(|| show_batch_summary(&record))
    }))
}

async fn get_batch(call: &Call<GetBatch>) -> Answer<BatchDetail> {
    let id = find_record(call, call.id).await?.id;
    let view = call.batches().get(call.account, id).await?;
    call.warn(template::stop_warnings(call, &view.record).await);
    call.warn(
        view.copy_report
            .iter()
            .flat_map(|report| report.warnings.clone()),
    );
    if call.query.with_attempts == Some(true) {
        return Box::pin(results::show_with_attempts(call, view)).await;
    }
    Ok(show_batch_detail(call, &view, Vec::new()).await)
}
