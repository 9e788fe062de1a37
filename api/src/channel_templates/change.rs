//! Routes that unpause and delete a channel template, and the steps that all changes share.

use std::sync::Arc;

use axum::extract::{Request, State};
use zajil_actors::channel_management::ExampleFile;
use zajil_contract::channel_templates::{
    DeleteChannelTemplate, ListedChannelTemplate, NamedChannelTemplate, UnpauseChannelTemplate,
};
use zajil_contract::route::Nothing;
use zajil_model::channel_template::{ChannelTemplate, TemplateCommand};
use zajil_model::instance::Instance;
use zajil_model::problem::{self, Problem};

use super::lookup::unknown_language;
use super::{show_channel_template, stop_buttons};
use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find_in_field;
use crate::request::WriteRequest;
use crate::state::ApiState;

pub(super) async fn unpause_channel_template(
    State(api): State<ApiState>,
    caller: Authorized<UnpauseChannelTemplate>,
    request: Request,
) -> HandlerResult<ListedChannelTemplate> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let work = Box::pin(async {
        let (template, warnings) =
            change(&api, &caller, &request, TemplateCommand::Unpause).await?;
        envelope::data(template.ok_or(ApiError::NOT_FOUND)?)
            .warnings(warnings)
            .answer()
    });
    request.run_once(&api, &caller, work).await
}

pub(super) async fn delete_channel_template(
    State(api): State<ApiState>,
    caller: Authorized<DeleteChannelTemplate>,
    request: Request,
) -> HandlerResult<Nothing> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let work = Box::pin(async {
        let (_, warnings) = change(&api, &caller, &request, TemplateCommand::Delete).await?;
        envelope::message_only("Template deleted successfully")
            .warnings(warnings)
            .answer()
    });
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
        .filter(|template| language.is_none_or(|code| *template.language == *code));
    match (named.next(), named.next()) {
        (Some(template), None) => Ok(template.clone()),
        _ if all.is_empty() => Err(ApiError::field("name", problem::template_unknown())),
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
    buttons: &[stop_buttons::ChosenButton],
) -> Result<Option<ListedChannelTemplate>, ApiError> {
    if let Some(obstacle) = command.obstacle() {
        return Err(obstacle.into());
    }
    let [name, language] = <[&str; 2]>::from(command.name_and_language()).map(str::to_owned);
    caller.intends(api, None, name.clone()).await?;
    let changed = api
        .engine
        .channel_templates()
        .change(instance, command, files)
        .await
        .map_err(|error| caller.doubting(error))?;
    caller.changed(name, Some(language));
    for button in buttons {
        stop_buttons::declare(api, caller, button).await?;
    }
    let rules = api.engine.directory().button_rules(caller.account).await?;
    Ok(changed.map(|template| show_channel_template(instance, &template, &rules)))
}

async fn change(
    api: &ApiState,
    caller: &Caller,
    request: &WriteRequest,
    command: fn(ChannelTemplate) -> TemplateCommand,
) -> Result<(Option<ListedChannelTemplate>, Vec<Problem>), ApiError> {
    let (body, report) = request.parse::<NamedChannelTemplate>()?;
    let warnings = report.into_warnings()?;
    let instance = find_in_field(api, caller, &body.instance.0).await?;
    let template = current(api, &instance, &body.name.0, body.language.as_deref()).await?;
    let changed = apply(api, caller, &instance, command(template), Vec::new(), &[]).await?;
    Ok((changed, warnings))
}
