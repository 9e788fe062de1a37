//! Routes that copy groups of contacts and rows of earlier batches into a batch, or preview that.

use futures_util::future::join;
use zajil_actors::batch::reading::RowReader;
use zajil_actors::batch::{
    AudienceReader, BatchError, BatchRecord, Duplicates, KeptRows, NewBatch, Upload, UploadRow,
};
use zajil_actors::directory::Contact;
use zajil_contract::batches::{self as contract, AddBatchAudience, Preview, PreviewBatchAudience};
use zajil_contract::lists::UploadResult;
use zajil_contract::words::ListFormat;
use zajil_model::batch::audience::Audience;
use zajil_model::column::consent::ANSWERS_COLUMN;
use zajil_model::problem::{self, Problem};

use super::create::complete_batch;
use super::find_record;
use super::list_columns::ListColumns;
use super::preview::{Extent, PreviewedList, Trial};
use super::sources::SourceLookup;
use super::upload::{show_upload_result, upload_message};
use crate::auth::Caller;
use crate::call::{Call, Context, Reply};
use crate::error::{Answer, ApiError};
use crate::state::ApiState;

pub(super) async fn add_batch_audience(
    call: &Call<AddBatchAudience>,
) -> Answer<Reply<UploadResult>> {
    let record = find_record(call, call.id).await?;
    let body = call.body()?;
    call.run_once(Box::pin(copy(call, &record, body))).await
}

pub(super) async fn preview_batch_audience(call: &Call<PreviewBatchAudience>) -> Answer<Preview> {
    let (body, report) = call.body_and_report()?;
    let new = complete_batch(call, body.batch.unwrap_or_default(), report, None);
    let (new, warnings) = Box::pin(new).await?;
    let audience = body.audience.unwrap_or_default();
    let trial = try_audience(call, new, warnings, audience, Extent::All);
    Box::pin(Box::pin(trial).await?.show(call)).await
}

pub(super) async fn try_audience(
    caller: &Caller,
    new: NewBatch,
    mut warnings: Vec<Problem>,
    named: contract::Audience,
    extent: Extent,
) -> Answer<Trial> {
    let lookup = SourceLookup {
        caller,
        path: "audience.",
        warnings: &mut warnings,
    };
    let audience = lookup.find(named).await?;
    let _permit = caller.list_reads.acquire().await?;
    let mut preview = caller
        .batches()
        .preview(caller.account, new, caller.marketing_caps())
        .await?;
    let mut rows = AudienceRows::open(caller, preview.record(), &audience).await?;
    let (mut columns, mut is_partial) = (ListColumns::default(), false);
    loop {
        rows.cells.tally.survey.counts_all = true;
        let Some(block) = rows.next_block().await? else {
            if !preview.begins_again() {
                break;
            }
            rows = AudienceRows::open(caller, preview.record(), &audience).await?;
            continue;
        };
        is_partial = extent.is_reached(&preview);
        if is_partial {
            break;
        }
        for row in block.iter().flat_map(|row| &row.row) {
            columns.add(row.variables.iter().map(|(name, _)| name));
        }
        preview
            .add_rows(block)
            .await
            .map_err(|error| rows.explained(error))?;
    }
    columns.add(rows.cells.column_names().iter());
    // The answers of contacts are nothing to put into a message or a filter.
    columns.names.retain(|name| name != ANSWERS_COLUMN);
    warnings.extend(rows.warnings());
    let list = PreviewedList {
        format: ListFormat::Audience,
        encoding: None,
        delimiter: None,
        worksheet: None,
        columns: columns.names,
        recipient_column: "recipient".to_owned(),
        recipient_column_reason: "the rows are copies of stored ones".to_owned(),
        hidden: 0,
    };
    let (batches, may_export) = (caller.batches(), caller.may_export_contacts());
    let shown = batches
        .shown_columns(preview.record(), &audience, may_export)
        .await?;
    Ok(Trial {
        shown,
        filter_columns: Vec::new(),
        list,
        reader: rows.cells,
        preview,
        warnings,
        is_partial,
    })
}

async fn copy(
    call: &Context,
    record: &BatchRecord,
    body: contract::Audience,
) -> Answer<UploadResult> {
    let mut warnings = Vec::new();
    let lookup = SourceLookup {
        caller: call,
        path: "",
        warnings: &mut warnings,
    };
    let audience = lookup.find(body).await?;
    call.warn(warnings);
    // An interrupted copy goes on as it has begun.
    let begun = record
        .copying
        .as_ref()
        .filter(|begun| begun.has_sources_of(&audience));
    copy_rows(call, record, begun.unwrap_or(&audience), None).await
}

