//! Integration tests of the reader for recipient lists.

#![expect(clippy::unwrap_used, reason = "a failure is a panic")]

mod csv;
mod encodings;
mod headers;
mod json;
mod limits;
mod properties;
mod support;
mod workbook_limits;
mod workbooks;
