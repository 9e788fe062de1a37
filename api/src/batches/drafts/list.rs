//! The file of a draft: uploaded once, and read for each preview and for its batch.

use std::io;
use std::ops::ControlFlow;

use axum::body::Body;
use axum::extract::{Request, State};
use futures_util::TryStreamExt as _;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue};
use zajil_actors::drafts::{DraftId, DraftRecord, KeptList};
use zajil_contract::batches::drafts::{
    AddDraftRows, Draft, DraftColumns, GetDraftColumns, UploadDraftList,
};
use zajil_contract::lists::UploadResult;
use zajil_contract::validate::field;
use zajil_lists::{ListError, ListOptions, is_workbook, read_list};
use zajil_model::message::limits::MAX_FILE_NAME;
use zajil_model::problem;

use super::{find, show_draft};
use crate::auth::{Authorized, Caller};
use crate::batches::upload::{UploadQuery, store_rows};
use crate::body::{self, BodyReader, BufferedBody, MAX_UPLOAD, UPLOAD_RATE};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::lists::list_options;
use crate::lists::rows::ListOrigin;
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;
use crate::validate;

/// With this type, the content decides the format, as in a preview.
const ANY_FORMAT: HeaderValue = HeaderValue::from_static("application/vnd.ms-excel");

pub(super) async fn upload_draft_list(
    State(api): State<ApiState>,
    caller: Authorized<UploadDraftList>,
    PathParam(id): PathParam,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<Draft> {
    let name = validate::query(url.uri(), |form| {
        form.optional("filename", field::text(1, MAX_FILE_NAME))
    })?;
    let id = find(&api, &caller, &id).await?.id;
    let ((parts, body), mut failure) = (request.into_parts(), None);
    let pieces = BodyReader::new(&parts.headers, body, MAX_UPLOAD, UPLOAD_RATE)?.into_pieces();
    let pieces = pieces.map_err(|error| {
        failure = Some(error);
        io::Error::other("the body ended early")
    });
    let uploaded_at = api.now();
    let stored = Box::pin(api.engine.media().upload_list(caller.account, pieces)).await;
    let stored = stored.map_err(|error| failure.unwrap_or_else(|| error.into()))?;
    let list = KeptList {
        id: stored.id,
        file: stored.file,
        name: name.unwrap_or_default(),
        uploaded_at,
    };
    let draft = api.engine.drafts().keep_list(caller.account, id, list);
    envelope::data(show_draft(draft.await?)).answer()
}

pub(super) async fn get_draft_columns(
    State(api): State<ApiState>,
    caller: Authorized<GetDraftColumns>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<DraftColumns> {
    let options = validate::query(url.uri(), |form| list_options(form, true))?;
    let file = read(&api, &caller, &find(&api, &caller, &id).await?).await?;
    let permit = api.acquire_read_permit().await?;
    let names = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        names_in(&file, &options)
    });
    envelope::data(names.await.map_err(|_| ApiError::INTERNAL)?).answer()
}

pub(super) async fn add_draft_rows(
    State(api): State<ApiState>,
    caller: Authorized<AddDraftRows>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<UploadResult> {
    let (batch, query) = validate::query(url.uri(), |form| {
        (
            form.optional("batch_id", field::any_text),
            UploadQuery::read(form),
        )
    })?;
    let draft = find(&api, &caller, &id).await?;
    let batch = batch.ok_or_else(|| ApiError::field("batch_id", problem::required()))?;
    let origin = origin(&api, &caller, &draft).await?;
    let mut request = Request::new(open(&api, &caller, &draft).await?);
    request.headers_mut().insert(CONTENT_TYPE, ANY_FORMAT);
    Box::pin(store_rows(&api, &caller, &batch, query, origin, request)).await
}

pub(super) async fn copy(
    api: &ApiState,
    caller: &Caller,
    list: KeptList,
    to: DraftId,
) -> Result<DraftRecord, ApiError> {
    let (media, account) = (api.engine.media(), caller.account);
    let bytes = media.download(account, &list.file).await?;
    let id = Box::pin(media.upload_list(account, bytes)).await?.id;
    let list = KeptList { id, ..list };
    Ok(api.engine.drafts().keep_list(account, to, list).await?)
}

pub(super) async fn read(
    api: &ApiState,
    caller: &Caller,
    draft: &DraftRecord,
) -> Result<BufferedBody, ApiError> {
    let file = open(api, caller, draft).await?;
    body::read_all(&HeaderMap::new(), file, MAX_UPLOAD, &api.bodies).await
}

pub(super) async fn origin(
    api: &ApiState,
    caller: &Caller,
    draft: &DraftRecord,
) -> Result<Option<ListOrigin>, ApiError> {
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    let at = draft.list.as_ref().map(|list| list.uploaded_at);
    Ok(at.map(|at| ListOrigin { at, opt_outs }))
}

async fn open(api: &ApiState, caller: &Caller, draft: &DraftRecord) -> Result<Body, ApiError> {
    let missing = || ApiError::field("file", problem::required());
    let list = draft.list.as_ref().ok_or_else(missing)?;
    let bytes = api.engine.media().read(caller.account, &list.file).await?;
    bytes.map(Body::from_stream).ok_or_else(missing)
}

/// A preview reports why a list has no names.
fn names_in(file: &[u8], options: &ListOptions) -> DraftColumns {
    let head = |options: &ListOptions| read_list(file, options, |_| ControlFlow::Break(()));
    let columns = match head(options) {
        Ok(list) => list.columns,
        Err(
            ListError::NoRecipientColumn { columns }
            | ListError::UnknownColumn { columns, .. }
            | ListError::SeveralRecipientColumns {
                candidates: columns,
            },
        ) => columns,
        Err(_) => Vec::new(),
    };
    // No worksheet can have this name, so the error lists all.
    let none = ListOptions {
        worksheet: Some("\0".to_owned()),
        ..ListOptions::default()
    };
    let worksheets = match is_workbook(file).then(|| head(&none)) {
        Some(Err(ListError::UnknownWorksheet { worksheets, .. })) => worksheets,
        _ => Vec::new(),
    };
    DraftColumns {
        worksheets,
        columns,
    }
}
