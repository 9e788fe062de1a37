//! Obeys the columns of consent in a list and the option `only`, and counts the rows that they
//! leave out.

use std::collections::HashSet;

use zajil_actors::batch::RowErrors;
use zajil_contract::batches::AnswerColumn;
use zajil_lists::{CellFault, left_out_warning};
use zajil_model::address::Address;
use zajil_model::column::{
    Consent, ConsentColumn, Filter, Medium, is_date_of_consent, is_question, names_offers, says_no,
    says_stop, says_yes,
};
use zajil_model::problem::{self, Problem};
use zajil_model::suppression::OptOutScope;
use zajil_model::template::ColumnUse;

use super::columns::{Column, note_name};
use super::survey::{Survey, SurveyedColumn};

/// Number of people whom a request remembers for its warning about `only`: about 5 MB.
const MAX_PEOPLE: usize = 200_000;

/// The people whom a list is meant to have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Wanted {
    #[default]
    ForMarketing,
    ForService,
    Contacts,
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
    /// The person is not wanted, so their other rows are left out, too.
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
    /// Those of `left_out` that a batch shows as not in its filter.
    not_in_filter: u64,
    /// Columns in which a cell was obeyed.
    pub(crate) columns: Vec<String>,
    pub(crate) survey: Survey,
    /// Whether the last row of an import of contacts says yes.
    pub(crate) has_agreed: bool,
    selected: HashSet<Address>,
    /// The first person who had a row left out by `only` after another was selected.
    unmet_late: Option<Address>,
    has_widened_scope: bool,
}

