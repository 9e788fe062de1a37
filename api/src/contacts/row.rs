//! Reads a row of a list as a contact.

use zajil_actors::batch::{NewRow, RowErrors};
use zajil_actors::directory::NewContact;
use zajil_contract::contacts::MAX_WORDS;
use zajil_model::column::{ContactColumn, person_name};

/// Has the columns of the last row. Nearly all rows have the same, so they are looked up once.
#[derive(Default)]
pub(super) struct ContactReader(Vec<(String, Option<ContactColumn>)>);

impl ContactReader {
    pub(super) fn read(&mut self, row: &NewRow) -> Result<NewContact, RowErrors> {
        let names = || row.variables.iter().map(|(name, _)| name);
        if !self.0.iter().map(|(name, _)| name).eq(names()) {
            self.0 = names()
                .map(|name| (name.clone(), ContactColumn::named(name)))
                .collect();
        }
        let cell = |wanted| {
            let cells = self.0.iter().zip(&row.variables);
            cells
                .filter(|((_, column), _)| *column == Some(wanted))
                .map(|(_, (_, text))| text.trim())
                .find(|text| !text.is_empty())
        };
        let no_phone = || {
            refusal(
                "recipient",
                "must be a phone number: a contact has no user id",
            )
        };
        let group = cell(ContactColumn::GroupId).map(str::parse).transpose();
        Ok(NewContact {
            phone: row.recipient.phone().ok_or_else(no_phone)?,
            name: limited("name", person_name(cell))?,
            label: limited("label", cell(ContactColumn::Label).map(str::to_owned))?,
            group_id: group.map_err(|_| refusal("group_id", "must be a whole number"))?,
        })
    }
}

fn limited(field: &str, text: Option<String>) -> Result<Option<String>, RowErrors> {
    if text
        .as_ref()
        .is_some_and(|text| text.chars().count() > MAX_WORDS)
    {
        let rule = format!("must not have more than {MAX_WORDS} characters");
        return Err(refusal(field, &rule));
    }
    Ok(text)
}

fn refusal(field: &str, rule: &str) -> RowErrors {
    vec![(field.to_owned(), vec![format!("The {field} field {rule}.")])]
}
