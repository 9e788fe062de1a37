//! Parser for the rows, cells and merged ranges of one .xls worksheet.

use std::collections::HashSet;

use super::Xls;
use super::records::{BEGIN, END, Record, cut_off, records};
use crate::cell_fault::CellFault;
use crate::error::ListError;
use crate::workbook::cell::Cell;
use crate::workbook::merges::{MergedRange, Merges};
use crate::workbook::row_cells::RowCells;
use crate::workbook::sheet::SheetReceiver;

// Types of records.
const FORMULA: u16 = 0x0006;
const SHORT_NUMBERS: u16 = 0x00BD;
const RICH_TEXT: u16 = 0x00D6;
const MERGED_RANGES: u16 = 0x00E5;
const SHARED_TEXT: u16 = 0x00FD;
const NUMBER: u16 = 0x0203;
const TEXT: u16 = 0x0204;
const BOOLEAN_OR_ERROR: u16 = 0x0205;
const FORMULA_TEXT: u16 = 0x0207;
const ROW: u16 = 0x0208;
const SHORT_NUMBER: u16 = 0x027E;

const CELLS: [u16; 8] = [
    FORMULA,
    SHORT_NUMBERS,
    RICH_TEXT,
    SHARED_TEXT,
    NUMBER,
    TEXT,
    BOOLEAN_OR_ERROR,
    SHORT_NUMBER,
];

// Flags of a row.
const HIDDEN: u16 = 0x20;
const OWN_HEIGHT: u16 = 0x40;

/// Size of a cell in [`SHORT_NUMBERS`]: its style and its value.
const SHORT_NUMBER_BYTES: usize = 6;

pub(super) fn read(
    stream: &[u8],
    workbook: &Xls,
    receiver: &mut dyn SheetReceiver,
) -> Result<(), ListError> {
    let index = RowIndex::of(stream, receiver.merges())?;
    for cells in index.cells.chunk_by(|one, next| one.0 == next.0) {
        let number = cells[0].0;
        let mut row = RowCells::new(u64::from(number) + 1, index.hidden.contains(&number));
        for record in cells
            .iter()
            .filter_map(|(_, at)| Record::first(&stream[*at as usize..]))
        {
            add_cells(record, workbook, &mut row)?;
        }
        if !receiver.push(row, 1)? {
            break;
        }
    }
    Ok(())
}

/// Returns whether a record is a formula with a number as its result that no library would write.
pub(super) fn has_result(mut record: Record<'_>) -> bool {
    record.kind == FORMULA
        && record
            .skip(6)
            .and_then(Record::bytes)
            .is_ok_and(|result| f64::from_le_bytes(result).is_normal())
}

/// Where the cells of each row are. Libraries write them in any order.
#[derive(Debug, Default)]
struct RowIndex {
    /// The row and the position of each record with cells, sorted.
    cells: Vec<(u16, u32)>,
    hidden: HashSet<u16>,
}

impl RowIndex {
    fn of(stream: &[u8], mut merges: Option<&mut Merges>) -> Result<Self, ListError> {
        let (mut index, mut depth, mut position) = (Self::default(), 0, 0);
        for mut record in records(stream) {
            let next = (stream.len() - record.following.len()) as u32;
            match (record.kind, &mut merges) {
                (BEGIN, _) => depth += 1,
                (END, _) if depth <= 1 => break,
                (END, _) => depth -= 1,
                // A chart has cells of its own.
                _ if depth > 1 => {}
                (ROW, _) => index.hidden.extend(hidden_row(record)?),
                (MERGED_RANGES, Some(merges)) => add_merges(record, merges)?,
                (kind, _) if CELLS.contains(&kind) => index.cells.push((record.short()?, position)),
                _ => {}
            }
            position = next;
        }
        index.cells.sort_unstable();
        Ok(index)
    }
}

fn hidden_row(mut record: Record<'_>) -> Result<Option<u16>, ListError> {
    let row = record.short()?;
    let (height, flags) = (record.skip(4)?.short()?, record.skip(4)?.short()?);
    Ok((flags & HIDDEN != 0 || (height == 0 && flags & OWN_HEIGHT != 0)).then_some(row))
}

fn add_merges(mut record: Record<'_>, merges: &mut Merges) -> Result<(), ListError> {
    for _ in 0..record.short()? {
        merges.add(MergedRange {
            lines: (
                u64::from(record.short()?) + 1,
                u64::from(record.short()?) + 1,
            ),
            columns: (record.short()?.into(), record.short()?.into()),
        })?;
    }
    Ok(())
}

fn add_cells(mut record: Record<'_>, workbook: &Xls, row: &mut RowCells) -> Result<(), ListError> {
    let first = usize::from(record.skip(2)?.short()?);
    let count = match record.kind {
        SHORT_NUMBERS => record.data.len() / SHORT_NUMBER_BYTES,
        _ => 1,
    };
    (first..first + count).try_for_each(|column| row.set(column, || cell(&mut record, workbook)))
}

fn cell(record: &mut Record<'_>, workbook: &Xls) -> Result<Cell, ListError> {
    let (style, styles) = (usize::from(record.short()?), &workbook.styles);
    Ok(match record.kind {
        NUMBER => styles.number(f64::from_le_bytes(record.bytes()?), style),
        SHORT_NUMBER | SHORT_NUMBERS => styles.number(short_number(record.long()?), style),
        SHARED_TEXT => styles.text(workbook.texts.get(record.long()? as usize)?, style),
        BOOLEAN_OR_ERROR => match record.bytes()? {
            [value, 0] => Cell::boolean(value != 0),
            _ => Cell::fault(CellFault::ErrorValue),
        },
        FORMULA => result(record, workbook, style)?,
        _ => styles.text(&record.text(workbook.code_page)?, style),
    })
}

/// Returns the result of a formula. Libraries write an empty text or 0 instead.
fn result(record: &mut Record<'_>, workbook: &Xls, style: usize) -> Result<Cell, ListError> {
    Ok(match record.bytes::<8>()? {
        [3, .., 0xFF, 0xFF] | [0, 0, 0, 0, 0, 0, 0, 0] if !workbook.is_calculated => {
            Cell::fault(CellFault::NoResult)
        }
        [0, .., 0xFF, 0xFF] => {
            let mut own = records(record.following).take_while(|it| !CELLS.contains(&it.kind));
            let mut text = own.find(|it| it.kind == FORMULA_TEXT).ok_or_else(cut_off)?;
            workbook.styles.text(&text.text(workbook.code_page)?, style)
        }
        [1, _, value, .., 0xFF, 0xFF] => Cell::boolean(value != 0),
        [3, .., 0xFF, 0xFF] => Cell::default(),
        [.., 0xFF, 0xFF] => Cell::fault(CellFault::ErrorValue),
        number => workbook.styles.number(f64::from_le_bytes(number), style),
    })
}

/// Decodes 30 bits of an integer or a float. The lowest bit means hundredths.
fn short_number(bits: u32) -> f64 {
    let number = match bits & 0b10 {
        0 => f64::from_bits(u64::from(bits & !0b11) << 32),
        _ => f64::from(bits.cast_signed() >> 2),
    };
    if bits & 1 == 0 {
        number
    } else {
        number / 100.0
    }
}
