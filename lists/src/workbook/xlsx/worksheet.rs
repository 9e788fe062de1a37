//! Parser for the rows, cells and merged ranges of one .xlsx worksheet.

use super::Xlsx;
use super::text::CellText;
use crate::cell_fault::CellFault;
use crate::error::ListError;
use crate::limits::MAX_COLUMNS;
use crate::number_format::Writer;
use crate::workbook::archive::Part;
use crate::workbook::cell::Cell;
use crate::workbook::damaged;
use crate::workbook::merges::{MergedRange, Merges};
use crate::workbook::row_cells::RowCells;
use crate::workbook::sheet::SheetReceiver;
use crate::workbook::xml::{Attributes, Node, each_node};

pub(super) fn read_merges(part: Part<'_>, merges: &mut Merges) -> Result<(), ListError> {
    each_node(part, |node| {
        if let Node::Start("mergeCell", tag) = node
            && let Some(range) = tag.text("ref").and_then(|text| range(&text))
        {
            merges.add(range)?;
        }
        Ok(true)
    })
}

pub(super) fn read_rows(
    part: Part<'_>,
    workbook: &Xlsx<'_>,
    receiver: &mut dyn SheetReceiver,
) -> Result<(), ListError> {
    let (mut row, mut cell) = (RowCells::default(), StoredCell::default());
    let (mut line, mut column) = (0, 0);
    // For each column: the last line of a formula that fills a range, but stands in its first cell.
    let mut filled_to = vec![0; MAX_COLUMNS];
    // A row waits for the next one, because some exporters give each cell a `<row>` of its own.
    let mut waiting: Option<RowCells> = None;
    each_node(part, |node| {
        match node {
            Node::Start("row", tag) => {
                (line, column) = (tag.number::<u32>("r").map_or(line + 1, u64::from), 0);
                row = RowCells::new(line, tag.is_true("hidden") || tag.number("ht") == Some(0.0));
            }
            Node::Start("c", tag) => {
                if let Some(place) = tag.text("r").and_then(|text| place(&text)) {
                    (row.line, column) = place;
                }
                cell.begin(tag);
                cell.has_formula = filled_to.get(column).is_some_and(|last| row.line <= *last);
            }
            Node::Start("f", tag) => {
                cell.has_formula = true;
                if tag.text("t").as_deref() == Some("array")
                    && let Some(filled) = tag.text("ref").and_then(|text| range(&text))
                    && let Some(lines) = filled_to.get_mut(filled.columns.0..=filled.columns.1)
                {
                    lines.fill(filled.lines.1);
                }
            }
            Node::End("c") => {
                row.set(column, || cell.shown(workbook))?;
                cell.value.clear();
                column += 1;
            }
            Node::End("row") => return end_row(&mut waiting, std::mem::take(&mut row), receiver),
            Node::End("sheetData") => return Ok(false),
            node => cell.value.read(node)?,
        }
        Ok(true)
    })?;
    waiting.map_or(Ok(()), |last| receiver.push(last, 1).map(drop))
}

/// Returns whether more rows are wanted.
fn end_row(
    waiting: &mut Option<RowCells>,
    row: RowCells,
    receiver: &mut dyn SheetReceiver,
) -> Result<bool, ListError> {
    if let Some(begun) = waiting
        && begun.is_continued_by(&row)
    {
        return begun.join(row).map(|()| true);
    }
    let wants_more = waiting
        .take()
        .map_or(Ok(true), |whole| receiver.push(whole, 1))?;
    *waiting = wants_more.then_some(row);
    Ok(wants_more)
}

/// A cell as the file has it.
#[derive(Debug, Default)]
struct StoredCell {
    kind: String,
    style: usize,
    has_formula: bool,
    value: CellText,
}

impl StoredCell {
    fn begin(&mut self, tag: Attributes<'_>) {
        tag.text("t")
            .as_deref()
            .unwrap_or("n")
            .clone_into(&mut self.kind);
        self.style = tag.number("s").unwrap_or(0);
    }

    fn shown(&self, workbook: &Xlsx<'_>) -> Result<Cell, ListError> {
        let (text, styles) = (self.value.unescaped(), &workbook.styles);
        let number_or_text = |number: Option<f64>| match number {
            Some(number) => styles.number(number, self.style),
            None => styles.text(&text, self.style),
        };
        Ok(match (self.kind.as_str(), text.trim()) {
            (_, value) if self.has_formula && self.lacks_result(value, workbook) => {
                Cell::fault(CellFault::NoResult)
            }
            (_, "") => Cell::default(),
            ("s", index) => styles.text(
                workbook.texts.get(index.parse().map_err(damaged)?)?,
                self.style,
            ),
            ("n", value) => number_or_text(value.parse().ok()),
            ("d", value) if self.style > 0 => number_or_text(styles.epoch.number_of(value)),
            ("b", value) => Cell::boolean(matches!(value, "1" | "true")),
            ("e", value) => Cell::error(value),
            _ => styles.text(&text, self.style),
        })
    }

    /// Libraries write no result, an empty one, or 0.
    fn lacks_result(&self, value: &str, workbook: &Xlsx<'_>) -> bool {
        let is_uncalculated = workbook.styles.writer == Writer::Library;
        match (self.kind.as_str(), value) {
            ("str" | "inlineStr", "") if self.value.is_present => is_uncalculated,
            ("n" | "str", "0") => is_uncalculated,
            _ => value.is_empty(),
        }
    }
}

/// Reads `B2:C4`.
fn range(text: &str) -> Option<MergedRange> {
    let (first, last) = text.split_once(':')?;
    let (first, last) = (place(first)?, place(last)?);
    Some(MergedRange {
        lines: (first.0, last.0),
        columns: (first.1, last.1),
    })
}

/// Returns the line and the column of `B2`.
fn place(text: &str) -> Option<(u64, usize)> {
    let (letters, line) = text.split_at(text.bytes().position(|it| !it.is_ascii_alphabetic())?);
    let column = letters.bytes().try_fold(0_u16, |column, letter| {
        column
            .checked_mul(26)?
            .checked_add(u16::from(letter.to_ascii_uppercase() - b'A') + 1)
    })?;
    Some((
        line.parse::<u32>().ok()?.into(),
        column.checked_sub(1)?.into(),
    ))
}
