//! Route that sends a text message.

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::id::{ContactId, TemplateId};
use zajil_model::message::{Lane, OnAmbiguous, Purpose};
use zajil_model::phone::Country;
use zajil_model::time::Timestamp;

use super::DraftBody;
use super::request::{allow_one_text, require_one_recipient, send_body, text_source};
use super::typed::TypedSend;
use super::values::{ClientRef, Content, Parameters, PlainTtl, ReplyTo};
use crate::api_time::ApiTime;
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{Data, HandlerResult};
use crate::integration::instances::InstanceName;
use crate::json::JsonValue;
use crate::state::ApiState;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::{IdOrName, WrittenAddress};
use crate::validate::{FieldError, ObjectReader, field};

const OTHER_KINDS: &str = "must be text. Other kinds have routes of their own: \
     /messages/send-media, /messages/send-poll, /messages/send-list, /messages/send-reaction.";

request_body! {
    /// A text message.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "content": "Hello from our API!",
    }))]
    struct SendMessage {
        /// `text`. Other types have routes of their own, such as `/messages/send-media`.
        #[schema(value_type = Option<String>, example = "text")]
        #[expect(dead_code, reason = "it has only one valid value")]
        message_type: Option<TextKind>,
        /// Id of the template that contains the text.
        #[schema(value_type = Option<u64>)]
        template_id: Option<TemplateId>,
        /// Values for the template variables. If this field is absent, `{{name}}` in `content` is sent
        /// as it is.
        #[schema(value_type = Option<BTreeMap<String, String>>)]
        template_variables: Option<Parameters>,
        /// Message text, 1 to 4,096 characters. Set either `content` or `template_id`.
        #[schema(value_type = Option<String>, example = "Hello from our API!", max_length = 4096)]
        content: Option<Content>,
        /// Whether the first link of the text gets a preview. Not for linked phones.
        link_preview: Option<bool>,
        /// Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Id or name of the instance that sends the message.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Phone number, user id or group. Set either `recipient` or `contact_id`.
        #[schema(value_type = Option<String>, example = "+966501234567")]
        recipient: Option<WrittenAddress>,
        /// Id of a contact to send to.
        #[schema(value_type = Option<u64>)]
        contact_id: Option<ContactId>,
        /// `normal` (default) or `high`.
        #[schema(value_type = Option<String>, format = "Priority", example = "normal")]
        priority: Option<Lane>,
        /// Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
        #[schema(value_type = Option<String>, format = DateTime)]
        send_at: Option<Timestamp>,
        /// Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
        #[schema(value_type = Option<u32>, minimum = 60, maximum = 604_800, example = 86_400)]
        ttl: Option<PlainTtl>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again and
        /// may duplicate.
        #[schema(value_type = Option<String>, format = "OnAmbiguous", example = "unknown")]
        on_ambiguous: Option<OnAmbiguous>,
        /// What the message is for: `service` (default) or `marketing`, which recipients can opt out
        /// of.
        #[schema(value_type = Option<String>, format = "Purpose", example = "service")]
        purpose: Option<Purpose>,
        /// The `message_key` of the message to quote, or the `id` in it.
        #[schema(value_type = Option<String>)]
        reply_to: Option<ReplyTo>,
        /// Your reference for this message. Returned in every response about it.
        #[schema(value_type = Option<String>, max_length = 128)]
        client_ref: Option<ClientRef>,
    }
}

send_body!(SendMessage);

/// A text message that was accepted.
#[derive(Debug, Serialize, ToSchema)]
struct Sent {
    /// Id of the message.
    message_id: u64,
    /// `pending` or `scheduled`.
    #[schema(format = "Status")]
    status: &'static str,
    /// Phone number in E.164 format, or user id.
    recipient: String,
    /// `text`.
    #[schema(format = "MessageType")]
    message_type: &'static str,
    /// Instance that sends the message.
    instance: InstanceName,
    /// Time at which the message was accepted.
    #[schema(value_type = String, format = DateTime)]
    queued_at: ApiTime,
}

/// The word `text`.
#[derive(Debug)]
struct TextKind;

impl FromValue for TextKind {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        match field::any_text(value)?.as_str() {
            "text" => Ok(Self),
            _ => Err(OTHER_KINDS.into()),
        }
    }
}

/// Sends a text message.
///
/// A 201 response means the message is stored durably.
#[utoipa::path(
    post, path = "/send", operation_id = "send_message", tag = "Messages",
    request_body = SendMessage,
    responses((status = 201, body = Data<Sent>, description = "The message is stored durably."))
)]
pub(crate) async fn send_message(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let read = TypedSend::read_checked::<SendMessage>(&api, &caller, request, require_fields);
    let (body, mut message) = read.await?;
    message.purpose = body.purpose;
    message.link_preview = body.link_preview.unwrap_or(false);
    let text = text_source(body.content, body.template_id, body.template_variables);
    let sending = message.send_with(DraftBody::Text(text), |sent| {
        let data = Sent {
            message_id: sent.id,
            status: sent.status,
            recipient: sent.recipient.to_string(),
            message_type: "text",
            instance: sent.instance.into(),
            queued_at: ApiTime(sent.reserved.created_at),
        };
        sent.to_json("Message queued for sending", &data)
    });
    sending.await
}

fn require_fields(form: &ObjectReader<'_, '_>) {
    require_one_recipient(form);
    if !allow_one_text(form) {
        form.error("content", "is required when template id is not present.");
    }
}
