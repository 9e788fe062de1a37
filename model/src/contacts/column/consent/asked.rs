//! The columns that an account's imports have asked about, and what the sender has replied.

use serde::{Deserialize, Serialize};

use super::declared::read_declared;
use super::{Cell, Consent, ConsentColumn, Wanted, is_consent, is_recorded_name};
use crate::contacts::column::{Columns, Condition, Operator, are_same, key};
use crate::problem::{self, Problem};

/// The columns that contacts can have, and as many again that imports have left out.
const MAX_ASKED: usize = 2 * Columns::MAX_NAMES;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Meaning {
    /// An import has examined the column, and has warned if it looked like consent.
    Undecided,
    NotConsent,
    /// The values that mean yes.
    Consent(Vec<String>),
    NoMeans(NoMeaning),
}

crate::listed_enum! {
    /// What the sender has decided about a plain no in an opt-in column.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum NoMeaning {
        No => "no",
        NeverAsked => "never asked",
    }
}

/// In the order in which they were first asked about.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AskedColumns(Vec<(String, Meaning)>);

impl AskedColumns {
    pub(super) const NONE: &Self = &Self(Vec::new());

    /// Returns what the parameters `consent` and `only` of an import decide for later imports.
    ///
    /// # Errors
    /// A condition of `consent` does not name a yes.
    pub fn decided(consent: &[Condition], only: &[Condition]) -> Result<Self, Problem> {
        let mut decided = Self::default();
        // A column such as `Opt-in` is ignored only by the import that says so.
        let ignored = only.iter().filter(|own| own.takes_any_value());
        for condition in ignored.filter(|own| !is_consent(&own.column)) {
            decided.note(&condition.column, Meaning::NotConsent);
        }
        for condition @ Condition { column, value, .. } in consent {
            let is_long = |text: &String| text.chars().count() > Columns::MAX_NAME;
            let names_value = condition.operator == Operator::Is && !condition.takes_any_value();
            if !names_value || is_long(column) || is_long(value) {
                return Err(problem::consent_needs_value(Columns::MAX_NAME).in_field("consent"));
            }
            let mut values = decided.declared_yes(column).to_vec();
            values.push(value.clone());
            decided.note(column, Meaning::Consent(values));
        }
        Ok(decided)
    }

    /// Returns what the parameter `no_means` decides, in an account with these columns.
    ///
    /// # Errors
    /// A condition names no meaning, or a column in which a no is never in doubt.
    pub fn decided_noes(&self, no_means: &[Condition]) -> Result<Self, Problem> {
        let mut decided = Self::default();
        for condition @ Condition { column, value, .. } in no_means {
            let is_named = |meaning: &&NoMeaning| key(meaning.label()) == key(value);
            let meaning = NoMeaning::ALL.iter().find(is_named);
            let Some(meaning) = meaning.filter(|_| condition.operator == Operator::Is) else {
                return Err(problem::no_means_needs_meaning().in_field("no_means"));
            };
            if !self.can_decide_noes(column) {
                return Err(problem::no_always_counts(column).in_field("no_means"));
            }
            decided.note(column, Meaning::NoMeans(*meaning));
        }
        Ok(decided)
    }

    /// Whether a plain no in a column may be the default of a tool.
    pub fn can_decide_noes(&self, column: &str) -> bool {
        ConsentColumn::named(column).is_some_and(ConsentColumn::is_opt_in)
            && self.declared_yes(column).is_empty()
            && column.chars().count() <= Columns::MAX_NAME
    }

    pub fn no_meanings(&self) -> impl Iterator<Item = (&str, NoMeaning)> {
        self.0.iter().filter_map(|(column, meaning)| match meaning {
            Meaning::NoMeans(meaning) => Some((column.as_str(), *meaning)),
            _ => None,
        })
    }

    /// Whether a column needs no warning that it may be about consent. An import asks until the
    /// sender has decided, and a campaign does not ask again.
    pub fn is_settled(&self, column: &str, wanted: Wanted) -> bool {
        self.meaning(column)
            .is_some_and(|meaning| *meaning != Meaning::Undecided || wanted.is_for_batch())
    }

    /// Whether an import has said with `COLUMN=*` that the column with this recorded name is not
    /// about consent.
    pub(super) fn ignores(&self, recorded: &str) -> bool {
        self.0.iter().any(|(name, meaning)| {
            *meaning == Meaning::NotConsent && is_recorded_name(recorded, name)
        })
    }

    /// Removes a contact's cells in declared columns, unless they say yes.
    pub fn remove_refusals(&self, columns: &mut Columns) {
        let refuses = |(name, text): &(&str, &str)| {
            let cell = Cell {
                declared_yes: self.declared_yes(name),
                ..Cell::plain(name, text, None)
            };
            let consent = read_declared(ConsentColumn::unknown(name), &cell);
            consent.is_some_and(|consent| consent != Consent::Given)
        };
        *columns = columns.iter().filter(|cell| !refuses(cell)).collect();
    }

    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the values that mean yes, or none unless the column is declared to be one of consent.
    pub fn declared_yes(&self, column: &str) -> &[String] {
        match self.meaning(column) {
            Some(Meaning::Consent(values)) => values,
            _ => &[],
        }
    }

    /// A decision replaces an earlier one. At the limit, the oldest undecided column gives way.
    pub fn note(&mut self, column: &str, meaning: Meaning) {
        match self.place(column) {
            Some(_) if meaning == Meaning::Undecided => {}
            Some(place) => self.0[place].1 = meaning,
            None if column.chars().count() > Columns::MAX_NAME => {}
            None => self.0.push((column.to_owned(), meaning)),
        }
        if self.0.len() > MAX_ASKED {
            let mut meanings = self.0.iter().map(|(_, meaning)| meaning);
            let undecided = meanings.position(|meaning| *meaning == Meaning::Undecided);
            self.0.remove(undecided.unwrap_or(0));
        }
    }

    pub fn include(&mut self, newer: &Self) {
        for (column, meaning) in &newer.0 {
            self.note(column, meaning.clone());
        }
    }

    fn meaning(&self, column: &str) -> Option<&Meaning> {
        self.place(column).map(|place| &self.0[place].1)
    }

    fn place(&self, column: &str) -> Option<usize> {
        let names = || self.0.iter().map(|(name, _)| name);
        let exact = names().position(|name| name == column);
        exact.or_else(|| names().position(|name| are_same(name, column)))
    }
}
