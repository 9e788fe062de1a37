//! Route that uploads the rows of a batch, as CSV, JSON or a workbook.
//!
//! A text file is never in memory as a whole: each block of rows is stored durably before the next
//! one is read. A workbook must be in memory as a whole, because the directory of its contents is
//! at the end of the file.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use bytes::Bytes;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::batch::{BatchRecord, RefusedRow, UploadProgress, Wording};
use zajil_lists::ListOptions;
use zajil_model::phone::Country;

use super::{batches, send_common};
use crate::auth::{Authorized, Caller, SendGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;
use crate::validate::{self, ObjectReader, field};

pub(crate) mod block;
mod columns;
mod csv_text;
pub(crate) mod downloads;
pub(crate) mod import;
mod media_type;
mod recipient;
pub(crate) mod refusals;
pub(crate) mod rows;
pub(crate) mod source;
mod text_list;
mod workbook;

use rows::RowReader;
use source::ListSource;

/// Maximum length of the name of a column or a worksheet.
const MAX_NAME: usize = 255;

/// Values of `hidden_rows`, and whether they include such rows.
pub(crate) const HIDDEN_ROWS: &[(&str, bool)] = &[("skip", false), ("include", true)];

/// Progress of a batch after an upload. The numbers include earlier uploads.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Uploaded)]
pub(crate) struct UploadResult {
    /// Rows processed so far. Use this value as `from_row` to resume an upload.
    rows_received: u64,
    /// Rows that became messages.
    taken: u64,
    /// Rows that were skipped because their recipient has an earlier row.
    duplicates: u64,
    /// Rows whose recipient opted out.
    suppressed: u64,
    /// Rows that were refused because of errors.
    refused: u64,
    /// Hidden or filtered rows that this upload left out. They are not among `rows_received`.
    #[schema(required = false)]
    hidden: u64,
    /// Rows of this upload in which a placeholder gets an empty value, by column.
    #[schema(required = false)]
    empty_values: BTreeMap<String, u64>,
    /// The first rows that this upload refused, at most 100.
    first_refusals: Vec<RefusedRowBody>,
}

/// A row that was refused.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Refusal)]
pub(crate) struct RefusedRowBody {
    /// Number of the row, from 0.
    row: u64,
    /// Line of the list on which the row begins, from 1. In a workbook, the row of the worksheet.
    line: Option<u64>,
    /// Error messages by field.
    errors: BTreeMap<String, Vec<String>>,
    /// The cell with the phone number.
    recipient: Option<String>,
}

impl From<RefusedRow> for RefusedRowBody {
    fn from(refused: RefusedRow) -> Self {
        Self {
            row: refused.row,
            line: refused.source.line,
            recipient: refused
                .source
                .fields
                .into_iter()
                .find_map(|(name, text)| (name == "recipient").then_some(text)),
            errors: refused.errors.into_iter().collect(),
        }
    }
}

impl UploadResult {
    pub(crate) fn new(
        upload: UploadProgress,
        hidden: u64,
        empty_values: BTreeMap<String, u64>,
    ) -> Self {
        let UploadProgress {
            progress,
            first_refusals,
        } = upload;
        Self {
            rows_received: progress.rows_received,
            taken: progress.accepted,
            duplicates: progress.duplicates,
            suppressed: progress.suppressed,
            refused: progress.refused,
            hidden,
            empty_values,
            first_refusals: first_refusals
                .into_iter()
                .map(RefusedRowBody::from)
                .collect(),
        }
    }
}

#[derive(Debug)]
struct UploadQuery {
    from_row: u64,
    country: Option<Country>,
    options: ListOptions,
}

impl UploadQuery {
    fn read(form: &mut ObjectReader<'_, '_>) -> Self {
        let from_row = form.optional("from_row", field::whole(0, i64::MAX));
        Self {
            from_row: from_row.unwrap_or_default().unsigned_abs(),
            country: form.optional("country", field::country),
            options: list_options(form, false),
        }
    }

    /// Fills in parameters that the upload omits: the recipient column and country of the batch, or
    /// else the country of the account.
    async fn complete(
        mut self,
        api: &ApiState,
        caller: &Caller,
        batch: BatchRecord,
    ) -> Result<Self, ApiError> {
        let column = &mut self.options.recipient_column;
        *column = column.take().or(batch.recipient_column);
        self.country = self.country.or(batch.country);
        if self.country.is_none() {
            self.country = send_common::default_country(api, caller).await?;
        }
        Ok(self)
    }
}

/// Reads the parameters that select the cells of a list.
pub(crate) fn list_options(
    form: &mut ObjectReader<'_, '_>,
    includes_hidden_by_default: bool,
) -> ListOptions {
    let hidden_rows = form.optional("hidden_rows", field::choice(HIDDEN_ROWS));
    ListOptions {
        recipient_column: form.optional("recipient_column", field::text(1, MAX_NAME)),
        includes_hidden_rows: hidden_rows.unwrap_or(includes_hidden_by_default),
        worksheet: form.optional("worksheet", field::text(1, MAX_NAME)),
    }
}

/// Adds rows to a batch.
///
/// Every 1,000 rows are stored together. Rows below `rows_received` are skipped, so an interrupted
/// upload can be repeated safely.
#[utoipa::path(
    post, path = "/{id}/recipients", operation_id = "upload_recipients", tag = "Batches",
    params(
        ("id" = u64, Path, description = "The id of the batch"),
        ("from_row" = Option<u64>, Query, description = "Number of the first row in the body, from 0"),
        ("recipient_column" = Option<String>, Query, description = "Column with the phone numbers. Default: the batch's column, else the only one with a usual name"),
        ("worksheet" = Option<String>, Query, description = "Name of the worksheet, if several have phone numbers"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of phone numbers without a country code. Default: the batch's country"),
        ("hidden_rows" = Option<String>, Query, format = "HiddenRows", description = "What happens to hidden and filtered rows of a workbook. Default: skip")
    ),
    request_body(content(
        (String = "application/x-ndjson", example = "{\"recipient\": \"+966501234567\", \"variables\": {\"name\": \"Sara\"}}"),
        (String = "text/csv", example = "recipient,name\n+966501234567,Sara"),
        (String = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")
    ), description = "Rows as JSON objects (one per line), as CSV with a header row, or as a workbook (.xlsx, .xls, .ods)"),
    responses((status = 200, body = Data<UploadResult>, description = "The rows are stored durably."))
)]
pub(crate) async fn upload_recipients(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    url: RequestUrl,
    request: Request,
) -> HandlerResult {
    let query = validate::query(url.uri(), UploadQuery::read)?;
    let batch = batches::find_record(&api, &caller, &id).await?;
    let (id, wording) = (batch.id, Wording::parse(&batch.text));
    let query = query.complete(&api, &caller, batch).await?;
    let mut reader = RowReader::new(query.country, Some(wording));
    let mut list = ListSource::open(&api, request, query.options).await?;
    let batches = api.engine.batches();
    let mut upload = batches.upload(caller.account, id, query.from_row).await?;
    let (stored, mut rows) = (upload.progress().progress.rows_received, 0);
    // Each block is stored durably before the next one is read.
    while let Some(block) = list.next_block().await? {
        rows += block.len() as u64;
        api.metrics.rows(block.len() as u64);
        let read = |row| reader.read(row);
        Box::pin(upload.append_rows(block.into_iter().map(read).collect())).await?;
    }
    let uploaded = upload.progress();
    let skipped = rows.min(stored.saturating_sub(query.from_row));
    let mut warnings = list.warnings();
    warnings.extend(reader.warnings());
    warnings.extend((skipped > 0).then(|| skipped_rows(skipped, uploaded.progress.rows_received)));
    let message = match uploaded.progress.accepted {
        0 => "No recipients added",
        _ => "Recipients uploaded",
    };
    envelope::data(UploadResult::new(
        uploaded,
        list.hidden(),
        reader.empty_values,
    ))
    .message(message)
    .warnings(warnings)
    .answer()
}

/// Returns the warning for skipped rows. The batch already has rows with the same numbers, but it
/// may have got them from another list.
fn skipped_rows(skipped: u64, next: u64) -> String {
    format!(
        "Skipped rows at the beginning of the list: {skipped}. The batch already has rows with their \
         numbers. If these are other rows, upload them again with from_row={next}."
    )
}

/// A response that is sent while it is produced.
pub(crate) fn streamed(
    content_type: &'static str,
    file_name: Option<&str>,
    stream: impl futures_util::Stream<Item = Result<Bytes, StreamError>> + Send + 'static,
) -> Response {
    let body = Body::from_stream(stream);
    match file_name {
        Some(name) => envelope::download(content_type, name, body),
        None => envelope::raw_json(http::StatusCode::OK, body),
    }
}

/// An error after the response has begun. It closes the connection early, so that the client does
/// not mistake a part of the response for all of it.
#[derive(Debug, thiserror::Error)]
#[error("the stream failed: {0}")]
pub(crate) struct StreamError(pub(crate) String);
