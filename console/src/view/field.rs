//! A control of a form with its label. Its name is that of the API, so errors find their field.

use std::fmt::Display;

use askama::Template;
use zajil_contract::contacts::ContactGroup;

use super::counts::Quantity;
use crate::visit::Visit;

#[derive(Default, Template)]
#[template(path = "parts/field.html")]
pub(crate) struct Field {
    name: String,
    label: String,
    /// The type of an input, `select`, `textarea`, or `code` for a text from left to right.
    kind: &'static str,
    value: String,
    hint: String,
    autocomplete: &'static str,
    is_required: bool,
    is_remembered: bool,
    /// Values and their labels.
    options: Vec<(String, String)>,
}

impl askama::filters::HtmlSafe for Field {}

impl Field {
    pub(crate) fn new(name: impl Display, label: impl Display) -> Self {
        Self {
            name: name.to_string(),
            label: label.to_string(),
            kind: "text",
            autocomplete: "off",
            ..Self::default()
        }
    }

    pub(crate) fn kind(self, kind: &'static str) -> Self {
        Self { kind, ..self }
    }

    pub(crate) fn value(self, value: impl Display) -> Self {
        Self {
            value: value.to_string(),
            ..self
        }
    }

    /// Takes the value that the request has for this field.
    pub(crate) fn kept(self, visit: &Visit) -> Self {
        Self {
            value: visit.form.text(&self.name).to_owned(),
            ..self
        }
    }

    /// Has the browser keep the choice, and takes its last one if there is no value yet.
    pub(crate) fn remembered(mut self, visit: &Visit) -> Self {
        if self.value.is_empty() && !visit.form.contains(&self.name) {
            self.value = visit.remembered(&self.name).unwrap_or_default().to_owned();
        }
        self.is_remembered = true;
        self
    }

    pub(crate) fn hint(self, hint: &str) -> Self {
        Self {
            hint: hint.to_owned(),
            ..self
        }
    }

    /// A whole number that may be absent.
    pub(crate) fn count(self, count: Option<&u64>) -> Self {
        self.kind("code")
            .value(count.map_or_default(u64::to_string))
    }

    /// Says how much the operator allows, if the account has such a limit.
    pub(crate) fn limited(self, visit: &Visit, limit: Option<&u64>) -> Self {
        let Some(limit) = limit else { return self };
        self.hint(&visit.translate_with("Your operator allows up to {}.", limit.grouped()))
    }

    pub(crate) fn autocomplete(self, autocomplete: &'static str) -> Self {
        Self {
            autocomplete,
            ..self
        }
    }

    /// Hidden while it is typed, and never filled in with the password of the user.
    pub(crate) fn secret(self) -> Self {
        self.kind("password").autocomplete("new-password")
    }

    pub(crate) fn required(self) -> Self {
        Self {
            is_required: true,
            ..self
        }
    }

    pub(crate) fn option(mut self, value: impl Display, label: impl Display) -> Self {
        self.options.push((value.to_string(), label.to_string()));
        self.kind("select")
    }

    pub(crate) fn options(self, values: &[String]) -> Self {
        values
            .iter()
            .fold(self, |field, value| field.option(value, value))
    }

    pub(crate) fn groups(self, groups: &[ContactGroup]) -> Self {
        groups.iter().fold(self, |field, group| {
            field.option(group.id, group_label(group))
        })
    }

    /// A select must not show another value than the stored one.
    fn lacks_its_value(&self) -> bool {
        !self.value.is_empty() && self.options.iter().all(|option| option.0 != self.value)
    }

    /// Adds an option for each of the `codes`, with its words in `list`.
    pub(crate) fn words(self, visit: &Visit, list: &str, codes: &[&str]) -> Self {
        codes.iter().fold(self, |field, code| {
            field.option(code, visit.word(list, code))
        })
    }
}

pub(crate) fn group_label(group: &ContactGroup) -> String {
    match group.size {
        Some(size) => format!("{} ({})", group.name, size.grouped()),
        None => group.name.clone(),
    }
}

impl Visit {
    /// The last choice of this browser in a remembered field, URL-encoded.
    pub(crate) fn remembered(&self, name: &str) -> Option<&str> {
        let choice = self.cookie(&format!("zajil_last_{name}"));
        choice.filter(|choice| !choice.is_empty())
    }

    /// Lets templates begin a field without importing its type.
    pub(crate) fn field(&self, name: impl Display, label: impl Display) -> Field {
        Field::new(name, label)
    }
}
