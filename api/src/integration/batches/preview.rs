//! Route that previews a batch: shows what it would send to a list, and stores nothing.

use std::ops::ControlFlow;

use axum::extract::{Request, State};
use serde::Serialize;
use tokio_util::sync::CancellationToken;
use utoipa::ToSchema;
use zajil_actors::batch::{BatchPreview, Progress, Wording};
use zajil_lists::{ListOptions, Row, Summary, read_list};
use zajil_model::message::Message;

use super::hours::TimeZoneRows;
use super::new_batch::{NewBatch, parse};
use super::results::Cost;
use super::warnings::{closed_windows, united_states};
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::upload::RefusedRowBody;
use crate::integration::upload::block::RowBlock;
use crate::integration::upload::rows::{RowReader, refused_list};
use crate::state::ApiState;

mod form;
mod sample;

use form::PreviewForm;
use sample::Sample;
use zajil_model::results::{Charge, PriceCategory};
use zajil_model::time::Timestamp;

/// What a batch would send to a list.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Preview {
    /// Format of the list: `csv`, `ndjson`, `json`, `xlsx`, `xls` or `ods`.
    #[schema(format = "ListFormat")]
    format: &'static str,
    /// Encoding of a text file, such as `UTF-8`.
    encoding: Option<&'static str>,
    /// Character between the cells of a CSV file.
    delimiter: Option<char>,
    /// Name of the worksheet that was read.
    worksheet: Option<String>,
    /// Names of the columns, in their order.
    columns: Vec<String>,
    /// Name of the column with the phone numbers.
    recipient_column: String,
    /// Reason why this column was chosen.
    recipient_column_reason: String,
    /// Number of rows in the list.
    rows: u64,
    /// Hidden or filtered rows that would be left out. They are not among `rows`.
    #[schema(required = false)]
    hidden: u64,
    /// Number of rows by result.
    counts: PreviewCounts,
    /// The first messages that would be sent, at most 10.
    samples: Vec<Sample>,
    /// The first rows that would be refused, at most 100.
    refused: Vec<RefusedRowBody>,
    /// Messages by time zone, if the batch has sending hours.
    #[schema(required = false)]
    time_zones: Vec<TimeZoneRows>,
    /// What Meta would charge if it delivered every template.
    cost: Option<Cost>,
}

/// Number of rows by result.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PreviewCounts {
    /// Rows that would become messages.
    taken: u64,
    /// Rows whose recipient has an earlier row.
    duplicates: u64,
    /// Rows whose recipient opted out.
    suppressed: u64,
    /// Rows that would be refused.
    refused: u64,
}

impl Preview {
    fn new(list: Summary, preview: BatchPreview, cost: Cost, now: Timestamp) -> Self {
        let Progress {
            rows_received,
            accepted,
            duplicates,
            suppressed,
            refused,
            ..
        } = preview.progress;
        let template = preview.record().text.channel_template.as_deref();
        let sample = |(row, message): &(u64, Message)| Sample::new(*row, message, template);
        Self {
            time_zones: preview.zones(now).iter().map(TimeZoneRows::from).collect(),
            cost: Some(cost),
            format: list.format.name(),
            encoding: list.encoding,
            delimiter: list.delimiter,
            worksheet: list.worksheet,
            columns: list.columns,
            recipient_column_reason: list.recipient.reason.to_string(),
            recipient_column: list.recipient.name,
            rows: rows_received,
            hidden: list.hidden.left_out(),
            counts: PreviewCounts {
                taken: accepted,
                duplicates,
                suppressed,
                refused,
            },
            samples: preview.samples.iter().map(sample).collect(),
            refused: preview
                .refused
                .into_iter()
                .map(RefusedRowBody::from)
                .collect(),
        }
    }
}

/// Form with a list and a batch.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "documents the form, which is read piece by piece")]
pub(crate) struct PreviewRequest {
    /// The list, in any format that an upload accepts.
    #[schema(value_type = String, format = Binary)]
    file: Vec<u8>,
    /// The batch as JSON, as in `POST /batches`.
    batch: NewBatch,
    /// Name of the worksheet, if several have phone numbers.
    worksheet: Option<String>,
    /// What happens to hidden and filtered rows of a workbook. Default: skip.
    #[schema(format = "HiddenRows")]
    hidden_rows: Option<String>,
}

/// Shows how a list is read, and what a batch would send to it.
///
/// Nothing is stored or sent.
#[utoipa::path(
    post, path = "/preview", operation_id = "preview_batch", tag = "Batches",
    request_body(content = PreviewRequest, content_type = "multipart/form-data"),
    responses((status = 200, body = Data<Preview>, description = "The preview."))
)]
pub(crate) async fn preview_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let form = PreviewForm::read(&api, request).await?;
    let (body, report) = parse(&form.batch, api.now())?;
    let (new, mut warnings) = body.complete(&api, &caller, report, None).await?;
    let options = ListOptions {
        recipient_column: new.recipient_column.clone(),
        worksheet: form.worksheet.clone(),
        includes_hidden_rows: form.includes_hidden_rows,
    };
    let preview = api.engine.batches().preview(caller.account, new).await?;
    let (list, preview, reader) = try_out(&api, preview, form, options).await?;
    warnings.extend(list.warnings().into_iter().chain(reader.warnings()));
    let (people, rows) = (&preview.people, preview.progress.accepted);
    warnings.extend(closed_windows(&api, preview.record(), people, rows).await);
    let charges = charges(&preview);
    warnings.extend(united_states(&charges));
    let cost = Cost::estimate(&api, caller.account, charges).await;
    envelope::data(Preview::new(list, preview, cost, api.now()))
        .warnings(warnings)
        .answer()
}

fn charges(preview: &BatchPreview) -> Vec<(Charge, u64)> {
    let template = preview.record().text.channel_template.as_ref();
    let category = template
        .and_then(|it| PriceCategory::parse(it.template.category.label()))
        .unwrap_or_default();
    preview
        .countries
        .iter()
        .map(|(country, rows)| (Charge::new(category, *country), *rows))
        .collect()
}

/// Reads all rows outside the event loop. Ends early if the client disconnects.
async fn try_out(
    api: &ApiState,
    mut preview: BatchPreview,
    form: PreviewForm,
    options: ListOptions,
) -> Result<(Summary, BatchPreview, RowReader), ApiError> {
    let permit = api.acquire_read_permit().await?;
    let client = CancellationToken::new();
    let disconnected = client.clone();
    let _present = client.drop_guard();
    let converting = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        let (mut block, batch) = (RowBlock::default(), preview.record());
        let mut reader = RowReader::new(batch.country, Some(Wording::parse(&batch.text)));
        let mut add = |rows: Vec<Row>| {
            preview.add_rows(rows.into_iter().map(|row| reader.read(row)).collect())
        };
        let mut added = Ok(());
        let list = read_list(&*form.file, &options, |row| {
            if let Some(rows) = block.push(row) {
                added = add(rows);
            }
            if added.is_err() || disconnected.is_cancelled() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });
        let list = list.map_err(|error| refused_list(&error))?;
        added?;
        block.finish().map_or(Ok(()), add)?;
        Ok((list, preview, reader))
    });
    converting.await.map_err(|error| {
        tracing::error!(%error, "a list could not be read");
        ApiError::Internal
    })?
}
