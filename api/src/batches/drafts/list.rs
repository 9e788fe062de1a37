//! The file of a draft: uploaded once, and read for each preview and for its batch.

use std::io;
use std::ops::ControlFlow;

use axum::body::Body;
use axum::extract::Request;
use futures_util::TryStreamExt as _;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue};
use zajil_actors::drafts::{DraftId, DraftRecord, KeptList};
use zajil_actors::reading::ListOrigin;
use zajil_contract::batches::drafts::{
    AddDraftRows, Draft, DraftColumns, GetDraftColumns, TargetBatch, UploadDraftList,
};
use zajil_contract::lists::UploadResult;
use zajil_lists::{ListError, ListOptions, is_workbook};
use zajil_model::problem;

use super::{find, show_draft};
use crate::auth::Caller;
use crate::batches::upload::{UploadQuery, store_rows};
use crate::call::Call;
use crate::edge::body;
use crate::edge::body::{BodyReader, BufferedBody, MAX_UPLOAD, UPLOAD_RATE};
use crate::edge::error::{Answer, ApiError};
use crate::edge::limits::reads::ReadPermit;
use crate::lists::list_options;

/// With this type, the content decides the format, as in a preview.
const ANY_FORMAT: HeaderValue = HeaderValue::from_static("application/vnd.ms-excel");

pub(super) async fn upload_draft_list(call: &Call<UploadDraftList>) -> Answer<Draft> {
    let id = find(call, call.id).await?.id;
    let ((parts, body), mut failure) = (call.upload().into_parts(), None);
    let pieces = BodyReader::new(&parts.headers, body, MAX_UPLOAD, UPLOAD_RATE)?.into_pieces();
    let pieces = pieces.map_err(|error| {
        failure = Some(error);
        io::Error::other("the body ended early")
    });
    let uploaded_at = call.now();
    let stored = Box::pin(call.media().upload_list(call.account, pieces)).await;
    let stored = stored.map_err(|error| failure.unwrap_or_else(|| error.into()))?;
    let list = KeptList {
        id: stored.id,
        file: stored.file,
        name: call
            .query
            .filename
            .as_deref()
            .unwrap_or_default()
            .to_owned(),
        uploaded_at,
    };
    let draft = call.drafts().keep_list(call.account, id, list);
    Ok(show_draft(draft.await?))
}

pub(super) async fn get_draft_columns(call: &Call<GetDraftColumns>) -> Answer<DraftColumns> {
    let query = &call.query;
    let options = list_options!(query, hidden_rows = true);
    let file = read(call, &find(call, call.id).await?).await?;
    let permit = call.list_reads.acquire().await?;
    let names = zajil_tasks::spawn_blocking(move || names_in(&permit, &file, &options));
    names.await.map_err(|_| ApiError::INTERNAL)?
}

pub(super) async fn add_draft_rows(call: &Call<AddDraftRows>) -> Answer<UploadResult> {
    let query = &call.query;
    let upload = UploadQuery {
        from_row: query.from_row,
        country: query.country,
        options: list_options!(query, hidden_rows = false),
    };
    let draft = find(call, call.id).await?;
    let missing = || ApiError::field("batch_id", problem::required());
    let TargetBatch(batch) = query.batch_id.ok_or_else(missing)?;
    let batch = batch.ok_or(ApiError::NOT_FOUND)?;
    let origin = origin(call, &draft).await?;
    let mut request = Request::new(open(call, &draft).await?);
    request.headers_mut().insert(CONTENT_TYPE, ANY_FORMAT);
    Box::pin(store_rows(call, batch, upload, origin, request)).await
}

pub(super) async fn copy(caller: &Caller, list: KeptList, to: DraftId) -> Answer<DraftRecord> {
    let (media, account) = (caller.media(), caller.account);
    let bytes = media.download(account, &list.file).await?;
    let id = Box::pin(media.upload_list(account, bytes)).await?.id;
    let list = KeptList { id, ..list };
    Ok(caller.drafts().keep_list(account, to, list).await?)
}

pub(super) async fn read(caller: &Caller, draft: &DraftRecord) -> Answer<BufferedBody> {
    let file = open(caller, draft).await?;
    body::read_all(&HeaderMap::new(), file, MAX_UPLOAD, &caller.bodies).await
}

pub(super) async fn origin(caller: &Caller, draft: &DraftRecord) -> Answer<Option<ListOrigin>> {
    let opt_outs = caller
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    let at = draft.list.as_ref().map(|list| list.uploaded_at);
    Ok(at.map(|at| ListOrigin { at, opt_outs }))
}

async fn open(caller: &Caller, draft: &DraftRecord) -> Answer<Body> {
    let missing = || ApiError::field("file", problem::required());
    let list = draft.list.as_ref().ok_or_else(missing)?;
    let bytes = caller.media().read(caller.account, &list.file).await?;
    bytes.map(Body::from_stream).ok_or_else(missing)
}

/// A preview reports why a list has no names.
fn names_in(permit: &ReadPermit, file: &[u8], options: &ListOptions) -> Answer<DraftColumns> {
    let head = |options: &ListOptions| permit.read_list(file, options, |_| ControlFlow::Break(()));
    let columns = match head(options) {
        Ok(list) => list.columns,
        Err(
            ListError::NoRecipientColumn { columns }
            | ListError::UnknownColumn { columns, .. }
            | ListError::SeveralRecipientColumns {
                candidates: columns,
            },
        ) => columns,
        Err(ListError::NoMemory(problem)) => return Err(problem.into()),
        Err(_) => Vec::new(),
    };
    // No worksheet can have this name, so the error lists all.
    let none = ListOptions {
        worksheet: Some("\0".to_owned()),
        ..ListOptions::default()
    };
    let worksheets = match is_workbook(file).then(|| head(&none)) {
        Some(Err(ListError::UnknownWorksheet { worksheets, .. })) => worksheets,
        Some(Err(ListError::NoMemory(problem))) => return Err(problem.into()),
        _ => Vec::new(),
    };
    Ok(DraftColumns {
        worksheets,
        columns,
    })
}
