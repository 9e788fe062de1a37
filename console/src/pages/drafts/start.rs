//! The two forms of a review: the test message, and the start.

use zajil_contract::batches::drafts::{DraftStart, GetDraft, StartDraft, TestDraft};
use zajil_contract::causes::code;

use super::Step;
use super::edit::Overtaken;
use super::plan::Plan;
use crate::failure::{Failure, Outcome};
use crate::pages::campaigns::Tested;
use crate::visit::Visit;

pub(crate) async fn test(visit: &Visit) -> Outcome {
    let draft = visit.get(GetDraft::call(&visit.id)).await?;
    let plan = Box::pin(Plan::read(visit, draft, Step::Review)).await?;
    plan.check(Step::Message)
        .and(plan.check(Step::Recipients))?;
    let test = plan
        .trial(Step::Recipients)
        .recipients(visit.form.list("recipients"));
    let messages = visit.get(TestDraft::call(&visit.id, test)).await?;
    visit.render(&Tested { visit, messages })
}

/// Makes the one request that sends the campaign, whose page then shows the progress.
///
/// The form has the number of people that its button showed. If there are more by now, the campaign
/// does not start, and its page asks again with the new number.
pub(crate) async fn start(visit: &Visit) -> Outcome {
    let api = visit.api();
    let draft = api.get(GetDraft::call(&visit.id)).await?;
    if let Some(id) = draft.batch_id {
        return visit.redirect(&format!("/console/campaigns/{id}"));
    }
    if Box::pin(Overtaken::read(visit, &draft)).await?.is_some() {
        return visit.redirect(&Step::Review.address(&draft));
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
    let campaign = plan.campaign(visit.form.number("people").as_u64());
    let body = DraftStart::fields()
        .campaign(campaign)
        .revision(plan.draft.revision);
    let batch = api.get(StartDraft::call(&visit.id, body)).await?.batch;
    let refusal = batch.start_refusal.map(|why| why.code);
    let done = match refusal.as_deref() {
        Some(code::TOO_MANY_PEOPLE) => "more_people",
        None if batch.started_at.is_some() => "start",
        None if batch.start_at.is_some() && batch.copy.is_none() => "schedule",
        _ => "",
    };
    visit.redirect(&format!("/console/campaigns/{}?done={done}", batch.id))
}
