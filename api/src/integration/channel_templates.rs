//! Routes for channel templates: message templates that a channel such as WhatsApp stores and
//! approves.

use std::sync::Arc;

use axum::extract::{Request, State};
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;
use zajil_model::channel_template::{ChannelTemplate, TemplateSlots};
use zajil_model::instance::Instance;

use super::instances::{InstanceName, find, find_in_field};
use super::message_views::instances_of;
use crate::auth::{Authorized, TemplatesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::request::{RequestUrl, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::request_body;
use crate::validate::values::IdOrName;
use crate::validate::{self, field};

pub(crate) mod change;
pub(crate) mod submit;

/// A template that is stored at a channel, such as WhatsApp.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ListedChannelTemplate {
    /// Instance that can send the template.
    instance: InstanceName,
    /// Name of the template.
    name: Box<str>,
    /// Language of the template, such as `en_US`.
    language: Box<str>,
    /// `marketing`, `utility` or `authentication`.
    #[schema(format = "TemplateCategory")]
    category: &'static str,
    /// `approved`, `pending`, `rejected`, `paused` or `disabled`.
    #[schema(format = "TemplateStatus")]
    status: &'static str,
    /// How recipients take the template: `high`, `medium` or `low`. `null` until enough have got it.
    quality: Option<Box<str>>,
    /// Why the channel rejected the template, such as `incorrect_category`.
    rejection_reason: Option<Box<str>>,
    /// What you can do if the template cannot be sent, or its quality is low.
    remedy: Option<&'static str>,
    /// Names that `parameters` of a message must have.
    parameters: Vec<String>,
    /// Parts of the template, in the channel's own format.
    #[schema(value_type = Vec<Object>)]
    components: Value,
}

impl ListedChannelTemplate {
    fn new(instance: &Instance, template: &ChannelTemplate) -> Self {
        Self {
            instance: instance.into(),
            name: template.name.clone(),
            language: template.language.clone(),
            category: template.category.label(),
            status: template.status.label(),
            quality: template.details.quality.clone(),
            rejection_reason: template.details.rejection_reason.clone(),
            remedy: template.remedy(),
            parameters: TemplateSlots::of(template)
                .names()
                .map(str::to_owned)
                .collect(),
            components: serde_json::from_str(&template.components).unwrap_or_default(),
        }
    }
}

request_body! {
    /// The instance whose templates to read again.
    #[derive(ToSchema)]
    #[schema(example = json!({ "instance": "my-instance" }))]
    pub(crate) struct SyncTemplates {
        /// Id or name of the instance.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
    }
}

/// Lists the templates of the channels, with their status.
///
/// The list is as last read from the channels. `POST /channel-templates/sync` reads it again.
#[utoipa::path(
    get, path = "", operation_id = "list_channel_templates", tag = "Templates",
    params(("instance" = Option<String>, Query, description = "Id or name of an instance. Default: all instances")),
    responses((status = 200, body = Data<Vec<ListedChannelTemplate>>, description = "All templates."))
)]
pub(crate) async fn list_channel_templates(
    State(api): State<ApiState>,
    caller: Authorized<TemplatesGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let named = validate::query(url.uri(), |form| form.optional("instance", field::instance))?;
    let instances: Vec<Arc<Instance>> = match named {
        Some(named) => vec![find(&api, &caller, &named).await?],
        None => instances_of(&api, &caller).await?,
    };
    let mut listed = Vec::new();
    for instance in &instances {
        let templates = api
            .engine
            .directory()
            .channel_templates(instance.id, None)
            .await?;
        listed.extend(
            templates
                .iter()
                .map(|it| ListedChannelTemplate::new(instance, it)),
        );
    }
    envelope::data(listed).answer()
}

/// Reads the templates of an instance from its channel.
///
/// The instance needs the channel `cloud`, or `simulator`, which has sample templates.
#[utoipa::path(
    post, path = "/sync", operation_id = "sync_channel_templates", tag = "Templates",
    request_body = SyncTemplates,
    responses((status = 200, body = Data<Vec<ListedChannelTemplate>>, description = "The templates of the instance."))
)]
pub(crate) async fn sync_channel_templates(
    State(api): State<ApiState>,
    caller: Authorized<TemplatesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<SyncTemplates>()?;
    let warnings = report.into_warnings()?;
    let instance = find_in_field(&api, &caller, &body.instance.0).await?;
    let templates = api.engine.channel_templates().sync(&instance).await?;
    let listed: Vec<_> = templates
        .iter()
        .map(|template| ListedChannelTemplate::new(&instance, template))
        .collect();
    envelope::data(listed).warnings(warnings).answer()
}
