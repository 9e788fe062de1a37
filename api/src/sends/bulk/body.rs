//! Request body of a bulk. Its messages are read after its other fields, which give their defaults.

use std::cell::RefCell;

use zajil_contract::json::JsonValue;
use zajil_contract::route::Route as _;
use zajil_contract::sends::OnInvalid;
use zajil_contract::sends::{SendBody, SendBulk, read_bulk_message};
use zajil_contract::validate::unread::Unread;
use zajil_contract::validate::{FieldPath, ValidationReport};
use zajil_contract::validate::{ObjectReader, field};
use zajil_model::message::Lane;
use zajil_model::message::limits::MAX_BULK;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;
use zajil_model::problem;

use super::answer::ItemResult;
use super::{BulkDraft, BulkItem, ItemText};
use crate::call::Call;
use crate::edge::error::Answer;
use crate::outgoing::{RecipientRef, SendContext};
use crate::sends::request::take_delivery;
use crate::sends::request::text_source;

/// Returns a bulk and the report of its own fields. Each message has a report of its own.
pub(super) fn read(
    call: &Call<SendBulk>,
    context: SendContext,
) -> Answer<(BulkDraft, ValidationReport)> {
    let (mut body, mut report) = call.body_and_report()?;
    let mut options = body.take_options();
    let mut delivery = take_delivery(&mut options, context, &mut report);
    delivery.link_preview = body.link_preview.unwrap_or(false);
    let of_items = SendContext {
        country: body.country.or(context.country),
        ttl: delivery.ttl.unwrap_or(context.ttl),
        on_ambiguous: delivery.on_ambiguous,
        ..context
    };
    let bulk = BulkDraft {
        instance: options.instance.0,
        lane: options.priority.unwrap_or(Lane::Normal),
        on_invalid: body.on_invalid.unwrap_or(OnInvalid::Skip),
        delivery,
        media: body.media,
        template: body.channel_template,
        text: text_source(body.content, body.template_id, body.template_variables),
        items: items(body.messages, of_items, &mut report),
    };
    Ok((bulk, report))
}

fn items(list: Unread<'_>, context: SendContext, report: &mut ValidationReport) -> Vec<BulkItem> {
    let list = list.0.ok_or(problem::required());
    let Some(values) = report.check("messages", list.and_then(field::list)) else {
        return Vec::new();
    };
    if values.is_empty() {
        report.add_error("messages", problem::no_item());
    }
    if values.len() > MAX_BULK {
        report.add_error("messages", problem::too_many(MAX_BULK));
    }
    let values = values.into_iter().take(MAX_BULK);
    values.map(|value| item(value, context)).collect()
}

fn item(value: JsonValue<'_>, context: SendContext) -> BulkItem {
    let report = RefCell::new(ValidationReport::with_timing(SendBulk::INFO.timing));
    let is_object = matches!(value, JsonValue::Object(_));
    let mut form = ObjectReader::new(value, FieldPath::Root, &report);
    let (mut body, has_own_text) = read_bulk_message(&mut form, is_object);
    let mut options = body.take_options();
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
    let delivery = take_delivery(&mut options, context, &mut report);
    BulkItem {
        result: ItemResult::Refused {
            recipient: invalid_recipient,
        },
        target: address.map(RecipientRef::Address).or(contact),
        text,
        delivery,
        client_ref: options.client_ref.map(|text| text.0),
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
                digits.and_then(|digits| field::read_address(&digits, country)),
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
