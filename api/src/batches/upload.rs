//! Route that uploads the rows of a batch, as CSV, JSON or a workbook.
//!
//! A text file is never in memory as a whole: each block of rows is stored durably before the next
//! one is read. A workbook must be in memory as a whole, because the directory of its contents is
//! at the end of the file.

use axum::extract::Request;
use zajil_actors::batch::{BatchError, BatchRecord, Progress, UploadReport};
use zajil_actors::reading::{ListOrigin, RowReader};
use zajil_contract::batches::UploadRecipients;
use zajil_contract::lists::{RowNumber, UploadResult};
use zajil_lists::{Language, ListOptions};
use zajil_model::id::BatchId;
use zajil_model::people::phone::Country;
use zajil_model::problem;

use super::find_record;
use crate::accounts::country::default_country;
use crate::auth::Caller;
use crate::call::{Call, Context};
use crate::edge::error::Answer;
use crate::lists::source::ListSource;
use crate::lists::{list_options, show_refusals, show_refused_row};

/// Returns the result of an upload or a copy, and gives the response its message and its warnings.
pub(super) fn answer_upload(call: &Context, mut report: UploadReport, hidden: u64) -> UploadResult {
    call.warn(std::mem::take(&mut report.warnings));
    call.set_message(match report.upload.progress.accepted {
        0 => "No recipients added",
        _ => "Recipients uploaded",
    });
    show_upload_result(report, hidden)
}

pub(super) fn show_upload_result(report: UploadReport, hidden: u64) -> UploadResult {
    let progress = report.upload.progress.without_withdrawn();
    let first_refusals = report.upload.first_refusals.into_iter();
    UploadResult {
        rows_received: progress.rows_received,
        taken: progress.accepted,
        excluded: progress.excluded,
        duplicates: progress.duplicates,
        suppressed: progress.suppressed,
        not_in_filter: progress.not_in_filter,
        no_consent: progress.no_consent(),
        uncompared: report.uncompared.iter().map(Into::into).collect(),
        refused: progress.refused,
        hidden,
        left_out: report.left_out,
        consent_columns: report.consent_columns,
        empty_values: report.empty_values,
        first_refusals: first_refusals.map(show_refused_row).collect(),
        refusals: show_refusals(report.upload.refusals),
    }
}

/// The parameters that an upload shares with adding the list of a draft.
#[derive(Debug)]
pub(super) struct UploadQuery {
    pub(super) from_row: Option<RowNumber>,
    pub(super) country: Option<Country>,
    pub(super) options: ListOptions,
}

impl UploadQuery {
    /// Fills in parameters that the upload omits: the recipient column and country of the batch, or
    /// else the country of the account.
    async fn complete(mut self, caller: &Caller, batch: &BatchRecord) -> Answer<Self> {
        let column = &mut self.options.recipient_column;
        *column = column.take().or_else(|| batch.recipient_column.clone());
        self.options.language = Language::stored(batch.text.list_language.as_deref());
        self.country = self.country.or(batch.country);
        if self.country.is_none() {
            self.country = default_country(caller).await?;
        }
        Ok(self)
    }
}

pub(super) async fn upload_recipients(call: &Call<UploadRecipients>) -> Answer<UploadResult> {
    let query = &call.query;
    let upload = UploadQuery {
        from_row: query.from_row,
        country: query.country,
        options: list_options!(query, hidden_rows = false),
    };
    Box::pin(store_rows(call, call.id, upload, None, call.upload())).await
}

pub(super) async fn store_rows(
    call: &Context,
    id: BatchId,
    query: UploadQuery,
    origin: Option<ListOrigin>,
    request: Request,
) -> Answer<UploadResult> {
    let batch = find_record(call, id).await?;
    batch.check_takes_uploads().map_err(BatchError::from)?;
    let from_row = query.from_row.unwrap_or_default().0;
    let query = query.complete(call, &batch).await?;
    let mut reader = RowReader::for_batch(query.country, &batch.text);
    reader.origin = origin;
    let mut list = ListSource::open(call, request, query.options).await?;
    let batches = call.batches();
    let mut upload = batches.upload(call.account, id, from_row).await?;
    let before = upload.progress().progress;
    let (stored, mut rows) = (before.rows_received, 0);
    call.unchanged();
    // Each block is stored durably before the next one is read.
    while let Some(block) = list.next_block().await? {
        rows += block.len() as u64;
        call.metrics.rows(block.len() as u64);
        let block = Vec::from_iter(block.into_iter().map(|row| reader.read(row)));
        // JSON rows may leave out an empty cell, so a later part of a list can lack a column.
        if from_row == 0 {
            reader.check_only()?;
        } else {
            reader.only.check()?;
        }
        Box::pin(upload.append_rows(block))
            .await
            .map_err(|error| call.doubting(error))?;
        report_rows(call, id, before, upload.progress().progress);
    }
    let uploaded = upload.progress();
    let skipped = rows.min(stored.saturating_sub(from_row));
    call.warn(list.warnings());
    call.warn(reader.warnings());
    if let Some(summary) = &list.summary {
        let language = batch.text.list_language.as_deref();
        call.warn(summary.language_warning(language, query.country));
    }
    call.warn(
        (skipped > 0).then(|| problem::rows_skipped(skipped, uploaded.progress.rows_received)),
    );
    let report = UploadReport::new(before, uploaded, reader, Vec::new());
    Ok(answer_upload(call, report, list.hidden()))
}

/// Reports the rows that an upload or a copy has added.
pub(super) fn report_rows(caller: &Caller, batch: BatchId, before: Progress, after: Progress) {
    if let rows @ 1.. = after.rows_received.saturating_sub(before.rows_received) {
        caller.changed(batch, Some(format!("{rows} rows")));
    }
}
