//! The list of campaigns, and the commands for one.

mod about;
pub(crate) mod detail;
pub(crate) mod left_out;
pub(crate) mod people;
pub(crate) mod retry;
pub(crate) mod sample;

use std::sync::Arc;

use askama::Template;
use zajil_client::Client;
use zajil_contract::batches::{
    AcceptBatchTemplate, BatchChange, BatchDetail, BatchPause, BatchStart, BatchSummary, BatchTest,
    CancelBatch, Cost, GetBatch, GetBatchRefusals, GetBatchReport, PauseBatch, ResumeBatch,
    SealBatch, StartBatch, TemplateAcceptance, TestBatch, TestMessage, UpdateBatch,
};
use zajil_contract::causes::{Cause, Translator, code};
use zajil_contract::overview::{CountedBatch, GetCampaign, ListBatchProgress};
use zajil_contract::route::{Call, Fields, Route};
use zajil_contract::time::ApiTime;
use zajil_contract::words::{BatchPhase, BatchState};

use super::drafts::Shelf;
use super::rules;
use crate::api::Api;
use crate::failure::{Failure, Outcome};
use crate::form::Form;
use crate::view::counts::{Quantity, Sums};
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "campaigns/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<CountedBatch>,
    drafts: Shelf<'a>,
}

/// A cell of the table that compares campaigns.
pub(super) struct Compared {
    pub(super) label: &'static str,
    pub(super) status: &'static str,
    pub(super) count: u64,
    pub(super) text: String,
}

#[derive(Template)]
#[template(path = "campaigns/tested.html")]
pub(super) struct Tested<'a> {
    pub(super) visit: &'a Visit,
    pub(super) messages: Vec<TestMessage>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let call = ListBatchProgress::call()
        .as_campaigns(true)
        .state(visit.form.optional("state"))
        .search(visit.form.optional("search"));
    let page = visit.list(call).await?;
    let drafts = Shelf::read(visit).await?;
    visit.render(&ListPage {
        visit,
        page,
        drafts,
    })
}

/// Has the same outcomes as the page of the campaign.
///
/// With the columns of the list if they are still stored, and local times if the API knows the zone.
pub(crate) async fn report(visit: &Visit) -> Outcome {
    let call = || {
        let call = GetBatchReport::call(&visit.id).format("excel_local");
        let call = call.flow_answers(visit.form.has("flow_answers").then_some(true));
        let call = call.conversions(visit.form.has("conversions").then_some(true));
        call.left_out(true).with_retries(true)
    };
    for (columns, zone) in [
        ("list", visit.zone_name()),
        ("", visit.zone_name()),
        ("list", ""),
    ] {
        match visit
            .api()
            .download(call().columns(columns).time_zone(zone))
            .await
        {
            Err(failure) if failure.status == http::StatusCode::UNPROCESSABLE_ENTITY => {}
            outcome => return outcome,
        }
    }
    visit.api().download(call()).await
}

pub(crate) async fn refused_rows(visit: &Visit) -> Outcome {
    let call = GetBatchRefusals::call(&visit.id).format("excel_local");
    let (reader, mut head) = (visit.with_form(Form::parse(b"")), visit.head.clone());
    // Spreadsheets may show the marks of direction as boxes.
    let say = move |cause: &Cause| reader.say(cause).replace(['\u{2068}', '\u{2069}'], "");
    head.extensions.insert(Translator(Arc::new(say)));
    let api = Api {
        head: &head,
        ..visit.api()
    };
    api.download(call).await
}

/// A draft gets its start time only here, because it then sends without a further question.
pub(crate) async fn start(visit: &Visit) -> Outcome {
    let shown = visit.form.number("people").as_u64();
    let api = visit.api().without_key();
    let batch = api.get(GetBatch::call(&visit.id)).await?.batch;
    check_not_edited(visit, &batch).await?;
    // A campaign to an audience has all its rows, and only a sealed one can finish.
    if batch.audience.is_some() && !batch.sealed {
        api.get(SealBatch::call(batch.id)).await?;
    }
    let Some(at) = visit.entered_time("start_at") else {
        let call = StartBatch::call(&visit.id, BatchStart::fields().max_people(shown));
        return match command(visit, call, "start").await {
            // The page of the campaign then has the new number on its button.
            Err(failure) if failure.cause(code::TOO_MANY_PEOPLE).is_some() => {
                visit.redirect(&format!("/console/campaigns/{}?done=more_people", visit.id))
            }
            outcome => outcome,
        };
    };
    if at
        .parse()
        .is_ok_and(|at: jiff::Timestamp| at <= visit.now().into())
    {
        return Err(Failure::field(
            "start_at",
            visit.translate("Choose a time in the future."),
        ));
    }
    let change = BatchChange::fields().start_at(at);
    update(visit, change.given(shown, |body, max| body.max_people(max))).await
}

