//! Request body of a bulk. Its messages are read after its other fields, which give their defaults.

use std::cell::RefCell;

use utoipa::ToSchema;
use zajil_model::address::Address;
use zajil_model::id::{ContactId, TemplateId};
use zajil_model::message::limits::MAX_BULK;
use zajil_model::message::{Lane, OnAmbiguous, Purpose};
use zajil_model::phone::Country;
use zajil_model::time::Timestamp;

use super::answer::ItemResult;
use super::{BulkDraft, BulkItem, ItemText, ON_INVALID, OnInvalid};
use crate::error::ApiError;
use crate::integration::batches::template::BatchTemplate;
use crate::integration::media::choice::MediaChoice;
use crate::integration::send_common::{DeliveryOptions, RecipientRef, SendContext};
use crate::integration::sends::request::{
    self, allow_one_text, require_one_recipient, text_source,
};
use crate::integration::sends::values::{ClientRef, Content, Parameters, PlainTtl, ReplyTo};
use crate::json::JsonValue;
use crate::request::WriteRequest;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::unread::Unread;
use crate::validate::values::IdOrName;
use crate::validate::{FieldError, FieldPath, ObjectReader, ValidationReport, field};

request_body! {
    /// 1 to 100 text messages.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "messages": [
            { "recipient": "+966501234567", "content": "Hello Customer 1!" },
            { "recipient": "+966509876543", "content": "Hello Customer 2!" },
        ],
    }))]
    pub(crate) struct SendBulk<'a> {
        /// Country (ISO 3166) of recipients without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Earliest time at which the messages are sent (RFC 3339). A message can override it.
        #[schema(value_type = Option<String>, format = DateTime)]
        send_at: Option<Timestamp>,
        /// Time to live in seconds, counted from `send_at` or acceptance. A message can override it.
        #[schema(value_type = Option<u32>, minimum = 60, maximum = 604_800)]
        ttl: Option<PlainTtl>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again and
        /// may duplicate. A message can override it.
        #[schema(value_type = Option<String>, format = "OnAmbiguous")]
        on_ambiguous: Option<OnAmbiguous>,
        /// What the messages are for: `service` (default) or `marketing`, which recipients can opt out
        /// of. A message can override it.
        #[schema(value_type = Option<String>, format = "Purpose", example = "service")]
        purpose: Option<Purpose>,
        /// Checked, but without effect: each message has its own.
        #[schema(ignore, value_type = Option<String>)]
        reply_to: Option<ReplyTo>,
        /// Id or name of the instance that sends the messages.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Priority of all messages: `normal` (default) or `high`.
        #[schema(value_type = Option<String>, format = "Priority")]
        priority: Option<Lane>,
        /// What to do if some messages are invalid: `skip` (default) accepts the others, `reject`
        /// refuses all.
        #[schema(value_type = Option<String>, format = "OnInvalid", example = "skip")]
        on_invalid: Option<OnInvalid>,
        /// A file for all messages. The text becomes its caption, and may be left out.
        media: Option<MediaChoice>,
        /// A template that WhatsApp approved, in place of `content`. `{{name}}` in its `parameters`
        /// inserts the value of `name` from the `template_variables` of each message.
        channel_template: Option<BatchTemplate>,
        /// Id of a template, in place of `content`.
        #[schema(value_type = Option<u64>)]
        template_id: Option<TemplateId>,
        /// Default values for the template variables. A message can override them.
        #[schema(value_type = Option<BTreeMap<String, String>>)]
        template_variables: Option<Parameters>,
        /// Default text for messages that have no `content` of their own.
        #[schema(value_type = Option<String>, max_length = 4096)]
        content: Option<Content>,
        /// Whether the first link of each text gets a preview. Not for linked phones.
        link_preview: Option<bool>,
        /// The messages, each for one recipient.
        #[schema(value_type = Vec<BulkMessage<'a>>, min_items = 1, max_items = 100)]
        messages: Unread<'a>,
    }
}

request_body! {
    /// A message of a bulk request.
    #[derive(ToSchema)]
    struct BulkMessage<'a> {
        /// Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Phone number or user id. Set either `recipient` or `contact_id`.
        #[schema(value_type = Option<String>, example = "+966501234567")]
        recipient: Unread<'a>,
        /// Id of a contact to send to.
        #[schema(value_type = Option<u64>)]
        contact_id: Option<ContactId>,
        /// Id of a template for this message alone.
        #[schema(value_type = Option<u64>)]
        template_id: Option<TemplateId>,
        /// Values for the template variables of this message.
        #[schema(value_type = Option<BTreeMap<String, String>>)]
        template_variables: Option<Parameters>,
        /// Message text. Defaults to the bulk's `content`.
        #[schema(value_type = Option<String>, max_length = 4096)]
        content: Option<Content>,
        #[schema(ignore, value_type = Option<String>)]
        #[expect(dead_code, reason = "it has no valid value")]
        priority: Option<OwnPriority>,
        /// Earliest time at which the message is sent (RFC 3339).
        #[schema(value_type = Option<String>, format = DateTime)]
        send_at: Option<Timestamp>,
        /// Time to live in seconds, counted from `send_at` or acceptance.
        #[schema(value_type = Option<u32>)]
        ttl: Option<PlainTtl>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again and
        /// may duplicate.
        #[schema(value_type = Option<String>, format = "OnAmbiguous")]
        on_ambiguous: Option<OnAmbiguous>,
        /// What the message is for: `service` or `marketing`, which recipients can opt out of.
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

/// Priority of a single message, which is refused.
#[derive(Debug)]
enum OwnPriority {}

impl FromValue for OwnPriority {
    fn from_value(_: JsonValue<'_>) -> Result<Self, FieldError> {
        Err("must be set beside messages: a bulk has one priority.".into())
    }
}

impl FromValue for OnInvalid {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::choice(ON_INVALID)(value)
    }
}

