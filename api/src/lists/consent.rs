//! Obeys the columns of consent in a list, and counts the rows that they leave out.

use std::collections::HashSet;

use zajil_actors::batch::RowErrors;
use zajil_lists::{CellFault, left_out_warning};
use zajil_model::address::Address;
use zajil_model::column::{Consent, Medium, says_stop};
use zajil_model::problem::{self, Problem};
use zajil_model::suppression::OptOutScope;
use zajil_model::template::ColumnUse;

use super::columns::{Column, note_name};

/// Number of people with consent, and of those without, whom a request remembers: about 10 MB.
const MAX_PEOPLE: usize = 200_000;

/// The people whom a list is meant to have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Wanted {
    #[default]
    ForMarketing,
    ForService,
    OptedOut(OptOutScope),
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
    taken: HashSet<Address>,
    denied: HashSet<Address>,
    /// The first person who was denied after being taken.
    late_refusal: Option<Address>,
    has_widened_scope: bool,
    has_dated_opt_ins: bool,
}

impl ConsentCheck {
    pub(super) fn check<'r>(
        &mut self,
        cells: impl Iterator<Item = (&'r Column, &'r str)> + Clone,
    ) -> Option<Objection> {
        let ignores_sms = cells.clone().any(is_answer_for_whatsapp);
        let mut cells =
            cells.filter(|(column, _)| !ignores_sms || medium(column) != Some(Medium::Sms));
        let answers = cells.clone().filter_map(|(column, text)| {
            let is_for_all = !column.consent?.is_for_marketing;
            Some((self.read(column, text)?, is_for_all, &column.name))
        });
        let (consent, is_for_all, name) = answers.max()?;
        let wants_opt_outs = matches!(self.wanted, Wanted::OptedOut(_));
        self.has_dated_opt_ins |= wants_opt_outs && consent == Consent::Dated;
        self.has_widened_scope |= self.wanted == Wanted::OptedOut(OptOutScope::All)
            && consent == Consent::Denied
            && !is_for_all;
        if wants_opt_outs
            && consent == Consent::Given
            && let Some((other, _)) = cells.find(|cell| suggests_opt_out(*cell))
        {
            let problem = problem::consent_contradicts(name, &other.name);
            return Some(Objection {
                errors: vec![problem.at(format_args!("variables.{name}"))],
                is_left_out: false,
            });
        }
        let is_left_out = match (consent, wants_opt_outs) {
            (Consent::Denied, false) | (Consent::Given, true) => true,
            (Consent::Unclear, _) | (Consent::Probable, true) => false,
            _ => return None,
        };
        self.left_out += u64::from(is_left_out);
        let problem = if is_left_out {
            problem::consent_refused(name)
        } else {
            problem::consent_unclear(name)
        };
        Some(Objection {
            errors: vec![problem.at(format_args!("variables.{name}"))],
            is_left_out,
        })
    }

    /// Remembers the person of a row that is left out.
    pub(super) fn deny(&mut self, recipient: &Address) {
        let person = recipient.consent_key();
        if self.late_refusal.is_none() && self.taken.contains(&person) {
            self.late_refusal = Some(recipient.clone());
        }
        if self.denied.len() < MAX_PEOPLE {
            self.denied.insert(person);
        }
    }

    /// Leaves out a row without a fault of its own if an earlier row of the person denied consent.
    pub(super) fn check_person(&mut self, recipient: &Address) -> Option<Objection> {
        if self.columns.is_empty() || matches!(self.wanted, Wanted::OptedOut(_)) {
            return None;
        }
        let person = recipient.consent_key();
        if self.denied.contains(&person) {
            self.left_out += 1;
            let problem = problem::consent_refused_earlier();
            return Some(Objection {
                errors: vec![problem.at("recipient")],
                is_left_out: true,
            });
        }
        if self.taken.len() < MAX_PEOPLE {
            self.taken.insert(person);
        }
        None
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = Problem> {
        let doubted = (!self.doubted.is_empty())
            .then(|| problem::consent_doubted(format_args!("`{}`", self.doubted.join("`, `"))));
        let late = self
            .late_refusal
            .as_ref()
            .map(problem::consent_refused_late);
        left_out_warning(self.left_out, &self.columns)
            .into_iter()
            .chain(doubted)
            .chain(late)
            .chain(
                self.has_widened_scope
                    .then_some(problem::opt_outs_too_wide()),
            )
            .chain(
                self.has_dated_opt_ins
                    .then_some(problem::opt_ins_as_opt_outs()),
            )
    }

    fn read(&mut self, column: &Column, text: &str) -> Option<Consent> {
        let kind = column.consent?;
        if kind.is_for_marketing && self.wanted == Wanted::ForService {
            return None;
        }
        let consent = match kind.read(text)? {
            Consent::Unclear if is_content(column, text) => Consent::Doubted,
            consent => consent,
        };
        let names = match consent {
            Consent::Doubted => &mut self.doubted,
            _ => &mut self.columns,
        };
        note_name(names, &column.name);
        Some(consent)
    }
}

fn medium(column: &Column) -> Option<Medium> {
    column.consent?.medium
}

fn is_answer_for_whatsapp((column, text): (&Column, &str)) -> bool {
    medium(column) == Some(Medium::WhatsApp)
        && !text.is_empty()
        && matches!(
            column.consent.and_then(|kind| kind.read(text)),
            Some(Consent::Dated | Consent::Given | Consent::Denied)
        )
}

fn suggests_opt_out((column, text): (&Column, &str)) -> bool {
    match column.consent {
        Some(kind) if kind.is_certain() || kind.medium == Some(Medium::Email) => false,
        Some(kind) if kind.read(text) == Some(Consent::Doubted) => true,
        _ => says_stop(text),
    }
}

/// Returns whether a cell is meant for a message, as the link in a column `Unsubscribe` is.
fn is_content(column: &Column, text: &str) -> bool {
    let is_shown = column.usage != ColumnUse::Unused && CellFault::of(text).is_none();
    is_shown || text.contains("://") || text.starts_with("www.")
}
