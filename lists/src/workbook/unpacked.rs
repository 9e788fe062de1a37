//! Protection against ZIP bombs: measures the unpacked size of a workbook before it is loaded into
//! memory.
//!
//! The sizes that an archive declares may be wrong, and an archive of 1 MB can unpack to 1 GB.

use std::io::{self, BufReader, Read, Seek};

use quick_xml::Reader;
use quick_xml::events::Event;
use zip::ZipArchive;

use super::{attribute, damaged};
use crate::error::ListError;
use crate::limits::{MAX_SHARED_TEXT_BYTES, MAX_UNPACKED_BYTES};

/// Maximum size of one text in bytes. A cell has at most 32,767 characters, which may take six
/// bytes each.
const MAX_TEXT: u64 = 1 << 20;

/// Memory that a parsed number format takes for each byte of its code, at most.
const PARSED_FORMAT_BYTES: u64 = 64;

const TOO_MUCH_IN_MEMORY: ListError =
    too_large("the workbook without its worksheets", MAX_SHARED_TEXT_BYTES);

/// Measures all XML parts first, without storing their bytes. Only then measures the texts of the
/// cells, because parsing takes much longer.
pub(super) fn check<R: Read + Seek>(archive: &mut ZipArchive<R>) -> Result<(), ListError> {
    let mut streamed = MAX_UNPACKED_BYTES;
    let mut in_memory = MAX_SHARED_TEXT_BYTES;
    let (mut worksheets, mut tables, mut links) = (Vec::new(), Vec::new(), Vec::new());
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(damaged)?;
        let name = part.name().map_err(damaged)?.to_ascii_lowercase();
        if !name.ends_with(".xml") && !name.ends_with(".rels") {
            continue;
        }
        let is_worksheet = name.contains("worksheets/");
        worksheets.extend(is_worksheet.then_some(index));
        links.extend(name.ends_with("workbook.xml.rels").then_some(index));
        let is_table = name.ends_with("sharedstrings.xml") || name.ends_with("styles.xml");
        tables.extend(is_table.then_some(index));
        let is_streamed = !is_table && (is_worksheet || name == "content.xml");
        let (room, limit) = if is_streamed {
            let limit = too_large("the unpacked workbook", MAX_UNPACKED_BYTES);
            (&mut streamed, limit)
        } else {
            (&mut in_memory, TOO_MUCH_IN_MEMORY)
        };
        let mut meter = Meter {
            part,
            room,
            limit,
            text: 0,
            exceeded: None,
        };
        let measured = io::copy(&mut meter, &mut io::sink());
        meter.exceeded.map_or(Ok(()), Err)?;
        measured.map_err(damaged)?;
    }
    for index in links {
        check_links(archive.by_index(index).map_err(damaged)?)?;
    }
    for index in tables {
        let entries = entry_bytes(archive.by_index(index).map_err(damaged)?)?;
        in_memory = in_memory.checked_sub(entries).ok_or(TOO_MUCH_IN_MEMORY)?;
    }
    for index in worksheets {
        check_cells(archive.by_index(index).map_err(damaged)?)?;
    }
    Ok(())
}

/// Returns an error if a worksheet is in a part that was not measured, because of its name.
fn check_links(part: impl Read) -> Result<(), ListError> {
    let mut reader = Reader::from_reader(BufReader::new(part));
    reader.config_mut().check_end_names = false;
    let mut buffer = Vec::new();
    loop {
        buffer.clear();
        let link = match reader.read_event_into(&mut buffer).map_err(damaged)? {
            Event::Eof => return Ok(()),
            Event::Start(link) | Event::Empty(link) => link,
            _ => continue,
        };
        let kind = attribute(&link, "Type")?.unwrap_or_default();
        let target = attribute(&link, "Target")?.unwrap_or_default();
        if kind.ends_with("worksheet") && !target.to_ascii_lowercase().ends_with(".xml") {
            return Err(damaged("one of its worksheets is not an XML file"));
        }
    }
}

/// Returns the memory that the table of shared texts or of styles takes beside its XML. An entry of
/// five bytes can take hundreds, and each style gets a copy of its font and its number format.
fn entry_bytes(part: impl Read) -> Result<u64, ListError> {
    let mut reader = Reader::from_reader(BufReader::new(part));
    reader.config_mut().check_end_names = false;
    let mut buffer = Vec::new();
    let (mut bytes, mut styles, mut longest_copy) = (0, 0, 0);
    loop {
        buffer.clear();
        let element = match reader.read_event_into(&mut buffer).map_err(damaged)? {
            Event::Eof => return Ok(bytes + styles * 2 * longest_copy),
            Event::Start(element) | Event::Empty(element) => element,
            _ => continue,
        };
        let (name, length) = (element.local_name(), element.len() as u64);
        bytes += match name.as_ref() {
            "si" => size_of::<String>() as u64,
            "xf" | "font" | "fill" | "border" => size_of::<calamine::Style>() as u64,
            "numFmt" => length * PARSED_FORMAT_BYTES,
            _ => 0,
        };
        match name.as_ref() {
            "xf" => styles += 1,
            "numFmt" | "name" | "rFont" | "family" => longest_copy = length.max(longest_copy),
            _ => {}
        }
    }
}

/// Returns an error if a cell has too much text. Adds up all pieces of a text, because calamine
/// joins them in memory.
fn check_cells(part: impl Read) -> Result<(), ListError> {
    let mut reader = Reader::from_reader(BufReader::new(part));
    reader.config_mut().check_end_names = false;
    let mut buffer = Vec::new();
    let mut text: Option<(String, u64)> = None;
    loop {
        buffer.clear();
        match (
            reader.read_event_into(&mut buffer).map_err(damaged)?,
            &mut text,
        ) {
            (Event::Eof, _) => return Ok(()),
            (Event::Start(element), None) => {
                let name = element.local_name();
                if matches!(name.as_ref(), "v" | "is" | "f") {
                    text = Some((name.as_ref().to_owned(), 0));
                }
            }
            (Event::End(element), Some((name, _))) if element.local_name().as_ref() == name => {
                text = None;
            }
            (Event::Text(piece), Some((_, length))) => {
                *length += piece.len() as u64;
                if *length > MAX_TEXT {
                    return Err(too_large("a cell of the workbook", MAX_TEXT));
                }
            }
            _ => {}
        }
    }
}

/// Reader that limits the total size of XML parts, and the size of each text between two tags. XML
/// parsers load such a text into memory as a whole.
struct Meter<'m, R> {
    part: R,
    room: &'m mut u64,
    /// Error to return when there is no more `room`.
    limit: ListError,
    text: u64,
    exceeded: Option<ListError>,
}

impl<R: Read> Read for Meter<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.part.read(buffer)?;
        let behind_tag = memchr::memrchr(b'<', &buffer[..length]).map(|at| length - at);
        self.text = behind_tag.map_or(self.text + length as u64, |behind| behind as u64);
        if self.text > MAX_TEXT {
            self.exceeded = Some(too_large("a cell of the workbook", MAX_TEXT));
        }
        match self.room.checked_sub(length as u64) {
            Some(room) => *self.room = room,
            None => self.exceeded = Some(self.limit.clone()),
        }
        if self.exceeded.is_some() {
            return Err(io::Error::other("the workbook is too large"));
        }
        Ok(length)
    }
}

const fn too_large(what: &'static str, limit: u64) -> ListError {
    ListError::TooLarge { what, limit }
}
