//! Warnings about a list that can be read. The API and the command line use the same words.

use crate::error::{NAME_THE_COLUMN, quoted};
use crate::summary::{HiddenRows, Summary};

/// Beginning of the warning about an ignored column of countries. It is the same for each block of a
/// list, so a command shows it once.
pub const NATIONAL_NUMBERS: &str = "Numbers without a plus are read as those of";

impl Summary {
    /// Returns sentences about rows and columns that the sender may not have meant.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let column = &self.recipient;
        let others = (!column.others.is_empty()).then(|| {
            format!(
                "The recipients are taken from `{}`, not from {}. If that is wrong, \
                 {NAME_THE_COLUMN}.",
                column.name,
                quoted(&column.others)
            )
        });
        hidden_rows(&self.hidden)
            .into_iter()
            .chain(others)
            .collect()
    }
}

/// Returns the warning that a placeholder gets no text in some rows.
#[must_use]
pub fn empty_values_warning(column: &str, rows: u64) -> String {
    format!(
        "Rows with an empty value in the column `{column}`: {rows}. Fill these cells, or write a \
         default like {{{{{column}|text}}}}."
    )
}

fn hidden_rows(hidden: &HiddenRows) -> Option<String> {
    let (result, option) = if hidden.are_included {
        ("included", "skip")
    } else {
        ("left out", "include")
    };
    let mut lines: Vec<_> = hidden.first_lines.iter().map(u64::to_string).collect();
    if hidden.count > lines.len() as u64 {
        lines.push("…".to_owned());
    }
    (hidden.count > 0).then(|| {
        format!(
            "Hidden or filtered rows that are {result}: {} (line {}). To {option} them, set \
             `hidden_rows={option}` (`--hidden-rows {option}` on the command line).",
            hidden.count,
            lines.join(", ")
        )
    })
}
