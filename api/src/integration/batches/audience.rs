//! Route that copies a group of contacts into a batch.

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_actors::batch::{BLOCK_ROWS, BatchRecord, Duplicates, Wording};
use zajil_actors::directory::Contact;
use zajil_lists::{Row, RowContent};

use super::find_record;
use crate::auth::{Authorized, ContactsGrant, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::upload::UploadResult;
use crate::integration::upload::rows::RowReader;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{read_strictly, request_body};

request_body! {
    /// The contacts that become rows.
    #[derive(ToSchema)]
    #[schema(example = json!({ "group_id": 5 }))]
    pub(crate) struct Audience {
        /// Id of their group.
        group_id: i64,
    }
}

/// Adds the contacts of a group as rows.
///
/// The rows have the columns `name` and `label`.
///
/// It also needs the permission `manage_contacts`. Later changes of the group do not reach the batch.
/// If the request is interrupted, repeat it: people who have a row count as duplicates.
#[utoipa::path(
    post,
    path = "/{id}/audience",
    operation_id = "add_batch_audience",
    tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    request_body = Audience,
    responses((status = 200, body = Data<UploadResult>, description = "The rows are stored durably."))
)]
pub(crate) async fn add_batch_audience(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    _contacts: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let record = find_record(&api, &caller, &id).await?;
    let (body, report) = request.read(read_strictly::<Audience>)?;
    report.into_warnings()?;
    request
        .run_once(&api, &caller, Box::pin(copy(&api, &record, body.group_id)))
        .await
}

async fn copy(api: &ApiState, record: &BatchRecord, group: i64) -> HandlerResult {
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
    envelope::data(UploadResult::new(upload.progress(), 0, reader.empty_values))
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
