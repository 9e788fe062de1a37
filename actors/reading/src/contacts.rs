//! Reads a row of a list as a contact.

use zajil_lists::Row;
use zajil_model::contacts::column::{
    Columns, ContactColumn, DateOrder, declines_offers, person_name,
};
use zajil_model::contacts::{NewContact, group_column};
use zajil_model::problem::{self, Problem};

use crate::{CONTACT_GROUPS, NewRow, RowErrors, note_name};

mod cells;
mod layout;

pub use cells::CellReview;
pub use layout::{EXPORT_COLUMNS, Layout, check_column_name};

#[derive(Debug)]
pub struct ContactReader {
    pub layout: Layout,
    pub cells: CellReview,
    /// Columns in which a cell has an error value.
    pub faulty: Vec<String>,
    /// Maximum length of a name, a label and the name of a group.
    max_characters: usize,
}

impl ContactReader {
    pub fn new(skip_columns: Vec<String>, order: Option<DateOrder>, max_characters: usize) -> Self {
        Self {
            layout: Layout::new(skip_columns),
            cells: CellReview::new(order),
            faulty: Vec::new(),
            max_characters,
        }
    }

    /// Notes the columns of a row, before it is read or left out.
    pub fn prepare(&mut self, row: &Row) {
        let Ok(content) = &row.content else { return };
        self.layout.adopt(&content.variables);
        for (name, _) in &content.flagged.faulty {
            if !self.layout.skips(name) {
                note_name(&mut self.faulty, name);
            }
        }
    }

    pub fn read(&mut self, row: &NewRow) -> Result<NewContact, RowErrors> {
        let texts = row.variables.iter().map(|(_, text)| text.trim());
        let cells = self.layout.columns.iter().zip(texts);
        let cell = |wanted| {
            let all = self.layout.columns.iter().zip(&row.variables);
            all.filter(|(column, _)| column.field == Some(wanted))
                .map(|(_, (_, text))| text.trim())
                .find(|text| !text.is_empty())
        };
        let name = person_name(cell);
        // Enough for the separators, so that the columns are allocated once.
        let bytes = row
            .variables
            .iter()
            .map(|(name, text)| name.len() + text.len() + 2);
        let mut columns = Columns::with_capacity(bytes.sum());
        for (column, text) in cells {
            let is_whole = matches!(
                column.field,
                Some(ContactColumn::Name | ContactColumn::FullName)
            );
            if is_whole && name.as_ref().is_some_and(|name| !name.contains(text)) {
                note_name(&mut self.layout.ignored, &column.name);
            } else if column.is_kept {
                columns.push(&column.name, &self.cells.prepare(column, text));
            }
        }
        let no_phone = || refusal("recipient", problem::contact_needs_phone());
        let group = cell(ContactColumn::GroupId).map(str::parse).transpose();
        let phone = row.recipient.phone().ok_or_else(no_phone)?;
        let label = cell(ContactColumn::Label).map(str::to_owned);
        self.check_lengths("name", name.as_slice())?;
        self.check_lengths("label", label.as_slice())?;
        Ok(NewContact {
            phone,
            name,
            label,
            group_id: group.map_err(|_| refusal("group_id", problem::not_a_whole_number()))?,
            columns,
        })
    }

    /// Returns the columns that are not stored, and in which the row has a text.
    pub fn skipped_texts(&self, row: &NewRow) -> Vec<String> {
        let cells = self.layout.columns.iter().zip(&row.variables);
        let skipped =
            cells.filter(|(column, (_, text))| column.is_skipped && !text.trim().is_empty());
        skipped.map(|(column, _)| column.name.clone()).collect()
    }

    /// Returns the cells that say no to a question, of a row that the filter leaves out. They
    /// replace the contact's earlier yes, by which a filter would otherwise still find it.
    pub fn declining_cells(&self, cells: &[(String, String)]) -> Columns {
        let is_kept = |name: &str| self.layout.kept.iter().any(|kept| kept == name);
        let cells = cells.iter().map(|(name, text)| (name, text.trim()));
        cells
            .filter(|(name, text)| declines_offers(name, text) && is_kept(name))
            .collect()
    }

    /// Returns the names in the column that an export writes for the groups of a contact.
    pub fn group_names(&self, row: &NewRow) -> Result<Vec<String>, RowErrors> {
        let mut cells = self.layout.columns.iter().zip(&row.variables);
        let cell = cells.find(|(column, _)| column.has_groups);
        let names = cell
            .map(|(_, (_, text))| group_column::names(text))
            .unwrap_or_default();
        self.check_lengths(CONTACT_GROUPS, &names)?;
        Ok(names)
    }

    fn check_lengths(&self, field: &str, texts: &[String]) -> Result<(), RowErrors> {
        let most = self.max_characters;
        if texts.iter().any(|text| text.chars().count() > most) {
            return Err(refusal(field, problem::more_characters_than(most)));
        }
        Ok(())
    }
}

fn refusal(field: &str, rule: Problem) -> RowErrors {
    vec![rule.in_raw_field(field)]
}
