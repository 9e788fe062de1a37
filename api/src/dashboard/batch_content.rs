//! Route that shows the text or template of a batch.

use axum::extract::State;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

use crate::auth::{AnyKeyGrant, Authorized};
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::batches::find_record;
use crate::request::PathParam;
use crate::state::ApiState;

/// What a batch sends, before its placeholders are filled.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct BatchContent {
    /// The text, if the batch has no channel template.
    content: String,
    /// Name of the channel template.
    template: Option<Box<str>>,
    /// Its parts in Meta's format, as they were when the batch was created.
    #[schema(value_type = Option<Vec<Object>>)]
    components: Option<Value>,
}

/// Shows the text or template of a batch.
#[utoipa::path(
    get, path = "/batches/{id}/content", operation_id = "get_batch_content", tag = "Batches",
    params(
        ("id" = u64, Path, description = "The id of the batch"),
    ),
    responses((status = 200, body = Data<BatchContent>, description = "The content."))
)]
pub(crate) async fn get_batch_content(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let record = find_record(&api, &caller, &id).await?;
    let template = record
        .text
        .channel_template
        .as_ref()
        .map(|chosen| &chosen.template);
    envelope::data(BatchContent {
        content: record.text.content.clone(),
        template: template.map(|it| it.name.clone()),
        components: template.and_then(|it| serde_json::from_str(&it.components).ok()),
    })
    .answer()
}