/// Copies an audience into a batch. In a replacement, the rows that it keeps come first.
pub(super) async fn copy_rows(
    call: &Context,
    record: &BatchRecord,
    audience: &Audience,
    kept: Option<Box<KeptRows>>,
) -> Answer<UploadResult> {
    let mut rows = AudienceRows::open(call, record, audience).await?;
    let needs_contacts = kept.is_none() && audience.batches.is_empty();
    if let Some(kept) = kept {
        rows.reader.begin_with(kept);
    }
    let mut upload = continue_upload(call, record).await?;
    let before = upload.progress().progress;
    let mut next = rows.next_block().await?;
    if next.is_none() && needs_contacts {
        return Err(ApiError::field(
            "group_id",
            problem::group_without_contacts(),
        ));
    }
    let batches = call.batches();
    batches
        .begin_copy(record, audience)
        .await
        .map_err(|error| call.doubting(error))?;
    while let Some(block) = next {
        let (read, stored) = join(rows.next_block(), upload.append_rows(block)).await;
        let is_refused = matches!(stored, Err(BatchError::Field { .. }));
        let is_as_before =
            upload.progress().progress.accepted == before.accepted && record.copying.is_none();
        // An audience that does not fit the text leaves the batch open for another.
        if is_refused && is_as_before {
            batches.undo_copy(record, audience).await?;
        }
        stored.map_err(|error| call.doubting(rows.explained(error)))?;
        super::upload::report_rows(call, record.id, before.rows_received, &upload);
        next = read?;
    }
    batches.end_copy(record, audience).await?;
    let uploaded = upload.progress();
    call.set_message(upload_message(&uploaded));
    call.warn(rows.warnings());
    call.warn(uploaded.notes.warnings());
    Ok(show_upload_result(call, before, uploaded, 0, rows.cells))
}

/// Begins an upload behind the rows that the batch has.
async fn continue_upload(api: &ApiState, record: &BatchRecord) -> Answer<Upload> {
    let begin = |from| api.batches().upload(record.account, record.id, from);
    let first = begin(0).await?.progress().progress.rows_received;
    if first > 0 && record.duplicates == Duplicates::Keep {
        return Err(problem::duplicates_with_rows().into());
    }
    let upload = begin(first).await?;
    if upload.progress().progress.rows_received != first {
        return Err(problem::upload_running().into());
    }
    Ok(upload)
}

/// Reads an audience for a batch, and notes what its sender should know.
struct AudienceRows<'a> {
    reader: AudienceReader<'a>,
    cells: RowReader,
}

impl<'a> AudienceRows<'a> {
    async fn open(api: &'a ApiState, record: &BatchRecord, audience: &'a Audience) -> Answer<Self> {
        if audience.batches.iter().any(|rows| rows.batch == record.id) {
            return Err(ApiError::field("batches", problem::audience_is_own_batch()));
        }
        if audience.sources() > 1 && record.duplicates == Duplicates::Keep {
            return Err(problem::duplicates_in_sources().into());
        }
        let mut cells = RowReader::for_batch(None, &record.text);
        cells.remember(api.directory().asked_columns(record.account).await?);
        Ok(Self {
            reader: api
                .batches()
                .read_audience(record.account, audience)
                .for_batch(record),
            cells,
        })
    }

    async fn next_block(&mut self) -> Result<Option<Vec<UploadRow>>, BatchError> {
        let mut takes =
            |contact: &Contact, columns: &[String]| self.cells.takes_contact(contact, columns);
        let mut block = self.reader.next_block_with(&mut takes).await?;
        for row in block.iter_mut().flatten() {
            self.cells.check_copy(row);
        }
        self.cells.check_only()?;
        Ok(block)
    }

    fn warnings(&self) -> Vec<Problem> {
        let deleted = self
            .reader
            .gaps
            .deleted
            .iter()
            .map(|(batch, rows)| problem::source_rows_gone(batch, rows));
        let gaps = &self.reader.gaps;
        let held = gaps.in_other_attempts.iter();
        let held = held.map(|(batch, rows)| problem::rows_in_other_attempt(batch, rows));
        let repeated = gaps.repeated.iter();
        let repeated = repeated.map(|(batch, rows)| problem::rows_repeated(batch, rows));
        let nobody = (self.reader.rows() == 0).then_some(problem::audience_empty());
        self.missing_columns()
            .chain(deleted)
            .chain(held)
            .chain(repeated)
            .chain(nobody)
            .chain(self.cells.warnings())
            .collect()
    }

    /// Adds to the error about a placeholder why its column is missing.
    fn explained(&self, error: BatchError) -> BatchError {
        match error {
            BatchError::Field(problem) => {
                BatchError::Field(self.missing_columns().fold(problem, problem::followed_by))
            }
            error => error,
        }
    }

    fn missing_columns(&self) -> impl Iterator<Item = Problem> {
        self.reader
            .gaps
            .without_cells
            .iter()
            .map(problem::columns_gone)
    }
}
