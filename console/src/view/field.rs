//! A control of a form with its label. Its name is that of the API, so errors find their field.

use std::fmt::Display;

use askama::Template;
use zajil_contract::contacts::ContactGroup;

use crate::visit::Visit;

#[derive(Default, Template)]
#[template(path = "parts/field.html")]
pub(crate) struct Field {
    name: String,
    label: String,
    /// The type of an input, `select`, `textarea`, or `code` for a text from left to right.
    kind: &'static str,
    value: String,
    hint: &'static str,
    autocomplete: &'static str,
    is_required: bool,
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

    pub(crate) fn hint(self, hint: &'static str) -> Self {
        Self { hint, ..self }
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
        groups
            .iter()
            .fold(self, |field, group| field.option(group.id, &group.name))
    }

    /// Adds an option for each of the `codes`, with its words in `list`.
    pub(crate) fn words(self, visit: &Visit, list: &str, codes: &[&str]) -> Self {
        codes.iter().fold(self, |field, code| {
            field.option(code, visit.word(list, code))
        })
    }
}

impl Visit {
    /// Lets templates begin a field without importing its type.
    pub(crate) fn field(&self, name: impl Display, label: impl Display) -> Field {
        Field::new(name, label)
    }
}
