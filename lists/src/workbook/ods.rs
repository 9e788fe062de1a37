//! Reads worksheets of .ods workbooks, the format of LibreOffice.
//!
//! calamine would load a worksheet as one table with all cells. A small file can repeat a cell so
//! often that this table takes gigabytes. So this module reads the rows one after the other.

use std::collections::HashSet;
use std::io::{BufReader, Read, Seek};

use quick_xml::Reader;
use quick_xml::events::Event;
use zip::ZipArchive;

use super::expansion::Expansion;
use super::rows::SheetRows;
use super::sheet::{Sheet, choose};
use super::{Each, attribute, damaged};
use crate::error::ListError;
use crate::reader::ListOptions;
use crate::summary::{Format, Summary};

mod table;

use table::SheetTable;

/// Reads the chosen worksheet. This takes two passes: the first one finds out which worksheets have
/// rows.
pub(super) fn read<R: Read + Seek>(
    archive: &mut ZipArchive<R>,
    options: &ListOptions,
    expansion: Expansion,
    each: Each<'_>,
) -> Result<Summary, ListError> {
    let sheets = list_worksheets(archive)?;
    let names: Vec<_> = sheets.iter().map(|(sheet, _)| sheet.clone()).collect();
    let worksheet = choose(&names, options.worksheet.as_deref(), |name| {
        Ok(sheets
            .iter()
            .any(|(sheet, has_rows)| sheet.name == name && *has_rows))
    })?;
    let mut rows = SheetRows::new(Format::Ods, worksheet.clone(), options, expansion, each);
    let mut table: Option<SheetTable> = None;
    each_event(archive, |event| {
        if let Event::Start(element) = event
            && element.name().as_ref() == "table:table"
            && attribute(element, "table:name")?.as_deref() == Some(&worksheet)
        {
            table = Some(SheetTable::default());
        }
        match &mut table {
            Some(table) => table.read(event, &mut rows),
            None => Ok(true),
        }
    })?;
    rows.finish()
}

/// Lists the worksheets, each with `true` if it has text.
fn list_worksheets<R: Read + Seek>(
    archive: &mut ZipArchive<R>,
) -> Result<Vec<(Sheet, bool)>, ListError> {
    let mut sheets: Vec<(Sheet, bool)> = Vec::new();
    let mut hidden_styles = HashSet::new();
    let mut style = None;
    each_event(archive, |event| {
        match event {
            Event::Start(element) => match element.name().as_ref() {
                "style:style" => style = attribute(element, "style:name")?,
                "style:table-properties"
                    if attribute(element, "table:display")?.as_deref() == Some("false") =>
                {
                    hidden_styles.extend(style.take());
                }
                "table:table" => {
                    let style = attribute(element, "table:style-name")?;
                    let sheet = Sheet {
                        name: attribute(element, "table:name")?.unwrap_or_default(),
                        visible: style.is_none_or(|style| !hidden_styles.contains(&style)),
                    };
                    sheets.push((sheet, false));
                }
                _ => {}
            },
            Event::Text(text) if !text.trim().is_empty() => {
                if let Some((_, has_rows)) = sheets.last_mut() {
                    *has_rows = true;
                }
            }
            _ => {}
        }
        Ok(true)
    })?;
    Ok(sheets)
}

/// Passes the XML events of all worksheets to `read`, until that returns `false`.
fn each_event<R: Read + Seek>(
    archive: &mut ZipArchive<R>,
    mut read: impl FnMut(&Event<'_>) -> Result<bool, ListError>,
) -> Result<(), ListError> {
    let content = archive.by_name("content.xml").map_err(damaged)?;
    let mut reader = Reader::from_reader(BufReader::new(content));
    reader.config_mut().expand_empty_elements = true;
    let mut buffer = Vec::new();
    loop {
        buffer.clear();
        let event = reader.read_event_into(&mut buffer).map_err(damaged)?;
        if matches!(event, Event::Eof) || !read(&event)? {
            return Ok(());
        }
    }
}
