//! Number formats of an Excel workbook, by the style of a cell.

use std::collections::BTreeMap;

use zajil_model::problem;

use super::cell::Cell;
use crate::cell_fault::CellFault;
use crate::error::ListError;
use crate::limits::MAX_NUMBER_FORMATS;
use crate::number_format::{Epoch, Language, NumberFormat, Writer};

/// Formats with lower ids need no code in the workbook.
const BUILT_IN: u16 = 82;

#[derive(Debug)]
pub(super) struct Styles {
    /// By id. `None` if the code is not understood.
    formats: BTreeMap<u16, Option<NumberFormat>>,
    /// The id of each style's format.
    styles: Vec<u16>,
    language: Language,
    pub(super) epoch: Epoch,
    pub(super) writer: Writer,
}

impl Styles {
    pub(super) fn new(language: Language) -> Self {
        let format = |id| {
            (
                id,
                built_in(id).and_then(|code| NumberFormat::parse(code, language)),
            )
        };
        Self {
            formats: (1..BUILT_IN).map(format).collect(),
            styles: Vec::new(),
            language,
            epoch: Epoch::default(),
            writer: Writer::default(),
        }
    }

    pub(super) fn add_format(&mut self, id: u16, code: &str) -> Result<(), ListError> {
        if self.formats.len() >= MAX_NUMBER_FORMATS {
            return Err(problem::workbook_too_complex(MAX_NUMBER_FORMATS, "number formats").into());
        }
        self.formats
            .insert(id, NumberFormat::parse(code, self.language));
        Ok(())
    }

    pub(super) fn add_style(&mut self, format: u16) {
        self.styles.push(format);
    }

    pub(super) fn number(&self, value: f64, style: usize) -> Cell {
        let text = match self.format(style) {
            _ if !value.is_finite() => Err(CellFault::ErrorValue),
            None => return Cell::text(self.language.number(value)),
            Some(None) => Err(CellFault::Format),
            Some(Some(format)) => format.number(value, self.epoch, self.writer),
        };
        let format = self.format(style).and_then(Option::as_ref);
        let is_date = format.is_some_and(|format| format.shows_gregorian_date(value, self.writer));
        text.map_or_else(Cell::fault, |text| Cell {
            text,
            number: Some(value),
            date: is_date.then_some((self.epoch, value)),
        })
    }

    pub(super) fn text(&self, text: &str, style: usize) -> Cell {
        let format = self.format(style).and_then(Option::as_ref);
        let format = format.filter(|_| !text.is_empty() && CellFault::of(text).is_none());
        format
            .and_then(|format| format.text(text))
            .map_or_else(|| Cell::text(text), Cell::text)
    }

    fn format(&self, style: usize) -> Option<&Option<NumberFormat>> {
        self.formats.get(self.styles.get(style)?)
    }
}

const fn built_in(id: u16) -> Option<&'static str> {
    Some(match id {
        1 => "0",
        2 => "0.00",
        3 => "#,##0",
        4 => "#,##0.00",
        5 | 6 => "$#,##0;($#,##0)",
        7 | 8 => "$#,##0.00;($#,##0.00)",
        9 => "0%",
        10 => "0.00%",
        11 => "0.00E+00",
        12 => "# ?/?",
        13 => "# ??/??",
        // These dates follow the settings of the computer. This order means the same everywhere.
        14 | 27..=31 | 36 | 50..=54 | 57 | 58 => "yyyy-mm-dd",
        22 => "yyyy-mm-dd hh:mm",
        15 => "d-mmm-yy",
        16 => "d-mmm",
        17 => "mmm-yy",
        18 => "h:mm AM/PM",
        19 => "h:mm:ss AM/PM",
        20 | 32 => "h:mm",
        21 | 33 => "h:mm:ss",
        23..=26 => "General",
        37 | 38 => "#,##0;(#,##0)",
        39 | 40 => "#,##0.00;(#,##0.00)",
        41 => "#,##0;(#,##0);-",
        42 => "$#,##0;$(#,##0);$-",
        43 => "#,##0.00;(#,##0.00);-",
        44 => "$#,##0.00;$(#,##0.00);$-",
        45 => "mm:ss",
        46 => "[h]:mm:ss",
        47 => "mm:ss.0",
        48 => "##0.0E+0",
        49 => "@",
        _ => return None,
    })
}
