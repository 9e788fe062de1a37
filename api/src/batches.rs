//! Routes that list, show and control batches. A batch sends a message to each row of uploaded
//! lists.

use zajil_actors::batch::{BatchRecord, BatchUpdate, ShownColumns};
use zajil_contract::batches::{
    BatchDetail, BatchSummary, CancelBatch, GetBatch, ListBatches, PauseBatch, ResumeBatch,
    SealBatch,
};
use zajil_contract::page::Paged;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::BatchId;

use crate::auth::Caller;
use crate::call::page;
use crate::call::router::Router;
use crate::call::{Call, Context, Reply};
use crate::edge::error::{Answer, ApiError};
use view::{show_batch_detail, show_batch_summary};

mod audience;
mod content;
mod create;
mod downloads;
mod drafts;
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
        .serve(seal_batch)
        .serve(pause_batch)
        .serve(resume_batch)
        .serve(cancel_batch)
        .serve(template::accept_batch_template)
        .serve(audience::add_batch_audience)
        .serve(audience::preview_batch_audience)
        .serve(create::create_batch)
        .serve(preview::preview_batch)
        .serve(retry::retry_batch)
        .serve(retry::preview_batch_retry)
        .serve(replace::replace_batch)
        .serve(replace::renew_batch)
        .serve(test_send::test_batch)
        .serve(update::update_batch)
        .serve(upload::upload_recipients)
        .serve(downloads::list_batch_messages)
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
        may_use(call, &record).then(|| show_batch_summary(&record, call.now()))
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

async fn seal_batch(call: &Call<SealBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Seal).await
}

async fn pause_batch(call: &Call<PauseBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Pause).await
}

async fn resume_batch(call: &Call<ResumeBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Resume).await
}

async fn cancel_batch(call: &Call<CancelBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Cancel).await
}

async fn change(call: &Context, id: BatchId, command: BatchCommand) -> Answer<Reply<BatchDetail>> {
    call.run_once(async {
        let record = find_record(call, id).await?;
        let used_limit = if command == BatchCommand::Seal {
            warnings::used_daily_limit(call, &record, None).await
        } else {
            Vec::new()
        };
        let BatchUpdate { view, barrier } = call
            .batches()
            .command(call.account, id, command)
            .await
            .map_err(|error| call.doubting(error))?;
        call.warn(warnings::late(&view, call.now()));
        call.warn(used_limit);
        // A scheduled batch starts without a request, and rows can follow a start.
        if command == BatchCommand::Seal {
            call.warn(warnings::of_zones(call, &view).await);
        }
        if command == BatchCommand::Resume {
            start::tell_of_pause(call, &view.record);
        }
        if command == BatchCommand::Cancel && view.record.life().state == BatchState::Finished {
            call.set_message("Planned retry cancelled");
            let open = retry::not_cancelled(call, &view.record).await;
            call.warn(open);
        }
        call.confirmed_by(&barrier);

        Ok(show_batch_detail(call, &view, barrier.missing).await)
    })
    .await
}
