//! Buttons of a new template: how many of each kind, in which order, and what each needs.

use serde_json::{Value, json};

use super::rules::Checker;
use super::{items, kind, numbered, text};
use crate::channel_template::MAX_URL;
use crate::message::link;
use crate::problem;

/// Meta's limits in characters.
const MAX_LABEL: usize = 25;
const MAX_PHONE_NUMBER: usize = 20;
const MAX_CODE: usize = 20;

/// Meta's limits for the buttons of one kind.
const MAX_OF_KIND: [(&str, usize); 3] = [("URL", 2), ("PHONE_NUMBER", 1), ("COPY_CODE", 1)];

/// Gives a button its `example`, if it needs one and has none.
pub(super) fn add_example(button: &mut Value, example: Option<&str>) {
    let Some(example) = example.filter(|_| button["example"].is_null()) else {
        return;
    };
    button["example"] = match (kind(button).as_str(), text(button, "url").split_once("{{")) {
        ("URL", Some((start, _))) => json!([format!("{start}{}", link::encoded_end(example))]),
        ("COPY_CODE", _) => json!(example),
        _ => return,
    };
}

impl Checker {
    pub(super) fn buttons(&mut self, path: &str, part: &Value, max: usize) {
        let (path, buttons) = (format!("{path}.buttons"), &part["buttons"]);
        let kinds: Vec<String> = items(buttons).iter().map(kind).collect();
        if !(1..=max).contains(&kinds.len()) {
            return self.add(&path, problem::wrong_button_count(max));
        }
        for (kind, max) in MAX_OF_KIND {
            if kinds.iter().filter(|other| *other == kind).count() > max {
                self.add(&path, problem::too_many_buttons_of_type(max, kind));
            }
        }
        let groups = kinds.chunk_by(|one, next| (one == "QUICK_REPLY") == (next == "QUICK_REPLY"));
        if groups.count() > 2 {
            self.add(&path, problem::buttons_mixed());
        }
        for (index, (path, button)) in numbered(&path, buttons).into_iter().enumerate() {
            self.button(&path, button, &format!("button.{index}"));
        }
    }

    fn button(&mut self, path: &str, button: &Value, key: &str) {
        let kind = kind(button);
        if matches!(kind.as_str(), "QUICK_REPLY" | "URL" | "PHONE_NUMBER") {
            self.fixed_text(path, button, "text", MAX_LABEL);
        }
        match (kind.as_str(), &button["example"]) {
            ("", _) => self.add(path, problem::button_without_type()),
            ("URL", _) => self.url(path, button, key),
            ("PHONE_NUMBER", _) => self.fixed_text(path, button, "phone_number", MAX_PHONE_NUMBER),
            ("COPY_CODE", Value::Null) => self.missing_example(path, key),
            ("COPY_CODE", Value::String(_)) => self.fixed_text(path, button, "example", MAX_CODE),
            _ => {}
        }
    }

    fn url(&mut self, path: &str, button: &Value, key: &str) {
        let (field, url) = (format!("{path}.url"), text(button, "url"));
        if !link::is_url(url) {
            return self.add(&field, problem::not_https());
        }
        self.length(&field, url, MAX_URL);
        match url.matches("{{").count() {
            0 => {}
            1 if url.ends_with("}}") && !button["example"].is_null() => {}
            1 if url.ends_with("}}") => self.missing_example(path, key),
            _ => self.add(&field, problem::variable_not_last()),
        }
    }
}
