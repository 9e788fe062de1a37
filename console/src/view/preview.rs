//! A message as its recipient sees it.

use serde_json::Value;
use zajil_contract::channel_templates::{ComponentKind, TemplateComponents};
use zajil_contract::media::Media;
use zajil_contract::messages::MessageDetail;

use super::{OrEmpty, formatting};

#[derive(Clone, Default)]
pub(crate) struct Preview {
    /// The kind of its file, such as `image`. A linked file is never loaded.
    pub(crate) media: String,
    pub(crate) file: Option<AttachedFile>,
    pub(crate) header: String,
    pub(crate) body: String,
    pub(crate) footer: String,
    pub(crate) buttons: Vec<String>,
}

/// A stored file of a message.
#[derive(Clone)]
pub(crate) struct AttachedFile {
    /// `None` while the file is being fetched, and after its deletion.
    pub(crate) id: Option<u64>,
    pub(crate) mime_type: String,
    /// Empty unless the file is a document.
    pub(crate) name: String,
}

impl AttachedFile {
    /// Returns the element that shows the file in a page, or an empty text if it is only offered for
    /// download. Other types could have scripts.
    pub(crate) fn element(&self) -> &'static str {
        match self.mime_type.split(';').next().unwrap_or_default() {
            "image/jpeg" | "image/png" | "image/webp" => "img",
            "audio/aac" | "audio/mp4" | "audio/mpeg" | "audio/ogg" => "audio",
            "video/mp4" | "video/3gpp" => "video",
            _ => "",
        }
    }
}

impl Preview {
    pub(crate) fn of_text(text: &str) -> Self {
        Self {
            body: text.to_owned(),
            ..Self::default()
        }
    }

    /// A message of any type, of which only the text is known.
    pub(crate) fn of_kind(kind: &str, text: &str) -> Self {
        let is_media = crate::texts::word("media", kind).is_some();
        Self {
            media: if is_media { kind } else { "" }.to_owned(),
            ..Self::of_text(text)
        }
    }

    /// Shows a template with its variables.
    pub(crate) fn of_template(components: &TemplateComponents) -> Self {
        let mut preview = Self::default();
        for part in components.iter() {
            let words = part.text().to_owned();
            match part.kind() {
                ComponentKind::Header if part.format() == "TEXT" => preview.header = words,
                ComponentKind::Header => preview.media = part.format().to_lowercase(),
                ComponentKind::Body => preview.body = words,
                ComponentKind::Footer => preview.footer = words,
                ComponentKind::Buttons => {
                    preview.buttons = part
                        .buttons()
                        .map(|button| button.text().to_owned())
                        .collect();
                }
                ComponentKind::Carousel => "carousel".clone_into(&mut preview.media),
                _ => {}
            }
        }
        preview
    }

    /// Reads the `payload` of a message. `template` has the components of its template, if any.
    pub(crate) fn of_message(
        kind: &str,
        payload: &Value,
        template: Option<&TemplateComponents>,
    ) -> Self {
        if let Some(template) = template {
            return Self::of_template(template)
                .with_parameters(&payload["components"].clone().into());
        }
        let first = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| payload[*name].as_str())
                .unwrap_or_default()
                .to_owned()
        };
        let buttons = items(&payload["buttons"]).map(|button| &button["title"]);
        Self {
            header: first(&["header", "title"]),
            body: first(&[
                "content",
                "body",
                "caption",
                "description",
                "name",
                "reaction",
                "filename",
            ]),
            footer: first(&["footer", "footer_text", "address"]),
            buttons: buttons
                .chain(items(&payload["values"]))
                .chain(payload.get("button_text").filter(|label| label.is_string()))
                .map(text)
                .collect(),
            ..Self::of_kind(kind, "")
        }
    }

    pub(crate) fn with_file_of(mut self, message: &MessageDetail) -> Self {
        let places = [&message.payload, &message.payload["header"]];
        let field = |name: &str| places.map(|file| text(&file[name])).concat();
        self.file = message.media_id.map(|id| AttachedFile {
            id: Some(id),
            mime_type: field("mime_type"),
            name: field("filename"),
        });
        if self
            .file
            .as_ref()
            .is_some_and(|file| file.name == self.body)
        {
            self.body.clear();
        }
        self
    }

    pub(crate) fn attach(&mut self, file: &Media) {
        media_kind(file).clone_into(&mut self.media);
        self.file = Some(AttachedFile {
            id: Some(file.id),
            mime_type: file.mime_type.to_string(),
            name: file.filename.or_empty().to_owned(),
        });
    }

    /// Fills in a variable, by the name that it has in the `parameters` of the API.
    pub(crate) fn fill(&mut self, name: &str, value: &str) {
        let (part, name) = match name {
            "header" => {
                let name = variables(&self.header)
                    .next()
                    .unwrap_or_default()
                    .to_owned();
                (&mut self.header, name)
            }
            _ => (&mut self.body, name.to_owned()),
        };
        *part = part.replace(&format!("{{{{{name}}}}}"), value);
    }

    /// Takes the texts of a sample of the API, in which header, body and footer are paragraphs.
    pub(crate) fn with_sample(&self, sample: &str) -> Self {
        let (header, rest) = sample
            .split_once("\n\n")
            .filter(|_| !self.header.is_empty())
            .unwrap_or(("", sample));
        let body = rest.strip_suffix(&self.footer).unwrap_or(rest).trim_end();
        Self {
            header: header.to_owned(),
            body: body.to_owned(),
            ..self.clone()
        }
    }

    /// Fills in the parameters that a message gives to its template.
    fn with_parameters(mut self, components: &TemplateComponents) -> Self {
        for part in components.iter() {
            for (name, value) in part.parameters() {
                match part.kind() {
                    ComponentKind::Header => self.fill("header", value),
                    ComponentKind::Body => self.fill(&name, value),
                    _ => {}
                }
            }
        }
        self
    }
}

/// The only way in which a text of a user becomes markup.
pub(crate) fn formatted(text: &str) -> askama::filters::Safe<String> {
    askama::filters::Safe(formatting::html(text))
}

pub(crate) fn media_kind(file: &Media) -> &str {
    match file.mime_type.split('/').next() {
        Some(kind @ ("image" | "video" | "audio")) => kind,
        _ => "document",
    }
}

/// The names between `{{` and `}}`.
pub(crate) fn variables(text: &str) -> impl Iterator<Item = &str> {
    text.split("{{")
        .skip(1)
        .filter_map(|rest| Some(rest.split_once("}}")?.0))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn header_and_body_take_their_own_values() {
        let template = serde_json::json!([
            {"type": "HEADER", "format": "TEXT", "text": "Order {{1}}"},
            {"type": "BODY", "text": "Hi {{1}}, {{2}}"},
        ]);
        let payload = serde_json::json!({"components": [
            {"type": "body", "parameters": [{"text": "Sara"}]},
            {"type": "header", "parameters": [{"text": "17"}]},
        ]});
        let preview = Preview::of_message("template", &payload, Some(&template.into()));
        assert_eq!(
            [preview.header, preview.body],
            ["Order 17", "Hi Sara, {{2}}"]
        );
    }
}
