//! The components of a channel template in Meta's format: how a command changes and shows them.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use zajil_contract::channel_templates::text_examples;
use zajil_model::opt_out::button::is_same_label;

/// The order in which a message shows its parts.
const ORDER: [&str; 5] = ["HEADER", "LIMITED_TIME_OFFER", "BODY", "FOOTER", "BUTTONS"];

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Parts(pub(super) Vec<Value>);

impl Parts {
    pub(super) fn of(components: &Value) -> Self {
        Self(items(components).to_vec())
    }

    pub(super) fn remove(&mut self, unwanted: &str) {
        self.0.retain(|part| kind(part) != unwanted);
    }

    /// Replaces the part of the same type.
    pub(super) fn set(&mut self, part: Value) {
        self.remove(&kind(&part));
        self.0.push(part);
        let place = |part: &Value| ORDER.iter().position(|known| *known == kind(part));
        self.0
            .sort_by_key(|part| place(part).unwrap_or(ORDER.len()));
    }

    pub(super) fn has_button(&self, label: &str) -> bool {
        self.all_buttons()
            .iter()
            .any(|button| is_same_label(text(button, "text"), label))
    }

    /// Adds a quick reply beside the others, as Meta demands, unless there is one with this label.
    pub(super) fn ensure_quick_reply(&mut self, label: &str) {
        if !self.has_button(label) {
            let mut buttons = items(&self.get("BUTTONS")["buttons"]).to_vec();
            let last = buttons
                .iter()
                .rposition(|button| kind(button) == "QUICK_REPLY");
            let place = last.map_or(buttons.len(), |last| last + 1);
            buttons.insert(place, json!({ "type": "QUICK_REPLY", "text": label }));
            self.set(json!({ "type": "BUTTONS", "buttons": buttons }));
        }
    }

    /// Removes the examples of the texts and returns them by the names of their parameters, so that
    /// they also serve new texts. Those in `given` replace them, and those of buttons.
    pub(super) fn take_examples(&mut self, given: &[(String, String)]) -> BTreeMap<String, String> {
        let mut examples = BTreeMap::new();
        for part in self.0.iter_mut().filter(|part| part["text"].is_string()) {
            examples.extend(text_examples(&take_example(part)));
        }
        for (name, value) in given {
            let pointer = name.replace("button.", "/buttons/");
            if let Some(button) = self
                .0
                .iter_mut()
                .find_map(|part| part.pointer_mut(&pointer))
            {
                take_example(button);
            }
            examples.insert(name.clone(), value.clone());
        }
        examples
    }

    /// Whether the header has an example file that Meta has returned.
    pub(super) fn has_file_of_meta(&self) -> bool {
        self.get("HEADER")["example"]["header_handle"].is_array()
    }

    /// Returns the text of a part, or the kind of its file.
    pub(super) fn describe(&self, wanted: &str) -> String {
        let part = self.get(wanted);
        match (text(part, "text"), text(part, "format")) {
            ("", format) if !format.is_empty() => format!("({})", format.to_lowercase()),
            (text, _) => text.to_owned(),
        }
    }

    /// Returns the buttons as `--button` takes them.
    pub(super) fn describe_buttons(&self) -> String {
        let one = |button: &Value| {
            let mut fields = ["text", "url", "phone_number"]
                .map(|name| text(button, name))
                .to_vec();
            fields.retain(|field| !field.is_empty());
            if fields.is_empty() {
                format!("({})", kind(button).to_lowercase())
            } else {
                fields.join("=")
            }
        };
        Vec::from_iter(self.all_buttons().into_iter().map(one)).join(" | ")
    }

    fn get(&self, wanted: &str) -> &Value {
        self.0
            .iter()
            .find(|part| kind(part) == wanted)
            .unwrap_or(&Value::Null)
    }

    fn all_buttons(&self) -> Vec<&Value> {
        let cards = items(&self.get("CAROUSEL")["cards"]).iter();
        let parts = self
            .0
            .iter()
            .chain(cards.flat_map(|card| items(&card["components"])));
        parts.flat_map(|part| items(&part["buttons"])).collect()
    }
}

fn take_example(part: &mut Value) -> Value {
    part.as_object_mut()
        .and_then(|part| part.remove("example"))
        .unwrap_or_default()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn text<'v>(object: &'v Value, member: &str) -> &'v str {
    object[member].as_str().unwrap_or_default()
}

fn kind(part: &Value) -> String {
    text(part, "type").to_ascii_uppercase()
}
