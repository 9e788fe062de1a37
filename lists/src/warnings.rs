//! Warnings about a list that can be read. The API and the command line use the same words.

use zajil_model::phone::Country;

use crate::error::{NAME_THE_COLUMN, quoted};
use crate::number_format::Language;
use crate::summary::{Format, HiddenRows, Summary};

/// Beginning of the warning about an ignored column of countries.
pub const NATIONAL_NUMBERS: &str = "Numbers without a plus are read as those of";

/// Beginning of the warning about digits that are a mobile number at home and abroad.
pub const TWO_MOBILE_NUMBERS: &str = "Some numbers without a plus also exist abroad";

/// Beginning of the warning about a column that may be one of consent.
pub const DOUBTED_CONSENT: &str = "A column may say that people want no messages";

/// Beginning of the warning about a person whose refusal comes after a row that was taken.
pub const LATE_REFUSAL: &str =
    "Some people want no messages, but an earlier row of theirs is not left out";

/// Warning about an import of opt-outs whose scope is wider than what the list says.
pub const ONLY_MARKETING: &str = "Some rows refuse only marketing, but their opt-outs stop all \
    messages. To allow service messages, remove these opt-outs, and import the list with \
    `scope=marketing` (`--scope marketing` on the command line).";

/// Warning about an import of opt-outs that may be a list of subscribers.
pub const DATED_OPT_INS: &str = "Rows with the date of an opt-in are imported as opt-outs, too. \
    If these people still want messages, remove their opt-outs.";

/// Warnings that each block of a list can repeat. A command shows the first of each kind.
#[derive(Debug, Default)]
pub struct RepeatedWarnings([Option<String>; 6]);

impl RepeatedWarnings {
    /// Takes the warnings of a block, and drops those of other kinds.
    pub fn add(&mut self, warnings: &[String]) {
        let kinds = [
            NATIONAL_NUMBERS,
            TWO_MOBILE_NUMBERS,
            DOUBTED_CONSENT,
            LATE_REFUSAL,
            ONLY_MARKETING,
            DATED_OPT_INS,
        ];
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
    /// Returns a warning if a batch without a `language` reads an Excel workbook in English, although
    /// its country has another language.
    #[must_use]
    pub fn language_warning(
        &self,
        language: Option<&str>,
        country: Option<Country>,
    ) -> Option<String> {
        let usual = Language::other_than_english(&country?.to_string())?;
        let has_formats =
            matches!(self.format, Format::Xlsx | Format::Xls) && self.columns.len() > 1;
        (has_formats && language.is_none()).then(|| {
            format!(
                "Any amounts and months are written in English, unless their format names a \
                 language. To choose one, set `list_language` of the batch or account \
                 (`--list-language {usual}` or `--list-language en` on the command line)."
            )
        })
    }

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
