//! Messages with a file, in the JSON format of Meta's Cloud API.

use serde::Serialize;
use serde_json::{Value, json};
use zajil_model::message::{MediaKind, MediaMessage};

use crate::media_types::is_voice_note;

#[derive(Serialize)]
pub(super) struct File<'a> {
    id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    caption: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    filename: Option<&'a str>,
    /// Shows audio as a voice note.
    #[serde(skip_serializing_if = "Option::is_none")]
    voice: Option<bool>,
}

impl<'a> File<'a> {
    /// `id` is Meta's id of the file. Meta refuses fields that the kind does not have.
    pub(super) fn of(message: &'a MediaMessage, id: &'a str) -> Self {
        let kind = message.kind;
        let caption = message.caption.as_deref().filter(|text| !text.is_empty());
        let is_voice = kind == MediaKind::Audio && is_voice_note(&message.file.mime_type);
        Self {
            id,
            caption: caption.filter(|_| kind.has_caption()),
            filename: message
                .file_name
                .as_deref()
                .filter(|_| kind == MediaKind::Document),
            voice: is_voice.then_some(true),
        }
    }
}

/// Returns the header component of a template that shows the file.
pub(super) fn header(file: &MediaMessage, id: &str) -> Value {
    let kind = file.kind.label();
    json!({ "type": "header", "parameters": [{ "type": kind, (kind): File::of(file, id) }] })
}
