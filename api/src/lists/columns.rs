//! Matches the columns of a list with the fields and placeholders of a batch.

use zajil_actors::batch::Wording;
use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::{CallingCodeName, RowContent};
use zajil_model::column::ConsentColumn;
use zajil_model::phone::Phone;
use zajil_model::template::ColumnUse;

use super::recipient::CodeCell;

#[derive(Debug)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) usage: ColumnUse,
    pub(super) calling_code: Option<CallingCodeName>,
    pub(super) consent: Option<ConsentColumn>,
}

impl Column {
    /// Returns a cell of this column, if it may have a calling code.
    pub(super) fn code_cell<'r>(&'r self, text: &'r str) -> Option<CodeCell<'r>> {
        let has_plus = text.starts_with('+');
        let is_certain = match self.calling_code {
            _ if text.is_empty() => return None,
            Some(CallingCodeName::Certain) => true,
            Some(CallingCodeName::Possible) if self.usage == ColumnUse::Unused => {
                // `Home Country Phone` has whole numbers.
                has_plus && Phone::read(text, None).is_err()
            }
            // Digits in a `code` that the message shows are a coupon.
            Some(CallingCodeName::Possible) if !text.contains(char::is_numeric) => false,
            _ if has_plus && text[1..].parse::<u16>().is_ok() => false,
            _ => return None,
        };
        let column = &self.name;
        Some(CodeCell {
            column,
            is_certain,
            text,
        })
    }
}

/// The columns of the last row. Nearly all rows of a list have the same, so their names are looked
/// up only once.
#[derive(Debug, Default)]
pub(crate) struct Columns(Vec<Column>);

impl Columns {
    /// An import has no `wording`.
    pub(super) fn adopt(&mut self, row: &RowContent, wording: Option<&Wording>) {
        let names = || cells(row).map(|(name, _)| name.as_str());
        if self.0.iter().map(|column| column.name.as_str()).eq(names()) {
            return;
        }
        let names: Vec<_> = names().collect();
        let mut uses = vec![ColumnUse::Unused; names.len()];
        for text in wording.into_iter().flat_map(Wording::templates) {
            for (column, usage) in text.column_uses(&names) {
                uses[column] = uses[column].max(usage);
            }
        }
        let column = |(name, usage): (&str, ColumnUse)| Column {
            name: name.to_owned(),
            usage,
            calling_code: CallingCodeName::of(name),
            // A `status` that the message shows is its subject.
            consent: ConsentColumn::named(name)
                .filter(|consent| consent.is_certain() || usage == ColumnUse::Unused),
        };
        self.0 = names.into_iter().zip(uses).map(column).collect();
    }

    /// Returns the variables of the adopted row, and then its faulty cells.
    pub(super) fn with_cells<'r>(
        &'r self,
        row: &'r RowContent,
    ) -> impl Iterator<Item = (&'r Column, &'r str)> + Clone {
        self.0.iter().zip(cells(row).map(|(_, text)| text.trim()))
    }
}

/// Adds a name to those for a response. Each JSON row can have new ones.
pub(crate) fn note_name(names: &mut Vec<String>, name: &str) {
    if names.len() < MAX_COLUMNS && !names.iter().any(|known| known == name) {
        names.push(name.to_owned());
    }
}

pub(super) fn cells(row: &RowContent) -> impl Iterator<Item = &(String, String)> + Clone {
    row.variables.iter().chain(&row.flagged.faulty)
}
