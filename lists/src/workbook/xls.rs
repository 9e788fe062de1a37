//! Reads worksheets of .xls workbooks, the format of Excel before 2007.

use std::io::{self, Cursor, Read, Write};

use calamine::{Data, DataRef, Reader, Xls};
use cfb::CompoundFile;

use super::cell::plain_text;
use super::expansion::Expansion;
use super::row_cells::RowCells;
use super::rows::SheetRows;
use super::sheet::choose;
use super::xlsx::worksheets;
use super::{Each, damaged};
use crate::error::ListError;
use crate::reader::ListOptions;
use crate::summary::{Format, Summary};

mod loading;
mod records;
mod shared_texts;

pub(super) fn read(
    bytes: Vec<u8>,
    options: &ListOptions,
    expansion: Expansion,
    each: Each<'_>,
) -> Result<Summary, ListError> {
    let mut workbook = load(bytes)?;
    let sheets = worksheets(workbook.sheets_metadata());
    let worksheet = choose(&sheets, options.worksheet.as_deref(), |name| {
        let range = workbook.worksheet_range(name).map_err(damaged)?;
        Ok(range.used_cells().next().is_some())
    })?;
    let range = workbook.worksheet_range(&worksheet).map_err(damaged)?;
    let (first_row, first_column) = range.start().unwrap_or_default();
    let mut rows = SheetRows::new(Format::Xls, worksheet, options, expansion, each);
    for (line, row) in (u64::from(first_row) + 1..).zip(range.rows()) {
        let mut cells = RowCells::new(line);
        for (column, value) in (first_column as usize..).zip(row) {
            cells.set(column, &plain_text(&borrowed(value)))?;
        }
        if !rows.push(&cells, 1)? {
            break;
        }
    }
    rows.finish()
}

fn load(bytes: Vec<u8>) -> Result<Xls<Cursor<Vec<u8>>>, ListError> {
    let mut records = unwrap_records(bytes)?;
    loading::prepare(&mut records)?;
    let file = wrap_records(&records).map_err(damaged)?;
    drop(records);
    Xls::new(file).map_err(damaged)
}

fn borrowed(value: &Data) -> DataRef<'_> {
    match value {
        Data::Int(number) => DataRef::Int(*number),
        Data::Float(number) => DataRef::Float(*number),
        Data::Bool(flag) => DataRef::Bool(*flag),
        Data::DateTime(time) => DataRef::DateTime(*time),
        Data::Error(error) => DataRef::Error(error.clone()),
        Data::String(text) | Data::DateTimeIso(text) | Data::DurationIso(text) => {
            DataRef::SharedString(text)
        }
        Data::Empty => DataRef::Empty,
    }
}

/// Returns the records of the workbook in a file.
fn unwrap_records(bytes: Vec<u8>) -> Result<Vec<u8>, ListError> {
    let mut file = CompoundFile::open(Cursor::new(bytes)).map_err(damaged)?;
    if file.exists("EncryptedPackage") {
        return Err(damaged("a password protects it"));
    }
    let stream = file
        .open_stream("Workbook")
        .or_else(|_| file.open_stream("Book"));
    let mut records = Vec::new();
    let read = stream.and_then(|mut stream| stream.read_to_end(&mut records));
    read.map_err(|_| ListError::NotText {
        reason: "it is a document of another program",
    })?;
    Ok(records)
}

/// Puts records into a file again, because calamine reads only whole files.
fn wrap_records(records: &[u8]) -> io::Result<Cursor<Vec<u8>>> {
    let mut file = CompoundFile::create(Cursor::new(Vec::new()))?;
    let mut stream = file.create_stream("Workbook")?;
    stream.write_all(records)?;
    stream.flush()?;
    drop(stream);
    Ok(file.into_inner())
}
