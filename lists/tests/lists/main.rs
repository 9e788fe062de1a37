//! Integration tests of the reader for recipient lists.

#![expect(clippy::unwrap_used, reason = "a failure is a panic")]

mod columns;
mod csv;
mod encodings;
mod exporters;
mod headers;
mod json;
mod limits;
mod number_formats;
mod properties;
mod shown;
mod support;
mod workbook_limits;
mod workbook_properties;
mod workbooks;
mod writers;
