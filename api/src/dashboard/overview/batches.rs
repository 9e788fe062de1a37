//! Route that lists batches by state, with their progress.

use axum::extract::State;
use futures_util::future::try_join_all;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::batch::BatchRecord;
use zajil_model::batch::BatchState;

use crate::auth::{AnyKeyGrant, Authorized};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::batches::BatchSummary;
use crate::integration::batches::troubles::BatchPause;
use crate::integration::stats::{Counts, counts};
use crate::page::per_page;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

const STATES: &[(&str, BatchState)] = &[
    ("draft", BatchState::Draft),
    ("running", BatchState::Running),
    ("paused", BatchState::Paused),
    ("finished", BatchState::Finished),
    ("cancelled", BatchState::Cancelled),
];

/// A batch with the numbers of its messages.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CountedBatch {
    /// The batch itself.
    #[serde(flatten)]
    batch: BatchSummary,
    /// Number of messages with each status.
    #[schema(value_type = std::collections::BTreeMap<String, u64>)]
    by_status: Counts,
    /// Why the batch is paused.
    pause: Option<BatchPause>,
}

/// A page of batches with their progress.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CountedBatches {
    /// The batches, newest first.
    data: Vec<CountedBatch>,
    /// Pass this as `cursor` to get the next page.
    next_cursor: Option<String>,
}

/// Lists batches with their progress, newest first.
///
/// With `state`, a page may be short or empty. Read on until `next_cursor` is `null`.
#[utoipa::path(
    get, path = "/overview/batches", operation_id = "list_batch_progress", tag = "Batches",
    params(
        ("state" = Option<String>, Query, description = "Only batches in this state, such as running"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<CountedBatches>, description = "A page of batches."))
)]
pub(crate) async fn list_batch_progress(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let (state, below, limit) = validate::query(url.uri(), |form| {
        (
            form.optional("state", field::choice(STATES)),
            form.optional("cursor", field::id),
            per_page(form),
        )
    })?;
    let (records, next) = api
        .engine
        .batches()
        .page(caller.account, state, below, limit)
        .await?;
    envelope::data(CountedBatches {
        data: counted(&api, &records).await?,
        next_cursor: next.map(|id| id.to_string()),
    })
    .answer()
}

pub(super) async fn counted(
    api: &ApiState,
    records: &[BatchRecord],
) -> Result<Vec<CountedBatch>, ApiError> {
    let totals = try_join_all(
        records
            .iter()
            .map(|record| api.engine.batches().counts(record)),
    )
    .await?;
    let shown = |(record, totals): (&BatchRecord, _)| CountedBatch {
        batch: BatchSummary::new(record),
        by_status: counts(totals),
        pause: BatchPause::of(record, |failure| {
            record.advice(api.engine.channels(), failure)
        }),
    };
    Ok(records.iter().zip(&totals).map(shown).collect())
}
