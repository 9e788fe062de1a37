//! Reads recipient lists from CSV, JSON and workbooks (.xlsx, .xls, .ods).
//!
//! Each row of a list becomes one [`Row`], with its texts or the reason why it cannot be read. The
//! caller has to check the phone numbers and the placeholders. The API and the command line share
//! this reader, so both count the same rows.
//!
//! - [`ListReader`] reads CSV and JSON rows from bytes that arrive in pieces.
//! - [`read_list`] reads a file or pipe of any format, workbooks too.
//! - [`ExcelCsv`] writes CSV that spreadsheets show unchanged.

mod cell_fault;
mod corrections;
mod csv;
mod decoder;
mod error;
mod excel;
mod file;
mod header;
mod json;
pub mod limits;
mod merged_header;
mod names;
mod number_format;
mod phone;
mod reader;
mod row;
mod summary;
mod table;
mod text;
mod warnings;
mod workbook;

pub use cell_fault::CellFault;
pub use corrections::{FIELD_COLUMNS, LINE_COLUMN};
pub use error::{ListError, quoted};
pub use excel::{CsvCell, ExcelCsv, without_formula};
pub use file::{read_list, read_list_within};
pub use header::{ColumnReason, RecipientColumn};
pub use merged_header::MergedHeader;
pub use names::{CallingCodeName, is_time_of_sending};
pub use number_format::Language;
pub use reader::{ListOptions, ListReader};
pub use row::{FlaggedCells, Row, RowContent, RowError};
pub use summary::{Format, HiddenRows, Summary};
pub use warnings::{ignored_columns_warning, left_out_warning};
pub use workbook::is_workbook;
