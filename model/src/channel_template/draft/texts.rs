//! Texts of a new template: their lengths, their variables, and the example of each variable.

use serde_json::{Value, json};

use super::rules::{Checker, is_name};
use super::{items, kind, named, text};
use crate::channel_template::HEADER;
use crate::channel_template::slots::between_braces;
use crate::problem::{self, Problem};

/// Gives a header or body its `example`, unless it has one. A missing value is `null` in it.
pub(super) fn add_examples<'e>(part: &mut Value, example: impl Fn(&str) -> Option<&'e str>) {
    let (names, kind) = (names(text(part, "text")), kind(part).to_ascii_lowercase());
    if names.is_empty() || !part["example"].is_null() {
        return;
    }
    let values: Value = names.iter().map(|name| example(name)).collect();
    part["example"] = if named(names[0]).is_some() {
        let pair = |name: &&str| json!({ "param_name": name, "example": example(name) });
        json!({ (format!("{kind}_text_named_params")): names.iter().map(pair).collect::<Value>() })
    } else if kind == HEADER {
        json!({ "header_text": values })
    } else {
        json!({ "body_text": [values] })
    };
}

impl Checker {
    pub(super) fn title(&mut self, path: &str, header: &Value, max: usize) {
        let (field, title) = (format!("{path}.text"), text(header, "text"));
        self.length(&field, title, max);
        if title.matches("{{").count() > 1 || title.contains('\n') {
            return self.add(&field, problem::header_too_complex());
        }
        self.variables(path, header);
    }

    pub(super) fn body(&mut self, path: &str, body: &Value, max: usize) {
        let (field, text) = (format!("{path}.text"), text(body, "text"));
        self.length(&field, text, max);
        // Meta does not count the signs for bold, italic and struck text.
        let bare = text
            .trim_matches(|character: char| character.is_whitespace() || "*_~".contains(character));
        if bare.starts_with("{{") || bare.ends_with("}}") {
            self.add(&field, problem::variable_at_edge());
        }
        self.variables(path, body);
    }

    pub(super) fn fixed_text(&mut self, path: &str, object: &Value, member: &str, max: usize) {
        let (field, text) = (format!("{path}.{member}"), text(object, member));
        self.length(&field, text, max);
        if text.contains("{{") {
            self.add(&field, problem::variable_not_allowed());
        }
    }

    pub(super) fn length(&mut self, field: &str, text: &str, max: usize) {
        let length = text.chars().count();
        if text.trim().is_empty() {
            self.add(field, problem::required());
        } else if length > max {
            self.add(field, problem::shorten_to(length, max));
        }
    }

    fn variables(&mut self, path: &str, part: &Value) {
        let text = text(part, "text");
        if let Some(error) = fault_of_variables(text, self.has_named_variables) {
            return self.add(&format!("{path}.text"), error);
        }
        for (index, name) in names(text).into_iter().enumerate() {
            if example(part, index, name).is_none_or(|example| example.trim().is_empty()) {
                self.missing_example(path, if kind(part) == "HEADER" { HEADER } else { name });
            }
        }
    }

    /// `key` is the name of the value in `examples`, which do not reach into cards.
    pub(super) fn missing_example(&mut self, path: &str, key: &str) {
        let error = if path.contains(".cards.") {
            problem::card_example_needed(key)
        } else {
            problem::example_needed(key)
        };
        self.add(&format!("{path}.example"), error);
    }
}

fn fault_of_variables(text: &str, are_named: bool) -> Option<Problem> {
    let (names, count) = (names(text), between_braces(text).count());
    let is_paired = ["{{", "}}"]
        .iter()
        .all(|mark| text.matches(mark).count() == count);
    if !is_paired || !names.iter().all(|name| is_name(name)) {
        Some(problem::variable_name())
    } else if are_named {
        let has_number = names.iter().any(|name| named(name).is_none());
        has_number.then_some(problem::variables_mixed())
    } else {
        let has_gap = names
            .iter()
            .zip(1_usize..)
            .any(|(name, n)| *name != n.to_string());
        has_gap.then_some(problem::variables_gap())
    }
}

/// Returns each variable once. Numbered ones are in the order of their numbers.
fn names(text: &str) -> Vec<&str> {
    let mut names: Vec<&str> = between_braces(text).collect();
    names.sort_by_key(|name| (name.parse::<u32>().ok(), *name));
    names.dedup();
    names
}

fn example<'v>(part: &'v Value, index: usize, name: &str) -> Option<&'v str> {
    let (example, kind) = (&part["example"], kind(part).to_ascii_lowercase());
    if named(name).is_some() {
        let mut pairs = items(&example[format!("{kind}_text_named_params")]).iter();
        return pairs.find(|pair| pair["param_name"] == name)?["example"].as_str();
    }
    // The values of a body are in a further list.
    let values = &example[format!("{kind}_text")];
    values[0][index].as_str().or(values[index].as_str())
}
