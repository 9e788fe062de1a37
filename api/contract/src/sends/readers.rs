//! Readers for the bodies that send messages. They check which fields may stand together.

use zajil_model::problem::{self, Problem};

use super::{BulkMessage, BulkRequest, TextRequest};
use crate::validate::ObjectReader;
use crate::validate::typed::FromObject;

/// What people try in order to send one of Meta's templates as a text message.
const TEMPLATE_FIELDS: [&str; 3] = ["template", "template_name", "channel_template"];

/// Reads a message of a bulk, and returns whether it has a text of its own, valid or not.
pub fn read_bulk_message<'a>(
    form: &mut ObjectReader<'_, 'a>,
    is_object: bool,
) -> (BulkMessage<'a>, bool) {
    if is_object {
        require_one_recipient(form);
    }
    // A value that is not an object has one error, and gets no second one for a missing text.
    let has_own_text = !is_object || allow_one_text(form);
    (read_supported(form, BulkMessage::read), has_own_text)
}

/// Returns a field and its error, unless exactly one of `recipient` and `contact_id` is set.
pub fn recipient_error(has_address: bool, has_contact: bool) -> Option<(&'static str, Problem)> {
    match (has_address, has_contact) {
        (false, false) => Some(("recipient", problem::required_without("contact id"))),
        (true, true) => Some(("contact_id", problem::beside("recipient"))),
        _ => None,
    }
}

pub(super) fn read_send<T: FromObject>(form: &mut ObjectReader<'_, '_>) -> T {
    read_supported(form, T::read)
}

/// Like [`read_send`], but also refuses two recipients of which one is not valid.
pub(super) fn read_send_to_one<T: FromObject>(form: &mut ObjectReader<'_, '_>) -> T {
    require_one_recipient(form);
    read_send(form)
}

pub(super) fn read_text(form: &mut ObjectReader<'_, '_>) -> TextRequest {
    require_one_recipient(form);
    if !allow_one_text(form) {
        form.error("content", problem::required_without("template id"));
        for name in TEMPLATE_FIELDS.into_iter().filter(|name| form.has(name)) {
            form.error(name, problem::template_has_own_route());
        }
    } else if let Some(name) = TEMPLATE_FIELDS.into_iter().find(|name| form.has(name)) {
        form.warn(problem::template_has_own_route().in_field(name));
    }
    read_send(form)
}

pub(super) fn read_bulk<'a>(form: &mut ObjectReader<'_, 'a>) -> BulkRequest<'a> {
    if allow_one_text(form) && form.has("channel_template") {
        let error = problem::beside("content or template id");
        form.error("channel_template", error);
    }
    read_supported(form, BulkRequest::read)
}

/// Reads a body with `read`, and refuses unsupported fields that would change the message. If they
/// were ignored, the recipient would get a wrong message.
fn read_supported<'a, T>(
    form: &mut ObjectReader<'_, 'a>,
    read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
) -> T {
    let body = read(form);
    form.reject_unsupported();
    body
}

/// Reports an error unless exactly one of `recipient` and `contact_id` is present, valid or not.
fn require_one_recipient(form: &ObjectReader<'_, '_>) {
    if let Some((name, error)) = recipient_error(form.has("recipient"), form.has("contact_id")) {
        form.error(name, error);
    }
}

/// Reports an error if both `content` and `template_id` are present. Returns whether one of them
/// is, valid or not.
fn allow_one_text(form: &ObjectReader<'_, '_>) -> bool {
    let (content, template) = (form.has("content"), form.has("template_id"));
    if content && template {
        form.error("template_id", problem::beside("content"));
    } else if form.has_name_in("template_id") {
        form.error("template_id", problem::unknown_stored_template());
    }
    content || template
}
