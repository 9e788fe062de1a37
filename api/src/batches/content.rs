//! Route that shows the text or template of a batch.

use axum::extract::State;
use zajil_contract::batches::{BatchContent, GetBatchContent};

use super::find_record;
use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::request::PathParam;
use crate::state::ApiState;

pub(super) async fn get_batch_content(
    State(api): State<ApiState>,
    caller: Authorized<GetBatchContent>,
    PathParam(id): PathParam,
) -> HandlerResult<BatchContent> {
    let record = find_record(&api, &caller, &id).await?;
    let template = record
        .text
        .channel_template
        .as_ref()
        .map(|chosen| &chosen.template);
    envelope::data(BatchContent {
        content: record.text.content.clone(),
        template: template.map(|template| template.name.clone()),
        components: template.and_then(|template| serde_json::from_str(&template.components).ok()),
    })
    .answer()
}
