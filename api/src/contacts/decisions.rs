//! What the parameters `consent` and `only` of an import say about the meaning of columns.

use zajil_contract::lists::Conditions;
use zajil_model::column::consent::{AskedColumns, Meaning};
use zajil_model::column::{Columns, Condition, Operator, are_same, is_consent};
use zajil_model::problem::{self, Problem};

/// Returns the decisions that the account remembers for its later imports.
pub(super) fn read(consent: &Conditions, only: &Conditions) -> Result<AskedColumns, Problem> {
    let mut decided = AskedColumns::default();
    // A column such as `Opt-in` is ignored only by the import that says so.
    let ignored = only.0.iter().filter(|own| own.takes_any_value());
    for condition in ignored.filter(|own| !is_consent(&own.column)) {
        decided.note(&condition.column, Meaning::NotConsent);
    }
    for condition in &consent.0 {
        let is_short = |text: &String| text.chars().count() <= Columns::MAX_NAME;
        if condition.operator != Operator::Is
            || condition.takes_any_value()
            || ![&condition.column, &condition.value]
                .into_iter()
                .all(is_short)
        {
            return Err(problem::consent_needs_value(Columns::MAX_NAME).in_field("consent"));
        }
        let mut values = decided.declared_yes(&condition.column).to_vec();
        values.push(condition.value.clone());
        decided.note(&condition.column, Meaning::Consent(values));
    }
    Ok(decided)
}

/// Fails if `consent` names a column that the list lacks. With a misspelt name, the import would
/// store people who said no as if they had said nothing.
pub(super) fn check_columns(consent: &Conditions, columns: &[String]) -> Result<(), Problem> {
    let is_unknown = |own: &&Condition| !columns.iter().any(|name| are_same(name, &own.column));
    match consent.0.iter().find(is_unknown) {
        Some(unknown) => Err(problem::consent_column_unknown(&unknown.column).in_field("consent")),
        None => Ok(()),
    }
}
