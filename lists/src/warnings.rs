//! Warnings about a list that can be read. The API and the command line use the same words.

use crate::error::{NAME_THE_COLUMN, quoted};
use crate::summary::{HiddenRows, Summary};

/// Beginning of the warning about an ignored column of countries.
pub const NATIONAL_NUMBERS: &str = "Numbers without a plus are read as those of";

/// Beginning of the warning about digits that are a mobile number at home and abroad.
pub const TWO_MOBILE_NUMBERS: &str = "Some numbers without a plus also exist abroad";

/// Beginning of the warning about a column that may be one of consent.
pub const DOUBTED_CONSENT: &str = "A column may say that people want no messages";

/// Warnings that each block of a list can repeat. A command shows the first of each kind.
#[derive(Debug, Default)]
pub struct RepeatedWarnings([Option<String>; 3]);

impl RepeatedWarnings {
    /// Takes the warnings of a block, and drops those of other kinds.
    pub fn add(&mut self, warnings: &[String]) {
        let kinds = [NATIONAL_NUMBERS, TWO_MOBILE_NUMBERS, DOUBTED_CONSENT];
        for (first, kind) in self.0.iter_mut().zip(kinds) {
            if first.is_none() {
                *first = warnings.iter().find(|text| text.starts_with(kind)).cloned();
            }
        }
    }

    /// Returns the first warning of each kind.
    pub fn into_texts(self) -> impl Iterator<Item = String> {
        self.0.into_iter().flatten()
    }
}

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

/// Returns the warning that columns of consent have left out rows.
#[must_use]
pub fn left_out_warning(rows: u64, columns: &[String]) -> Option<String> {
    (rows > 0).then(|| {
        format!(
            "Rows that are left out because of {}: {rows}. If a column is not about consent to \
             these messages, rename or remove it.",
            quoted(columns)
        )
    })
}

/// Returns the warning that an import has no use for some columns.
#[must_use]
pub fn ignored_columns_warning(columns: &[String]) -> Option<String> {
    (!columns.is_empty()).then(|| format!("Columns that are ignored: {}.", quoted(columns)))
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
