//! Lists the columns of contacts, and checks the columns that a request names.

use zajil_actors::reading::contacts::check_column_name;
use zajil_contract::contacts::{ContactColumnNames, ContactColumns, ListContactColumns};
use zajil_contract::lists::Conditions;
use zajil_lists::quoted;
use zajil_model::contacts::STANDARD;
use zajil_model::contacts::column::{Columns, are_same};
use zajil_model::problem;

use crate::call::{Call, Context};
use crate::edge::error::{Answer, ApiError};

pub(super) async fn list_contact_columns(
    call: &Call<ListContactColumns>,
) -> Answer<ContactColumnNames> {
    let columns = names(call).await?;
    Ok(ContactColumnNames { columns })
}

pub(super) async fn names(call: &Context) -> Answer<Vec<String>> {
    let others = call.contacts().columns(call.account).await?;
    Ok(STANDARD
        .map(str::to_owned)
        .into_iter()
        .chain(others)
        .collect())
}

/// Returns the account's spelling of the column that `field` of a request names.
pub(super) fn find(names: &[String], wanted: &str, field: &str) -> Answer<String> {
    let found = names.iter().find(|name| are_same(name, wanted)).cloned();
    found.ok_or_else(|| {
        ApiError::field(
            field,
            problem::contact_column_unknown(wanted, quoted(names)),
        )
    })
}

/// Refuses a column that no contact has, because `Ctiy!=Riyadh` would match everybody.
pub(super) async fn check_conditions(call: &Context, only: Option<&Conditions>) -> Answer<()> {
    if let Some(only) = only.filter(|only| !only.0.is_empty()) {
        let names = names(call).await?;
        for condition in &only.0 {
            find(&names, &condition.column, "only")?;
        }
    }
    Ok(())
}

/// Checks the field `columns` of a request. The engine checks the limits.
pub(super) fn check(given: Option<ContactColumns>) -> Answer<Columns> {
    let given = given.unwrap_or_default().0;
    for (name, _) in given.iter().filter(|(_, text)| !text.is_empty()) {
        check_column_name(name).map_err(|error| ApiError::field("columns", error))?;
    }
    Ok(given.into_iter().collect())
}
