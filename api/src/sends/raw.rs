//! Turns content in the format of Meta's Cloud API into a message, and the route that sends it.
//!
//! A linked phone gets one of Zajil's own types, or refuses what that would lose. For other
//! channels, the message also keeps the JSON.

use std::sync::Arc;

use zajil_contract::graph::decode_content;
use zajil_contract::json::JsonValue;
use zajil_contract::sends::meta_content::{self, Reading};
use zajil_contract::sends::{SendRaw, SentShort};
use zajil_contract::validate::ValidationReport;
use zajil_model::channel_templates::{ChannelTemplate, TemplateSlots};
use zajil_model::instance::Instance;
use zajil_model::message::{Payload, Purpose, RawContent, RawMessage, TemplateMessage};
use zajil_model::problem;

use super::request::template_purpose;
use super::typed::TypedSend;
use super::{DraftBody, show_sent};
use crate::call::{Call, Reply};
use crate::channel_templates::lookup::find_for_message;
use crate::edge::error::{Answer, ApiError};
use crate::media::choice::FileChoice;
use crate::outgoing::channel_rules::channel_of;
use crate::outgoing::find_instance;
use crate::state::ApiState;

/// Maximum size of the JSON in bytes: four times the longest text, and room for the data of a Flow.
const MAX_JSON: usize = 64 << 10;

/// Several times the longest name of Meta's types and fields.
const MAX_NAME: usize = 64;

/// The content goes into a field that is named after its type. As one of these, it could replace
/// the recipient whose opt-outs were checked, the id by which statuses are found, or the whole
/// request. `hsm` is Meta's former name for a template, whose purpose Zajil would not check.
const ENVELOPE: [&str; 15] = [
    "access_token",
    "batch",
    "biz_opaque_callback_data",
    "context",
    "group_id",
    "hsm",
    "message_id",
    "messaging_product",
    "method",
    "recipient",
    "recipient_type",
    "recipients",
    "status",
    "to",
    "type",
];

#[derive(Debug)]
pub(crate) struct Content {
    pub(crate) payload: Payload,
    /// File that gets the text as its caption.
    pub(crate) file: Option<FileChoice>,
    /// That of a template.
    pub(crate) purpose: Option<Purpose>,
    /// Time to live in seconds, if the message is a login code.
    pub(crate) code_ttl: Option<u32>,
}

