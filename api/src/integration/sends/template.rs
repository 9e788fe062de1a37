//! Route that sends a message from a template that WhatsApp approved.

use std::sync::Arc;

use axum::extract::{Request, State};
use zajil_model::channel_template::{
    ChannelTemplate, MAX_COMPONENTS, ParameterFault, TemplateSlots,
};
use zajil_model::instance::Instance;
use zajil_model::message::{Payload, TemplateMessage};

use super::SentShort;
use super::request::send_request;
use super::typed::TypedSend;
use super::values::Parameters;
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::channel_rules::channel_of;
use crate::integration::media::choice::FileChoice;
use crate::integration::media::header::HeaderFields;
use crate::integration::send_common;
use crate::json::JsonValue;
use crate::state::ApiState;
use crate::validate::typed::FromValue;
use crate::validate::{FieldError, ValidationReport};

pub(crate) const UNKNOWN_TEMPLATE: &str =
    "is not a template of this instance. GET /channel-templates lists them.";

send_request! {
    /// A message from a template that WhatsApp approved.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "name": "order_update",
        "language": "en_US",
        "parameters": { "1": "4711" },
    }))]
    pub(crate) struct SendTemplate {
        /// Name of the template.
        #[schema(example = "order_update")]
        name: String,
        /// Language of the template. May be left out if the template has only one.
        #[schema(example = "en_US")]
        language: Option<String>,
        /// Values of the template variables. Keys: `1`, `2` … or a name for a variable of the body,
        /// `header` for that of the header, or for its file: the id of a stored one, or a URL.
        /// `header.filename` names a document. `button.0` is the URL, code or payload of the first
        /// button.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        parameters: Option<Parameters>,
        /// Parameters in Meta's own format, in place of `parameters`.
        #[schema(value_type = Option<Vec<Object>>)]
        components: Option<Components>,
    }
}

/// Parts or parameters of a template in the channel's own format, as JSON text.
#[derive(Debug, Default)]
pub(crate) struct Components(pub(crate) Box<str>);

impl Components {
    /// Reports the parts of the template that get no parameters. `path` is that of this field.
    pub(crate) fn require_parts(
        &self,
        slots: &TemplateSlots,
        path: &str,
        report: &mut ValidationReport,
    ) {
        let missing = slots.missing_parts(&self.0);
        if !missing.is_empty() {
            let error = format!("lacks parts of the template: {}.", missing.join(", "));
            report.add_error(path, error);
        }
    }
}

impl FromValue for Components {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        if !matches!(value, JsonValue::List(_)) {
            return Err("must be an array.".into());
        }
        let json = value.to_json();
        if json.len() > MAX_COMPONENTS {
            return Err(format!("must not be longer than {MAX_COMPONENTS} bytes.").into());
        }
        Ok(Self(json.into()))
    }
}

/// Sends a template that WhatsApp approved.
///
/// A 201 response means the message is stored durably. The instance needs the channel `cloud` or
/// `simulator`.
#[utoipa::path(
    post, path = "/send-template", operation_id = "send_template", tag = "Messages",
    request_body = SendTemplate,
    responses((status = 201, body = Data<SentShort>, description = "The message is stored durably."))
)]
pub(crate) async fn send_template(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (body, mut message) = TypedSend::read::<SendTemplate>(&api, &caller, request).await?;
    let report = &mut message.report;
    let named = Some(message.options.instance.as_str()).filter(|name| !name.is_empty());
    let instance = send_common::find_instance(&api, &caller, named, report).await?;
    let found = match &instance {
        Some(instance) if !body.name.is_empty() => {
            let named = (body.name.as_str(), body.language.as_deref());
            find(&api, instance, named, "", report).await?
        }
        _ => None,
    };
    let (template, slots) = found.unzip();
    let (components, file) = match slots {
        Some(slots) => fill(slots, &body, report),
        None => (None, None),
    };
    message.file = file;
    let language = template.as_ref().map(|template| template.language.clone());
    message.purpose = template.map(|template| template.category.purpose());
    let template = TemplateMessage {
        name: body.name.into(),
        language: language.unwrap_or_default(),
        components,
        header: None,
    };
    message.send(Payload::Template(Box::new(template))).await
}

