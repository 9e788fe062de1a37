//! Renders the bodies of callbacks exactly as Meta does.

use std::io::{self, Write};
use std::sync::Arc;

use serde::Serialize;
use serde_json::ser::Formatter;
use serde_json::{Value, json};

use super::update::Update;
use crate::credentials::{WABA_ID, display_number, phone_number_id};
use crate::graph::ApiError;
use crate::messages::{Message, Person, Status};

pub(super) fn body(updates: &[Update]) -> serde_json::Result<Vec<u8>> {
    let mut changes: Vec<Value> = Vec::new();
    // Put consecutive statuses of one number into the same change, as Meta does. Clients must
    // therefore read the whole list of statuses.
    let mut open: Option<(u32, Value)> = None;
    let close = |open: &mut Option<(u32, Value)>, changes: &mut Vec<Value>| {
        changes.extend(open.take().map(|(_, value)| change("messages", &value)));
    };
    for update in updates {
        match update {
            Update::Status(message, step) => {
                if open
                    .as_ref()
                    .is_none_or(|(number, _)| *number != message.number)
                {
                    close(&mut open, &mut changes);
                    open = Some((message.number, envelope(message.number)));
                }
                if let Some((_, value)) = &mut open {
                    add_status(value, message, *step);
                }
            }
            Update::Event { field, value, .. } => {
                close(&mut open, &mut changes);
                changes.push(change(field, value));
            }
        }
    }
    close(&mut open, &mut changes);
    let entry = json!({"id": WABA_ID, "changes": changes});
    to_ascii(&json!({"object": "whatsapp_business_account", "entry": [entry]}))
}

fn change(field: &str, value: &Value) -> Value {
    json!({"value": value, "field": field})
}

/// Returns the fields that every `value` about a phone number has.
pub(crate) fn envelope(number: u32) -> Value {
    json!({
        "messaging_product": "whatsapp",
        "metadata": {
            "display_phone_number": display_number(number),
            "phone_number_id": phone_number_id(number),
        },
    })
}

/// Returns an item for `contacts`.
pub(crate) fn contact(person: &Person) -> Value {
    let mut contact = json!({
        "profile": {"name": "Zoë Example"},
        "user_id": person.user_id,
    });
    if let Some(phone) = &person.phone {
        contact["wa_id"] = json!(phone);
    }
    contact
}

fn add_status(value: &mut Value, message: &Arc<Message>, index: usize) {
    let step = &message.steps[index];
    let mut status = json!({
        "id": message.wamid,
        "status": step.status.name(),
        "timestamp": step.at.as_seconds().to_string(),
        "recipient_user_id": message.person.user_id,
    });
    if let Some(phone) = &message.person.phone {
        status["recipient_id"] = json!(phone);
    }
    if let Some(callback) = &message.callback {
        status["biz_opaque_callback_data"] = json!(callback);
    }
    if step.status == Status::Failed {
        status["errors"] = json!([ApiError::in_status(step.code)]);
    } else {
        append(value, "contacts", contact(&message.person));
        // Meta adds the price to `sent` and to the first status after it, and an amount to every
        // receipt.
        let is_receipt = step.status != Status::Sent;
        let cost = message.cost.as_ref().filter(|_| is_receipt);
        if (index <= 1 || cost.is_some()) && message.shows_pricing {
            status["pricing"] = json!({
                "billable": true,
                "pricing_model": "PMP",
                "type": "regular",
                "category": message.category,
            });
            if let Some(cost) = cost {
                status["pricing"]["cost"] = json!(cost);
            }
        }
    }
    append(value, "statuses", status);
}

fn append(value: &mut Value, list: &str, item: Value) {
    match value[list].as_array_mut() {
        Some(items) => items.push(item),
        None => value[list] = json!([item]),
    }
}

/// Serializes JSON in ASCII, as Meta does. The signature covers exactly these bytes. A client that
/// parses and re-serializes the body before it verifies the signature gets other bytes and fails.
fn to_ascii(value: &Value) -> serde_json::Result<Vec<u8>> {
    let mut body = Vec::with_capacity(1_024);
    value.serialize(&mut serde_json::Serializer::with_formatter(
        &mut body, Ascii,
    ))?;
    Ok(body)
}

struct Ascii;

impl Formatter for Ascii {
    fn write_string_fragment<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        fragment: &str,
    ) -> io::Result<()> {
        let special = |c: char| !c.is_ascii() || c == '/';
        let mut rest = fragment;
        while let Some(at) = rest.find(special) {
            let (plain, tail) = rest.split_at(at);
            writer.write_all(plain.as_bytes())?;
            let mut chars = tail.chars();
            match chars.next() {
                Some('/') => writer.write_all(b"\\/")?,
                Some(c) => {
                    for unit in c.encode_utf16(&mut [0; 2]) {
                        write!(writer, "\\u{unit:04x}")?;
                    }
                }
                None => {}
            }
            rest = chars.as_str();
        }
        writer.write_all(rest.as_bytes())
    }
}
