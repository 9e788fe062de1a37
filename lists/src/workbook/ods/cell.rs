//! Parser for one OpenDocument cell, which stores the text that it shows beside its value.

use crate::cell_fault::CellFault;
use crate::limits::MAX_CELL_BYTES;
use crate::number_format::{END_OF_DAYS, Epoch, plain_number};
use crate::workbook::cell::Cell;
use crate::workbook::xml::{Attributes, Node};

/// From this value on, Excel writes an order id as `9.66E+11` without being asked to.
const LONG_NUMBER: f64 = 1e11;

#[derive(Debug, Default)]
pub(super) struct StoredCell {
    text: String,
    number: Option<f64>,
    /// What the cell shows if a library wrote it without a text.
    fallback: Cell,
    is_error: bool,
    day: Option<f64>,
    is_day_zero: bool,
    paragraphs: usize,
    /// Number of open elements in the cell. Paragraphs of notes and drawings are deeper than its
    /// own.
    depth: usize,
    in_paragraph: bool,
}

impl StoredCell {
    pub(super) fn new(tag: Attributes<'_>) -> Self {
        let value = |name| Cell::text(tag.text(name).unwrap_or_default());
        let fallback = match tag.text("office:value-type").as_deref() {
            _ if tag.text("formula").is_some() => Cell::fault(CellFault::NoResult),
            None | Some("void") => Cell::default(),
            Some("float") => value("value"),
            Some("string") => value("string-value"),
            Some("date") => value("date-value"),
            Some("boolean") => Cell::boolean(tag.is_true("boolean-value")),
            Some(_) => Cell::fault(CellFault::Format),
        };
        Self {
            number: tag.number("value").filter(|it: &f64| it.is_finite()),
            fallback,
            day: tag
                .text("date-value")
                .and_then(|date| Epoch::default().number_of(&date))
                .filter(|day| day.abs() < END_OF_DAYS),
            is_day_zero: tag
                .text("date-value")
                .is_some_and(|date| date.starts_with("1899-12-30")),
            is_error: tag.text("calcext:value-type").as_deref() == Some("error"),
            ..Self::default()
        }
    }

    /// Returns `false` at the end of the cell.
    pub(super) fn read(&mut self, node: Node<'_>) -> bool {
        match node {
            Node::Start(name, tag) => {
                self.begin(name, tag);
                self.depth += 1;
            }
            Node::Text(text) => self.add(text, 1),
            Node::End(_) if self.depth == 0 => return false,
            Node::End(_) => {
                self.depth -= 1;
                self.in_paragraph &= self.depth > 0;
            }
        }
        true
    }

    pub(super) fn shown(self) -> Cell {
        let Self { text, number, .. } = self;
        match number {
            _ if self.is_error => Cell::error(&text),
            _ if self.is_day_zero => Cell::fault(CellFault::NoDate),
            _ if self.paragraphs == 0 => self.fallback,
            _ if self.day.is_some() && has_calendar_letters(&text) => {
                Cell::fault(CellFault::Calendar)
            }
            Some(_) if text.starts_with("###") => Cell::fault(CellFault::Format),
            Some(long) if long >= LONG_NUMBER && text.contains("E+") => {
                Cell::text(plain_number(long))
            }
            _ => Cell {
                text,
                number,
                date: self.day.map(|day| (Epoch::default(), day)),
            },
        }
    }

    fn begin(&mut self, name: &str, tag: Attributes<'_>) {
        match name {
            "p" if self.depth == 0 => {
                self.in_paragraph = true;
                self.add("\n", self.paragraphs.min(1));
                self.paragraphs += 1;
            }
            "s" => self.add(" ", tag.number("c").unwrap_or(1).min(MAX_CELL_BYTES)),
            "tab" => self.add("\t", 1),
            "line-break" => self.add("\n", 1),
            _ => {}
        }
    }

    /// Ignores the text if the cell is already too long, because the row will be refused.
    fn add(&mut self, text: &str, times: usize) {
        if self.in_paragraph && self.text.len() <= MAX_CELL_BYTES {
            self.text += &text.repeat(times);
        }
    }
}

/// LibreOffice prints the letters with which Excel selects a calendar.
fn has_calendar_letters(date: &str) -> bool {
    date.starts_with("B1") || date.starts_with("B2") || date.contains("bbbb")
}
