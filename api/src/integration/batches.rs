//! Routes that list, show and control batches. A batch sends a message to each row of uploaded
//! lists.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::batch::{BatchRecord, BatchUpdate, BatchView, Duplicates, PartWait};
use zajil_actors::engine::StatusCounts;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::lifecycle::Status;

use super::instances::pacing::Rate;
use super::stats::{Counts, InstanceStats, counts};
use super::suppressions::status;
use crate::api_time::{ApiTime, optional_time};
use crate::auth::{Authorized, Caller, SendGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::InstanceName;
use crate::page::{self, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::state::ApiState;
use crate::validate;
use auto_pause::AutoPauseRules;
use hours::{SendingHours, TimeZoneRows};
use results::{ButtonLabels, ButtonTaps, Cost};
use troubles::{BatchPause, BatchWait, FailedRows};
use zajil_model::results::MessageResult;

pub(crate) mod audience;
pub(crate) mod auto_pause;
pub(crate) mod create;
pub(crate) mod hours;
pub(crate) mod new_batch;
pub(crate) mod preview;
pub(crate) mod results;
pub(crate) mod retry;
pub(crate) mod rules;
pub(crate) mod template;
pub(crate) mod test_send;
pub(crate) mod troubles;
pub(crate) mod update;
mod warnings;

/// A batch in a list.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ListedBatch)]
pub(crate) struct BatchSummary {
    /// Id of the batch.
    id: u64,
    /// Name of the batch.
    name: String,
    /// `draft`, `running`, `paused`, `finished` or `cancelled`.
    #[schema(format = "BatchState")]
    state: &'static str,
    /// Whether the batch accepts no more rows.
    sealed: bool,
    /// Instances that send the messages.
    instances: Vec<InstanceName>,
    /// Time to live of each message in seconds.
    ttl: u32,
    /// What happens to rows whose recipient has an earlier row: `skip` or `keep`.
    #[schema(format = "Duplicates")]
    duplicates: &'static str,
    /// What happens when the outcome of a send is unknown: `unknown` stops, `resend` sends again
    /// and may duplicate.
    #[schema(format = "OnAmbiguous")]
    on_ambiguous: &'static str,
    /// Country of phone numbers without a country code.
    country: Option<String>,
    /// Column of the lists that contains the phone numbers, if the batch names one.
    recipient_column: Option<String>,
    /// Time at which the batch starts automatically.
    #[schema(value_type = Option<String>, format = DateTime)]
    start_at: Option<ApiTime>,
    /// Target completion time.
    #[schema(value_type = Option<String>, format = DateTime)]
    deadline: Option<ApiTime>,
    /// Time at which the batch was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
    /// Time at which the batch was started.
    #[schema(value_type = Option<String>, format = DateTime)]
    started_at: Option<ApiTime>,
    /// Time at which the batch was finished or cancelled.
    #[schema(value_type = Option<String>, format = DateTime)]
    ended_at: Option<ApiTime>,
    /// Your own rules for pausing the batch.
    auto_pause: Option<AutoPauseRules>,
    /// Local times at which rows are sent.
    sending_hours: Option<SendingHours>,
    /// Time at which unsent rows expire.
    #[schema(value_type = Option<String>, format = DateTime)]
    end_at: Option<ApiTime>,
    /// Highest rate of all its instances together.
    rate: Option<Rate>,
    /// Id of the batch whose rows this one sends again.
    retry_of: Option<u64>,
    /// Earliest start of a retry, if WhatsApp asks for a wait.
    #[schema(value_type = Option<String>, format = DateTime)]
    not_before: Option<ApiTime>,
}

impl BatchSummary {
    pub(crate) fn new(record: &BatchRecord) -> Self {
        let name = |sender: &zajil_actors::batch::record::Sender| InstanceName {
            id: sender.instance.get(),
            name: sender.name.clone(),
        };
        let not_before = record.retry_of.map(|retry| retry.not_before);
        Self {
            id: record.id.get(),
            name: record.name.clone(),
            state: record.life.state.label(),
            sealed: record.life.sealed,
            instances: record.senders.iter().map(name).collect(),
            ttl: record.ttl_seconds,
            duplicates: match record.duplicates {
                Duplicates::Skip => "skip",
                Duplicates::Keep => "keep",
            },
            on_ambiguous: super::send_common::on_ambiguous_word(record.on_ambiguous),
            country: record.country.map(String::from),
            recipient_column: record.recipient_column.clone(),
            start_at: optional_time(record.start_at),
            deadline: optional_time(record.deadline),
            created_at: ApiTime(record.life.created_at),
            started_at: optional_time(record.life.started_at),
            ended_at: optional_time(record.life.ended_at),
            auto_pause: AutoPauseRules::of(&record.rules.auto_pause),
            sending_hours: record.rules.hours.as_deref().map(SendingHours::from),
            end_at: optional_time(record.rules.end_at),
            rate: record.rules.rate.map(Rate::from),
            retry_of: record.retry_of.map(|retry| retry.batch.get()),
            not_before: optional_time(not_before.filter(|at| *at > record.life.created_at)),
        }
    }
}

/// A batch with its progress.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WholeBatch)]
pub(crate) struct BatchDetail {
    /// The batch itself.
    #[serde(flatten)]
    batch: BatchSummary,
    /// Rows processed so far. Use this value as `from_row` to resume an upload.
    rows_received: u64,
    /// Rows that became messages.
    taken: u64,
    /// Rows that were skipped because their recipient has an earlier row.
    duplicate_rows: u64,
    /// Rows whose recipient opted out.
    suppressed: u64,
    /// Rows that were refused because of errors.
    refused: u64,
    /// Number of messages with each status.
    #[schema(value_type = std::collections::BTreeMap<String, u64>)]
    by_status: Counts,
    /// The same numbers for each instance that has messages.
    per_instance: Vec<InstanceStats>,
    /// Messages per second that were sent lately.
    rate_now: f64,
    /// Estimated completion time. `null` while the batch is paused, or rows wait for something whose
    /// end is not known.
    #[schema(value_type = Option<String>, format = DateTime)]
    eta: Option<ApiTime>,
    /// When unsent rows expire, by `ttl` or `end_at`. If `eta` is later, some will not be sent.
    #[schema(value_type = Option<String>, format = DateTime)]
    expires_at: Option<ApiTime>,
    /// Why the batch is paused.
    pause: Option<BatchPause>,
    /// What the unsettled rows of each instance wait for.
    #[schema(required = false)]
    waiting: Vec<BatchWait>,
    /// Failed rows by reason and error code, the most frequent first.
    #[schema(required = false)]
    failures: Vec<FailedRows>,
    /// Rows that are `sent`, but that WhatsApp holds back to see how earlier recipients react.
    #[schema(required = false)]
    held_back: u64,
    /// Ids of the batches that send its rows again, oldest first.
    #[schema(required = false)]
    retries: Vec<u64>,
    /// Unsettled rows by time zone, if the batch has sending hours.
    #[schema(required = false)]
    time_zones: Vec<TimeZoneRows>,
    /// Rows whose recipient wrote back or tapped a button.
    #[schema(required = false)]
    replies: u64,
    /// Rows by the first button that their recipient tapped.
    #[schema(required = false)]
    button_taps: Vec<ButtonTaps>,
    /// Rows whose recipient then opted out.
    #[schema(required = false)]
    opt_outs: u64,
    /// What Meta charges for the rows that are delivered so far.
    cost: Option<Cost>,
    /// With status 202: the instances that have not confirmed the change yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missing: Vec<String>,
}

impl BatchDetail {
    async fn new(api: &ApiState, view: &BatchView, missing: Vec<String>) -> Self {
        let cost = Cost::estimate(api, view.record.account, view.results.charges().collect()).await;
        let name_of = |id| {
            let sender = view
                .record
                .senders
                .iter()
                .find(|sender| sender.instance == id);
            let name = sender.map(|sender| sender.name.clone()).unwrap_or_default();
            InstanceName { id: id.get(), name }
        };
        let advice = |failure| view.record.advice(api.engine.channels(), failure);
        let wait = |part: &PartWait| BatchWait::new(name_of(part.instance), part, advice);
        let failed = |rows| FailedRows::new(rows, advice);
        let is_draft = view.record.life.state == BatchState::Draft;
        let of_instance = |(id, counts): &(InstanceId, StatusCounts)| {
            let pending = counts[Status::Pending as usize];
            let draft = if is_draft { pending } else { 0 };
            InstanceStats::new(name_of(*id), counts, draft)
        };
        Self {
            batch: BatchSummary::new(&view.record),
            rows_received: view.progress.rows_received,
            taken: view.progress.accepted,
            duplicate_rows: view.progress.duplicates,
            suppressed: view.progress.suppressed,
            refused: view.progress.refused,
            by_status: counts(&view.counts),
            per_instance: view.by_instance.iter().map(of_instance).collect(),
            rate_now: view.rate,
            eta: optional_time(view.eta),
            expires_at: optional_time(
                view.record
                    .rows_expire_at(api.now())
                    .filter(|_| !view.record.life.state.is_ended()),
            ),
            pause: BatchPause::of(&view.record, advice),
            waiting: view.waiting.iter().map(wait).collect(),
            failures: view.failures.iter().map(failed).collect(),
            held_back: view.held_back,
            time_zones: view.zones.iter().map(TimeZoneRows::from).collect(),
            replies: view.results.of(MessageResult::Replied),
            button_taps: ButtonLabels::of(&view.record.text).taps(&view.results),
            opt_outs: view.results.of(MessageResult::OptedOut),
            cost: Some(cost),
            retries: view.retries.iter().map(|id| id.get()).collect(),
            missing,
        }
    }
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
    let id = id.parse().map_err(|_| ApiError::NotFound)?;
    let record = api.engine.batches().record(caller.account, id).await?;
    if may_use(caller, &record) {
        Ok(record)
    } else {
        Err(ApiError::NotFound)
    }
}

fn may_use(caller: &Caller, record: &BatchRecord) -> bool {
    record
        .senders
        .iter()
        .all(|sender| caller.may_use(sender.instance))
}

/// Lists batches, newest first.
#[utoipa::path(
    get, path = "", operation_id = "list_batches", tag = "Batches",
    params(
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<Paged<BatchSummary>>, description = "A page of batches."))
)]
pub(crate) async fn list_batches(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let query = validate::query(url.uri(), PageQuery::read)?;
    let page = api
        .engine
        .batches()
        .list(caller.account, query.request())
        .await?;
    page::answer_stored(&url, query, page, |record| {
        may_use(&caller, &record).then(|| BatchSummary::new(&record))
    })
}

