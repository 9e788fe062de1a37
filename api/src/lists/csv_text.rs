//! Writer for CSV downloads, in plain form or in a form that Excel shows correctly.

use bytes::Bytes;
use zajil_contract::batches::ForExcel;
use zajil_lists::{ExcelCsv, Language};

use crate::response::StreamError;

/// Text of a CSV download, which is written and sent in steps.
pub(crate) enum CsvText {
    /// Values are unchanged.
    Plain(Box<csv::Writer<Vec<u8>>>),
    /// Values are written so that Excel shows them unchanged.
    Excel(ExcelCsv),
}

impl CsvText {
    /// Begins a text in the format that the query names.
    pub(crate) fn new(format: Option<ForExcel>, language: Option<&str>) -> Self {
        let has_decimal_comma = Language::stored(language).has_decimal_comma();
        match format {
            None => Self::Plain(plain()),
            Some(ForExcel::Semicolons) => Self::Excel(ExcelCsv::with_semicolons()),
            Some(ForExcel::Local) if has_decimal_comma => Self::Excel(ExcelCsv::with_semicolons()),
            Some(ForExcel::Commas | ForExcel::Local) => Self::Excel(ExcelCsv::new()),
        }
    }

    pub(crate) const fn is_excel(&self) -> bool {
        matches!(self, Self::Excel(_))
    }

    pub(crate) fn write<T: AsRef<str>>(
        &mut self,
        cells: impl IntoIterator<Item = T>,
    ) -> Result<(), StreamError> {
        match self {
            Self::Plain(csv) => {
                for cell in cells {
                    csv.write_field(cell.as_ref()).map_err(broken)?;
                }
                csv.write_record(None::<&[u8]>).map_err(broken)
            }
            Self::Excel(csv) => {
                csv.write_row(cells);
                Ok(())
            }
        }
    }

    /// Returns what was written since the last call.
    pub(crate) fn take(&mut self) -> Result<Bytes, StreamError> {
        match self {
            Self::Plain(csv) => {
                let written = std::mem::replace(csv, plain()).into_inner();
                written.map(Bytes::from).map_err(broken)
            }
            Self::Excel(csv) => Ok(csv.take().into()),
        }
    }
}

fn plain() -> Box<csv::Writer<Vec<u8>>> {
    Box::new(csv::Writer::from_writer(Vec::new()))
}

pub(crate) fn broken(error: impl std::fmt::Display) -> StreamError {
    StreamError(error.to_string())
}
