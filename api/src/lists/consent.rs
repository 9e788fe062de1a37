//! Obeys the columns of consent in a list, and counts the rows that they leave out.

use zajil_actors::batch::RowErrors;
use zajil_lists::{DOUBTED_CONSENT, left_out_warning};
use zajil_model::column::Consent;

use super::columns::{Column, note_name};

/// The people whom a list is meant to have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Wanted {
    #[default]
    ForMarketing,
    ForService,
    OptedOut,
}

/// Reason why a row is not taken.
pub(super) struct Objection {
    pub(super) errors: RowErrors,
    /// If not, the cell is unclear, and the row is refused.
    pub(super) is_left_out: bool,
}

#[derive(Debug, Default)]
pub(crate) struct ConsentCheck {
    pub(super) wanted: Wanted,
    pub(crate) left_out: u64,
    /// Columns in which a cell was obeyed.
    pub(crate) columns: Vec<String>,
    doubted: Vec<String>,
}

impl ConsentCheck {
    pub(super) fn check<'r>(
        &mut self,
        cells: impl Iterator<Item = (&'r Column, &'r str)>,
    ) -> Option<Objection> {
        let answers =
            cells.filter_map(|(column, text)| Some((self.read(column, text)?, &column.name)));
        let (consent, name) = answers.max()?;
        let is_left_out = match (consent, self.wanted == Wanted::OptedOut) {
            (Consent::Denied, false) | (Consent::Given, true) => true,
            (Consent::Unclear, _) | (Consent::Probable, true) => false,
            _ => return None,
        };
        self.left_out += u64::from(is_left_out);
        let sentence = if is_left_out {
            format!("The column `{name}` leaves this row out.")
        } else {
            format!(
                "The cell in the column `{name}` does not say whether the person wants messages: \
                 write subscribed or unsubscribed, or rename the column if it is not about consent."
            )
        };
        Some(Objection {
            errors: vec![(format!("variables.{name}"), vec![sentence])],
            is_left_out,
        })
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let doubted = (!self.doubted.is_empty()).then(|| {
            format!(
                "{DOUBTED_CONSENT}, but that is not certain and has no effect: `{}`. To apply it, \
                 call it `opt_in` or `opt_out`, with yes and no in its cells.",
                self.doubted.join("`, `")
            )
        });
        left_out_warning(self.left_out, &self.columns)
            .into_iter()
            .chain(doubted)
    }

    fn read(&mut self, column: &Column, text: &str) -> Option<Consent> {
        let kind = column.consent?;
        if kind.is_for_marketing && self.wanted == Wanted::ForService {
            return None;
        }
        let consent = kind.read(text)?;
        let names = match consent {
            Consent::Doubted => &mut self.doubted,
            _ => &mut self.columns,
        };
        note_name(names, &column.name);
        Some(consent)
    }
}
