//! Parser for the rows and cells of one OpenDocument worksheet.

use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesRef, BytesStart, Event};

use crate::error::ListError;
use crate::limits::{MAX_CELL_BYTES, MAX_ROW_CELLS};
use crate::workbook::cell::number_text;
use crate::workbook::row_cells::RowCells;
use crate::workbook::rows::SheetRows;
use crate::workbook::{attribute, damaged};

/// Maximum number of repetitions of a row: the rows of the longest possible worksheet.
const MAX_REPEATED: u64 = 1_048_576;

/// Position in a worksheet, with the cells of the row that is being read.
#[derive(Debug, Default)]
pub(super) struct SheetTable {
    lines: u64,
    row_repeated: u64,
    cells: RowCells,
    column: usize,
    cell: Option<Cell>,
    in_note: bool,
    in_paragraph: bool,
}

#[derive(Debug)]
struct Cell {
    repeated: usize,
    number: Option<f64>,
    text: String,
    paragraphs: usize,
}

impl SheetTable {
    /// Processes an XML event. Returns `false` if no more rows are needed, or the worksheet has
    /// ended.
    pub(super) fn read(
        &mut self,
        event: &Event<'_>,
        rows: &mut SheetRows<'_>,
    ) -> Result<bool, ListError> {
        match event {
            Event::Start(element) => self.begin(element)?,
            Event::Text(text) => self.add(&text.xml10_content()),
            Event::GeneralRef(reference) => self.add_reference(reference)?,
            Event::End(element) => match element.name().as_ref() {
                "table:table-cell" | "table:covered-table-cell" => self.end_cell()?,
                "table:table-row" => return self.end_row(rows),
                "office:annotation" => self.in_note = false,
                "text:p" => self.in_paragraph = false,
                "table:table" => return Ok(false),
                _ => {}
            },
            _ => {}
        }
        Ok(true)
    }

    fn begin(&mut self, element: &BytesStart<'_>) -> Result<(), ListError> {
        match element.name().as_ref() {
            "table:table-row" => {
                self.row_repeated = count(element, "table:number-rows-repeated")?;
                self.cells = RowCells::new(self.lines.saturating_add(1));
                self.column = 0;
            }
            "table:table-cell" | "table:covered-table-cell" => {
                let is_float = attribute(element, "office:value-type")?.as_deref() == Some("float");
                let number = attribute(element, "office:value")?.filter(|_| is_float);
                let repeated = count(element, "table:number-columns-repeated")?;
                self.cell = Some(Cell {
                    repeated: usize::try_from(repeated).unwrap_or(usize::MAX),
                    number: number.and_then(|number| number.parse().ok()),
                    text: String::new(),
                    paragraphs: 0,
                });
            }
            "office:annotation" => self.in_note = true,
            "text:p" if !self.in_note => self.begin_paragraph(),
            "text:s" => {
                let spaces = usize::try_from(count(element, "text:c")?).unwrap_or(usize::MAX);
                self.add(&" ".repeat(spaces.min(MAX_CELL_BYTES)));
            }
            "text:tab" => self.add("\t"),
            "text:line-break" => self.add("\n"),
            _ => {}
        }
        Ok(())
    }

    /// Starts a paragraph, which becomes a line of the cell.
    fn begin_paragraph(&mut self) {
        self.in_paragraph = true;
        if let Some(cell) = &mut self.cell {
            cell.paragraphs += 1;
            if cell.paragraphs > 1 {
                self.add("\n");
            }
        }
    }

    /// Adds text to the cell. If the cell is already too long, the text is ignored, because the row
    /// will be refused.
    fn add(&mut self, text: &str) {
        if let Some(cell) = &mut self.cell
            && self.in_paragraph
            && !self.in_note
            && cell.text.len() <= MAX_CELL_BYTES
        {
            cell.text.push_str(text);
        }
    }

    fn add_reference(&mut self, reference: &BytesRef<'_>) -> Result<(), ListError> {
        if let Some(character) = reference.resolve_char_ref().map_err(damaged)? {
            self.add(character.encode_utf8(&mut [0; 4]));
        } else if let Some(text) = resolve_xml_entity(reference) {
            self.add(text);
        }
        Ok(())
    }

    fn end_cell(&mut self) -> Result<(), ListError> {
        let Some(cell) = self.cell.take() else {
            return Ok(());
        };
        let text = match cell.number {
            Some(number) => number_text(&cell.text, number),
            None => cell.text,
        };
        for column in 0..cell.repeated.min(MAX_ROW_CELLS + 1) {
            self.cells.set(self.column.saturating_add(column), &text)?;
        }
        self.column = self.column.saturating_add(cell.repeated);
        Ok(())
    }

    fn end_row(&mut self, rows: &mut SheetRows<'_>) -> Result<bool, ListError> {
        let cells = std::mem::take(&mut self.cells);
        self.lines = self.lines.saturating_add(self.row_repeated);
        rows.push(&cells, self.row_repeated.min(MAX_REPEATED))
    }
}

/// Returns a number of repetitions, or 1 if the attribute is missing.
fn count(element: &BytesStart<'_>, name: &str) -> Result<u64, ListError> {
    let count = attribute(element, name)?;
    Ok(count.and_then(|count| count.parse().ok()).unwrap_or(1))
}