/// Shows a batch with its progress.
#[utoipa::path(
    get, path = "/{id}", operation_id = "get_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    responses((status = 200, body = Data<BatchDetail>, description = "The batch."))
)]
pub(crate) async fn get_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id = find(&api, &caller, &id).await?;
    let view = api.engine.batches().get(caller.account, id).await?;
    envelope::data(BatchDetail::new(&api, &view, Vec::new()).await).answer()
}

/// Starts a batch.
///
/// You can upload more recipients after the start.
#[utoipa::path(
    post, path = "/{id}/start", operation_id = "start_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    responses(
        (status = 200, body = Data<BatchDetail>, description = "The batch is running."),
        (status = 202, body = Data<BatchDetail>, description = "Accepted. The instances in `missing` have not confirmed yet.")
    )
)]
pub(crate) async fn start_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request, BatchCommand::Start).await
}

/// Seals a batch, so that it accepts no more rows.
///
/// Only a sealed batch can finish.
#[utoipa::path(
    post, path = "/{id}/seal", operation_id = "seal_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    responses(
        (status = 200, body = Data<BatchDetail>, description = "The batch is sealed."),
        (status = 202, body = Data<BatchDetail>, description = "Accepted. The instances in `missing` have not confirmed yet.")
    )
)]
pub(crate) async fn seal_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request, BatchCommand::Seal).await
}

