//! The columns that an account's imports have asked about, and what the sender has replied.

use serde::{Deserialize, Serialize};

use crate::column::{Columns, are_same};

/// The columns that contacts can have, and as many again that imports have left out.
const MAX_ASKED: usize = 2 * Columns::MAX_NAMES;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Meaning {
    /// An import has examined the column, and has warned if it looked like consent.
    Undecided,
    NotConsent,
    /// The values that mean yes.
    Consent(Vec<String>),
}

/// In the order in which they were first asked about.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AskedColumns(Vec<(String, Meaning)>);

impl AskedColumns {
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn meaning(&self, column: &str) -> Option<&Meaning> {
        self.place(column).map(|place| &self.0[place].1)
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

    fn place(&self, column: &str) -> Option<usize> {
        let names = || self.0.iter().map(|(name, _)| name);
        let exact = names().position(|name| name == column);
        exact.or_else(|| names().position(|name| are_same(name, column)))
    }
}
