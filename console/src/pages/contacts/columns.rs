//! The columns of contacts: their names, the values that the filter offers, and their fields.

use askama::Template;
use sha2::{Digest, Sha256};
use zajil_contract::contacts::{Contact, ContactColumns, ContactScan, ListContactColumns};
use zajil_contract::lists::ColumnSummary;

use super::matches::scan;
use crate::failure::{Failure, Outcome};
use crate::view::field::Field;
use crate::view::filter::{Filter, FilterEditor};
use crate::visit::Visit;

/// The first columns, `name` and `label`, which a contact has as fields of their own.
pub(super) const BUILT_IN: usize = 2;

/// A contact's form has empty fields only for this many of the account's columns, to stay short.
const OFFERED_COLUMNS: usize = 30;

#[derive(Template)]
#[template(path = "contacts/values.html")]
struct ValuesStep<'a> {
    visit: &'a Visit,
    editor: FilterEditor<'a>,
    checked: u64,
    total: u64,
    next_before: Option<u64>,
}

/// The names of all columns of the account's contacts.
pub(crate) async fn names(visit: &Visit) -> Result<Vec<String>, Failure> {
    Ok(visit.get(ListContactColumns::call()).await?.columns)
}

/// Shows the filter with the values that one step through the contacts finds in `column`.
pub(crate) async fn values(visit: &Visit) -> Outcome {
    let (filter, columns) = (Filter::read(&visit.form), names(visit).await?);
    let (column, mut step) = (visit.form.text("column"), ContactScan::default());
    if !column.is_empty() {
        let call = scan(visit).before(visit.form.optional("before"));
        step = visit.api().find(call.column(column)).await?.unwrap_or(step);
    }
    let summaries = [ColumnSummary {
        column: column.to_owned(),
        values: step.values,
        empty: 0,
        has_more: step.has_more_values,
    }];
    let earlier = visit.form.number("checked").as_u64().unwrap_or_default();
    visit.render(&ValuesStep {
        visit,
        editor: FilterEditor {
            visit,
            filter: &filter,
            columns: &columns,
            summaries: &summaries,
            is_partial: false,
            failure: None,
        },
        checked: earlier.saturating_add(step.checked),
        total: step.total,
        next_before: step.next_before,
    })
}

pub(super) fn cell<'c>(contact: &'c Contact, column: &str) -> &'c str {
    let found = contact.columns.0.iter().find(|(name, _)| name == column);
    found.map_or("", |(_, text)| text)
}

/// The fields of a contact's form, each with the fingerprint of its content.
pub(super) fn fields(contact: &Contact, names: &[String]) -> Vec<(Field, String)> {
    let offered = Vec::from_iter(names.iter().skip(BUILT_IN).take(OFFERED_COLUMNS));
    let filled = contact.columns.0.iter().map(|(name, _)| name);
    let further = filled.filter(|name| !offered.contains(name));
    let field = |name: &String| {
        let text = cell(contact, name);
        let kind = if text.contains('\n') {
            "textarea"
        } else {
            "text"
        };
        let field = Field::new(format!("columns.{name}"), name).kind(kind);
        (field.value(text), fingerprint(name, text))
    };
    offered.iter().copied().chain(further).map(field).collect()
}

/// Only the cells that the user has edited, so that an older page does not undo a later import.
pub(super) fn edited(visit: &Visit) -> Result<ContactColumns, Failure> {
    let (form, seen) = (&visit.form, visit.form.all("seen"));
    let added = form.optional("new_column").zip(form.optional("new_value"));
    if form.has("new_column") != form.has("new_value") {
        let text = visit.translate("Enter both a name and a value for the new column.");
        return Err(Failure::field("new_column", text));
    }
    let cells = form
        .prefixed("columns.")
        .filter(|(name, text)| !seen.contains(&&*fingerprint(name, text)))
        .chain(added)
        .map(|(name, text)| (name.to_owned(), text.trim().to_owned()));
    Ok(ContactColumns(cells.collect()))
}

/// Ignores what browsers change in line breaks.
fn fingerprint(name: &str, text: &str) -> String {
    let hash = Sha256::digest(format!("{name}\0{}", text.trim()).replace('\r', ""));
    u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]).to_string()
}
