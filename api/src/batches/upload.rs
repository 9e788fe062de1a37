//! Route that uploads the rows of a batch, as CSV, JSON or a workbook.
//!
//! A text file is never in memory as a whole: each block of rows is stored durably before the next
//! one is read. A workbook must be in memory as a whole, because the directory of its contents is
//! at the end of the file.

use std::collections::BTreeMap;

use axum::extract::{Request, State};
use zajil_actors::batch::{BatchRecord, Upload, UploadProgress};
use zajil_contract::batches::UploadRecipients;
use zajil_contract::lists::UploadResult;
use zajil_contract::validate::{ObjectReader, field};
use zajil_lists::{Language, ListOptions};
use zajil_model::id::BatchId;
use zajil_model::phone::Country;
use zajil_model::problem;

use super::find_record;
use crate::accounts::country::default_country;
use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::lists::rows::{ListOrigin, RowReader};
use crate::lists::source::ListSource;
use crate::lists::{list_options, show_refused_row};
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;
use crate::validate;

pub(super) fn show_upload_result(
    upload: UploadProgress,
    hidden: u64,
    empty_values: BTreeMap<String, u64>,
) -> UploadResult {
    let UploadProgress {
        progress,
        first_refusals,
    } = upload;
    UploadResult {
        rows_received: progress.rows_received,
        taken: progress.accepted,
        excluded: progress.excluded,
        duplicates: progress.duplicates,
        suppressed: progress.suppressed,
        refused: progress.refused,
        hidden,
        left_out: 0,
        consent_columns: Vec::new(),
        empty_values,
        first_refusals: first_refusals.into_iter().map(show_refused_row).collect(),
    }
}

#[derive(Debug)]
pub(super) struct UploadQuery {
    from_row: u64,
    country: Option<Country>,
    options: ListOptions,
}

impl UploadQuery {
    pub(super) fn read(form: &mut ObjectReader<'_, '_>) -> Self {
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
        batch: &BatchRecord,
    ) -> Result<Self, ApiError> {
        let column = &mut self.options.recipient_column;
        *column = column.take().or_else(|| batch.recipient_column.clone());
        self.options.language = Language::stored(batch.text.list_language.as_deref());
        self.country = self.country.or(batch.country);
        if self.country.is_none() {
            self.country = default_country(api, caller).await?;
        }
        Ok(self)
    }
}

pub(super) async fn upload_recipients(
    State(api): State<ApiState>,
    caller: Authorized<UploadRecipients>,
    PathParam(id): PathParam,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<UploadResult> {
    let query = validate::query(url.uri(), UploadQuery::read)?;
    Box::pin(store_rows(&api, &caller, &id, query, None, request)).await
}

pub(super) async fn store_rows(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    query: UploadQuery,
    origin: Option<ListOrigin>,
    request: Request,
) -> HandlerResult<UploadResult> {
    let batch = find_record(api, caller, id).await?;
    let id = batch.id;
    let query = query.complete(api, caller, &batch).await?;
    let mut reader = RowReader::for_batch(query.country, &batch.text);
    reader.origin = origin;
    let mut list = ListSource::open(api, request, query.options).await?;
    let batches = api.engine.batches();
    let mut upload = batches.upload(caller.account, id, query.from_row).await?;
    let (stored, mut rows) = (upload.progress().progress.rows_received, 0);
    caller.unchanged();
    // Each block is stored durably before the next one is read.
    while let Some(block) = list.next_block().await? {
        rows += block.len() as u64;
        api.metrics.rows(block.len() as u64);
        let read = |row| reader.read(row);
        Box::pin(upload.append_rows(block.into_iter().map(read).collect()))
            .await
            .map_err(|error| caller.doubting(error))?;
        report_rows(caller, id, stored, &upload);
    }
    let uploaded = upload.progress();
    let skipped = rows.min(stored.saturating_sub(query.from_row));
    let mut warnings = list.warnings();
    warnings.extend(reader.warnings());
    if let Some(summary) = &list.summary {
        let language = batch.text.list_language.as_deref();
        warnings.extend(summary.language_warning(language, query.country));
    }
    warnings.extend(
        (skipped > 0).then(|| problem::rows_skipped(skipped, uploaded.progress.rows_received)),
    );
    let message = upload_message(&uploaded);
    envelope::data(UploadResult {
        left_out: reader.consent.left_out,
        consent_columns: reader.consent.columns,
        ..show_upload_result(uploaded, list.hidden(), reader.empty_values)
    })
    .message(message)
    .warnings(warnings)
    .answer()
}

/// Reports the rows that an upload has added to the number that the batch had `before`.
pub(super) fn report_rows(caller: &Caller, batch: BatchId, before: u64, upload: &Upload) {
    let received = upload.progress().progress.rows_received;
    if received > before {
        caller.changed(batch, Some(format!("{} rows", received - before)));
    }
}

pub(super) const fn upload_message(upload: &UploadProgress) -> &'static str {
    match upload.progress.accepted {
        0 => "No recipients added",
        _ => "Recipients uploaded",
    }
}
