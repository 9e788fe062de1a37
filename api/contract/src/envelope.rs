//! The envelope of every JSON response: `{"success", "message"?, "data"?, "warnings"?}`, or an error.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::causes::Cause;
use crate::validate::FieldErrors;
use crate::words::ErrorCode;

/// A successful response.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Data<T> {
    /// Always `true`.
    pub success: bool,
    /// Result as a sentence for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Result of the request.
    pub data: T,
    /// Fields that were ignored, and other warnings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>)]
    pub warnings: Vec<String>,
    /// The first 50 warnings, with codes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<Cause>,
}

/// A successful response without data.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Done {
    /// Always `true`.
    pub success: bool,
    /// Result as a sentence for people.
    #[schema(value_type = Option<String>)]
    pub message: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    pub warnings: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    pub causes: Vec<Cause>,
}

impl Done {
    pub fn with_message(message: &str) -> Self {
        Self {
            success: true,
            message: message.to_owned(),
            warnings: Vec::new(),
            causes: Vec::new(),
        }
    }
}

/// An error response.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Failure {
    /// Always `false`.
    #[schema(example = json!(false))]
    pub success: bool,
    /// Error as a sentence for people.
    pub message: String,
    /// Stable code of the error, for programs.
    #[schema(value_type = String, format = "ErrorCode", example = "validation")]
    pub error_code: ErrorCode,
    /// Error messages by the path of the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<BTreeMap<String, Vec<String>>>)]
    pub errors: Option<FieldErrors>,
    /// The causes with codes, at most 50. `validation` and `wrong_state` always have them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<Cause>,
    /// Number of the row at which an upload must continue, after `row_gap`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected_row: Option<u64>,
}
