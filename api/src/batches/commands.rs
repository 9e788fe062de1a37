//! Routes that seal, pause, resume and cancel a batch.

use zajil_actors::batch::BatchUpdate;
use zajil_contract::batches::{BatchDetail, CancelBatch, PauseBatch, ResumeBatch, SealBatch};
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::BatchId;

use super::view::show_batch_detail;
use super::{find_record, retry, start, warnings};
use crate::call::{Call, Context, Reply};
use crate::edge::error::Answer;

pub(super) async fn seal_batch(call: &Call<SealBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Seal).await
}

pub(super) async fn pause_batch(call: &Call<PauseBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Pause).await
}

pub(super) async fn resume_batch(call: &Call<ResumeBatch>) -> Answer<Reply<BatchDetail>> {
    change(call, call.id, BatchCommand::Resume).await
}

pub(super) async fn cancel_batch(call: &Call<CancelBatch>) -> Answer<Reply<BatchDetail>> {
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
        if command == BatchCommand::Cancel && record.shares_auto_retry() {
            call.warn(retry::after_cancel(call, &view.record).await);
        }
        if command == BatchCommand::Cancel && view.record.life().state == BatchState::Finished {
            call.set_message("Automatic retry cancelled");
        }
        call.confirmed_by(&barrier);

        Ok(show_batch_detail(call, &view, barrier.missing).await)
    })
    .await
}
