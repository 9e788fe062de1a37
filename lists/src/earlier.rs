//! The error of a row as the command line passes it on to a node, in a form that 0.4 reads too.

use serde::{Deserialize, Serialize};
use zajil_model::problem::{Problem, ProblemCode};

use crate::row::{RowContent, RowError};

/// Zajil 0.4 sends the two halves of the phrase apart, and joins them with this text.
const BETWEEN_HALVES: &str = "; ";

#[derive(Serialize, Deserialize)]
pub(crate) struct SentRowError {
    field: String,
    problem: String,
    remedy: String,
    text: String,
    /// `None` from the command line of 0.4.
    #[serde(default)]
    code: Option<ProblemCode>,
    #[serde(default)]
    readings: Vec<RowContent>,
}

impl From<RowError> for SentRowError {
    fn from(
        RowError {
            problem,
            text,
            readings,
        }: RowError,
    ) -> Self {
        let phrase = problem.to_string();
        let (first, second) = phrase.rsplit_once(BETWEEN_HALVES).unwrap_or((&phrase, ""));
        Self {
            field: problem.field().unwrap_or_default().to_owned(),
            problem: first.to_owned(),
            remedy: second.to_owned(),
            text,
            code: Some(problem.to_code()),
            readings,
        }
    }
}

impl From<SentRowError> for RowError {
    fn from(sent: SentRowError) -> Self {
        let phrase = match sent.remedy.as_str() {
            "" => sent.problem,
            remedy => format!("{}{BETWEEN_HALVES}{remedy}", sent.problem),
        };
        Self {
            problem: Problem::received(phrase, sent.code).at(sent.field),
            text: sent.text,
            readings: sent.readings,
        }
    }
}
