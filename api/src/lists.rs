//! Reads uploaded lists in blocks of rows, for batches, contacts and opt-outs.

use std::cmp::Reverse;

use zajil_actors::batch::{RefusalCounts, RefusedRow};
use zajil_actors::reading::RowReader;
use zajil_contract::batches::AnswerColumn;
use zajil_contract::causes::Cause;
use zajil_contract::lists::{Conditions, EqualRefusals, RefusedRowBody};
use zajil_contract::validate::sentences_by_field;
use zajil_model::contacts::column::{DateOrder, Filter};

pub(crate) mod csv_text;
pub(crate) mod import;
mod media_type;
pub(crate) mod source;
mod text_list;
mod workbook;

pub(crate) fn show_answer_columns(reader: &RowReader) -> Vec<AnswerColumn> {
    let columns = reader.tally.answer_columns(&reader.only).into_iter();
    Vec::from_iter(columns.map(|(column, values)| AnswerColumn { column, values }))
}

pub(crate) fn show_refused_row(refused: RefusedRow) -> RefusedRowBody {
    RefusedRowBody {
        row: refused.row,
        line: refused.source.line,
        recipient: refused
            .source
            .fields
            .into_iter()
            .find_map(|(name, text)| (name == "recipient").then_some(text)),
        causes: Cause::of_fields(&refused.errors),
        errors: sentences_by_field(&refused.errors),
    }
}

pub(crate) fn show_refusals(counts: RefusalCounts) -> Vec<EqualRefusals> {
    let mut refusals = Vec::from_iter(counts.into_groups().map(|(rows, first)| EqualRefusals {
        rows,
        cause: first.errors.first().map(Cause::from),
        first: show_refused_row(first),
    }));
    refusals.sort_by_key(|equal| Reverse(equal.rows));
    refusals
}

/// Returns the filter that the parameters `only` and `date_order` stand for.
pub(crate) fn filter(only: Option<&Conditions>, order: Option<DateOrder>) -> Filter {
    Filter::new(only.map_or(&[], |only| &only.0[..]), order)
}

/// Returns the options that the parameters of an upload stand for. Each route has its own type of
/// query, and its own default for `hidden_rows`.
macro_rules! list_options {
    ($query:expr, hidden_rows = $default:literal) => {
        zajil_lists::ListOptions {
            recipient_column: $query.recipient_column.as_deref().map(str::to_owned),
            worksheet: $query.worksheet.as_deref().map(str::to_owned),
            includes_hidden_rows: $query.hidden_rows.map_or($default, |included| included.0),
            ..Default::default()
        }
    };
}
pub(crate) use list_options;
