//! `POST /simulator/inbound`: simulates an inbound message.
//!
//! The body has exactly one of these contents:
//!
//! - `text`.
//! - `button`, with `payload` and `text`: a tap on a template's quick-reply button.
//! - `button_reply` or `list_reply`, with `id` and `title`.
//! - `reaction`, with `message_id` and `emoji`.
//! - `media`, with `type`, `mime_type`, `content`, and optionally `caption` and `filename`.
//! - `message`, in Meta's format.
//!
//! `to` is the `phone_number_id` of the receiving number, `reply_to` the id of a quoted message,
//! and `user_id` the sender's business-scoped user id. With `"ids_with": "user_id"` or `"phone"`,
//! the callback names the quoted, edited or deleted message, or that of a reaction, by that form of
//! its id. `id` repeats the id of an earlier message, as Meta does for the content of a placeholder.

use std::sync::Arc;

use axum::extract::State;
use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};

use super::media::InboundFile;
use super::{Answer, ControlError, ok, parse};
use crate::callbacks::{Update, contact, envelope};
use crate::credentials::{display_number, phone_number_id};
use crate::deviation::Deviation;
use crate::messages::Person;
use crate::simulator::{Simulator, wamid};

/// Where a message names an earlier one.
const REFERENCES: [&str; 4] = [
    "/context/id",
    "/reaction/message_id",
    "/edit/original_message_id",
    "/revoke/original_message_id",
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Inbound {
    from: Option<String>,
    user_id: Option<String>,
    /// Omits the phone number from the callback, as for people with a username.
    #[serde(default)]
    without_number: bool,
    to: Option<String>,
    id: Option<Box<str>>,
    reply_to: Option<String>,
    ids_with: Option<IdForm>,
    text: Option<String>,
    button: Option<Value>,
    button_reply: Option<Value>,
    list_reply: Option<Value>,
    reaction: Option<Value>,
    media: Option<InboundFile>,
    /// A message of any other kind, with its `type`.
    message: Option<Value>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum IdForm {
    Phone,
    UserId,
}

pub(super) async fn post(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let inbound: Inbound = parse(&body)?;
    let number = receiver(&simulator, inbound.to.as_deref())?;
    let mut person = sender(inbound.from.as_deref(), inbound.user_id.as_deref())?;
    let file = inbound.media.as_ref();
    let file = file.map(|file| file.message(&simulator, number));
    let mut message = content(&inbound, file.transpose()?)?;
    let now = simulator.clock.mono();
    simulator.limiter.lock().open_window(now, number, &person);
    let address_in_ids = inbound.ids_with.map(|form| match form {
        IdForm::Phone => person.address(),
        IdForm::UserId => person.user_id.to_string(),
    });
    if inbound.without_number {
        person.phone = None;
    }
    let new_id = || simulator.wamids.next_inbound(&person.address());
    let id = inbound.id.clone().unwrap_or_else(new_id);
    message["id"] = json!(id);
    message["timestamp"] = json!(simulator.clock.now().as_seconds().to_string());
    message["from_user_id"] = json!(person.user_id);
    if let Some(phone) = &person.phone {
        message["from"] = json!(phone);
    }
    if let Some(earlier) = &inbound.reply_to
        && !simulator.deviates(Deviation::NoQuotes)
    {
        message["context"] = json!({"from": display_number(number), "id": earlier});
    }
    if let Some(address) = address_in_ids {
        rewrite_references(&mut message, &address)?;
    }
    let mut value = envelope(number);
    value["contacts"] = json!([contact(&person)]);
    value["messages"] = json!([message]);
    simulator
        .callbacks
        .push(now, Update::event("messages", value));
    ok(&json!({"id": id}))
}

/// Returns the number that the message is for. Default: the first one.
pub(super) fn receiver(simulator: &Simulator, id: Option<&str>) -> Result<u32, ControlError> {
    let id = id.map_or_else(|| phone_number_id(0), str::to_owned);
    let number = simulator.number(&id);
    number.map_err(|_| ControlError(format!("'to' is not an existing phone number id: {id}")))
}

pub(super) fn sender(from: Option<&str>, user_id: Option<&str>) -> Result<Person, ControlError> {
    let named = user_id.map(|id| {
        Person::with_user_id(id)
            .ok_or_else(|| ControlError::new("'user_id' must have the form US.1234567890"))
    });
    let named = named.transpose()?;
    let Some(from) = from else {
        return named.ok_or_else(|| ControlError::new("'from' or 'user_id' is required"));
    };
    let mut person = Person::with_phone(from)
        .ok_or_else(|| ControlError::new("'from' must be a phone number such as +966501234567"))?;
    if let Some(named) = named {
        person.user_id = named.user_id;
    }
    Ok(person)
}

fn rewrite_references(message: &mut Value, address: &str) -> Result<(), ControlError> {
    for place in REFERENCES {
        if let Some(Value::String(id)) = message.pointer_mut(place) {
            let other = wamid::with_address(id, address).ok_or_else(|| {
                ControlError(format!(
                    "'ids_with' needs an id that the simulator has given: {id}"
                ))
            })?;
            *id = other.into();
        }
    }
    Ok(())
}

fn content(inbound: &Inbound, file: Option<Value>) -> Result<Value, ControlError> {
    let reply = |kind: &str, reply: &Value| json!({"type": "interactive", "interactive": {"type": kind, kind: reply}});
    let contents = [
        inbound
            .text
            .as_ref()
            .map(|text| json!({"type": "text", "text": {"body": text}})),
        inbound
            .button
            .as_ref()
            .map(|button| json!({"type": "button", "button": button})),
        inbound
            .button_reply
            .as_ref()
            .map(|button| reply("button_reply", button)),
        inbound
            .list_reply
            .as_ref()
            .map(|row| reply("list_reply", row)),
        inbound
            .reaction
            .as_ref()
            .map(|reaction| json!({"type": "reaction", "reaction": reaction})),
        file,
        inbound.message.clone().filter(Value::is_object),
    ];
    let mut contents = contents.into_iter().flatten();
    match (contents.next(), contents.next()) {
        (Some(content), None) => Ok(content),
        _ => Err(ControlError::new(
            "one of text, button, button_reply, list_reply, reaction, media or message is required",
        )),
    }
}
