//! A problem as responses show it: its code, its field, its values and its sentence.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::problem::Problem;
pub use zajil_model::problem::{WORDS, code, words};

/// More errors than a form has fields. It bounds the response to a request that is wrong throughout.
const MAX_CAUSES: usize = 50;

/// Why something was refused, for programs that have their own words.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ErrorCause)]
pub struct Cause {
    /// Stable code, such as `too_long`. `other` if the cause has no code of its own yet.
    pub code: String,
    /// Path of the field, if the cause has one.
    pub field: Option<String>,
    /// What the cause is about, such as `max` or `column`.
    pub values: BTreeMap<String, String>,
    /// The cause as a sentence for people.
    pub message: String,
}

/// An extension of a request within the process: the caller's own words for the causes in a file.
#[derive(Clone, derive_more::Debug)]
#[debug("Translator")]
pub struct Translator(pub Arc<dyn Fn(&Cause) -> String + Send + Sync>);

impl From<&Problem> for Cause {
    fn from(problem: &Problem) -> Self {
        let coded = problem.to_code();
        Self {
            code: coded.code,
            field: problem.field().map(str::to_owned),
            values: coded.values,
            message: problem.to_string(),
        }
    }
}

impl Cause {
    pub fn of_warnings(warnings: &[Problem]) -> Vec<Self> {
        warnings.iter().take(MAX_CAUSES).map(Self::from).collect()
    }

    /// Sorts the causes by their fields, as the `errors` beside them are.
    pub fn of_fields(problems: &[Problem]) -> Vec<Self> {
        let mut sorted = Vec::from_iter(problems);
        sorted.sort_by_key(|&problem| problem.field());
        let first = sorted.into_iter().take(MAX_CAUSES);
        first.map(Self::from).collect()
    }

    /// Returns one cause for each warning of a response that has these `causes`.
    ///
    /// Warnings beyond the limit of causes get the code `other`.
    pub fn of_received_warnings(warnings: &[String], mut causes: Vec<Self>) -> Vec<Self> {
        let further = warnings.iter().skip(causes.len());
        causes.extend(further.map(|sentence| Self {
            code: code::OTHER.to_owned(),
            message: sentence.clone(),
            ..Self::default()
        }));
        causes
    }

    /// Splits a value that lists names between backticks, such as `columns`.
    pub fn names(&self, value: &str) -> Vec<&str> {
        let list = self.values.get(value).map_or("", String::as_str);
        list.split('`').skip(1).step_by(2).collect()
    }
}
