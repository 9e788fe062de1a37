//! Reads recipient lists from workbooks of Excel (.xlsx, .xls) and LibreOffice (.ods).

use std::io::Cursor;
use std::ops::ControlFlow;

use quick_xml::XmlVersion;
use quick_xml::events::BytesStart;
use zip::ZipArchive;

use crate::error::ListError;
use crate::limits::MAX_WORKBOOK_BYTES;
use crate::reader::ListOptions;
use crate::row::Row;
use crate::summary::Summary;

mod cell;
mod expansion;
mod ods;
mod row_cells;
mod rows;
mod sheet;
mod unpacked;
mod xls;
mod xlsx;

use expansion::Expansion;

/// First bytes of a ZIP archive: .xlsx and .ods files are ZIP archives.
const ZIP: &[u8] = b"PK\x03\x04";

/// First bytes of a compound file: an .xls file, or a workbook with a password.
const COMPOUND: &[u8] = b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1";

/// Callback that gets each row, and can end the reading.
type Each<'e> = &'e mut dyn FnMut(Row) -> ControlFlow<()>;

/// Returns whether a file may be a workbook, judged by its first bytes.
pub(crate) fn is_workbook(bytes: &[u8]) -> bool {
    bytes.starts_with(ZIP) || bytes.starts_with(COMPOUND)
}

/// Reads the rows of one worksheet.
pub(crate) fn read(
    bytes: Vec<u8>,
    options: &ListOptions,
    each: Each<'_>,
) -> Result<Summary, ListError> {
    if bytes.len() as u64 > MAX_WORKBOOK_BYTES {
        return Err(ListError::TooLarge {
            what: "the workbook",
            limit: MAX_WORKBOOK_BYTES,
        });
    }
    let expansion = Expansion::of_file(bytes.len());
    if bytes.starts_with(COMPOUND) {
        return xls::read(bytes, options, expansion, each);
    }
    let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    let has = |name: &str| archive.index_for_name(name).is_some();
    let (is_xlsx, is_ods) = (has("xl/workbook.xml"), has("content.xml"));
    if !is_xlsx && !is_ods {
        return Err(ListError::NotText {
            reason: "it is an archive, or a workbook of another format",
        });
    }
    unpacked::check(&mut archive)?;
    if is_ods {
        return ods::read(&mut archive, options, expansion, each);
    }
    xlsx::read(archive.into_inner(), options, expansion, each)
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn damaged(error: impl ToString) -> ListError {
    ListError::DamagedWorkbook {
        reason: error.to_string(),
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Result<Option<String>, ListError> {
    let Some(attribute) = element.try_get_attribute(name).map_err(damaged)? else {
        return Ok(None);
    };
    let value = attribute
        .normalized_value(XmlVersion::Implicit1_0)
        .map_err(damaged)?;
    Ok(Some(value.into_owned()))
}