pub(super) async fn send_raw(call: &Call<SendRaw>) -> Answer<Reply<SentShort>> {
    let (body, mut message) = TypedSend::read(call).await?;
    let named = Some(message.options.instance.0.as_str());
    let instance = find_instance(call, named, &mut message.report).await?;
    let content = match instance.filter(|_| message.report.is_clean()) {
        Some(instance) => {
            let value = serde_json::from_str(&body.content.0).unwrap_or(JsonValue::Null);
            Content::read(call, &instance, &body.r#type, value, false).await
        }
        None => Err(ApiError::Invalid(message.report.problems())),
    };
    let draft = content.map_or_else(DraftBody::Refused, |content| {
        let asked = message.options.purpose;
        message.options.purpose = content
            .purpose
            .map(|own| template_purpose(asked, own))
            .or(asked);
        (message.file, message.code_ttl) = (content.file, content.code_ttl);
        DraftBody::Other(content.payload)
    });
    message.send_with(draft, show_sent).await
}

impl Content {
    /// `value` is Meta's field that is named after the type. The paths in errors begin with it.
    /// If the message `is_relayed`, Meta judges its content.
    pub(crate) async fn read(
        api: &ApiState,
        instance: &Arc<Instance>,
        kind: &str,
        value: JsonValue<'_>,
        is_relayed: bool,
    ) -> Answer<Self> {
        let content = raw_content(kind, &value)?;
        let has_one_field = matches!(&value, JsonValue::Object(fields) if fields.len() == 1);
        let decoded = decode_content(kind, value.clone());
        let is_encoded = decoded != value;
        let (reading, unread) = meta_content::read(kind, decoded, is_relayed)?;
        let is_device = channel_of(api, instance)?
            .capabilities(&instance.settings)
            .is_device;
        if is_device {
            return Self::for_linked_phone(kind, reading, unread);
        }
        let (mut purpose, mut code_ttl) = (None, None);
        let payload = match reading {
            Reading::Template(mut template) => {
                let found = check_template(api, instance, &template).await?;
                (purpose, code_ttl) = (Some(found.category.purpose()), found.code_ttl());
                template.language = found.language;
                let may_name_files = content.json.contains(r#""id":"#);
                let differs = may_name_files || is_encoded || !unread.is_empty();
                template.raw = differs.then(|| Box::new(content));
                Payload::Template(Box::new(template))
            }
            // The commonest message is not stored twice.
            Reading::Known(text @ Payload::Text(_)) if has_one_field => text,
            Reading::Known(known) | Reading::File(known, _) | Reading::Unknown(known) => {
                Payload::Raw(Box::new(RawMessage { content, known }))
            }
        };
        Ok(Self {
            payload,
            file: None,
            purpose,
            code_ttl,
        })
    }

    fn for_linked_phone(kind: &str, reading: Reading, mut unread: Vec<String>) -> Answer<Self> {
        let (payload, file) = match reading {
            Reading::Known(payload) => (payload, None),
            Reading::File(caption, file) => {
                let paths = ["id", "link", "filename"].map(|name| format!("{kind}.{name}"));
                let choice = *file;
                (caption, Some(FileChoice { choice, paths }))
            }
            Reading::Template(_) | Reading::Unknown(_) => {
                return Err(problem::raw_type_unsupported().into());
            }
        };
        if matches!(payload, Payload::TextWithPreview(_)) {
            unread.push("text.preview_url".to_owned());
        }
        let mut report = ValidationReport::default();
        for path in unread {
            report.add_error(path, problem::not_for_linked_phones());
        }
        report.into_warnings()?;
        Ok(Self {
            payload,
            file,
            purpose: None,
            code_ttl: None,
        })
    }
}

/// Whether a client may choose this name for a field of the request that Meta gets.
pub(crate) fn is_free_name(name: &str) -> bool {
    // In another spelling, a template would escape the check of its purpose.
    let is_word = name
        .bytes()
        .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
    is_word && (1..=MAX_NAME).contains(&name.len()) && !ENVELOPE.contains(&name)
}

/// Returns the JSON of a value that Meta gets, unless it is too large. `field` is for that error.
pub(crate) fn limited_json(field: &str, value: &JsonValue<'_>) -> Answer<Box<str>> {
    let json = value.to_json();
    if json.len() > MAX_JSON {
        return Err(ApiError::field(field, problem::too_many_bytes(MAX_JSON)));
    }
    Ok(json.into())
}

fn raw_content(kind: &str, value: &JsonValue<'_>) -> Answer<RawContent> {
    if !is_free_name(kind) {
        return Err(ApiError::field("type", problem::not_a_raw_type()));
    }
    if kind == "reaction" {
        return Err(ApiError::field("type", problem::reaction_has_own_route()));
    }
    Ok(RawContent {
        kind: kind.into(),
        json: limited_json(kind, value)?,
        files: Vec::new(),
    })
}

/// Returns the template of a message, if it can be sent with the parameters of the message.
async fn check_template(
    api: &ApiState,
    instance: &Arc<Instance>,
    message: &TemplateMessage,
) -> Answer<ChannelTemplate> {
    let mut report = ValidationReport::default();
    let named = (&*message.name, Some(&*message.language));
    let check = |_: &_, slots: TemplateSlots, report: &mut ValidationReport| {
        let missing = slots.missing_parts(message.components.as_deref().unwrap_or("[]"));
        if !missing.is_empty() {
            let error = problem::template_parts_missing(missing.join(", "));
            report.add_error("template.components", error);
        }
    };
    match find_for_message(api, instance, named, "template.", &mut report, &check).await? {
        Some((template, ())) if report.is_clean() => Ok(template),
        _ => Err(ApiError::Invalid(report.problems())),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use zajil_model::problem::Problem;

    use super::*;

    fn on_linked_phone(kind: &str, content: &Value) -> Answer<Content> {
        let json = content.to_string();
        let (reading, unread) =
            meta_content::read(kind, serde_json::from_str(&json).unwrap(), false)?;
        Content::for_linked_phone(kind, reading, unread)
    }

    #[test]
    fn linked_phone_gets_own_types() {
        let text = json!({ "body": "Hi", "preview_url": false });
        let sent = on_linked_phone("text", &text).unwrap();
        assert_eq!(sent.payload, Payload::Text("Hi".into()));

        let menu =
            json!({ "link": "https://shop.example/a", "caption": "Hi", "filename": "a.pdf" });
        let sent = on_linked_phone("document", &menu).unwrap();
        assert_eq!(sent.payload, Payload::Text("Hi".into()));
        assert_eq!(sent.file.unwrap().choice.filename.unwrap(), "a.pdf");

        let flow = on_linked_phone("interactive", &json!({ "type": "flow" }));
        assert!(
            flow.is_err_and(|error| error.error_code() == problem::ErrorCode::UnsupportedByChannel)
        );
    }

    #[test]
    fn linked_phone_refuses_by_name_what_it_would_lose() {
        let buttons = json!({
            "type": "button", "header": { "type": "image", "image": { "id": "7" } },
            "body": { "text": "Well?" },
            "action": { "buttons": [{ "type": "reply", "reply": { "id": "y", "title": "Yes" } }] },
        });
        let card = json!([{
            "name": { "formatted_name": "Sara", "first_name": "Sara" },
            "emails": [{ "email": "a@shop.example" }, { "email": "b@shop.example" }],
        }]);
        for (path, content) in [
            ("interactive.header.image", buttons),
            ("contacts.0.emails.1.email", card),
            (
                "text.preview_url",
                json!({ "body": "Hi", "preview_url": true }),
            ),
        ] {
            let kind = path.split('.').next().unwrap();
            let Err(ApiError::Invalid(errors)) = on_linked_phone(kind, &content) else {
                panic!("{path} is lost");
            };
            assert_eq!(
                Vec::from_iter(errors.iter().filter_map(Problem::field)),
                [path]
            );
        }
    }
}
