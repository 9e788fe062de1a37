//! Fields that all requests to send a message have, as types for parsing and documentation.

use zajil_model::id::{ContactId, TemplateId};
use zajil_model::message::{Lane, OnAmbiguous};
use zajil_model::phone::Country;
use zajil_model::time::Timestamp;

use super::send_common::{DeliveryOptions, RecipientRef, SendContext, TextSource};
use super::values::{Content, Parameters};
use crate::validate::typed::FromObject;
use crate::validate::values::WrittenAddress;
use crate::validate::{ObjectReader, ValidationReport, field};

/// Defines a request to send a message: its own fields, and those that all such requests have.
macro_rules! send_request {
    (
        $(#[$about:meta])*
        $visible:vis struct $name:ident { $($fields:tt)* }
    ) => {
        $crate::validate::typed::request_body! {
            #[derive(utoipa::ToSchema)]
            $(#[$about])*
            $visible struct $name {
                /// Id or name of the instance that sends the message.
                #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
                instance: $crate::validate::values::IdOrName,
                /// Phone number, user id or group. Set either `recipient` or `contact_id`.
                #[schema(value_type = Option<String>, example = "+966501234567")]
                recipient: Option<$crate::validate::values::WrittenAddress>,
                /// Country (ISO 3166) of a `recipient` without a country code. Default: the
                /// account's country.
                #[schema(value_type = Option<String>, example = "SA")]
                country: Option<zajil_model::phone::Country>,
                /// Id of a contact to send to.
                #[schema(value_type = Option<u64>)]
                contact_id: Option<zajil_model::id::ContactId>,
                $($fields)*
                /// `normal` (default) or `high`.
                #[schema(value_type = Option<String>, format = "Priority", example = "normal")]
                priority: Option<zajil_model::message::Lane>,
                /// Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
                #[schema(value_type = Option<String>, format = DateTime)]
                send_at: Option<zajil_model::time::Timestamp>,
                /// Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
                #[schema(value_type = Option<u32>, example = 86_400)]
                ttl: Option<$crate::integration::sends::values::Ttl>,
                /// What to do when the outcome of a send is unknown: `unknown` stops, `resend`
                /// sends again and may duplicate.
                #[schema(value_type = Option<String>, format = "OnAmbiguous", example = "unknown")]
                on_ambiguous: Option<zajil_model::message::OnAmbiguous>,
                /// The `message_key` of the message to quote, or the `id` in it.
                #[schema(value_type = Option<String>)]
                reply_to: Option<$crate::integration::sends::values::ReplyTo>,
                /// Your reference for this message. Returned in every response about it.
                #[schema(value_type = Option<String>, max_length = 128)]
                client_ref: Option<$crate::integration::sends::values::ClientRef>,
            }
        }

        $crate::integration::sends::request::send_body!($name);
    };
}

/// Implements [`SendBody`] for a request that has the fields of [`send_request`]. Requests that
/// describe these fields in their own words use it directly.
macro_rules! send_body {
    ($name:ident) => {
        impl $crate::integration::sends::request::SendBody for $name {
            fn take_options(&mut self) -> $crate::integration::sends::request::SendOptions {
                $crate::integration::sends::request::SendOptions {
                    instance: std::mem::take(&mut self.instance).0,
                    recipient: self.recipient.take(),
                    country: self.country,
                    contact_id: self.contact_id,
                    lane: self.priority,
                    send_at: self.send_at,
                    ttl: self.ttl.map(|ttl| ttl.0),
                    on_ambiguous: self.on_ambiguous,
                    reply_to: self.reply_to.take().map(|reply| reply.0),
                    client_ref: self.client_ref.take().map(|name| name.0),
                }
            }
        }
    };
}

pub(crate) use {send_body, send_request};

/// Body of a request to send a message, as [`send_request`] defines it.
pub(crate) trait SendBody: FromObject {
    /// Moves the fields that all such requests have out of the body.
    fn take_options(&mut self) -> SendOptions;
}

/// Reads a request to send a message with `read`. Refuses unsupported fields that would change the
/// message: if they were ignored, the recipient would get a wrong message.
pub(crate) fn read<'a, T>(
    form: &mut ObjectReader<'_, 'a>,
    read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
) -> T {
    let body = read(form);
    form.reject_unsupported();
    form.refuse_other_times("send_at");
    body
}

/// Reports an error unless exactly one of `recipient` and `contact_id` is present, valid or not.
pub(crate) fn require_one_recipient(form: &ObjectReader<'_, '_>) {
    if let Some((name, error)) = recipient_error(form.has("recipient"), form.has("contact_id")) {
        form.error(name, error);
    }
}

/// Reports an error if both `content` and `template_id` are present. Returns whether one of them
/// is, valid or not.
pub(crate) fn allow_one_text(form: &ObjectReader<'_, '_>) -> bool {
    let (content, template) = (form.has("content"), form.has("template_id"));
    if content && template {
        form.error("template_id", "must not be present beside content.");
    }
    content || template
}

pub(crate) fn text_source(
    content: Option<Content>,
    template: Option<TemplateId>,
    variables: Option<Parameters>,
) -> Option<TextSource> {
    let variables = variables.unwrap_or_default().0;
    match content {
        Some(content) => Some(TextSource::Content(content.0, variables)),
        None => template.map(|id| TextSource::Template(id, variables)),
    }
}

#[derive(Debug)]
pub(crate) struct SendOptions {
    pub(crate) instance: String,
    pub(crate) recipient: Option<WrittenAddress>,
    pub(crate) country: Option<Country>,
    pub(crate) contact_id: Option<ContactId>,
    pub(crate) lane: Option<Lane>,
    pub(crate) send_at: Option<Timestamp>,
    pub(crate) ttl: Option<u32>,
    pub(crate) on_ambiguous: Option<OnAmbiguous>,
    pub(crate) reply_to: Option<Box<str>>,
    pub(crate) client_ref: Option<Box<str>>,
}

impl SendOptions {
    /// Checks the rules that concern several fields. Returns the recipient and the delivery
    /// options.
    pub(crate) fn check(
        &mut self,
        context: SendContext,
        report: &mut ValidationReport,
    ) -> (Option<RecipientRef>, DeliveryOptions) {
        let error = recipient_error(self.recipient.is_some(), self.contact_id.is_some());
        if let Some((name, error)) = error
            && !report.has("recipient")
            && !report.has("contact_id")
        {
            report.add_error(name, error);
        }
        let country = self.country.or(context.country);
        let address = self.recipient.take().and_then(|written| {
            let address = field::read_chat(&written.0, country);
            address
                .map_err(|fault| report.add_error("recipient", fault))
                .ok()
        });
        let contact = self.contact_id.map(RecipientRef::Contact);
        let target = address.map(RecipientRef::Address).or(contact);
        let delivery = DeliveryOptions {
            send_at: self.send_at,
            ttl: self.ttl,
            on_ambiguous: self.on_ambiguous.unwrap_or(context.on_ambiguous),
            purpose: None,
            link_preview: false,
            reply_to: self.reply_to.take(),
        };
        delivery.check_due(context, report);
        (target, delivery)
    }
}

/// Returns the field and its error, unless exactly one of the two fields is set.
const fn recipient_error(address: bool, contact: bool) -> Option<(&'static str, &'static str)> {
    match (address, contact) {
        (false, false) => Some(("recipient", "is required when contact id is not present.")),
        (true, true) => Some(("contact_id", "must not be present beside recipient.")),
        _ => None,
    }
}
