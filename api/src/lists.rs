//! Reads uploaded lists in blocks of rows, for batches, contacts and opt-outs.

use zajil_actors::batch::RefusedRow;
use zajil_contract::causes::Cause;
use zajil_contract::lists::{HIDDEN_ROWS, RefusedRowBody};
use zajil_contract::validate::sentences_by_field;
use zajil_contract::validate::{ObjectReader, field};
use zajil_lists::ListOptions;

pub(crate) mod block;
pub(crate) mod columns;
pub(crate) mod consent;
pub(crate) mod import;
mod media_type;
mod recipient;
pub(crate) mod rows;
pub(crate) mod source;
mod text_list;
mod workbook;

/// Maximum length of the name of a column or a worksheet.
const MAX_NAME: usize = 255;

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

/// Reads the parameters that select the cells of a list.
pub(crate) fn list_options(
    form: &mut ObjectReader<'_, '_>,
    includes_hidden_by_default: bool,
) -> ListOptions {
    let hidden_rows = form.optional("hidden_rows", field::choice(HIDDEN_ROWS));
    ListOptions {
        recipient_column: form.optional("recipient_column", field::text(1, MAX_NAME)),
        includes_hidden_rows: hidden_rows.unwrap_or(includes_hidden_by_default),
        worksheet: form.optional("worksheet", field::text(1, MAX_NAME)),
        ..ListOptions::default()
    }
}
