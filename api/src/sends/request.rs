//! Checks of the fields that all requests to send a message have.

use zajil_contract::sends::{Content, Parameters, SendOptions};
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::{ObjectReader, field};
use zajil_model::id::TemplateId;
use zajil_model::message::Purpose;
use zajil_model::problem::{self, Problem};

use crate::outgoing::{DeliveryOptions, RecipientRef, SendContext, TextSource};

/// Reads a request to send a message with `read`. Refuses unsupported fields that would change the
/// message: if they were ignored, the recipient would get a wrong message.
pub(super) fn read<'a, T>(
    form: &mut ObjectReader<'_, 'a>,
    read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
) -> T {
    let body = read(form);
    form.reject_unsupported();
    form.refuse_other_times("send_at");
    body
}

/// Reports an error unless exactly one of `recipient` and `contact_id` is present, valid or not.
pub(super) fn require_one_recipient(form: &ObjectReader<'_, '_>) {
    if let Some((name, error)) = recipient_error(form.has("recipient"), form.has("contact_id")) {
        form.error(name, error);
    }
}

/// Reports an error if both `content` and `template_id` are present. Returns whether one of them
/// is, valid or not.
pub(super) fn allow_one_text(form: &ObjectReader<'_, '_>) -> bool {
    let (content, template) = (form.has("content"), form.has("template_id"));
    if content && template {
        form.error("template_id", problem::beside("content"));
    }
    content || template
}

pub(super) fn text_source(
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

/// Takes the recipient out of the options. Reports an error unless they have exactly one.
pub(super) fn take_recipient(
    options: &mut SendOptions,
    context: SendContext,
    report: &mut ValidationReport,
) -> Option<RecipientRef> {
    let error = recipient_error(options.recipient.is_some(), options.contact_id.is_some());
    if let Some((name, error)) = error
        && !report.has("recipient")
        && !report.has("contact_id")
    {
        report.add_error(name, error);
    }
    let country = options.country.or(context.country);
    let address = options.recipient.take().and_then(|written| {
        let address = field::read_chat(&written.0, country);
        address
            .map_err(|fault| report.add_error("recipient", fault))
            .ok()
    });
    let contact = options.contact_id.map(RecipientRef::Contact);
    address.map(RecipientRef::Address).or(contact)
}

/// Takes out the options that say when and how a message is delivered, and checks its time.
pub(super) fn take_delivery(
    options: &mut SendOptions,
    context: SendContext,
    report: &mut ValidationReport,
) -> DeliveryOptions {
    let delivery = DeliveryOptions {
        send_at: options.send_at,
        ttl: options.ttl.map(|ttl| ttl.0),
        on_ambiguous: options.on_ambiguous.unwrap_or(context.on_ambiguous),
        purpose: options.purpose,
        link_preview: false,
        reply_to: options.reply_to.take().map(|id| id.0),
    };
    delivery.check_due(context, report);
    delivery
}

/// Returns the purpose of a message whose template has the purpose `own`. If either the request or
/// the template says marketing, an opt-out of marketing must stop the message.
pub(super) fn template_purpose(asked: Option<Purpose>, own: Purpose) -> Purpose {
    asked
        .filter(|asked| *asked == Purpose::Marketing)
        .unwrap_or(own)
}

/// Returns the field and its error, unless exactly one of the two fields is set.
fn recipient_error(address: bool, contact: bool) -> Option<(&'static str, Problem)> {
    match (address, contact) {
        (false, false) => Some(("recipient", problem::required_without("contact id"))),
        (true, true) => Some(("contact_id", problem::beside("recipient"))),
        _ => None,
    }
}
