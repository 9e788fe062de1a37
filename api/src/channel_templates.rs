//! Routes for channel templates: message templates that a channel such as WhatsApp stores and
//! approves.

use std::sync::Arc;

use axum::extract::{Request, State};
use futures_util::future::try_join_all;
use zajil_contract::causes::Cause;
use zajil_contract::channel_templates::{
    ListChannelTemplates, ListedChannelTemplate, SyncChannelTemplates, SyncTemplates,
};
use zajil_contract::validate::field;
use zajil_model::channel_template::{ChannelTemplate, TemplateSlots};
use zajil_model::instance::Instance;
use zajil_model::opt_out::button::ButtonRules;
use zajil_model::problem::Problem;

use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::instances::lookup::{find, find_in_field, instances_of};
use crate::request::{RequestUrl, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;

mod change;
pub(crate) mod lookup;
pub(crate) mod shared;
pub(crate) mod stop_buttons;
mod submit;

/// Instances whose templates are read at once, so that one request does not flood the database.
const CONCURRENT_READS: usize = 32;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_channel_templates);
    router.serve(sync_channel_templates);
    router.serve(change::unpause_channel_template);
    router.serve(change::delete_channel_template);
    router.serve(submit::create_channel_template);
    router.serve(submit::edit_channel_template);
    router.serve(stop_buttons::list_stop_buttons);
    router.serve(stop_buttons::declare_stop_button);
    router.serve(stop_buttons::remove_stop_button);
}

fn show_channel_template(
    instance: &Instance,
    template: &ChannelTemplate,
    rules: &ButtonRules,
) -> ListedChannelTemplate {
    let remedy = template.remedy();
    ListedChannelTemplate {
        instance: instance.into(),
        name: template.name.clone(),
        language: template.language.clone(),
        category: template.category.into(),
        status: template.status.into(),
        quality: template.details.quality.clone(),
        rejection_reason: template.details.rejection_reason.clone(),
        rejection_explanation: template.details.rejection_explanation.clone(),
        next_category: template.details.next_category.map(Into::into),
        remedy: remedy.as_ref().map(Problem::to_string),
        remedy_cause: remedy.as_ref().map(Cause::from),
        parameters: TemplateSlots::of(template)
            .names()
            .map(str::to_owned)
            .collect(),
        components: serde_json::from_str(&template.components).unwrap_or_default(),
        stop_buttons: Some(stop_buttons::show_stop_buttons(rules, template)),
    }
}

async fn list_channel_templates(
    State(api): State<ApiState>,
    caller: Authorized<ListChannelTemplates>,
    url: RequestUrl,
) -> HandlerResult<Vec<ListedChannelTemplate>> {
    let named = validate::query(url.uri(), |form| form.optional("instance", field::instance))?;
    let instances: Vec<Arc<Instance>> = match named {
        Some(named) => vec![find(&api, &caller, &named).await?],
        None => instances_of(&api, &caller).await?,
    };
    let rules = api.engine.directory().button_rules(caller.account).await?;
    let mut listed = Vec::new();
    for step in instances.chunks(CONCURRENT_READS) {
        let reads = step
            .iter()
            .map(|instance| api.engine.directory().channel_templates(instance.id, None));
        for (instance, templates) in step.iter().zip(try_join_all(reads).await?) {
            listed.extend(
                templates
                    .iter()
                    .map(|template| show_channel_template(instance, template, &rules)),
            );
        }
    }
    envelope::data(listed).answer()
}

async fn sync_channel_templates(
    State(api): State<ApiState>,
    caller: Authorized<SyncChannelTemplates>,
    request: Request,
) -> HandlerResult<Vec<ListedChannelTemplate>> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<SyncTemplates>()?;
    let warnings = report.into_warnings()?;
    let instance = find_in_field(&api, &caller, &body.instance.0).await?;
    let templates = api.engine.channel_templates().sync(&instance).await?;
    let rules = api.engine.directory().button_rules(caller.account).await?;
    let listed: Vec<_> = templates
        .iter()
        .map(|template| show_channel_template(&instance, template, &rules))
        .collect();
    envelope::data(listed).warnings(warnings).answer()
}
