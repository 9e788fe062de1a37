//! Reads a row of a list as a contact.

use zajil_actors::batch::{NewRow, RowErrors};
use zajil_actors::directory::NewContact;
use zajil_contract::contacts::MAX_WORDS;
use zajil_model::column::{ContactColumn, are_same, person_name};
use zajil_model::problem::{self, Problem};

use super::group_column;
use crate::lists::columns::note_name;

#[derive(Default)]
pub(super) struct ContactReader {
    /// Those of the last row. Nearly all rows have the same, so they are looked up once.
    columns: Vec<(String, Option<ContactColumn>)>,
    /// Columns with a whole name in place of which a row got another.
    pub(super) passed_over: Vec<String>,
}

impl ContactReader {
    pub(super) fn read(&mut self, row: &NewRow) -> Result<NewContact, RowErrors> {
        let names = || row.variables.iter().map(|(name, _)| name);
        if !self.columns.iter().map(|(name, _)| name).eq(names()) {
            self.columns = names()
                .map(|name| (name.clone(), ContactColumn::named(name)))
                .collect();
        }
        let cell = |wanted| {
            let cells = self.columns.iter().zip(&row.variables);
            cells
                .filter(|((_, column), _)| *column == Some(wanted))
                .map(|(_, (_, text))| text.trim())
                .find(|text| !text.is_empty())
        };
        let name = person_name(cell);
        for ((header, column), (_, text)) in self.columns.iter().zip(&row.variables) {
            let is_whole = matches!(column, Some(ContactColumn::Name | ContactColumn::FullName));
            if is_whole
                && name
                    .as_ref()
                    .is_some_and(|name| !name.contains(text.trim()))
            {
                note_name(&mut self.passed_over, header);
            }
        }
        let no_phone = || refusal("recipient", problem::contact_needs_phone());
        let group = cell(ContactColumn::GroupId).map(str::parse).transpose();
        Ok(NewContact {
            phone: row.recipient.phone().ok_or_else(no_phone)?,
            name: limited("name", name)?,
            label: limited("label", cell(ContactColumn::Label).map(str::to_owned))?,
            group_id: group.map_err(|_| refusal("group_id", problem::not_a_whole_number()))?,
        })
    }
}

/// Returns the names in the column that an export writes for the groups of a contact.
pub(super) fn group_names(row: &NewRow) -> Result<Vec<String>, RowErrors> {
    let cell = row
        .variables
        .iter()
        .find(|cell| are_same(&cell.0, group_column::NAME));
    let names = cell
        .map(|cell| group_column::names(&cell.1))
        .unwrap_or_default();
    if names.iter().any(|name| name.chars().count() > MAX_WORDS) {
        return Err(refusal(
            group_column::NAME,
            problem::more_characters_than(MAX_WORDS),
        ));
    }
    Ok(names)
}

fn limited(field: &str, text: Option<String>) -> Result<Option<String>, RowErrors> {
    if text
        .as_ref()
        .is_some_and(|text| text.chars().count() > MAX_WORDS)
    {
        return Err(refusal(field, problem::more_characters_than(MAX_WORDS)));
    }
    Ok(text)
}

fn refusal(field: &str, rule: Problem) -> RowErrors {
    vec![rule.in_raw_field(field)]
}
