//! Obeys the columns of consent in a list and the option `only`, and counts the rows that they
//! leave out.

use std::collections::HashSet;

use zajil_actors::batch::RowErrors;
use zajil_contract::batches::AnswerColumn;
use zajil_lists::{CellFault, left_out_warning};
use zajil_model::address::Address;
use zajil_model::column::{Consent, ConsentColumn, Medium, is_question, says_stop, says_yes};
use zajil_model::problem::{self, Problem};
use zajil_model::suppression::OptOutScope;
use zajil_model::template::ColumnUse;

use super::columns::{Column, note_name};
use super::only::Only;
use super::survey::{Survey, SurveyedColumn};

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
    ground: Ground,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ground {
    /// A cell is unclear, so the row is refused.
    Unclear,
    /// The person is not wanted, so their later rows are left out, too.
    Person,
    /// The row does not meet a condition of `only`. Another row of the person may.
    Condition,
}

impl Objection {
    fn new(ground: Ground, problem: Problem, column: &str) -> Self {
        let errors = vec![problem.at(format_args!("variables.{column}"))];
        Self { errors, ground }
    }

    pub(super) fn is_left_out(&self) -> bool {
        self.ground != Ground::Unclear
    }
}

#[derive(Debug, Default)]
pub(crate) struct ConsentCheck {
    pub(super) wanted: Wanted,
    pub(crate) left_out: u64,
    /// Columns in which a cell was obeyed.
    pub(crate) columns: Vec<String>,
    pub(super) survey: Survey,
    taken: HashSet<Address>,
    denied: HashSet<Address>,
    /// The warning about the first person who had a row left out after another was taken.
    late_refusal: Option<Problem>,
    has_widened_scope: bool,
    has_dated_opt_ins: bool,
}

