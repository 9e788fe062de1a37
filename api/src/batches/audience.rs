//! Route that copies a group of contacts into a batch.

use axum::extract::{Request, State};
use zajil_actors::batch::{BLOCK_ROWS, BatchRecord, Duplicates, Wording};
use zajil_actors::directory::Contact;
use zajil_contract::batches::{AddBatchAudience, Audience};
use zajil_contract::lists::UploadResult;
use zajil_contract::validate::typed::read_strictly;
use zajil_lists::{Row, RowContent};

use super::find_record;
use super::upload::show_upload_result;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::lists::rows::RowReader;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn add_batch_audience(
    State(api): State<ApiState>,
    caller: Authorized<AddBatchAudience>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<UploadResult> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let record = find_record(&api, &caller, &id).await?;
    let (body, report) = request.read(read_strictly::<Audience>)?;
    report.into_warnings()?;
    request
        .run_once(&api, &caller, Box::pin(copy(&api, &record, body.group_id)))
        .await
}

async fn copy(api: &ApiState, record: &BatchRecord, group: i64) -> HandlerResult<UploadResult> {
    let (batches, account) = (api.engine.batches(), record.account);
    let first = batches
        .upload(account, record.id, 0)
        .await?
        .progress()
        .progress
        .rows_received;
    if first > 0 && record.duplicates == Duplicates::Keep {
        let why = "The batch keeps duplicates and has rows, so people could get it twice: use a new batch.";
        return Err(ApiError::WrongState(why.into()));
    }
    let mut upload = batches.upload(account, record.id, first).await?;
    if upload.progress().progress.rows_received != first {
        return Err(ApiError::WrongState(
            "Another upload is running: repeat the request after it.".into(),
        ));
    }
    let mut members = api.engine.directory().group_members(account, group).await?;
    let (mut reader, mut numbers) = (
        RowReader::new(None, Some(Wording::parse(&record.text))),
        0..,
    );
    while let page = members.next_page(BLOCK_ROWS).await?
        && !page.is_empty()
    {
        let rows = page
            .into_iter()
            .zip(&mut numbers)
            .map(|(contact, number)| reader.read(row(contact, number)));
        let rows = rows.collect();
        upload.append_rows(rows).await?;
    }
    if numbers.start == 0 {
        return Err(ApiError::field(
            "group_id",
            "must name a group that has contacts.",
        ));
    }
    let warnings = reader.warnings().collect();
    envelope::data(show_upload_result(
        upload.progress(),
        0,
        reader.empty_values,
    ))
    .message("Recipients uploaded")
    .warnings(warnings)
    .answer()
}

fn row(contact: Contact, number: u64) -> Row {
    let cells = [("name", contact.name), ("label", contact.label)];
    let content = RowContent {
        recipient: contact.phone.to_string(),
        variables: cells
            .map(|(name, text)| (name.to_owned(), text.unwrap_or_default()))
            .into(),
        ..RowContent::default()
    };
    Row {
        number,
        line: number + 1,
        content: Ok(content),
    }
}
