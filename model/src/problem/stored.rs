//! The form in which a problem is stored, or sent to another node, together with its code.

use serde::{Deserialize, Serialize};

use super::{ErrorCode, Problem, ProblemCode};

#[derive(Serialize, Deserialize)]
pub(super) struct Stored {
    sentence: String,
    code: ProblemCode,
    error_code: String,
    field: Option<String>,
}

impl From<Problem> for Stored {
    fn from(problem: Problem) -> Self {
        Self {
            sentence: problem.to_string(),
            code: problem.to_code(),
            error_code: problem.error_code().label().to_owned(),
            field: problem.field().map(str::to_owned),
        }
    }
}

impl From<Stored> for Problem {
    fn from(stored: Stored) -> Self {
        let error_code = ErrorCode::of_label(&stored.error_code).unwrap_or(ErrorCode::WrongState);
        let written = Self::written(stored.sentence, stored.code, error_code);
        stored.field.into_iter().fold(written, Self::at)
    }
}