/// A page that was opened before an edit must neither send the old text, nor save settings that the
/// edit would then undo.
async fn check_not_edited(visit: &Visit, batch: &BatchSummary) -> Result<(), Failure> {
    let may_be_edited = batch.retry_of.is_none() && batch.state == BatchState::Draft;
    if may_be_edited
        && visit
            .get(GetCampaign::call(batch.id))
            .await?
            .edited_in
            .is_some()
    {
        return Err(Failure::conflict(
            visit.translate("This campaign is being edited"),
        ));
    }
    Ok(())
}

/// Returns the number for the button that starts a draft. A refused start has counted the new
/// members of its groups, who have no row yet.
pub(crate) fn people_to_start(campaign: &BatchDetail) -> u64 {
    let refusal = campaign.batch.start_refusal.as_ref();
    let counted = refusal.and_then(|cause| cause.values.get("people")?.parse().ok());
    counted.unwrap_or(campaign.taken)
}

pub(crate) async fn unschedule(visit: &Visit) -> Outcome {
    update(visit, BatchChange::fields().start_at(None::<&str>)).await
}

pub(crate) async fn pause(visit: &Visit) -> Outcome {
    command(visit, PauseBatch::call(&visit.id), "pause").await
}

pub(crate) async fn resume(visit: &Visit) -> Outcome {
    command(visit, ResumeBatch::call(&visit.id), "resume").await
}

pub(crate) async fn accept_template(visit: &Visit) -> Outcome {
    let body = TemplateAcceptance::fields().version(visit.form.text("version"));
    command(visit, AcceptBatchTemplate::call(&visit.id, body), "change").await
}

pub(crate) async fn cancel(visit: &Visit) -> Outcome {
    command(visit, CancelBatch::call(&visit.id), "cancel").await
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    // The form sends every setting, so an older page would undo what a colleague has saved.
    if let Some(seen) = visit.form.optional("seen") {
        let present = visit.get(GetBatch::call(&visit.id)).await?.batch;
        check_not_edited(visit, &present).await?;
        if seen != changeable_settings(&present) {
            let why = visit.translate("These settings were changed after you opened this page, so your changes were not saved. Reload the page and try again.");
            return Err(Failure::field("seen", why));
        }
    }
    let change = BatchChange::fields()
        .name(visit.form.text("name"))
        .end_at(visit.entered_time("end_at"))
        .sending_hours(rules::entered_hours(&visit.form))
        .rate(rules::entered_rate(&visit.form))
        .auto_pause(rules::entered_pause(&visit.form))
        .retry_declined(visit.form.has("retry_declined"));
    update(visit, change).await
}

pub(crate) async fn test(visit: &Visit) -> Outcome {
    let test = BatchTest::fields().recipients(visit.form.list("recipients"));
    let messages = visit.get(TestBatch::call(&visit.id, test)).await?;
    visit.render(&Tested { visit, messages })
}

/// Describes what the form "Edit name and schedule" can change, to notice a change by somebody else.
fn changeable_settings(batch: &BatchSummary) -> String {
    let rules = (&batch.sending_hours, &batch.rate, &batch.auto_pause);
    serde_json::json!([batch.name, batch.end_at, rules, batch.retry_declined]).to_string()
}

/// A code of the list `campaign`.
pub(super) fn shown_state(batch: &BatchSummary) -> &str {
    let Some(phase) = &batch.phase else {
        return batch.state.as_str();
    };
    match (phase, batch.retry_of) {
        (BatchPhase::Scheduled, Some(_)) => "retry_scheduled",
        (BatchPhase::Ready, Some(_)) => "retry_draft",
        (BatchPhase::Sending, Some(_)) => "retry_running",
        (BatchPhase::NotStarted, _) => "start_refused",
        (BatchPhase::Copying, _) => "preparing",
        (
            BatchPhase::Ready | BatchPhase::Sending | BatchPhase::Replaced | BatchPhase::Newer(_),
            _,
        ) => batch.state.as_str(),
        (phase, _) => phase.as_str(),
    }
}

