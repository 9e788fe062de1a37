//! Routes that unpause and delete a channel template, and the steps that all changes share.

use std::sync::Arc;

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_actors::channel_management::ExampleFile;
use zajil_model::channel_template::{ChannelTemplate, MAX_NAME, TemplateCommand};
use zajil_model::instance::Instance;

use super::ListedChannelTemplate;
use crate::auth::{Authorized, Caller, SharedTemplatesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find_in_field;
use crate::integration::sends::template::{UNKNOWN_TEMPLATE, unknown_language};
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::typed::request_body;
use crate::validate::values::{IdOrName, Text};

request_body! {
    /// One language of a template.
    #[derive(ToSchema)]
    pub(crate) struct NamedChannelTemplate {
        /// Id or name of an instance of the business account.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Name of the template.
        #[schema(value_type = String)]
        name: Text<1, MAX_NAME>,
        /// Language of the template. May be left out if the template has only one.
        language: Option<String>,
    }
}

/// Ends the pause of a template.
///
/// Messages that wait for the template are then sent. An approved template stays as it is.
#[utoipa::path(
    post, path = "/unpause", operation_id = "unpause_channel_template", tag = "Templates",
    request_body(content = NamedChannelTemplate, example = json!({ "instance": "my-instance", "name": "autumn_offer" })),
    responses((status = 200, body = Data<ListedChannelTemplate>, description = "The template."))
)]
pub(crate) async fn unpause_channel_template(
    State(api): State<ApiState>,
    caller: Authorized<SharedTemplatesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let work = Box::pin(change(&api, &caller, &request, TemplateCommand::Unpause));
    request.run_once(&api, &caller, work).await
}

/// Deletes one language of a template at its channel.
///
/// No number of the business account can send it any more. Meta blocks the name of an approved
/// template for 30 days.
#[utoipa::path(
    post, path = "/delete", operation_id = "delete_channel_template", tag = "Templates",
    request_body(content = NamedChannelTemplate, example = json!({ "instance": "my-instance", "name": "spring_sale" })),
    responses((status = 200, body = Done, description = "The template is deleted."))
)]
pub(crate) async fn delete_channel_template(
    State(api): State<ApiState>,
    caller: Authorized<SharedTemplatesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let work = Box::pin(change(&api, &caller, &request, TemplateCommand::Delete));
    request.run_once(&api, &caller, work).await
}

/// Returns a template as its channel has it now, whatever its status.
pub(super) async fn current(
    api: &ApiState,
    instance: &Arc<Instance>,
    name: &str,
    language: Option<&str>,
) -> Result<ChannelTemplate, ApiError> {
    let all = api
        .engine
        .channel_templates()
        .current(instance, name)
        .await?;
    let mut named = all
        .iter()
        .filter(|it| language.is_none_or(|code| *it.language == *code));
    match (named.next(), named.next()) {
        (Some(template), None) => Ok(template.clone()),
        _ if all.is_empty() => Err(ApiError::field("name", UNKNOWN_TEMPLATE)),
        _ => Err(ApiError::field("language", unknown_language(&all))),
    }
}

/// Returns the template after the change, unless it is deleted.
pub(super) async fn apply(
    api: &ApiState,
    caller: &Caller,
    instance: &Arc<Instance>,
    command: TemplateCommand,
    files: Vec<ExampleFile>,
) -> Result<Option<ListedChannelTemplate>, ApiError> {
    if let Some(obstacle) = command.obstacle() {
        return Err(ApiError::WrongState(obstacle.into()));
    }
    let action = match command {
        TemplateCommand::Create(_) => "template.created",
        TemplateCommand::Edit(..) => "template.edited",
        TemplateCommand::Unpause(_) => "template.unpaused",
        TemplateCommand::Delete(_) => "template.deleted",
    };
    let [name, language] = <[&str; 2]>::from(command.name_and_language()).map(str::to_owned);
    let changed = api
        .engine
        .channel_templates()
        .change(instance, command, files)
        .await?;
    caller.audit(api, action, name, Some(language)).await;
    Ok(changed.map(|template| ListedChannelTemplate::new(instance, &template)))
}

async fn change(
    api: &ApiState,
    caller: &Caller,
    request: &WriteRequest,
    command: fn(ChannelTemplate) -> TemplateCommand,
) -> HandlerResult {
    let (body, report) = request.parse::<NamedChannelTemplate>()?;
    let warnings = report.into_warnings()?;
    let instance = find_in_field(api, caller, &body.instance.0).await?;
    let template = current(api, &instance, &body.name.0, body.language.as_deref()).await?;
    match apply(api, caller, &instance, command(template), Vec::new()).await? {
        Some(template) => envelope::data(template).warnings(warnings).answer(),
        None => envelope::message_only("Template deleted successfully")
            .warnings(warnings)
            .answer(),
    }
}
