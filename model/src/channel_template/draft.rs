//! A template as a user submits it. Its components stay in Meta's format, so that kinds which Zajil
//! does not know pass through.

use serde_json::{Map, Value, json};

use super::slots::{kind, named, variables};
use super::{ChannelTemplate, HEADER, TemplateCategory, TemplateDetails, TemplateStatus};
use crate::id::MediaId;
use crate::message::MediaKind;
use crate::problem::Problem;

mod buttons;
mod rules;
mod texts;

/// Member of a header that names a stored file as its example. The channel gets a handle instead.
const MEDIA_ID: &str = "media_id";

/// Stands for the body of an authentication template, which the channel writes itself.
const LOGIN_TEXT: &str = "{{1}} is your verification code.";

#[derive(Clone, Debug)]
pub struct TemplateDraft {
    pub name: Box<str>,
    pub language: Box<str>,
    pub category: TemplateCategory,
    pub components: Value,
    /// Further fields of the request, by Meta's names.
    pub options: Map<String, Value>,
}

/// A stored file that is the example of a header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeaderFile {
    /// Path of the header, such as `components.0`.
    pub path: String,
    pub kind: MediaKind,
    pub id: MediaId,
}

impl TemplateDraft {
    /// `components` is a JSON array.
    pub fn new(name: &str, language: &str, category: TemplateCategory, components: &str) -> Self {
        Self {
            name: name.into(),
            language: language.into(),
            category,
            components: serde_json::from_str(components).unwrap_or_default(),
            options: Map::new(),
        }
    }

    /// Adds examples to the parts that have none. `examples` has the names of a message's parameters.
    pub fn add_examples(&mut self, examples: &[(String, String)]) {
        let example = |key: &str| {
            examples
                .iter()
                .find(|given| given.0 == key)
                .map(|given| &*given.1)
        };
        for part in self.components.as_array_mut().into_iter().flatten() {
            match kind(part).as_str() {
                "HEADER" => texts::add_examples(part, |_| example(HEADER)),
                "BODY" => texts::add_examples(part, example),
                "BUTTONS" => {
                    let all = part["buttons"].as_array_mut().into_iter().flatten();
                    for (index, button) in all.enumerate() {
                        buttons::add_example(button, example(&format!("button.{index}")));
                    }
                }
                _ => {}
            }
        }
    }

    /// Returns the path and the sentence of everything for which Meta would refuse the draft.
    pub fn check(&self) -> Vec<Problem> {
        rules::check(self)
    }

    /// Whether Meta takes the content from its library of templates.
    pub fn is_from_library(&self) -> bool {
        self.options.contains_key("library_template_name")
    }

    pub fn has_named_variables(&self) -> bool {
        self.parts().iter().any(|(_, part)| {
            let urls = items(&part["buttons"])
                .iter()
                .map(|button| text(button, "url"));
            let mut all = urls.chain([text(part, "text")]).flat_map(variables);
            all.any(|variable| named(variable).is_some())
        })
    }

    pub fn header_files(&self) -> Vec<HeaderFile> {
        let file = |(path, part): (String, &Value)| {
            Some(HeaderFile {
                path,
                kind: file_kind(part)?,
                id: media_id(part)?,
            })
        };
        self.parts().into_iter().filter_map(file).collect()
    }

    /// Replaces a stored file by the channel's handle of it.
    pub fn set_handle(&mut self, file: &HeaderFile, handle: &str) {
        let pointer = file.path.trim_start_matches("components").replace('.', "/");
        if let Some(Value::Object(header)) = self.components.pointer_mut(&pointer) {
            header.remove(MEDIA_ID);
            header.insert("example".to_owned(), json!({ "header_handle": [handle] }));
        }
    }

    /// Returns the template that the draft is until its review.
    pub fn submitted(&self) -> ChannelTemplate {
        let mut components = self.components.clone();
        for part in components.as_array_mut().into_iter().flatten() {
            if self.category == TemplateCategory::Authentication && kind(part) == "BODY" {
                part["text"] = LOGIN_TEXT.into();
            }
        }
        ChannelTemplate {
            name: self.name.clone(),
            language: self.language.clone(),
            category: self.category,
            status: TemplateStatus::Pending,
            components: components.to_string().into(),
            details: TemplateDetails::default(),
        }
    }

    pub(super) fn quick_replies(&self) -> Vec<String> {
        let mut labels = Vec::new();
        for button in self
            .parts()
            .iter()
            .flat_map(|(_, part)| items(&part["buttons"]))
        {
            let label = text(button, "text").to_owned();
            if kind(button) == "QUICK_REPLY" && !labels.contains(&label) {
                labels.push(label);
            }
        }
        labels
    }

    /// Returns the components with their paths, also those of cards.
    fn parts(&self) -> Vec<(String, &Value)> {
        let mut parts = Vec::new();
        for (path, part) in numbered("components", &self.components) {
            for (path, card) in numbered(&format!("{path}.cards"), &part["cards"]) {
                parts.extend(numbered(&format!("{path}.components"), &card["components"]));
            }
            parts.push((path, part));
        }
        parts
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the items of the list at `path`, each with its own path.
fn numbered<'v>(path: &str, list: &'v Value) -> Vec<(String, &'v Value)> {
    let all = items(list).iter().enumerate();
    all.map(|(index, item)| (format!("{path}.{index}"), item))
        .collect()
}

fn text<'v>(object: &'v Value, member: &str) -> &'v str {
    object[member].as_str().unwrap_or_default()
}

fn header_format(header: &Value) -> String {
    text(header, "format").to_ascii_uppercase()
}

fn file_kind(part: &Value) -> Option<MediaKind> {
    match header_format(part).as_str() {
        _ if kind(part) != "HEADER" => None,
        "IMAGE" => Some(MediaKind::Image),
        // Meta's GIFs are MP4 files.
        "VIDEO" | "GIF" => Some(MediaKind::Video),
        "DOCUMENT" => Some(MediaKind::Document),
        _ => None,
    }
}

fn media_id(header: &Value) -> Option<MediaId> {
    let id = &header[MEDIA_ID];
    MediaId::new(id.as_u64().or_else(|| id.as_str()?.parse().ok())?)
}

#[cfg(test)]
mod tests;
