//! Routes that unpause and delete a channel template, and the steps that all changes share.

use std::sync::Arc;

use zajil_actors::channel_management::ExampleFile;
use zajil_contract::channel_templates::{
    DeleteChannelTemplate, ListedChannelTemplate, NamedChannelTemplate, UnpauseChannelTemplate,
};
use zajil_contract::route::Nothing;
use zajil_model::channel_template::{ChannelTemplate, TemplateCommand};
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_model::problem::Problem;

use super::lookup::unknown_language;
use super::{show_channel_template, stop_buttons};
use crate::auth::Caller;
use crate::call::{Call, Context, Reply};
use crate::error::{Answer, ApiError};
use crate::instances::lookup::{find_in_field, instances_of};
use crate::state::ApiState;

/// More than a reader takes in. The others are counted.
const MAX_NAMED_BATCHES: usize = 20;

pub(super) async fn unpause_channel_template(
    call: &Call<UnpauseChannelTemplate>,
) -> Answer<Reply<ListedChannelTemplate>> {
    call.run_once(Box::pin(async {
        let template = change(call, call.body()?, TemplateCommand::Unpause).await?;
        template.ok_or(ApiError::NOT_FOUND)
    }))
    .await
}

pub(super) async fn delete_channel_template(
    call: &Call<DeleteChannelTemplate>,
) -> Answer<Reply<Nothing>> {
    call.run_once(Box::pin(async {
        change(call, call.body()?, TemplateCommand::Delete).await?;
        Ok(())
    }))
    .await
}

/// Returns a template as its channel has it now, whatever its status.
pub(super) async fn current(
    api: &ApiState,
    instance: &Arc<Instance>,
    name: &str,
    language: Option<&str>,
) -> Answer<ChannelTemplate> {
    let all = api.channel_templates().current(instance, name).await?;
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
    caller: &Context,
    instance: &Arc<Instance>,
    command: TemplateCommand,
    files: Vec<ExampleFile>,
    buttons: &[stop_buttons::ChosenButton],
) -> Answer<Option<ListedChannelTemplate>> {
    if let Some(obstacle) = command.obstacle() {
        return Err(obstacle.into());
    }
    let [name, language] = <[&str; 2]>::from(command.name_and_language()).map(str::to_owned);
    let affected = affected_batches(caller, instance, &command).await?;
    caller.intends(None, name.clone()).await?;
    let changed = caller
        .channel_templates()
        .change(instance, command, files)
        .await
        .map_err(|error| caller.doubting(error))?;
    caller.changed(name, Some(language));
    caller.warn(affected);
    for button in buttons {
        stop_buttons::declare(caller, button).await?;
    }
    let rules = caller.directory().button_rules(caller.account).await?;
    Ok(changed.map(|template| show_channel_template(instance, &template, &rules)))
}

/// Names the unfinished batches that a change stops, also those of the other instances of the
/// business account.
async fn affected_batches(
    caller: &Caller,
    instance: &Instance,
    command: &TemplateCommand,
) -> Answer<Option<Problem>> {
    let (TemplateCommand::Edit(template, _) | TemplateCommand::Delete(template)) = command else {
        return Ok(None);
    };
    if !command.affects_batches() {
        return Ok(None);
    }
    let business = |one: &Instance| Some(caller.channels().route_of(one)?.account);
    let (own, mut sharing) = (business(instance), vec![instance.id]);
    if own.is_some() {
        let all = instances_of(caller).await?;
        sharing.extend(
            all.iter()
                .filter(|other| business(other) == own)
                .map(|other| other.id),
        );
    }
    let batches = caller.batches();
    let found = batches
        .using_templates(caller.account, &sharing, &[template])
        .await?;
    let named = found
        .iter()
        .map(|record| format!("{} ({})", record.name, record.id));
    let mut names = Vec::from_iter(named.take(MAX_NAMED_BATCHES));
    names.extend((found.len() > names.len()).then(|| format!("+{}", found.len() - names.len())));
    Ok(match command {
        _ if names.is_empty() => None,
        TemplateCommand::Delete(_) => Some(problem::deletion_affects_batches(names.join(", "))),
        _ => Some(problem::edit_affects_batches(names.join(", "))),
    })
}

async fn change(
    caller: &Context,
    body: NamedChannelTemplate,
    command: fn(ChannelTemplate) -> TemplateCommand,
) -> Answer<Option<ListedChannelTemplate>> {
    let instance = find_in_field(caller, &body.instance).await?;
    let template = current(caller, &instance, &body.name, body.language.as_deref()).await?;
    apply(caller, &instance, command(template), Vec::new(), &[]).await
}