impl ConsentCheck {
    /// Also returns the messages to which the row says no, whether or not this list is for those.
    pub(super) fn check<'r>(
        &mut self,
        mut cells: impl Iterator<Item = (&'r Column, &'r str)> + Clone,
        only: &Filter,
        is_in_filter: bool,
        recipient: Option<&Address>,
    ) -> (Option<Objection>, Option<OptOutScope>) {
        for name in only.columns() {
            if !self.is_for_batch() {
                note_name(&mut self.columns, name);
            }
        }
        let undecided = cells
            .clone()
            .filter(|(column, text)| !column.is_decided(text, only));
        let ignores_sms = undecided.clone().any(is_answer_for_whatsapp);
        let answers =
            undecided.filter(|(column, _)| !ignores_sms || medium(column) != Some(Medium::Sms));
        let has_other_answer = || {
            cells.clone().any(|(column, text)| {
                suggests_opt_out((column, text))
                    || (column.is_decided(text, only)
                        && (says_no(text) || refusal((column, text)).is_some()))
            })
        };
        let mut objection = self.check_answers(answers.clone(), is_in_filter, &has_other_answer);
        // Most rows of a list for marketing have no objection, and need not be read twice.
        let may_say_no = objection.is_some() || self.wanted == Wanted::ForService;
        let mut no = answers.filter(|_| may_say_no).filter_map(refusal).max();
        // An import stores a no for all campaigns, so a question such as `Member?` is not enough.
        let is_import = self.wanted == Wanted::Contacts;
        self.has_agreed = is_import && cells.clone().any(|cell| is_agreement(cell, only));
        self.has_widened_scope |= self.wanted == Wanted::OptedOut(OptOutScope::All)
            && is_in_filter
            && cells.clone().any(|(column, text)| {
                column.is_decided(text, only)
                    && column.consent.is_some_and(ConsentColumn::is_certain)
            })
            && cells.clone().filter_map(refusal).max() == Some(OptOutScope::Marketing);
        let is_declined = |(column, text): (&Column, &str)| {
            only.is_declined(&column.name, text) && (!is_import || names_offers(&column.name))
        };
        if !is_in_filter && cells.any(is_declined) {
            no = no.or(Some(OptOutScope::Marketing));
        }
        if let Some(recipient) = recipient
            && !only.is_empty()
            && objection.is_none()
            && (no.is_none() || self.wanted == Wanted::ForService)
            && !self.wants_opt_outs()
        {
            self.note_selection(recipient, is_in_filter);
        }
        if is_in_filter {
            self.left_out += u64::from(objection.as_ref().is_some_and(Objection::is_left_out));
        } else {
            self.count_not_in_filter();
            objection = Some(Objection {
                errors: vec![problem::row_not_in_filter()],
                ground: Ground::Condition,
            });
        }
        (objection, no)
    }

    pub(super) fn count_not_in_filter(&mut self) {
        self.left_out += 1;
        self.not_in_filter += u64::from(self.is_for_batch());
    }

    /// Returns the columns whose meaning the sender has decided, and those that were obeyed.
    pub(crate) fn read_columns(&self, only: &Filter) -> Vec<String> {
        let mut names = Vec::new();
        let decided = only
            .columns()
            .filter(|name| only.choices(name).next().is_some());
        for name in decided.chain(self.columns.iter().map(String::as_str)) {
            note_name(&mut names, name);
        }
        names
    }

    /// Returns the columns about which the sender may want to decide with `only`.
    pub(crate) fn answer_columns(&self, only: &Filter) -> Vec<AnswerColumn> {
        let is_open = |column: &&SurveyedColumn| {
            let is_certain = column.consent.is_certain();
            self.is_ignored(column) || (!is_certain && self.columns.contains(&column.name))
        };
        let show = |column: &SurveyedColumn| AnswerColumn {
            column: column.name.clone(),
            values: column.values.first().to_vec(),
        };
        let decided = only
            .columns()
            .filter(|name| only.choices(name).next().is_some());
        let decided = decided.map(|name| AnswerColumn {
            column: name.to_owned(),
            values: self.survey.values_of(name).to_vec(),
        });
        decided
            .chain(self.survey.columns.iter().filter(is_open).map(show))
            .collect()
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = Problem> {
        let ignored = self.survey.columns.iter().filter(|it| self.is_ignored(it));
        // The names are not shortened, because the sender copies them into `only`.
        let ignored = Vec::from_iter(ignored.map(|column| format!("`{}`", column.name)));
        let all = [
            left_out_warning(
                self.left_out - self.not_in_filter,
                &self.columns,
                self.wants_opt_outs(),
            ),
            (!ignored.is_empty()).then(|| problem::answers_ignored(ignored.join(", "))),
            self.unmet_late.as_ref().map(problem::condition_unmet_late),
            self.has_widened_scope.then(problem::opt_outs_too_wide),
        ];
        all.into_iter().flatten()
    }

    fn note_selection(&mut self, recipient: &Address, is_selected: bool) {
        let person = recipient.consent_key();
        if !is_selected && self.selected.contains(&person) {
            self.unmet_late.get_or_insert_with(|| recipient.clone());
        } else if is_selected && self.selected.len() < MAX_PEOPLE {
            self.selected.insert(person);
        }
    }

    /// `is_selected` is false for a row that `only` leaves out. Such a row creates no opt-out, so
    /// it must cause no warning about one.
    fn check_answers<'r>(
        &mut self,
        mut cells: impl Iterator<Item = (&'r Column, &'r str)> + Clone,
        is_selected: bool,
        has_other_answer: &dyn Fn() -> bool,
    ) -> Option<Objection> {
        let answers = cells.clone().filter_map(|(column, text)| {
            let is_for_all = !column.consent?.is_for_marketing;
            Some((self.read(column, text)?, is_for_all, &column.name))
        });
        let (consent, is_for_all, name) = answers.max()?;
        let wants_opt_outs = self.wants_opt_outs();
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
            (Consent::Dated, true) if !has_other_answer() => {
                (Ground::Unclear, problem::only_date_of_consent(name))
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
            None if self.wants_opt_outs() && is_date_of_consent(&column.name, text) => {
                Consent::Dated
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
            (Consent::Stopped, Wanted::ForMarketing | Wanted::Contacts) => Some(Consent::Denied),
            (Consent::Stopped, Wanted::ForService) => None,
            (consent, _) => Some(consent),
        }
    }

    fn is_ignored(&self, column: &SurveyedColumn) -> bool {
        column.is_ignored(|kind, text| self.effect(kind, text))
    }

    const fn is_for_batch(&self) -> bool {
        matches!(self.wanted, Wanted::ForMarketing | Wanted::ForService)
    }

    pub(super) const fn wants_opt_outs(&self) -> bool {
        matches!(self.wanted, Wanted::OptedOut(_))
    }
}

/// Returns the messages to which a cell says no.
fn refusal((column, text): (&Column, &str)) -> Option<OptOutScope> {
    column.consent?.refusal(text)
}

/// A yes also counts in any column in which `only` makes a no count.
fn is_agreement((column, text): (&Column, &str), only: &Filter) -> bool {
    column.consent.is_some_and(|kind| kind.is_agreement(text))
        || (only.is_declined(&column.name, "no") && names_offers(&column.name) && says_yes(text))
}

fn medium(column: &Column) -> Option<Medium> {
    column.consent?.medium
}

fn is_answer_for_whatsapp((column, text): (&Column, &str)) -> bool {
    column
        .consent
        .is_some_and(|kind| kind.answers_for_whatsapp(text))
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
