//! Routes that keep the drafts of the console.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::drafts::DraftRecord;
use zajil_contract::batches::drafts::{
    CreateDraft, DeleteDraft, Draft, DraftChange, DraftList, GetDraft, ListDrafts, NewDraft,
    UpdateDraft,
};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::typed::read_strictly;

use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;

mod list;
mod trial;

pub(super) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_drafts);
    router.serve(create_draft);
    router.serve(get_draft);
    router.serve(update_draft);
    router.serve(delete_draft);
    router.serve(list::upload_draft_list);
    router.serve(list::get_draft_columns);
    router.serve(list::add_draft_rows);
    router.serve(trial::preview_draft);
    router.serve(trial::test_draft);
}

async fn list_drafts(
    State(api): State<ApiState>,
    caller: Authorized<ListDrafts>,
) -> HandlerResult<Vec<Draft>> {
    let drafts = api.engine.drafts().open(caller.account).await?;
    envelope::data(Vec::from_iter(drafts.into_iter().map(show_draft))).answer()
}

async fn create_draft(
    State(api): State<ApiState>,
    caller: Authorized<CreateDraft>,
    request: Request,
) -> HandlerResult<Draft> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.read(read_strictly::<NewDraft>)?;
    report.into_warnings()?;
    let create = async {
        let original = match body.list_of {
            Some(id) => Some(find(&api, &caller, &id.to_string()).await?),
            None => None,
        };
        let forms = body.forms.unwrap_or_default().0.into_iter().collect();
        let is_restored = original.as_ref().is_some_and(|draft| draft.is_restored);
        let drafts = api.engine.drafts();
        let mut draft = drafts.create(caller.account, forms, is_restored).await?;
        caller.changed(draft.id, None);
        if let Some(original) = original.and_then(|draft| draft.usable_list()) {
            draft = list::copy(&api, &caller, original, draft.id).await?;
        }
        envelope::data(show_draft(draft))
            .status(StatusCode::CREATED)
            .answer()
    };
    request.run_once(&api, &caller, Box::pin(create)).await
}

async fn get_draft(
    State(api): State<ApiState>,
    caller: Authorized<GetDraft>,
    PathParam(id): PathParam,
) -> HandlerResult<Draft> {
    envelope::data(show_draft(find(&api, &caller, &id).await?)).answer()
}

async fn update_draft(
    State(api): State<ApiState>,
    caller: Authorized<UpdateDraft>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<Draft> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let id = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let (body, report) = request.read(read_strictly::<DraftChange>)?;
    report.into_warnings()?;
    let batch = match body.batch_id {
        Some(batch) => Some(super::find(&api, &caller, &batch.to_string()).await?),
        None => None,
    };
    let (drafts, forms) = (api.engine.drafts(), body.forms.unwrap_or_default().0);
    let draft = drafts.save(caller.account, id, &forms, batch).await?;
    envelope::data(show_draft(draft)).answer()
}

async fn delete_draft(
    State(api): State<ApiState>,
    caller: Authorized<DeleteDraft>,
    PathParam(id): PathParam,
) -> HandlerResult<Nothing> {
    let draft = find(&api, &caller, &id).await?;
    api.engine.drafts().delete(caller.account, &draft).await?;
    envelope::message_only("Draft deleted successfully").answer()
}

async fn find(api: &ApiState, caller: &Caller, id: &str) -> Result<DraftRecord, ApiError> {
    let id = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    Ok(api.engine.drafts().get(caller.account, id).await?)
}

fn show_draft(draft: DraftRecord) -> Draft {
    let expires_at = ApiTime(draft.expires_at());
    let list = draft.usable_list();
    Draft {
        id: draft.id.get(),
        forms: draft.forms,
        list: list.map(|list| DraftList {
            expires_at: ApiTime(list.expires_at()),
            filename: list.name,
        }),
        has_lost_list: draft.has_lost_list,
        is_restored: draft.is_restored,
        batch_id: draft.batch.map(|batch| batch.get()),
        revision: draft.revision,
        updated_at: ApiTime(draft.updated_at),
        expires_at,
    }
}
