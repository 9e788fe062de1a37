//! The two forms of a review: the test message, and the start.

use zajil_client::Client;
use zajil_contract::batches::drafts::{
    AddDraftRows, DraftChange, GetDraft, TestDraft, UpdateDraft,
};
use zajil_contract::batches::{
    AddBatchAudience, BatchChange, BatchStart, BatchSummary, CancelBatch, CreateBatch, GetBatch,
    SealBatch, StartBatch, UpdateBatch,
};
use zajil_contract::words::{BatchState, ErrorCode};

use super::Step;
use super::edit::withdraw;
use super::plan::Plan;
use crate::api::Api;
use crate::failure::{Failure, Outcome};
use crate::pages::campaigns::Tested;
use crate::visit::Visit;

pub(crate) async fn test(visit: &Visit) -> Outcome {
    let draft = visit.api().get(GetDraft::call(&visit.id)).await?;
    let plan = Box::pin(Plan::read(visit, draft, Step::Review)).await?;
    plan.check(Step::Message)
        .and(plan.check(Step::Recipients))?;
    let test = plan
        .trial(Step::Recipients)
        .recipients(visit.form.list("recipients"));
    let messages = visit.api().get(TestDraft::call(&visit.id, test)).await?;
    visit.render(&Tested { visit, messages })
}

/// A draft takes one batch for good, and only that is started. So two people who press the button
/// together send once, and a repetition continues where the last attempt has ended.
///
/// The form has the number of people that its button showed. If there are more by now, the user is
/// shown the new number and asked again.
pub(crate) async fn start(visit: &Visit) -> Outcome {
    let api = visit.api();
    let draft = api.get(GetDraft::call(&visit.id)).await?;
    if let Some(id) = draft.batch_id {
        return visit.redirect(&format!("/console/campaigns/{id}"));
    }
    if visit.form.number("revision") != draft.revision {
        return visit.redirect(&format!("{}&done=outdated", Step::Review.address(&draft)));
    }
    if draft.is_restored && !visit.form.has("unsent") {
        let why = visit.translate(
            "This draft was restored from a backup. In the Review step, confirm that it was not already sent.",
        );
        return Err(Failure::field("unsent", why));
    }
    let plan = Box::pin(Plan::read(visit, draft, Step::Review)).await?;
    Step::ALL
        .into_iter()
        .try_for_each(|step| plan.check(step))?;
    let shown = visit.form.number("people").as_u64();
    let is_more = |people: u64| shown.is_some_and(|shown| people > shown);
    // A file cannot have grown without a new revision, so it is not read to its end.
    let tried = plan.preview(Step::Review, plan.audience.is_none()).await?;
    if is_more(tried.data.preview.counts.taken) {
        return visit.redirect(&format!(
            "{}&done=more_people",
            Step::Review.address(&plan.draft)
        ));
    }
    if let Some(edited) = &plan.edited {
        Box::pin(withdraw(visit, edited.batch_id)).await?;
    }
    let batch = Box::pin(create(&plan)).await?;
    let id = batch.id;
    if !batch.sealed {
        Box::pin(fill(&plan, id)).await?;
    }
    let close = DraftChange::fields()
        .batch_id(id)
        .list_name(plan.list_name());
    let close = UpdateDraft::call(&visit.id, close);
    let taken = api.get(close).await?.batch_id.unwrap_or(id);
    let done = if taken != id {
        api.call(CancelBatch::call(id)).await?;
        ""
    } else if is_more(api.get(GetBatch::call(id)).await?.taken) {
        // People have joined during the copy. The page of the batch has a button with their number.
        "more_people"
    } else if let Some(at) = plan.schedule.start_at {
        let change = BatchChange::fields().start_at(at).max_people(shown);
        api.call(UpdateBatch::call(id, change)).await?;
        "schedule"
    } else {
        api.call(StartBatch::call(id, BatchStart::fields().max_people(shown)))
            .await?;
        "start"
    };
    visit.redirect(&format!("/console/campaigns/{taken}?done={done}"))
}

/// Returns the batch of an earlier attempt with this revision, unless that was cancelled.
async fn create(plan: &Plan) -> Result<BatchSummary, Failure> {
    let mut key = format!("draft-{}-{}", plan.draft.id, plan.draft.revision);
    loop {
        let api = Api {
            idempotency_key: Some(&key),
            ..plan.visit.api()
        };
        let call = CreateBatch::call(plan.schedule.apply(plan.batch()));
        let id = api.get(call).await?.batch.id;
        let batch = api.get(GetBatch::call(id)).await?.batch;
        if batch.state != BatchState::Cancelled {
            return Ok(batch);
        }
        key = format!("draft-after-{id}");
    }
}

async fn fill(plan: &Plan, id: u64) -> Result<(), Failure> {
    let (api, form) = (plan.visit.api(), &plan.visit.form);
    let filled = match plan.audience.clone() {
        Some(audience) => api.get(AddBatchAudience::call(id, audience)).await,
        None => {
            let call = AddDraftRows::call(plan.draft.id).batch_id(id);
            let call = call.hidden_rows(form.optional("hidden_rows"));
            api.get(call.worksheet(form.optional("worksheet"))).await
        }
    };
    if let Err(failure) = &filled {
        // Another press may have filled and started the same batch, and deleted the list.
        if api.get(GetBatch::call(id)).await?.batch.sealed {
            return Ok(());
        }
        if failure.error_code == ErrorCode::Validation {
            api.call(CancelBatch::call(id)).await?;
        }
    }
    filled?;
    api.call(SealBatch::call(id)).await.map(drop)
}
