//! Content in the JSON format of Meta's Cloud API, which reaches Meta as the client wrote it.
//!
//! Zajil's own types have fewer fields than Meta's, so writing the JSON anew would lose some.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{MediaFile, MediaKind, Payload};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RawMessage {
    pub content: RawContent,
    /// What lists show and limits apply to. Only the text, if Zajil does not know the type or has
    /// no copy of the file.
    pub known: Payload,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RawContent {
    /// Meta's `type`, such as `interactive`.
    pub kind: Box<str>,
    /// The field that is named after the type.
    pub json: Box<str>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<RawFile>,
}

/// A stored file that the content names by Zajil's id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RawFile {
    /// JSON pointer to the id.
    pub pointer: Box<str>,
    pub file: Arc<MediaFile>,
}

/// The fields of a request in Meta's format that Meta gets beside the content, such as `category`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExtraFields {
    /// A JSON object without any of the fields that Zajil writes itself.
    pub json: Box<str>,
    /// Whether Meta makes a template of the message, so that it can begin a conversation.
    pub is_direct_send: bool,
    /// Whether the request was made to the path of the Marketing Messages API.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub asks_marketing_api: bool,
}

impl RawMessage {
    pub(super) fn kind(&self) -> &'static str {
        match (&self.known, &*self.content.kind) {
            (Payload::Text(_), kind) if kind != "text" => {
                MediaKind::of_label(kind).map_or("raw", |kind| kind.label())
            }
            (known, _) => known.kind(),
        }
    }
}

impl RawContent {
    /// Returns the JSON with the channel's ids of `files`, or `None` if one is missing.
    pub fn with_file_ids(&self, ids: &[Box<str>]) -> Option<String> {
        if self.files.is_empty() {
            return Some(String::from(&*self.json));
        }
        let mut content: Value = serde_json::from_str(&self.json).ok()?;
        for (index, file) in self.files.iter().enumerate() {
            *content.pointer_mut(&file.pointer)? = Value::from(&**ids.get(index)?);
        }
        Some(content.to_string())
    }

    pub(super) fn size_bytes(&self) -> usize {
        /// Hash, type, size and origin of a file, with the names of their fields.
        const FILE: usize = 512;
        let files = self.files.iter().map(|file| FILE + file.pointer.len());
        self.kind.len() + self.json.len() + files.sum::<usize>()
    }
}
