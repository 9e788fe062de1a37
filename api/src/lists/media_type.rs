//! Content types of uploads, and the formats that each allows.

use http::HeaderMap;
use zajil_actors::batch::reading::list_problem;
use zajil_lists::{Format, ListError};
use zajil_model::problem;

use crate::body;
use crate::error::ApiError;

const NDJSON: &str = "application/x-ndjson";

const CSV: &str = "text/csv";

const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

const XLS: &str = "application/vnd.ms-excel";

const ODS: &str = "application/vnd.oasis.opendocument.spreadsheet";

/// Type of a list, as the header `Content-Type` declares it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListType {
    NdJson,
    Csv,
    /// The list may also be CSV, because Windows declares CSV files as workbooks. Its real type is
    /// detected from the content.
    Workbook,
}

impl ListType {
    pub(super) fn from_headers(headers: &HeaderMap) -> Result<Self, ApiError> {
        let declared = body::media_type(headers).unwrap_or_default();
        let is = |media_type: &&str| declared.eq_ignore_ascii_case(media_type);
        if is(&NDJSON) {
            Ok(Self::NdJson)
        } else if is(&CSV) {
            Ok(Self::Csv)
        } else if [XLSX, XLS, ODS].iter().any(is) {
            Ok(Self::Workbook)
        } else {
            let required =
                "application/x-ndjson, text/csv, or that of an .xlsx, .xls or .ods workbook";
            Err(problem::wrong_media_type(required).into())
        }
    }

    /// Refuses a text list whose detected `format` is not the declared one. If the rows were read
    /// in the wrong format, all of them would be wrong.
    pub(super) fn check(self, format: Format) -> Result<(), ApiError> {
        let (expected, required) = match format {
            Format::Csv => (Self::Csv, "text/csv, because the body is CSV"),
            _ => (
                Self::NdJson,
                "application/x-ndjson, because the body is JSON",
            ),
        };
        if self == expected {
            Ok(())
        } else {
            Err(problem::wrong_media_type(required).into())
        }
    }

    /// Returns the response to a list that cannot be read.
    pub(super) fn to_api_error(self, error: &ListError) -> ApiError {
        match error {
            ListError::Workbook => {
                let required = "that of an .xlsx, .xls or .ods workbook, because the body is one";
                ApiError::from(problem::wrong_media_type(required))
            }
            // These errors are about column names, which only CSV has. So the body is probably CSV,
            // although it was declared as JSON.
            ListError::NoRecipientColumn { .. }
            | ListError::UnknownColumn { .. }
            | ListError::NoHeader { .. }
                if self == Self::NdJson =>
            {
                let required = "text/csv if the body is CSV; as application/x-ndjson, each line is a JSON object";
                ApiError::from(problem::wrong_media_type(required))
            }
            error => ApiError::from(list_problem(error)),
        }
    }
}