/// Returns the batch whose state is that of the campaign: its open retry, or else the first one.
pub(super) fn current_batch(campaign: &CountedBatch) -> &BatchSummary {
    campaign.open_retry.as_ref().unwrap_or(&campaign.batch)
}

pub(super) fn has_refused_start(campaign: &CountedBatch) -> bool {
    current_batch(campaign).phase == Some(BatchPhase::NotStarted)
}

pub(super) fn has_too_many_people(campaign: &CountedBatch) -> bool {
    let refusal = current_batch(campaign).start_refusal.as_ref();
    refusal.is_some_and(|why| why.code == code::TOO_MANY_PEOPLE)
}

pub(super) fn shown_time(batch: &BatchSummary) -> ApiTime {
    batch
        .started_at
        .or(batch.start_at)
        .unwrap_or(batch.created_at)
}

/// A lower limit if a price is missing.
pub(super) fn shown_cost(cost: &Cost) -> Option<String> {
    let sign = if cost.unpriced > 0 { "≥ " } else { "" };
    cost.sums().map(|sums| format!("{sign}{sums}"))
}

pub(super) fn listed_cost(campaign: &CountedBatch) -> String {
    let cost = campaign.cost.as_ref().and_then(shown_cost);
    cost.unwrap_or_else(|| "–".to_owned())
}

pub(super) fn compared(visit: &Visit, campaign: &CountedBatch) -> [Compared; 5] {
    let counts = campaign.shown_counts();
    let cells = [
        (visit.translate("Recipients"), "", counts.total()),
        (visit.translate("Read"), "read", counts.read()),
        (visit.translate("Replies"), "replied", campaign.replies),
        (visit.translate("Opt-outs"), "opted_out", campaign.opt_outs),
        (
            visit.word("figure", "not_reached"),
            "not_reached",
            counts.not_reached(),
        ),
    ];
    cells.map(|(label, status, count)| Compared {
        label,
        status,
        count,
        text: if status.is_empty() {
            count.grouped()
        } else {
            count.share_of(counts.recipients())
        },
    })
}

pub(super) fn has_paused_itself(pause: &Option<BatchPause>) -> bool {
    pause.as_ref().is_some_and(|pause| pause.rule.is_some())
}

/// For a retry that must wait: the first full minute at which it may start, as an input has it.
fn earliest_start(visit: &Visit, batch: &BatchSummary) -> Option<String> {
    let mut at = batch.not_before.filter(|at| *at > visit.now())?;
    at.0 = at.0 + std::time::Duration::from_secs(60);
    Some(visit.time_input(&Some(at)))
}

/// To the API, a campaign that waits for its start time is a draft.
fn is_scheduled(batch: &BatchSummary) -> bool {
    batch.state == BatchState::Draft && batch.start_at.is_some()
}

fn is_copying(batch: &BatchSummary) -> bool {
    batch
        .copy
        .as_ref()
        .is_some_and(|copy| copy.failure.is_none())
}

fn is_paused_copy(batch: &BatchSummary) -> bool {
    batch.phase == Some(BatchPhase::CopyPaused)
}

/// Whether a draft sends as soon as it has its rows.
fn starts_after_copy(batch: &BatchSummary) -> bool {
    batch.start_at.is_none() && batch.copy.as_ref().is_some_and(|copy| copy.starts)
}

fn has_deleted_group(batch: &BatchSummary) -> bool {
    let refusal = batch.start_refusal.as_ref();
    refusal.is_some_and(|why| why.code == code::GROUP_DELETED)
}

async fn update(visit: &Visit, change: Fields<BatchChange>) -> Outcome {
    command(visit, UpdateBatch::call(&visit.id, change), "change").await
}

/// Leads to the campaign of the response, which after a retry is the new draft.
async fn command<R: Route<Data = BatchDetail>>(
    visit: &Visit,
    call: Call<R>,
    done: &str,
) -> Outcome {
    let reply = visit.api().call(call).await?;
    let next = format!("/console/campaigns/{}", reply.data.batch.id);
    let is_stopped = reply.data.batch.phase == Some(BatchPhase::PausedItself);
    let done = if is_stopped && matches!(done, "start" | "resume") {
        "paused_itself"
    } else {
        done
    };
    let notice = Notice::new(visit, &reply, done, &next);
    notice.unconfirmed(&reply.data.missing).answer()
}
