//! The parameter `no_means` of an import, and the part of its response that is about consent.

use zajil_contract::contacts::{ImportedContacts, OptInColumn, OverrulingColumn};
use zajil_contract::lists::Conditions;
use zajil_model::contacts::column::are_same;
use zajil_model::contacts::column::consent::{AskedColumns, is_recorded_name, refuses_opt_in};
use zajil_model::contacts::import::{self, ImportCounts};
use zajil_model::problem::{self, Problem};

pub(super) fn declared_as_yes(consent: &Conditions) -> Option<Problem> {
    let mut declared = consent.0.iter();
    let reversed = declared.find(|own| refuses_opt_in(&own.column, &own.value))?;
    Some(problem::no_declared_as_yes(
        &reversed.column,
        &reversed.value,
    ))
}

/// Returns what the audit log says about the decisions of an import.
pub(super) fn audited(no_means: &Conditions, unrecorded_noes: Option<u64>) -> Option<String> {
    let decisions = no_means.0.iter().map(|own| format!("no_means {own}"));
    let confirmation = unrecorded_noes.map(|people| format!("unrecorded_noes {people}"));
    let all = Vec::from_iter(decisions.chain(confirmation));
    (!all.is_empty()).then(|| all.join(", "))
}

/// `columns` are those of the list.
pub(super) fn show(
    counted: &ImportCounts,
    asked: &AskedColumns,
    columns: &[String],
    is_confirmed: bool,
) -> ImportedContacts {
    let show_opt_in = |column: &String| {
        let decided = asked.no_meanings().find(|(own, _)| are_same(own, column));
        OptInColumn {
            column: column.clone(),
            no_means: decided.map(|(_, meaning)| meaning.label().to_owned()),
        }
    };
    let opt_ins = columns.iter().filter(|name| asked.can_decide_noes(name));
    let overruling = counted.overruled.0.iter();
    let (kept, removed) = if is_confirmed {
        (0, counted.unrecorded_noes)
    } else {
        (counted.unrecorded_noes, 0)
    };
    ImportedContacts {
        declined: counted.declined,
        declined_other_channel: counted.declined_other_channel,
        unclear: counted.unclear,
        still_declined: counted.still_declined,
        kept_marks: counted.kept_marks,
        agreed_again: counted.agreed_again,
        lost_yes: counted.lost_yes,
        said_yes: counted.said_yes,
        said_no: counted.said_no,
        said_nothing: counted.said_nothing,
        overruling_columns: overruling.map(|own| show_column(own, columns)).collect(),
        opt_in_columns: opt_ins.map(show_opt_in).collect(),
        taken_back: counted.taken_back,
        unrecorded_noes: kept,
        unrecorded_taken_back: removed,
        ..ImportedContacts::default()
    }
}

fn show_column(counted: &import::OverrulingColumn, columns: &[String]) -> OverrulingColumn {
    let is_it = |name: &&String| is_recorded_name(&counted.column, name);
    let column = columns.iter().find(is_it).unwrap_or(&counted.column);
    OverrulingColumn {
        column: column.clone(),
        answer: if counted.is_yes { "yes" } else { "no" }.to_owned(),
        people: counted.people,
        undecided: counted.undecided,
        examples: counted.examples.iter().map(ToString::to_string).collect(),
    }
}
