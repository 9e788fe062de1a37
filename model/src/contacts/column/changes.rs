//! Counts for each column the stored values that an import empties or replaces.

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use super::Columns;
use crate::people::address::fnv1a;
use crate::people::phone::Phone;

/// Number of people and of changed cells that are remembered to recognise a person's further rows:
/// about 30 MB together. Beyond them, each row is compared with what the rows before it have left.
const MAX_REMEMBERED: usize = 500_000;

/// A cell that a row has changed. Its texts are hashes, and `None` is an empty cell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CellChange {
    column: String,
    before: Option<u64>,
    after: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangedColumn {
    pub name: String,
    /// Stored values that end up empty.
    pub emptied: u64,
    /// Stored values that end up as another text.
    pub replaced: u64,
    /// People whose rows have different texts in this column.
    pub differing: u64,
}

#[derive(Debug, Default)]
pub struct ColumnChanges {
    columns: Vec<ChangedColumn>,
    /// The first person whose rows differ.
    pub first_differing: Option<Phone>,
    /// Whether the import has created the contact, by [`Phone::duplicate_key`].
    people: FxHashMap<Phone, bool>,
    /// By the person and the place of the column.
    cells: FxHashMap<(Phone, usize), Original>,
}

#[derive(Clone, Copy, Debug)]
struct Original {
    text: Option<u64>,
    has_differed: bool,
}

impl CellChange {
    /// Returns `None` if the texts are equal.
    pub fn of(column: &str, before: Option<&str>, after: Option<&str>) -> Option<Self> {
        let hash = |text: &str| fnv1a(text.as_bytes());
        (before != after).then(|| Self {
            column: column.to_owned(),
            before: before.map(hash),
            after: after.map(hash),
        })
    }

    pub fn between(before: &Columns, after: &Columns) -> Vec<Self> {
        let mut added = Vec::from_iter(after.iter());
        let mut changes = Vec::new();
        for (name, text) in before.iter() {
            // Columns keep their order, so the first one is nearly always the same.
            let place = added.iter().position(|(own, _)| *own == name);
            let new_text = place.map(|place| added.remove(place).1);
            changes.extend(Self::of(name, Some(text), new_text));
        }
        let added = added.into_iter();
        changes.extend(added.filter_map(|(name, text)| Self::of(name, None, Some(text))));
        changes
    }
}

impl ColumnChanges {
    /// Counts what a row has changed. Call it for every row, in the order of the list.
    pub fn add(&mut self, phone: Phone, is_new: bool, changes: &[CellChange]) {
        let person = phone.duplicate_key();
        let earlier_row = self.people.get(&person).copied();
        if earlier_row.is_none() && self.people.len() < MAX_REMEMBERED {
            self.people.insert(person, is_new);
        }
        for change in changes {
            let Some(place) = self.place(&change.column) else {
                continue;
            };
            let known = self.cells.get(&(person, place)).copied();
            let mut original = known.unwrap_or(Original {
                text: change.before.filter(|_| earlier_row != Some(true)),
                has_differed: false,
            });
            let column = &mut self.columns[place];
            if let Some(count) = column.count_of(original.text, change.before) {
                *count = count.saturating_sub(1);
            }
            if let Some(count) = column.count_of(original.text, change.after) {
                *count += 1;
            }
            if earlier_row.is_some() && change.before.is_some() && !original.has_differed {
                original.has_differed = true;
                column.differing += 1;
                self.first_differing.get_or_insert(phone);
            }
            if known.is_some() || self.cells.len() < MAX_REMEMBERED {
                self.cells.insert((person, place), original);
            }
        }
    }

    /// Returns the columns in which values are lost or differ.
    pub fn columns(&self) -> impl Iterator<Item = &ChangedColumn> {
        let all = self.columns.iter();
        all.filter(|column| column.emptied + column.replaced + column.differing > 0)
    }

    fn place(&mut self, name: &str) -> Option<usize> {
        let known = self.columns.iter().position(|column| column.name == name);
        // The name and the label come on top of the columns that an account can have.
        if known.is_none() && self.columns.len() < Columns::MAX_NAMES + 2 {
            self.columns.push(ChangedColumn {
                name: name.to_owned(),
                ..ChangedColumn::default()
            });
            return Some(self.columns.len() - 1);
        }
        known
    }
}

impl ChangedColumn {
    /// Returns the count that includes a cell with this stored text and this present one.
    fn count_of(&mut self, stored: Option<u64>, present: Option<u64>) -> Option<&mut u64> {
        match (stored?, present) {
            (_, None) => Some(&mut self.emptied),
            (stored, Some(present)) => (stored != present).then_some(&mut self.replaced),
        }
    }
}
