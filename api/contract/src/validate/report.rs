//! Report of the errors and ignored fields of a request.

use std::collections::BTreeMap;
use std::fmt;

use zajil_model::problem::{self, Problem};

use crate::validate::{InvalidRequest, Timing};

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
    /// In the order in which they were found. Each has its field.
    errors: Vec<Problem>,
    ignored: Vec<String>,
    warnings: Vec<Problem>,
    /// Set if the request sends or schedules, so that it must not ignore a field about timing.
    timing: Option<Timing>,
}

impl ValidationReport {
    pub fn with_timing(timing: Option<Timing>) -> Self {
        Self {
            timing,
            ..Self::default()
        }
    }

    pub(super) const fn timing(&self) -> Option<Timing> {
        self.timing
    }

    /// Adds a rule that a field breaks, such as "is required.".
    pub fn add_error(&mut self, path: impl fmt::Display, rule: Problem) {
        self.add(rule.in_field(path));
    }

    /// Adds a problem that has its field already.
    pub fn add(&mut self, problem: Problem) {
        if self.errors.len() < MAX_ERRORS {
            self.errors.push(problem);
        }
    }

    pub fn add_all(&mut self, problems: impl IntoIterator<Item = Problem>) {
        problems.into_iter().for_each(|problem| self.add(problem));
    }

    /// Returns a valid value, or reports its error. If the field already has an error, reports no
    /// second one: `checked` is then the result for a default, not for the value that the client
    /// sent.
    pub fn check<T>(&mut self, name: &str, checked: Result<T, Problem>) -> Option<T> {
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
    pub fn add_model_errors(&mut self, problems: impl IntoIterator<Item = Problem>) {
        let earlier = self.errors.len();
        for problem in problems {
            let is_known = self.errors[..earlier].iter().any(|faulty| {
                let rest = path_of(&problem).strip_prefix(path_of(faulty));
                rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
            });
            if !is_known {
                self.add(problem);
            }
        }
    }

    pub fn add_ignored(&mut self, path: impl fmt::Display) {
        if self.ignored.len() < MAX_WARNINGS {
            self.ignored.push(path.to_string());
        }
    }

    pub fn add_warning(&mut self, warning: Problem) {
        if self.warnings.len() < MAX_WARNINGS && !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    /// Drops all errors except those of the whole body and of these fields.
    pub fn keep_errors_of(&mut self, names: &[&str]) {
        self.errors
            .retain(|problem| path_of(problem) == WHOLE || names.contains(&path_of(problem)));
    }

    pub fn is_clean(&self) -> bool {
        self.errors.is_empty()
    }

    pub fn has(&self, path: &str) -> bool {
        self.errors.iter().any(|problem| path_of(problem) == path)
    }

    pub fn field_errors(&self) -> FieldErrors {
        sentences_by_field(&self.errors)
    }

    pub fn problems(&self) -> Vec<Problem> {
        self.errors.clone()
    }

    /// Adds the report of a part of the request. `parent` is the path of this part.
    pub fn merge(&mut self, parent: FieldPath<'_>, part: Self) {
        for problem in part.errors {
            let path = match path_of(&problem) {
                WHOLE => parent.to_string(),
                path => FieldPath::Member(&parent, path).to_string(),
            };
            self.add(problem.at(path));
        }
        self.absorb_ignored(parent, part.ignored);
        part.warnings
            .into_iter()
            .for_each(|warning| self.add_warning(warning));
    }

    pub fn absorb_ignored(&mut self, parent: FieldPath<'_>, ignored: Vec<String>) {
        for path in ignored {
            self.add_ignored(FieldPath::Member(&parent, &path));
        }
    }

    pub fn take_ignored(&mut self) -> Vec<String> {
        std::mem::take(&mut self.ignored)
    }

    pub fn warnings(self) -> Vec<Problem> {
        let ignored = self.ignored.into_iter().map(problem::ignored);
        ignored.chain(self.warnings).collect()
    }

    /// Returns the warnings, or all errors if there are any.
    pub fn into_warnings(self) -> Result<Vec<Problem>, InvalidRequest> {
        if self.is_clean() {
            Ok(self.warnings())
        } else {
            Err(InvalidRequest::Fields(self.errors))
        }
    }
}

/// Returns the sentences of problems, as the `errors` of a response have them.
pub fn sentences_by_field(problems: &[Problem]) -> FieldErrors {
    let mut errors = FieldErrors::new();
    for problem in problems {
        let of_field = errors.entry(path_of(problem).to_owned()).or_default();
        of_field.push(problem.to_string());
    }
    errors
}

fn path_of(problem: &Problem) -> &str {
    problem.field().unwrap_or(WHOLE)
}

/// Path of a value in the body.
#[derive(Debug, Clone, Copy)]
pub enum FieldPath<'p> {
    Root,
    Member(&'p FieldPath<'p>, &'p str),
    /// Index in an array, from 0.
    Item(&'p FieldPath<'p>, usize),
}

impl FieldPath<'_> {
    pub(super) const fn is_in_list(&self) -> bool {
        match self {
            Self::Root => false,
            Self::Member(parent, _) => parent.is_in_list(),
            Self::Item(..) => true,
        }
    }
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
