//! Routes that copy groups of contacts and rows of earlier batches into a batch, or preview that.

use zajil_actors::batch::{BatchRecord, CampaignRequest, Recipients};
use zajil_contract::batches::{self as contract, AddBatchAudience, Preview, PreviewBatchAudience};
use zajil_contract::lists::UploadResult;
use zajil_contract::words::ListFormat;
use zajil_lists::MergedHeader;
use zajil_model::batch::order::Source;
use zajil_model::contacts::column::consent::ANSWERS_COLUMN;
use zajil_model::problem::Problem;

use super::create::complete_batch;
use super::preview::{Extent, PreviewedList, Trial};
use super::sources::find_audience;
use super::upload::{answer_upload, report_rows};
use super::{find_record, shown_columns};
use crate::auth::Caller;
use crate::call::{Call, Context, Reply};
use crate::channel_templates::shared::Approval;
use crate::edge::error::{Answer, ApiError};
use crate::messages::login_codes::LoginCodes;

pub(super) async fn add_batch_audience(
    call: &Call<AddBatchAudience>,
) -> Answer<Reply<UploadResult>> {
    let record = find_record(call, call.id).await?;
    let body = call.body()?;
    call.run_once(Box::pin(add(call, &record, body))).await
}

pub(super) async fn preview_batch_audience(call: &Call<PreviewBatchAudience>) -> Answer<Preview> {
    let (body, report) = call.body_and_report()?;
    let new = complete_batch(
        call,
        body.batch.unwrap_or_default(),
        report,
        None,
        Approval::Needed,
    );
    let (batch, mut warnings) = Box::pin(new).await?;
    let audience = find_audience(
        call,
        body.audience.unwrap_or_default(),
        "audience.",
        &mut warnings,
    );
    let request = CampaignRequest {
        recipients: Recipients::Audience(audience.await?),
        batch,
        replaces: None,
        starts_now: false,
    };
    let trial = try_audience(call, request, warnings, Extent::All);
    Box::pin(Box::pin(trial).await?.show(call)).await
}

pub(super) async fn try_audience(
    caller: &Caller,
    request: CampaignRequest,
    mut warnings: Vec<Problem>,
    extent: Extent,
) -> Answer<Trial> {
    let (batches, _permit) = (caller.batches(), caller.list_reads.acquire().await?);
    let planned = batches.plan(caller.account, None, request).await?;
    let Source::Audience(kept, audience) = planned.order.source.clone() else {
        return Err(ApiError::INTERNAL);
    };
    let record = planned.into_record();
    let mut sources = Vec::from_iter(audience.batches.iter().map(|rows| rows.batch));
    sources.extend(kept.map(|kept| kept.batch));
    let (mut codes, mut copies_hidden_codes) = (LoginCodes::of(caller).check(caller), false);
    for source in sources {
        copies_hidden_codes |= codes.hides_rows_of(caller.account, source).await? == Some(true);
    }
    let shown = shown_columns(caller, &record).await?;
    let mut preview = batches
        .preview_record(record, caller.marketing_caps())
        .await?;
    let record = preview.record().clone();
    let mut rows = batches.audience_rows(&record, kept, &audience).await?;
    let (mut columns, mut is_partial) = (MergedHeader::default(), false);
    loop {
        rows.cells.tally.survey.counts_all = true;
        let Some(block) = rows.next_block().await? else {
            if !preview.begins_again() {
                break;
            }
            rows = batches.audience_rows(&record, kept, &audience).await?;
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
    Ok(Trial {
        shown,
        filter_columns: Vec::new(),
        replaced_rows: 0,
        list,
        reader: rows.cells,
        preview,
        warnings,
        is_partial,
        copies_hidden_codes,
    })
}

async fn add(
    call: &Context,
    record: &BatchRecord,
    body: contract::Audience,
) -> Answer<UploadResult> {
    let mut warnings = Vec::new();
    let audience = find_audience(call, body, "", &mut warnings).await?;
    call.warn(warnings);
    let added = call.batches().add_audience(record, audience).await;
    let report = added.map_err(|error| call.doubting(error))?;
    report_rows(call, record.id, report.before, report.upload.progress);
    Ok(answer_upload(call, report, 0))
}
