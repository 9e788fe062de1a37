//! The choices with which an import of contacts asks what its columns of yes and no mean.
//!
//! The value of each choice is a condition for the API, such as `Offers=Yes` or `Offers=*`.

use zajil_contract::batches::AnswerColumn;
use zajil_contract::lists::{Condition, Operator};

use super::choice;
use crate::view::field::Field;
use crate::visit::Visit;

const FIELD: &str = "answers.";

/// Returns each column with its field. They keep their order, whatever is chosen in them. `obeyed`
/// has the columns that the preview has read as consent.
pub(super) fn fields(
    visit: &Visit,
    mut columns: Vec<&AnswerColumn>,
    obeyed: &[String],
) -> Vec<(String, Field)> {
    columns.sort_by_key(|own| &own.column);
    let field = |AnswerColumn { column, values }: &AnswerColumn| {
        let text = |value: &str| Condition::new(column, Operator::Is, value).ok();
        let name = format!("{FIELD}{column}");
        let chosen = choice(visit, &name).unwrap_or_default();
        let automatic = match (chosen, obeyed.contains(column)) {
            ("", true) => visit.translate("Automatic: only those who agree"),
            ("", false) => visit.translate("Automatic: all answers"),
            _ => visit.translate("Automatic"),
        };
        let mut field = Field::new(name, column).option("", automatic);
        for value in values.iter().filter(|value| !value.is_empty()) {
            if let Some(condition) = text(value).filter(|own| !own.takes_any_value()) {
                field = field.option(condition, visit.translate_with("Only “{}”", value));
            }
        }
        let all = visit.translate("All answers: not about consent");
        Some((column.clone(), field.option(text("*")?, all).value(chosen)))
    };
    columns.into_iter().filter_map(field).collect()
}

/// Returns the choices that name the yes of a column, for the parameter `consent`.
pub(super) fn declared(visit: &Visit) -> Vec<&str> {
    chosen(visit, false)
}

/// Returns the choices that say a column is not about consent, for the parameter `only`.
pub(super) fn ignored(visit: &Visit) -> Vec<&str> {
    chosen(visit, true)
}

fn chosen(visit: &Visit, takes_any_value: bool) -> Vec<&str> {
    let is_wanted = |text: &&str| {
        Condition::parse(text).is_ok_and(|own| own.takes_any_value() == takes_any_value)
    };
    let columns = visit.form.prefixed(FIELD).map(|(column, _)| column);
    let texts = columns.filter_map(|column| choice(visit, &format!("{FIELD}{column}")));
    texts.filter(is_wanted).collect()
}
