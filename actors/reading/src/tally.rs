//! Counts what was decided about the rows of a list, and warns of it. Nothing here changes a verdict.

use std::collections::HashSet;

use zajil_lists::left_out_warning;
use zajil_model::contacts::column::Filter;
use zajil_model::contacts::column::consent::{Judgement, Reason, RowDecision, Wanted};
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};

use crate::columns::note_name;
use crate::survey::{Survey, SurveyedColumn};

/// Number of people whom a request remembers for its warning about `only`: about 5 MB.
const MAX_PEOPLE: usize = 200_000;

#[derive(Debug, Default)]
pub struct Tally {
    pub wanted: Wanted,
    pub left_out: u64,
    /// Those of `left_out` that a batch shows as not in its filter.
    not_in_filter: u64,
    /// Those of `left_out` for which a contact has stored a no.
    by_stored_answer: u64,
    /// Columns in which a cell was obeyed.
    pub columns: Vec<String>,
    pub survey: Survey,
    selected: HashSet<Address>,
    /// The first person who had a row left out by `only` after another was selected.
    unmet_late: Option<Address>,
    /// Columns such as `Want offers?` in which a no was obeyed.
    assumed: Vec<String>,
}

impl Tally {
    pub(super) fn add(&mut self, row: &Judgement<'_>, only: &Filter, recipient: Option<&Address>) {
        let is_import = !self.wanted.is_for_batch();
        for name in only.columns().filter(|_| is_import) {
            note_name(&mut self.columns, name);
        }
        for name in row.obeyed_columns() {
            note_name(&mut self.columns, name);
        }
        // A sender who selects a value has said what the column means.
        let is_open = |name: &&str| only.choices(name).next().is_none();
        for name in row.assumed_columns().filter(is_open) {
            note_name(&mut self.assumed, &format!("`{name}`"));
        }
        match row.verdict {
            RowDecision::Skip(Reason::NotInFilter) => self.count_not_in_filter(),
            RowDecision::Skip(reason) => {
                self.left_out += 1;
                self.by_stored_answer += u64::from(reason == Reason::StoredAnswer);
            }
            RowDecision::Send | RowDecision::Reject(_) => {}
        }
        if let Some(recipient) = recipient
            && row.has_consent
            && !only.is_empty()
            && !self.wanted.is_opted_out()
        {
            self.note_selection(recipient, row.verdict == RowDecision::Send);
        }
    }

    pub(super) fn count_not_in_filter(&mut self) {
        self.left_out += 1;
        self.not_in_filter += u64::from(self.wanted.is_for_batch());
    }

    /// Returns the columns whose meaning the sender has decided, and those that were obeyed.
    pub fn read_columns(&self, only: &Filter) -> Vec<String> {
        let mut names = Vec::new();
        for name in decided_columns(only).chain(self.columns.iter().map(String::as_str)) {
            note_name(&mut names, name);
        }
        names
    }

    /// Returns the columns about which the sender may want to decide, each with its first values.
    pub fn answer_columns(&self, only: &Filter) -> Vec<(String, Vec<String>)> {
        let is_open = |column: &&SurveyedColumn| {
            let is_obeyed = self.columns.contains(&column.name);
            if self.wanted == Wanted::Contacts {
                // An import stores a status or a tag as it is, so there is nothing to decide.
                let is_answered = is_obeyed && column.consent.is_certain();
                let mut values = column.values.first().iter();
                let is_assumed = values
                    .any(|value| column.consent.assumed_answer(&column.name, value).is_some());
                is_answered || is_assumed || column.is_declared || column.is_ignored(self.wanted)
            } else {
                let is_guessed = is_obeyed && !column.consent.is_certain();
                is_guessed || self.survey.doubts(column, self.wanted)
            }
        };
        let show = |column: &SurveyedColumn| (column.name.clone(), column.values.first().to_vec());
        let decided = decided_columns(only)
            .map(|name| (name.to_owned(), self.survey.values_of(name).to_vec()));
        decided
            .chain(self.survey.columns.iter().filter(is_open).map(show))
            .collect()
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = Problem> {
        let all = self.survey.columns.iter();
        let doubted = all.filter(|column| self.survey.doubts(column, self.wanted));
        // The names are not shortened, because the sender copies them into `only`.
        let doubted = Vec::from_iter(doubted.map(|column| format!("`{}`", column.name)));
        let doubt = match self.wanted {
            Wanted::Contacts => problem::imported_answers_ignored,
            _ => problem::answers_ignored,
        };
        let by_columns = self.left_out - self.not_in_filter - self.by_stored_answer;
        let all = [
            left_out_warning(by_columns, &self.columns, self.wanted.is_opted_out()),
            (self.by_stored_answer > 0)
                .then(|| problem::contacts_without_consent(self.by_stored_answer)),
            (!self.assumed.is_empty()).then(|| problem::consent_assumed(self.assumed.join(", "))),
            (!doubted.is_empty()).then(|| doubt(doubted.join(", "))),
            self.unmet_late.as_ref().map(problem::condition_unmet_late),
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
}

fn decided_columns(only: &Filter) -> impl Iterator<Item = &str> {
    only.columns()
        .filter(|name| only.choices(name).next().is_some())
}
