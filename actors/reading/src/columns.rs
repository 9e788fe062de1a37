//! Matches the columns of a list with the fields and placeholders of a batch.

use std::collections::BTreeSet;

use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::{CallingCodeName, CellFault, RowContent};
use zajil_model::contacts::column::consent::{AskedColumns, Cell};
use zajil_model::contacts::column::{ConsentColumn, Filter, are_same};
use zajil_model::message::template::ColumnUse;
use zajil_model::people::phone::Phone;
use zajil_model::problem::{self, Problem};
use zajil_model::reports::link_token::PLACEHOLDER;

use crate::Wording;
use crate::recipient::CodeCell;

/// The column of an export that has the names of a contact's groups. Other programs use the plain
/// word `groups` for their own purposes, so an import ignores that one.
pub const CONTACT_GROUPS: &str = "contact_groups";

/// Only an export of opt-outs has a column of this name.
pub const OPT_OUT_SCOPE: &str = "zajil_scope";

#[derive(Debug)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) usage: ColumnUse,
    pub(super) calling_code: Option<CallingCodeName>,
    /// `None` if the column has another purpose, so that its cells say nothing about consent.
    pub(super) consent: Option<ConsentColumn>,
    pub(super) has_conditions: bool,
    /// The values that mean yes, if the sender has declared the column to be one of consent.
    pub(super) declared_yes: Vec<String>,
}

impl Column {
    fn new(name: &str, usage: ColumnUse, declared: &AskedColumns) -> Self {
        let calling_code = CallingCodeName::of(name);
        let has_other_use = calling_code.is_some() || are_same(name, CONTACT_GROUPS);
        let consent = ConsentColumn::in_list(name, has_other_use, usage != ColumnUse::Unused);
        Self {
            name: name.to_owned(),
            usage,
            calling_code,
            consent,
            has_conditions: false,
            declared_yes: declared.declared_yes(name).to_vec(),
        }
    }

    fn cell<'r>(&'r self, text: &'r str) -> Cell<'r> {
        Cell {
            column: &self.name,
            text,
            kind: self.consent,
            is_shown: self.usage != ColumnUse::Unused && CellFault::of(text).is_none(),
            declared_yes: &self.declared_yes,
        }
    }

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
pub struct Columns {
    columns: Vec<Column>,
    pub(super) has_rows: bool,
    /// Whether one of Zajil's own exports is being imported.
    pub(super) is_export: bool,
    /// The columns that the sender has declared. A campaign's own list has none.
    pub(super) declared: AskedColumns,
    /// Placeholders with a default, for which no row has had a column so far.
    pub(super) unfilled: BTreeSet<String>,
}

impl Columns {
    /// An import has no `wording`.
    pub(super) fn adopt(&mut self, row: &RowContent, wording: Option<&Wording>, only: &mut Filter) {
        let names = || cells(row).map(|(name, _)| name.as_str());
        self.has_rows = true;
        if self.names().eq(names()) {
            return;
        }
        let names: Vec<_> = names().collect();
        let mut uses = vec![ColumnUse::Unused; names.len()];
        for text in wording.into_iter().flat_map(Wording::templates) {
            for (column, usage) in text.column_uses(&names) {
                uses[column] = uses[column].max(usage);
            }
        }
        let column = |(name, usage): (&&str, ColumnUse)| Column::new(name, usage, &self.declared);
        self.columns = names.iter().zip(uses).map(column).collect();
        let has = |own| names.iter().any(|name| are_same(name, own));
        self.is_export = wording.is_none() && (has(CONTACT_GROUPS) || has(OPT_OUT_SCOPE));
        for column in self.columns.iter_mut().filter(|_| self.is_export) {
            // A stored label, such as `Blocked`, is no new answer.
            column.consent.take_if(|_| are_same(&column.name, "label"));
        }
        only.note_columns(&names);
        for name in only.columns() {
            if let Some(column) = self.columns.iter_mut().find(|column| column.name == name) {
                column.has_conditions = true;
            }
        }
        if let Some(wording) = wording.filter(|_| !self.unfilled.is_empty()) {
            self.unfilled = &self.unfilled & &wording.defaults_without_column(&names);
        }
    }

    /// Returns the column that fills the placeholder of the token.
    pub(super) fn in_place_of_token(&self) -> Option<&str> {
        let used = self
            .columns
            .iter()
            .filter(|column| column.usage != ColumnUse::Unused);
        used.map(|column| column.name.as_str())
            .find(|name| are_same(name, PLACEHOLDER))
    }

    /// Adds the names of the columns to a problem about a column that the rows lack.
    pub(super) fn listed_after(&self, problem: Problem) -> Problem {
        let columns = match &Vec::from_iter(self.names())[..] {
            [] => problem::no_columns(),
            names => problem::listed_columns(names.join(", ")),
        };
        problem::followed_by(problem, columns)
    }

    /// Returns the variables of the adopted row, and then its faulty cells.
    pub(super) fn with_cells<'r>(
        &'r self,
        row: &'r RowContent,
    ) -> impl Iterator<Item = (&'r Column, &'r str)> + Clone {
        let texts = cells(row).map(|(_, text)| text.trim());
        self.columns.iter().zip(texts)
    }

    /// Returns the cells of the adopted row as they are judged.
    pub(super) fn judged_cells<'r>(&'r self, row: &'r RowContent) -> Vec<Cell<'r>> {
        let cells = self.with_cells(row);
        cells.map(|(column, text)| column.cell(text)).collect()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|column| column.name.as_str())
    }
}

/// Adds a name to those for a response. Each JSON row can have new ones.
pub fn note_name(names: &mut Vec<String>, name: &str) {
    if names.len() < MAX_COLUMNS && !names.iter().any(|known| known == name) {
        names.push(name.to_owned());
    }
}

pub fn cells(row: &RowContent) -> impl Iterator<Item = &(String, String)> + Clone {
    row.variables.iter().chain(&row.flagged.faulty)
}
