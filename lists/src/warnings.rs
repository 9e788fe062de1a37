//! Warnings about a list that can be read. The API and the command line use the same words.

use zajil_model::phone::Country;
use zajil_model::problem::{self, Problem, code};

use crate::error::quoted;
use crate::number_format::Language;
use crate::summary::{Format, HiddenRows, Summary};

/// The codes of the warnings that each block of a list can repeat.
const REPEATED: [&str; 6] = [
    code::COUNTRY_COLUMN_IGNORED,
    code::NUMBERS_ALSO_ABROAD,
    code::CONSENT_DOUBTED,
    code::CONSENT_REFUSED_LATE,
    code::OPT_OUTS_TOO_WIDE,
    code::OPT_INS_AS_OPT_OUTS,
];

/// Warnings that each block of a list can repeat. A command shows the first of each kind.
#[derive(Debug, Default)]
pub struct RepeatedWarnings([Option<String>; REPEATED.len()]);

impl RepeatedWarnings {
    /// Takes the code and the sentence of each warning of a block. Drops those of other kinds.
    pub fn add<'w>(&mut self, warnings: impl Iterator<Item = (&'w str, &'w str)>) {
        for (code, sentence) in warnings {
            if let Some(kind) = REPEATED.iter().position(|repeated| *repeated == code) {
                self.0[kind].get_or_insert_with(|| sentence.to_owned());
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
    ) -> Option<Problem> {
        let usual = Language::other_than_english(&country?.to_string())?;
        let has_formats =
            matches!(self.format, Format::Xlsx | Format::Xls) && self.columns.len() > 1;
        (has_formats && language.is_none()).then(|| problem::list_language_needed(usual))
    }

    /// Returns warnings about rows and columns that the sender may not have meant.
    #[must_use]
    pub fn warnings(&self) -> Vec<Problem> {
        let column = &self.recipient;
        let others = (!column.others.is_empty())
            .then(|| problem::recipient_column_guessed(&column.name, quoted(&column.others)));
        hidden_rows(&self.hidden)
            .into_iter()
            .chain(others)
            .collect()
    }
}

/// Returns the warning that columns of consent have left out rows.
#[must_use]
pub fn left_out_warning(rows: u64, columns: &[String]) -> Option<Problem> {
    (rows > 0).then(|| problem::rows_without_consent(quoted(columns), rows))
}

/// Returns the warning that an import has no use for some columns.
#[must_use]
pub fn ignored_columns_warning(columns: &[String]) -> Option<Problem> {
    (!columns.is_empty()).then(|| problem::columns_ignored(quoted(columns)))
}

fn hidden_rows(hidden: &HiddenRows) -> Option<Problem> {
    let warning = if hidden.are_included {
        problem::hidden_rows_included
    } else {
        problem::hidden_rows_skipped
    };
    let mut lines: Vec<_> = hidden.first_lines.iter().map(u64::to_string).collect();
    if hidden.count > lines.len() as u64 {
        lines.push("…".to_owned());
    }
    (hidden.count > 0).then(|| warning(hidden.count, lines.join(", ")))
}