/// Returns a bulk and the report of its own fields. Each message has a report of its own.
pub(super) fn read(
    request: &WriteRequest,
    context: SendContext,
) -> Result<(BulkDraft, ValidationReport), ApiError> {
    let (body, mut report) = request.read(|form| {
        allow_one_content(form);
        request::read(form, SendBulk::read)
    })?;
    let delivery = DeliveryOptions {
        send_at: body.send_at,
        ttl: body.ttl.map(|ttl| ttl.0),
        on_ambiguous: body.on_ambiguous.unwrap_or(context.on_ambiguous),
        purpose: body.purpose,
        reply_to: body.reply_to.map(|id| id.0),
        link_preview: body.link_preview.unwrap_or(false),
    };
    delivery.check_due(context, &mut report);
    let of_items = SendContext {
        country: body.country.or(context.country),
        ttl: delivery.ttl.unwrap_or(context.ttl),
        on_ambiguous: delivery.on_ambiguous,
        ..context
    };
    let bulk = BulkDraft {
        instance: body.instance.0,
        lane: body.priority.unwrap_or(Lane::Normal),
        on_invalid: body.on_invalid.unwrap_or(OnInvalid::Skip),
        delivery,
        media: body.media,
        template: body.channel_template,
        text: text_source(body.content, body.template_id, body.template_variables),
        items: items(body.messages, of_items, &mut report),
    };
    Ok((bulk, report))
}

fn allow_one_content(form: &ObjectReader<'_, '_>) {
    let (has_text, has_template) = (allow_one_text(form), form.has("channel_template"));
    if has_template && has_text {
        let error = "must not be present beside content or template id.";
        form.error("channel_template", error);
    }
}

fn items(list: Unread<'_>, context: SendContext, report: &mut ValidationReport) -> Vec<BulkItem> {
    let list = list.0.ok_or_else(|| "is required.".into());
    let Some(values) = report.check("messages", list.and_then(field::list)) else {
        return Vec::new();
    };
    if values.is_empty() {
        report.add_error("messages", "must have at least 1 item.");
    }
    if values.len() > MAX_BULK {
        report.add_error(
            "messages",
            format!("must not have more than {MAX_BULK} items."),
        );
    }
    let values = values.into_iter().take(MAX_BULK);
    values.map(|value| item(value, context)).collect()
}

fn item(value: JsonValue<'_>, context: SendContext) -> BulkItem {
    let report = RefCell::new(ValidationReport::default());
    let is_object = matches!(value, JsonValue::Object(_));
    let mut form = ObjectReader::new(value, FieldPath::Root, &report);
    if is_object {
        require_one_recipient(&form);
    }
    // A value that is not an object has one error, and gets no second one for a missing text.
    let has_own_text = !is_object || allow_one_text(&form);
    let body = request::read(&mut form, BulkMessage::read);
    form.finish();
    let mut report = report.into_inner();
    let country = body.country.or(context.country);
    let (address, invalid_recipient) = read_recipient(body.recipient, country, &mut report);
    let contact = body.contact_id.map(RecipientRef::Contact);
    let text = if has_own_text {
        ItemText::Own(text_source(
            body.content,
            body.template_id,
            body.template_variables,
        ))
    } else {
        ItemText::Default(body.template_variables.unwrap_or_default().0)
    };
    let delivery = DeliveryOptions {
        send_at: body.send_at,
        ttl: body.ttl.map(|ttl| ttl.0),
        on_ambiguous: body.on_ambiguous.unwrap_or(context.on_ambiguous),
        purpose: body.purpose,
        reply_to: body.reply_to.map(|id| id.0),
        link_preview: false,
    };
    delivery.check_due(context, &mut report);
    BulkItem {
        result: ItemResult::Refused {
            recipient: invalid_recipient,
        },
        target: address.map(RecipientRef::Address).or(contact),
        text,
        delivery,
        client_ref: body.client_ref.map(|text| text.0),
        report,
    }
}

/// Returns the address of a valid recipient, or the text of an invalid one for the response.
fn read_recipient(
    recipient: Unread<'_>,
    country: Option<Country>,
    report: &mut ValidationReport,
) -> (Option<Address>, Option<String>) {
    let (read, written) = match recipient.0 {
        None => return (None, None),
        Some(JsonValue::Text(text)) => (field::read_address(&text, country), Some(text)),
        Some(other) => {
            let digits = field::number_text(other);
            (
                digits.and_then(|it| field::read_address(&it, country)),
                None,
            )
        }
    };
    match read {
        Ok(address) => (Some(address), None),
        Err(error) => {
            report.add_error("recipient", error);
            (None, written.map(String::from))
        }
    }
}
