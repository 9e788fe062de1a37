//! The choices with which an import of contacts asks what its columns of yes and no mean.
//!
//! The value of each choice is a condition for the API, such as `Offers=Yes` or `Offers=*`. One for
//! the parameter `no_means` begins with [`NO_MEANS`].

use zajil_client::Reply;
use zajil_contract::batches::AnswerColumn;
use zajil_contract::causes::code;
use zajil_contract::contacts::{NoMeaning, OptInColumn, refuses_opt_in};
use zajil_contract::lists::{Condition, Imported, Operator};

use super::choice;
use crate::view::field::Field;
use crate::visit::Visit;

const FIELD: &str = "answers.";

/// No condition begins with this, because each names a column first.
const NO_MEANS: &str = "=no ";

/// Returns each column with its field. They keep their order and their place, whatever is chosen in
/// them.
pub(super) fn fields(
    visit: &Visit,
    reply: &Reply<Imported>,
    are_asked: bool,
) -> Vec<(String, Field)> {
    let Some(contacts) = &reply.data.contacts else {
        return Vec::new();
    };
    let mut columns = Vec::from_iter(&contacts.answer_columns);
    columns.retain(|own| is_asked(visit, reply, &own.column) == are_asked);
    columns.sort_by_key(|own| &own.column);
    let show = |own: &AnswerColumn| {
        let mut opt_ins = contacts.opt_in_columns.iter();
        let opt_in = opt_ins.find(|opt_in| opt_in.column == own.column);
        let is_obeyed = reply.data.consent_columns.contains(&own.column);
        Some((own.column.clone(), field(visit, own, opt_in, is_obeyed)?))
    };
    columns.into_iter().filter_map(show).collect()
}

/// Returns the choices that name the yes of a column, for the parameter `consent`.
pub(super) fn declared(visit: &Visit) -> Vec<&str> {
    conditions(visit, false)
}

/// Returns the choices that say a column is not about consent, for the parameter `only`.
pub(super) fn ignored(visit: &Visit) -> Vec<&str> {
    conditions(visit, true)
}

pub(super) fn no_meanings(visit: &Visit) -> Vec<&str> {
    let meanings = chosen(visit).filter_map(|text| text.strip_prefix(NO_MEANS));
    meanings.collect()
}

/// Whether a warning asks about the column, or has done so earlier for the same file.
fn is_asked(visit: &Visit, reply: &Reply<Imported>, column: &str) -> bool {
    let was_asked = choice(visit, "asked").is_some() && visit.form.lists("asked", column);
    was_asked
        || reply.causes.iter().any(|cause| match cause.code.as_str() {
            code::CONSENT_ASSUMED | code::CONSENT_DOUBTED => {
                cause.names("columns").contains(&column)
            }
            code::NO_OVERRULES_YES => cause.values.get("column").is_some_and(|own| own == column),
            _ => false,
        })
}

fn field(
    visit: &Visit,
    AnswerColumn { column, values }: &AnswerColumn,
    opt_in: Option<&OptInColumn>,
    is_obeyed: bool,
) -> Option<Field> {
    let text = |value: &str| Condition::new(column, Operator::Is, value).ok();
    let name = format!("{FIELD}{column}");
    let chosen = choice(visit, &name).unwrap_or_default();
    let no_means = opt_in.and_then(|own| own.no_means.as_deref());
    let automatic = match (chosen, is_obeyed) {
        ("", _) if no_means == Some(NoMeaning::NeverAsked.label()) => {
            visit.translate("Automatic: no means never asked")
        }
        ("", true) => visit.translate("Automatic: only those who agree"),
        ("", false) => visit.translate("Automatic: all answers"),
        _ => visit.translate("Automatic"),
    };
    let mut field = Field::new(name, column).option("", automatic);
    let meanings = [
        (
            NoMeaning::NeverAsked,
            visit.translate("No means never asked"),
        ),
        (NoMeaning::No, visit.translate("No means no")),
    ];
    for (meaning, label) in meanings.into_iter().filter(|_| opt_in.is_some()) {
        field = field.option(format!("{NO_MEANS}{}", text(meaning.label())?), label);
    }
    // One slip would otherwise turn every later no into a yes.
    let may_be_yes = |value: &&String| !value.is_empty() && !refuses_opt_in(column, value);
    for value in values.iter().filter(may_be_yes) {
        if let Some(condition) = text(value).filter(|own| !own.takes_any_value()) {
            field = field.option(condition, visit.translate_with("Only “{}”", value));
        }
    }
    let all = visit.translate("All answers: not about consent");
    Some(field.option(text("*")?, all).value(chosen))
}

fn conditions(visit: &Visit, takes_any_value: bool) -> Vec<&str> {
    let is_wanted = |text: &&str| {
        !text.starts_with(NO_MEANS)
            && Condition::parse(text).is_ok_and(|own| own.takes_any_value() == takes_any_value)
    };
    chosen(visit).filter(is_wanted).collect()
}

fn chosen(visit: &Visit) -> impl Iterator<Item = &str> {
    let columns = visit.form.prefixed(FIELD).map(|(column, _)| column);
    columns.filter_map(|column| choice(visit, &format!("{FIELD}{column}")))
}