/// Pauses a batch.
///
/// After a 200 response, no further messages of the batch are sent until it is resumed.
#[utoipa::path(
    post, path = "/{id}/pause", operation_id = "pause_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    responses(
        (status = 200, body = Data<BatchDetail>, description = "The batch is paused."),
        (status = 202, body = Data<BatchDetail>, description = "Accepted. The instances in `missing` have not confirmed yet.")
    )
)]
pub(crate) async fn pause_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request, BatchCommand::Pause).await
}

/// Resumes a paused batch.
#[utoipa::path(
    post, path = "/{id}/resume", operation_id = "resume_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    responses(
        (status = 200, body = Data<BatchDetail>, description = "The batch is running."),
        (status = 202, body = Data<BatchDetail>, description = "Accepted. The instances in `missing` have not confirmed yet.")
    )
)]
pub(crate) async fn resume_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request, BatchCommand::Resume).await
}

/// Cancels a batch.
///
/// It cannot be started again. After a 200 response, no further messages of the batch are sent.
#[utoipa::path(
    post, path = "/{id}/cancel", operation_id = "cancel_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    responses(
        (status = 200, body = Data<BatchDetail>, description = "The batch is cancelled."),
        (status = 202, body = Data<BatchDetail>, description = "Accepted. The instances in `missing` have not confirmed yet.")
    )
)]
pub(crate) async fn cancel_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request, BatchCommand::Cancel).await
}

async fn change(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    request: Request,
    command: BatchCommand,
) -> HandlerResult {
    let request = WriteRequest::empty(api, request).await?;
    request
        .run_once(api, caller, async {
            let id = find(api, caller, id).await?;
            let BatchUpdate { view, barrier } = api
                .engine
                .batches()
                .command(caller.account, id, command)
                .await?;
            caller
                .audit(api, &format!("batch.{}", command.participle()), id, None)
                .await;
            let mut warnings = warnings::late(&view, api.now());
            if command == BatchCommand::Start {
                warnings.extend(warnings::at_start(api, &view).await);
            }
            let code = status(&barrier, StatusCode::OK);
            envelope::data(BatchDetail::new(api, &view, barrier.missing).await)
                .status(code)
                .message(format!("Batch {}", command.participle()))
                .warnings(warnings)
                .answer()
        })
        .await
}
