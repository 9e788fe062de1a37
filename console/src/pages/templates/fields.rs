//! The fields of the template editor, read from a form or from the components of a template.

use std::collections::{BTreeMap, BTreeSet};

use zajil_contract::channel_templates::ComponentKind::{Body, Buttons, Footer, Header};
use zajil_contract::channel_templates::{StopButtonChoice, TemplateComponents};
use zajil_contract::media::Media;
use zajil_contract::route::Fields;

use super::button::{Button, ButtonKind};
use crate::failure::Failure;
use crate::form::Form;
use crate::view::preview::{media_kind, variables};

/// Meta's limit.
const MAX_BUTTONS: usize = 10;

#[derive(Default)]
pub(super) struct EditorFields {
    pub(super) header: String,
    pub(super) body: String,
    pub(super) footer: String,
    /// Whether the header is a file. Meta does not give the example back, so an edit needs it again.
    pub(super) needs_file: bool,
    /// Rows of the form. Those without a label are not submitted.
    pub(super) buttons: Vec<Button>,
    /// By the names of [`Self::variables`].
    pub(super) examples: BTreeMap<String, String>,
}

impl EditorFields {
    /// Returns `None` if the editor has no field for a component or for one of its members, which
    /// an edit would then lose.
    pub(super) fn of(components: &TemplateComponents) -> Option<Self> {
        // The example of a link is a whole, encoded URL, so the editor asks for it again.
        let mut fields = Self {
            examples: components.text_examples(),
            ..Self::default()
        };
        for part in components.iter() {
            if !part.has_only(&["type", "format", "text", "example", "buttons"]) {
                return None;
            }
            let text = part.text().to_owned();
            match (part.kind(), part.format().as_str()) {
                (Header, "TEXT") => fields.header = text,
                (Header, "IMAGE" | "VIDEO" | "DOCUMENT") => fields.needs_file = true,
                (Body, _) => fields.body = text,
                (Footer, _) => fields.footer = text,
                (Buttons, _) => {
                    fields.buttons = part.buttons().map(Button::of).collect::<Option<_>>()?
                }
                _ => return None,
            }
        }
        Some(fields)
    }

    pub(super) fn entered(form: &Form) -> Self {
        let field = |name: &str| form.text(name).trim().to_owned();
        let mut buttons = Vec::from_iter((0..MAX_BUTTONS).map(|row| Button::entered(form, row)));
        let is_used =
            |button: &Button| !button.label.is_empty() || button.kind != ButtonKind::Reply;
        buttons.truncate(buttons.iter().rposition(is_used).map_or(0, |last| last + 1));
        let mut fields = Self {
            header: field("header"),
            body: field("body"),
            footer: field("footer"),
            needs_file: form.has("needs_file"),
            buttons,
            examples: BTreeMap::new(),
        };
        for name in fields.variables() {
            if let Some(value) = form.optional(&format!("examples.{name}")) {
                fields.examples.insert(name, value.to_owned());
            }
        }
        fields
    }

    pub(super) fn example(&self, name: &str) -> &str {
        self.examples.get(name).map_or("", String::as_str)
    }

    /// The buttons, and an empty row for one more.
    pub(super) fn button_rows(&self) -> impl Iterator<Item = Button> {
        let rows = self.buttons.iter().cloned().chain([Button::default()]);
        rows.take(MAX_BUTTONS)
    }

    pub(super) fn stop_buttons(&self) -> Option<Vec<Fields<StopButtonChoice>>> {
        let stops = self
            .labelled()
            .filter(|button| button.kind == ButtonKind::OptOut);
        let all =
            Vec::from_iter(stops.map(|button| StopButtonChoice::fields().label(&button.label)));
        (!all.is_empty()).then_some(all)
    }

    /// Moves the errors about `components` to the fields of the editor.
    pub(super) fn place_errors(
        &self,
        components: &TemplateComponents,
        mut failure: Failure,
    ) -> Failure {
        for (at, part) in components.iter().enumerate() {
            let name = part.type_name().to_lowercase();
            failure = failure.at(&format!("components.{at}.text"), &name);
            let rows = (0..self.buttons.len()).filter(|row| !self.buttons[*row].label.is_empty());
            for (index, row) in rows.enumerate() {
                let path = format!("components.{at}.buttons.{index}");
                failure = failure
                    .at(&format!("{path}.text"), &format!("label.{row}"))
                    .at(&path, &format!("target.{row}"));
            }
        }
        failure
    }

    /// The names of the examples that Meta wants.
    pub(super) fn variables(&self) -> BTreeSet<String> {
        let texts = variables(&self.header)
            .map(|_| "header")
            .chain(variables(&self.body));
        let links = self
            .labelled()
            .enumerate()
            .filter(|(_, button)| button.kind == ButtonKind::Link && button.target.contains("{{"));
        texts
            .map(str::to_owned)
            .chain(links.map(|(index, _)| format!("button.{index}")))
            .collect()
    }

    /// Returns the components for the fields that are filled in. A file replaces the heading.
    pub(super) fn components(&self, file: Option<&Media>) -> TemplateComponents {
        let mut components = TemplateComponents::default();
        for (kind, text) in [
            (Header, &self.header),
            (Body, &self.body),
            (Footer, &self.footer),
        ] {
            if !text.is_empty() {
                components.set_text(kind, text);
            }
        }
        if let Some(file) = file {
            components.set_header_file(&media_kind(file).to_uppercase(), file.id);
        }
        let buttons = Vec::from_iter(self.labelled().map(Button::for_meta));
        if !buttons.is_empty() {
            components.set_buttons(&buttons);
        }
        components
    }

    fn labelled(&self) -> impl Iterator<Item = &Button> {
        self.buttons
            .iter()
            .filter(|button| !button.label.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn editor_begins_with_the_stored_examples() {
        let examples =
            |components: Value| json!(EditorFields::of(&components.into()).unwrap().examples);
        let numbered = json!([
            {"type": "HEADER", "format": "TEXT", "example": {"header_text": ["May"]}},
            {"type": "BODY", "example": {"body_text": [["Sara", "7"]]}},
        ]);
        assert_eq!(
            examples(numbered),
            json!({"header": "May", "1": "Sara", "2": "7"})
        );
        let pair = json!({"param_name": "name", "example": "Sara"});
        let named = json!([{"type": "BODY", "example": {"body_text_named_params": [pair]}}]);
        assert_eq!(examples(named), json!({"name": "Sara"}));
    }

    #[test]
    fn editor_keeps_all_parts_or_declines() {
        let components = json!([
            {"type": "BODY", "text": "Hi {{name}}!"},
            {"type": "BUTTONS", "buttons": [
                {"type": "QUICK_REPLY", "text": "Stop"},
                {"type": "URL", "text": "Open", "url": "https://shop.example/{{1}}"},
            ]},
        ]);
        let components = TemplateComponents::from(components);
        let fields = EditorFields::of(&components).unwrap();
        assert_eq!(fields.components(None), components);
        assert_eq!(Vec::from_iter(fields.variables()), ["button.1", "name"]);
        let deep_link = json!({"type": "URL", "text": "Open", "app_deep_link": {"meta_app_id": 7}});
        for part in [
            json!({"type": "CAROUSEL"}),
            json!({"type": "BODY", "text": "Hi", "tone": "warm"}),
            json!({"type": "BUTTONS", "buttons": [deep_link]}),
        ] {
            assert!(EditorFields::of(&json!([part]).into()).is_none());
        }
    }
}
