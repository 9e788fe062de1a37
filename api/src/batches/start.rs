//! Route that starts a batch, unless it has more people than expected.

use http::StatusCode;
use zajil_actors::batch::{BatchRecord, BatchUpdate, BatchView};
use zajil_contract::batches::{BatchDetail, StartBatch};
use zajil_model::batch::check::TooManyPeople;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::problem::{self, Problem};

use super::view::show_batch_detail;
use super::{find_record, warnings};
use crate::call::{Call, Context, Reply};
use crate::edge::error::Answer;

pub(super) async fn start_batch(call: &Call<StartBatch>) -> Answer<Reply<BatchDetail>> {
    call.run_once(Box::pin(async {
        let record = find_record(call, call.id).await?;
        let max_people = call.body()?.max_people.map(|max| max.0);
        start(call, &record, max_people).await
    }))
    .await
}

/// Warns if a scheduled start is going to be refused, or if the batch may not be checked.
pub(super) fn warnings_of_audience(view: &BatchView) -> Vec<Problem> {
    let (record, mut warnings) = (&view.record, Vec::new());
    let limit = record.rules.max_people;
    if record.life().state == BatchState::Draft
        && !record.life().is_counting()
        && !record.is_incomplete()
        && let Some(above) = TooManyPeople::of(view.progress.without_withdrawn().accepted, limit)
    {
        warnings.push(problem::above_max_people(above.people, above.max_people));
    }
    warnings
}

/// Corrects the response to a start or a resume after which a check has paused the batch.
pub(super) fn tell_of_pause(call: &Context, record: &BatchRecord) {
    if record.life().state == BatchState::Paused {
        call.set_message("Campaign is paused, and sends nothing");
        call.warn([record.why_paused()]);
    }
}

async fn start(
    call: &Context,
    record: &BatchRecord,
    max_people: Option<u64>,
) -> Answer<BatchDetail> {
    // This comes first, because a batch that has started takes places itself.
    let used_limit = warnings::used_daily_limit(call, record, None).await;
    let batches = call.batches();
    let started = batches.command_with_limit(record, BatchCommand::Start, max_people);
    let BatchUpdate { view, barrier } = started.await.map_err(|error| call.doubting(error))?;
    if let Some(refusal) = view.record.why_not_started() {
        return Err(refusal.into());
    }
    if view.record.life().is_counting() {
        call.set_status(StatusCode::ACCEPTED);
        call.set_message("Campaign starts when its people are counted");
    }
    tell_of_pause(call, &view.record);
    call.warn(Box::pin(warnings::at_start(call, &view)).await);
    call.warn(warnings_of_audience(&view));
    call.warn(used_limit);
    call.confirmed_by(&barrier);
    Ok(show_batch_detail(call, &view, barrier.missing).await)
}
