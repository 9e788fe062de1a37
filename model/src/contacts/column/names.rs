//! The names of the columns that the contacts of an account have.
//!
//! Each name comes with one contact that has the column, its *holder*. So deleting contacts costs
//! nothing here, and there is no count that a crash could falsify. When a holder has lost its
//! column, a search looks for another holder. If the search finds none, it removes the name.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use super::consent::AskedColumns;
use super::{Columns, key};
use crate::id::ContactId;

/// Earlier versions and the carry-over after a restore can pass [`Columns::MAX_NAMES`].
const MAX_STORED_NAMES: usize = 2 * Columns::MAX_NAMES;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColumnNames {
    /// With their holders, in the order of their first use.
    names: Vec<(String, Option<ContactId>)>,
    is_searching: bool,
    /// The search has read this contact and all newer ones.
    searched_to: Option<ContactId>,
    /// Lets a compare-and-set tell a search from an earlier one at the same position.
    searches: u64,
    /// Whether a contact has ever had answers about consent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_answers: bool,
    #[serde(default, skip_serializing_if = "AskedColumns::is_empty")]
    pub asked: AskedColumns,
    /// The import that has begun last.
    #[serde(default)]
    pub last_import: super::consent::ImportNumber,
}

/// What an account makes of the names in some rows.
#[derive(Debug, Default)]
pub struct Admission {
    /// The filled columns in the account's spelling, each with the index of a row that fills it.
    pub used: Vec<(String, usize)>,
    /// Whether a name was refused because the account has too many.
    pub lacks_room: bool,
    /// The names that get another spelling, or `None` for those that are refused.
    replaced: BTreeMap<String, Option<String>>,
}

impl ColumnNames {
    pub fn into_names(self) -> Vec<String> {
        self.names.into_iter().map(|(name, _)| name).collect()
    }

    /// A column that is empty in all rows takes no room.
    pub fn admit(&self, rows: &[&Columns]) -> Admission {
        let known = self.names.iter().map(|(name, _)| (key(name), &**name));
        let (mut known, mut admission) = (FxHashMap::from_iter(known), Admission::default());
        for (name, row) in first_filled_rows(rows) {
            let key = key(name);
            let mut spelling = known.get(&key).copied();
            if spelling.is_none() && row.is_some() && name.chars().count() <= Columns::MAX_NAME {
                if known.len() < Columns::MAX_NAMES {
                    known.insert(key, name);
                    spelling = Some(name);
                } else {
                    admission.lacks_room = true;
                }
            }
            let spelling = spelling.map(str::to_owned);
            admission.used.extend(spelling.clone().zip(row));
            if row.is_some() && spelling.as_deref() != Some(name) {
                admission.replaced.insert(name.to_owned(), spelling);
            }
        }
        admission
    }

    /// Records that contacts have these columns. A name without a holder begins a search.
    pub fn note(&mut self, used: &[(&str, Option<ContactId>)]) {
        let mut places =
            FxHashMap::from_iter(self.names.iter().map(|(name, _)| key(name)).zip(0..));
        for &(name, holder) in used {
            let place = *places.entry(key(name)).or_insert(self.names.len());
            if place == self.names.len() && place < MAX_STORED_NAMES {
                self.names.push((name.to_owned(), None));
            }
            if let Some((_, unknown @ None)) = self.names.get_mut(place) {
                *unknown = holder;
                // The search may have passed the contact that gets the column.
                self.is_searching &= holder.is_some();
            }
        }
    }

    /// Records the filled columns of some contacts.
    pub fn note_contacts(&mut self, contacts: &[(ContactId, &Columns)]) {
        let rows = Vec::from_iter(contacts.iter().map(|(_, columns)| *columns));
        let holder = |(name, row): (_, Option<usize>)| Some((name, Some(contacts[row?].0)));
        let found = first_filled_rows(&rows).into_iter().filter_map(holder);
        self.note(&Vec::from_iter(found));
    }

    pub fn holders(&self) -> BTreeSet<ContactId> {
        self.names.iter().filter_map(|(_, id)| *id).collect()
    }

    pub fn lacks_holders(&self) -> bool {
        self.names.iter().any(|(_, holder)| holder.is_none())
    }

    /// Begins a search if a name needs another holder. `found` has the holders that still exist.
    pub fn check_holders(&mut self, found: &BTreeMap<ContactId, Columns>) {
        for (name, holder) in &mut self.names {
            let text = |id| found.get(&id)?.get(name);
            if holder.is_some_and(|id| text(id).is_none()) {
                (*holder, self.is_searching) = (None, false);
            }
        }
        if self.lacks_holders() && !self.is_searching {
            (self.is_searching, self.searched_to) = (true, None);
            self.searches += 1;
        }
    }

    pub const fn searched_to(&self) -> Option<ContactId> {
        self.searched_to
    }

    /// Continues the search with the next older contacts. An empty page ends the search.
    pub fn search(&mut self, page: &[(ContactId, &Columns)]) {
        self.note_contacts(page);
        self.searched_to = page.last().map(|(id, _)| *id);
        if page.is_empty() {
            self.names.retain(|(_, holder)| holder.is_some());
        }
    }
}

impl Admission {
    /// Gives a row the account's spellings. Returns the names of the texts that it loses.
    #[must_use]
    pub fn apply(&self, row: &mut Columns) -> Vec<String> {
        let mut left_out = Vec::new();
        if self.replaced.is_empty() {
            return left_out;
        }
        let mut admitted = Columns::with_capacity(row.stored_bytes());
        for (name, text) in row.iter() {
            match self.replaced.get(name) {
                None => admitted.push(name, text),
                Some(Some(spelling)) => admitted.push(spelling, text),
                Some(None) if text.is_empty() => {}
                Some(None) => left_out.push(name.to_owned()),
            }
        }
        *row = admitted;
        left_out
    }
}

/// Returns each name once, with the index of the first row that has a text in that column.
fn first_filled_rows<'a>(rows: &[&'a Columns]) -> Vec<(&'a str, Option<usize>)> {
    let (mut names, mut places) = (Vec::new(), FxHashMap::default());
    for (row, columns) in rows.iter().enumerate() {
        for (name, text) in columns.iter() {
            let place = *places.entry(name).or_insert(names.len());
            if place == names.len() {
                names.push((name, None));
            }
            if !text.is_empty() {
                names[place].1.get_or_insert(row);
            }
        }
    }
    names
}