/// Finds a template that can be sent, with its variables, or reports an error. In errors, field
/// names begin with `path_prefix`, such as `channel_template.`.
pub(crate) async fn find(
    api: &ApiState,
    instance: &Arc<Instance>,
    (name, language): (&str, Option<&str>),
    path_prefix: &str,
    report: &mut ValidationReport,
) -> Result<Option<(ChannelTemplate, TemplateSlots)>, ApiError> {
    let mut templates = api
        .engine
        .channel_templates()
        .find(instance, name, language)
        .await?;
    match templates.len() {
        0 => {
            let others = api.engine.channel_templates().find(instance, name, None);
            let others = Box::pin(others).await?;
            if others.is_empty() {
                report.add_error(format_args!("{path_prefix}name"), UNKNOWN_TEMPLATE);
            } else {
                let error = unknown_language(&others);
                report.add_error(format_args!("{path_prefix}language"), error);
            }
        }
        1 if !templates[0].status.takes_messages() => {
            let status = templates[0].status.label();
            let error = format!("names a template that is {status}.");
            report.add_error(format_args!("{path_prefix}name"), error);
        }
        1 => {
            let slots = TemplateSlots::of(&templates[0]);
            if !slots.has_gif() || channel_of(api, instance)?.sends_gifs(&instance.settings) {
                return Ok(templates.pop().zip(Some(slots)));
            }
            let error = "names a template with a GIF, which Meta sends only through its Marketing \
                         Messages API. Set the option marketing_messages of the instance.";
            report.add_error(format_args!("{path_prefix}name"), error);
        }
        _ => {
            let all = languages(&templates);
            let error = format!("is required: the template has {all}.");
            report.add_error(format_args!("{path_prefix}language"), error);
        }
    }
    Ok(None)
}

pub(crate) fn unknown_language(all: &[ChannelTemplate]) -> String {
    format!("must be one that the template has: {}.", languages(all))
}

fn languages(templates: &[ChannelTemplate]) -> String {
    let all: Vec<&str> = templates.iter().map(|it| &*it.language).collect();
    all.join(", ")
}

/// Returns the template parameters of a message as JSON, and the stored file of its header. Reports
/// an error for each missing or invalid parameter.
fn fill(
    mut slots: TemplateSlots,
    body: &SendTemplate,
    report: &mut ValidationReport,
) -> (Option<Box<str>>, Option<FileChoice>) {
    let mut parameters = body.parameters.clone().unwrap_or_default().0;
    if let Some(components) = &body.components {
        if !parameters.is_empty() {
            report.add_error("parameters", "must not be present beside components.");
        }
        components.require_parts(&slots, "components", report);
        return (Some(components.0.clone()), None);
    }
    if let Some(part) = slots.unsupported_part() {
        let error = format!("is required: the template has {part}, which parameters cannot fill.");
        report.add_error("components", error);
        return (None, None);
    }
    let header = HeaderFields {
        media: None,
        parameters: &mut parameters,
        path_prefix: "",
    };
    let file = header.choose(&slots, report);
    if file.is_some() {
        slots.remove_header_file();
    }
    for (name, _) in parameters.iter().filter(|(name, _)| !slots.takes(name)) {
        report.add_ignored(format_args!("parameters.{name}"));
    }
    let value = |name: &str| {
        let mut pairs = parameters.iter();
        pairs.find_map(|(key, value)| (key == name).then(|| value.clone()))
    };
    let components = slots.fill(value).map_err(|faults| {
        for fault in faults {
            let (name, error) = match fault {
                ParameterFault::Missing(name) => (name, "is required.".to_owned()),
                ParameterFault::Invalid(name, error) => (name, error),
            };
            report.add_error(format_args!("parameters.{name}"), error);
        }
    });
    (components.ok(), file)
}
