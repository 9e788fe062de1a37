//! Binary records of an .xls workbook.

use std::ops::Range;

/// Begins the records of the workbook, of a worksheet, or of a chart in a worksheet.
pub(super) const BEGIN: u16 = 0x0809;

pub(super) const END: u16 = 0x000A;

/// Has the data that did not fit into the record before it.
pub(super) const CONTINUE: u16 = 0x003C;

/// Size of the type and the length with which each record begins.
const HEAD: usize = 4;

#[derive(Debug)]
pub(super) struct Record {
    pub(super) kind: u16,
    /// Position of the record in the stream.
    pub(super) start: usize,
    /// Position of its data.
    pub(super) data: Range<usize>,
}

impl Record {
    /// Returns the record that begins at `start`, or `None` at the end of the stream.
    pub(super) fn at(stream: &[u8], start: usize) -> Option<Self> {
        let head = stream.get(start..)?.get(..HEAD)?;
        let data = start + HEAD..start + HEAD + usize::from(short(head, 2)?);
        let kind = short(head, 0)?;
        (data.end <= stream.len()).then_some(Self { kind, start, data })
    }
}

/// Reads a number of two bytes.
pub(super) fn short(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*bytes.get(at..)?.first_chunk()?))
}

/// Reads a position or a length of four bytes.
pub(super) fn long(bytes: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?) as usize)
}