impl ConsentCheck {
    pub(super) fn check<'r>(
        &mut self,
        cells: impl Iterator<Item = (&'r Column, &'r str)> + Clone,
        only: &mut Only,
    ) -> Option<Objection> {
        let unmet = only.unmet(&cells);
        for name in only.columns() {
            note_name(&mut self.columns, name);
        }
        let only = &*only;
        let undecided = cells.filter(|(column, text)| !only.decides(column, text));
        let mut objection = self.check_answers(undecided, unmet.is_none());
        if let Some(name) = unmet
            && !objection.as_ref().is_some_and(Objection::is_left_out)
        {
            let problem = problem::consent_refused(&name);
            objection = Some(Objection::new(Ground::Condition, problem, &name));
        }
        self.left_out += u64::from(objection.as_ref().is_some_and(Objection::is_left_out));
        objection
    }

    /// Remembers the person of a row that is not taken.
    pub(super) fn remember(&mut self, recipient: &Address, objection: &Objection) {
        let person = recipient.consent_key();
        if self.late_refusal.is_none() && self.taken.contains(&person) {
            self.late_refusal = match objection.ground {
                Ground::Unclear => None,
                Ground::Person => Some(problem::consent_refused_late(recipient)),
                Ground::Condition => Some(problem::condition_unmet_late(recipient)),
            };
        }
        if objection.ground == Ground::Person && self.denied.len() < MAX_PEOPLE {
            self.denied.insert(person);
        }
    }

    /// Leaves out a row without a fault of its own if an earlier row of the person denied consent.
    pub(super) fn check_person(&mut self, recipient: &Address) -> Option<Objection> {
        let may_deny = !self.columns.is_empty() || !self.survey.0.is_empty();
        if !may_deny || self.wants_opt_outs() {
            return None;
        }
        let person = recipient.consent_key();
        if self.denied.contains(&person) {
            self.left_out += 1;
            return Some(Objection {
                errors: vec![problem::consent_refused_earlier().at("recipient")],
                ground: Ground::Person,
            });
        }
        if self.taken.len() < MAX_PEOPLE {
            self.taken.insert(person);
        }
        None
    }

    /// Returns the columns about which the sender may want to decide with `only`.
    pub(crate) fn answer_columns(&self) -> Vec<AnswerColumn> {
        let is_open = |column: &&SurveyedColumn| {
            let is_certain = column.consent.is_some_and(ConsentColumn::is_certain);
            self.is_ignored(column) || (!is_certain && self.columns.contains(&column.name))
        };
        let show = |column: &SurveyedColumn| AnswerColumn {
            column: column.name.clone(),
            values: column.values.first().to_vec(),
        };
        self.survey.0.iter().filter(is_open).map(show).collect()
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = Problem> {
        let ignored = self.survey.0.iter().filter(|it| self.is_ignored(it));
        // The names are not shortened, because the sender copies them into `only`.
        let ignored = Vec::from_iter(ignored.map(|column| format!("`{}`", column.name)));
        let all = [
            left_out_warning(self.left_out, &self.columns),
            (!ignored.is_empty()).then(|| problem::answers_ignored(ignored.join(", "))),
            self.late_refusal.clone(),
            self.has_widened_scope.then(problem::opt_outs_too_wide),
            self.has_dated_opt_ins.then(problem::opt_ins_as_opt_outs),
        ];
        all.into_iter().flatten()
    }

    /// `is_selected` is false for a row that `only` leaves out. Such a row creates no opt-out, so
    /// it must cause no warning about one.
    fn check_answers<'r>(
        &mut self,
        cells: impl Iterator<Item = (&'r Column, &'r str)> + Clone,
        is_selected: bool,
    ) -> Option<Objection> {
        let ignores_sms = cells.clone().any(is_answer_for_whatsapp);
        let mut cells =
            cells.filter(|(column, _)| !ignores_sms || medium(column) != Some(Medium::Sms));
        let answers = cells.clone().filter_map(|(column, text)| {
            let is_for_all = !column.consent?.is_for_marketing;
            Some((self.read(column, text)?, is_for_all, &column.name))
        });
        let (consent, is_for_all, name) = answers.max()?;
        let wants_opt_outs = self.wants_opt_outs();
        self.has_dated_opt_ins |= is_selected && wants_opt_outs && consent == Consent::Dated;
        self.has_widened_scope |= is_selected
            && self.wanted == Wanted::OptedOut(OptOutScope::All)
            && consent == Consent::Denied
            && !is_for_all;
        if wants_opt_outs
            && consent == Consent::Given
            && let Some((other, _)) = cells.find(|cell| suggests_opt_out(*cell))
        {
            let problem = problem::consent_contradicts(name, &other.name);
            return Some(Objection::new(Ground::Unclear, problem, name));
        }
        let (ground, problem) = match (consent, wants_opt_outs) {
            (Consent::Denied, false) | (Consent::Given, true) => {
                (Ground::Person, problem::consent_refused(name))
            }
            (Consent::Unclear, _) | (Consent::Probable, true) => {
                (Ground::Unclear, problem::consent_unclear(name))
            }
            _ => return None,
        };
        Some(Objection::new(ground, problem, name))
    }

    fn read(&mut self, column: &Column, text: &str) -> Option<Consent> {
        let kind = column.consent?;
        if kind.is_for_marketing && self.wanted == Wanted::ForService {
            return None;
        }
        let consent = match self.effect(kind, text) {
            Some(Consent::Unclear) if is_content(column, text) => return None,
            // The question of a form may ask for consent, and opt-outs are removed only one by one.
            None if self.wants_opt_outs() && is_question(&column.name) && says_yes(text) => {
                Consent::Unclear
            }
            effect => effect?,
        };
        // In a list of opt-outs, a mark such as `STOP` changes nothing.
        if consent != Consent::Stopped {
            note_name(&mut self.columns, &column.name);
        }
        Some(consent)
    }

    /// Returns what a cell means for the people whom this list is meant to have.
    fn effect(&self, kind: ConsentColumn, text: &str) -> Option<Consent> {
        match (kind.read(text)?, self.wanted) {
            (Consent::Stopped, Wanted::ForMarketing) => Some(Consent::Denied),
            (Consent::Stopped, Wanted::ForService) => None,
            (consent, _) => Some(consent),
        }
    }

    fn is_ignored(&self, column: &SurveyedColumn) -> bool {
        column.is_ignored(|kind, text| self.effect(kind, text))
    }

    const fn wants_opt_outs(&self) -> bool {
        matches!(self.wanted, Wanted::OptedOut(_))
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
        Some(kind) if kind.read(text) == Some(Consent::Stopped) => true,
        _ => says_stop(text),
    }
}

/// Returns whether a cell is meant for a message, as the link in a column `Unsubscribe` is.
fn is_content(column: &Column, text: &str) -> bool {
    let is_shown = column.usage != ColumnUse::Unused && CellFault::of(text).is_none();
    is_shown || text.contains("://") || text.starts_with("www.")
}
