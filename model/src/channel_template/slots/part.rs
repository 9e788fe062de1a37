//! Parts of a template that take parameters, and their JSON in the format of the channel.

use serde_json::{Map, Value, json};

use super::{FILE_NAME, HEADER, Slot};
use crate::channel_template::{Component, ComponentKind};
use crate::message::{MediaKind, link};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// A header with a text.
    Title,
    /// A header with an image, a video or a document.
    File(MediaKind),
    /// A header with a map.
    Place,
    Body,
    Button {
        index: usize,
        kind: ButtonValue,
    },
}

/// What a message fills in for a button.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ButtonValue {
    Url,
    /// Copies the one-time code of the body. The channel treats it as a button with a URL.
    LoginCode,
    CopyCode,
    QuickReply,
    Flow,
}

/// The slots of a part that have a value.
pub(super) type Values<'s> = [(&'s Slot, String)];

impl Part {
    /// Whether a message must list the part, even without a value.
    pub(super) const fn is_required(self) -> bool {
        !matches!(
            self,
            Self::Button {
                kind: ButtonValue::QuickReply,
                ..
            }
        )
    }

    pub(super) fn component(self, values: &Values<'_>) -> Value {
        let texts = || values.iter().map(|(slot, value)| text(slot, value));
        let (name, parameters): (_, Vec<Value>) = match self {
            Self::Title => ("header", texts().collect()),
            Self::File(kind) => ("header", vec![file(kind, values)]),
            Self::Place => ("header", vec![place(values)]),
            Self::Body => ("body", texts().collect()),
            Self::Button { index, kind } => return kind.component(index, values),
        };
        json!({ "type": name, "parameters": parameters })
    }

    pub(super) fn name(self) -> String {
        match self {
            Self::Title | Self::File(_) | Self::Place => "header".to_owned(),
            Self::Body => "body".to_owned(),
            Self::Button { index, .. } => format!("button {index}"),
        }
    }

    /// Returns whether a component of a message belongs to this part.
    pub(super) fn is_in(self, component: Component<'_>) -> bool {
        let kind = component.kind();
        match self {
            Self::Title | Self::File(_) | Self::Place => kind == ComponentKind::Header,
            Self::Body => kind == ComponentKind::Body,
            Self::Button { index, .. } => {
                kind == ComponentKind::ButtonParameters
                    && component.button_index() == Some(index as u64)
            }
        }
    }
}

impl ButtonValue {
    fn component(self, index: usize, values: &Values<'_>) -> Value {
        let value = values.first().map(|(_, value)| value);
        let (sub_type, parameter) = match self {
            Self::Url | Self::LoginCode => (
                "url",
                values
                    .first()
                    .map(|(slot, value)| text(slot, value))
                    .unwrap_or_default(),
            ),
            Self::CopyCode => (
                "copy_code",
                json!({ "type": "coupon_code", "coupon_code": value }),
            ),
            Self::QuickReply => (
                "quick_reply",
                json!({ "type": "payload", "payload": value }),
            ),
            Self::Flow => (
                "flow",
                json!({ "type": "action", "action": { "flow_token": value } }),
            ),
        };
        let mut button =
            json!({ "type": "button", "sub_type": sub_type, "index": index.to_string() });
        if value.is_some() {
            button["parameters"] = vec![parameter].into();
        }
        button
    }
}

fn text(slot: &Slot, value: &str) -> Value {
    match &slot.named {
        Some(name) => json!({ "type": "text", "parameter_name": name, "text": value }),
        None => json!({ "type": "text", "text": value }),
    }
}

/// WhatsApp shows a document without a name as "Untitled", so it gets the name in its URL.
fn file(kind: MediaKind, values: &Values<'_>) -> Value {
    let value = |key: &str| {
        let found = values.iter().find(|(slot, _)| slot.key == key);
        found.map(|(_, value)| value.clone())
    };
    let url = value(HEADER).unwrap_or_default();
    let mut file = json!({ "link": url });
    if kind == MediaKind::Document
        && let Some(name) = value(FILE_NAME).or_else(|| link::file_name(&url))
    {
        file["filename"] = name.into();
    }
    json!({ "type": kind.label(), (kind.label()): file })
}

fn place(values: &Values<'_>) -> Value {
    let fields = values.iter();
    let fields = fields.filter_map(|(slot, value)| Some((slot.named.clone()?, json!(value))));
    json!({ "type": "location", "location": fields.collect::<Map<_, _>>() })
}
