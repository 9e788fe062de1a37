//! Report of the errors and ignored fields of a request.

use std::collections::BTreeMap;
use std::fmt;

use crate::validate::{FieldError, InvalidRequest};

/// Maximum number of errors in a response: ten for each message of a full bulk.
const MAX_ERRORS: usize = 1_000;

/// Maximum number of ignored fields in a response.
const MAX_WARNINGS: usize = 100;

/// Path of an error that concerns the whole body.
const WHOLE: &str = "body";

/// Error messages by the path of the field.
pub type FieldErrors = BTreeMap<String, Vec<String>>;

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct ValidationReport {
    /// Path and sentence, in the order in which they were found.
    errors: Vec<(String, String)>,
    ignored: Vec<String>,
}

impl ValidationReport {
    /// Adds an error. `error` completes the sentence "The NAME field …".
    pub fn add_error(&mut self, path: impl fmt::Display, error: impl Into<FieldError>) {
        let path = path.to_string();
        let display_name = if path.contains('.') {
            path.clone()
        } else {
            path.replace('_', " ")
        };
        self.add_sentence(path, format!("The {display_name} field {}", error.into()));
    }

    /// Adds an error as a complete sentence.
    pub fn add_sentence(&mut self, path: String, sentence: String) {
        if self.errors.len() < MAX_ERRORS {
            self.errors.push((path, sentence));
        }
    }

    /// Returns a valid value, or reports its error. If the field already has an error, reports no
    /// second one: `checked` is then the result for a default, not for the value that the client
    /// sent.
    pub fn check<T>(&mut self, name: &str, checked: Result<T, FieldError>) -> Option<T> {
        match checked {
            Ok(value) => Some(value),
            Err(_) if self.has(name) => None,
            Err(error) => {
                self.add_error(name, error);
                None
            }
        }
    }

    /// Adds errors that the `model` crate found, except for fields that already have an error. If a
    /// field has the wrong type, `model` checked an empty value in its place.
    pub fn add_model_errors(&mut self, errors: impl IntoIterator<Item = (String, String)>) {
        let earlier = self.errors.len();
        for (path, sentence) in errors {
            let is_known = self.errors[..earlier].iter().any(|(faulty, _)| {
                path.strip_prefix(faulty.as_str())
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
            });
            if !is_known {
                self.add_sentence(path, sentence);
            }
        }
    }

    pub fn add_ignored(&mut self, path: impl fmt::Display) {
        if self.ignored.len() < MAX_WARNINGS {
            self.ignored.push(path.to_string());
        }
    }

    /// Drops all errors except those of the whole body and of these fields.
    pub fn keep_errors_of(&mut self, names: &[&str]) {
        self.errors
            .retain(|(path, _)| path == WHOLE || names.contains(&path.as_str()));
    }

    pub fn is_clean(&self) -> bool {
        self.errors.is_empty()
    }

    pub fn has(&self, path: &str) -> bool {
        self.errors.iter().any(|(faulty, _)| faulty == path)
    }

    pub fn field_errors(&self) -> FieldErrors {
        let mut errors = FieldErrors::new();
        for (path, sentence) in &self.errors {
            errors
                .entry(path.clone())
                .or_default()
                .push(sentence.clone());
        }
        errors
    }

    /// Adds the report of a part of the request. `parent` is the path of this part.
    pub fn merge(&mut self, parent: FieldPath<'_>, part: Self) {
        for (path, sentence) in part.errors {
            let path = match path.as_str() {
                WHOLE => parent.to_string(),
                path => FieldPath::Member(&parent, path).to_string(),
            };
            self.add_sentence(path, sentence);
        }
        self.absorb_ignored(parent, part.ignored);
    }

    pub fn absorb_ignored(&mut self, parent: FieldPath<'_>, ignored: Vec<String>) {
        for path in ignored {
            self.add_ignored(FieldPath::Member(&parent, &path));
        }
    }

    pub fn take_ignored(&mut self) -> Vec<String> {
        std::mem::take(&mut self.ignored)
    }

    pub fn warnings(self) -> Vec<String> {
        self.ignored
            .into_iter()
            .map(|path| format!("ignored: {path}"))
            .collect()
    }

    /// Returns the warnings, or all errors if there are any.
    pub fn into_warnings(self) -> Result<Vec<String>, InvalidRequest> {
        if self.is_clean() {
            Ok(self.warnings())
        } else {
            Err(InvalidRequest::Fields(self.field_errors()))
        }
    }
}

/// Path of a value in the body.
#[derive(Debug, Clone, Copy)]
pub enum FieldPath<'p> {
    Root,
    Member(&'p FieldPath<'p>, &'p str),
    /// Index in an array, from 0.
    Item(&'p FieldPath<'p>, usize),
}

impl fmt::Display for FieldPath<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Root => f.write_str(WHOLE),
            Self::Member(FieldPath::Root, name) => f.write_str(name),
            Self::Member(parent, name) => write!(f, "{parent}.{name}"),
            Self::Item(FieldPath::Root, index) => write!(f, "{index}"),
            Self::Item(parent, index) => write!(f, "{parent}.{index}"),
        }
    }
}
