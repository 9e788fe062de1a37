//! Counts the values of columns in bounded memory, so that a sender can choose among them.

use std::cmp::Reverse;
use std::collections::HashMap;

use super::condition::comparable;

/// Number of spellings that are counted in a column: enough for the cities of a shop's customers.
const MAX_SPELLINGS: usize = 200;

/// Number of values that a sentence names, and by which a column is judged. Answers and statuses
/// have fewer, even with some spellings of each.
const MAX_FIRST: usize = 12;

/// The label of a checkbox can be a long sentence, but nobody chooses a longer cell.
const MAX_VALUE_BYTES: usize = 1_000;

/// Size of a column's spellings together, so that the widest list needs about 3 MB of them.
const MAX_COLUMN_BYTES: usize = 16_000;

/// As many columns as a list can have. Each JSON row can bring new ones.
const MAX_COLUMNS: usize = 200;

/// The first different values of a column, with the number of cells that have each.
#[derive(Clone, Debug, Default)]
pub struct ColumnValues {
    counts: HashMap<String, u64>,
    bytes: usize,
    filled: u64,
    has_uncounted: bool,
    first: Vec<String>,
    /// Whether there are values behind the first ones.
    pub(super) has_more: bool,
}

/// The values of all columns of some rows.
#[derive(Clone, Debug, Default)]
pub struct ValueCounts {
    columns: Vec<(String, ColumnValues)>,
    rows: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CountedColumn {
    pub name: String,
    /// The most frequent comes first. Spellings that a filter does not tell apart are one value.
    pub values: Vec<(String, u64)>,
    /// Rows in which the cell is empty or missing.
    pub empty: u64,
    /// Whether the column has values that were not counted.
    pub has_more: bool,
}

impl ColumnValues {
    pub fn add(&mut self, cell: &str) {
        self.filled += u64::from(!cell.is_empty());
        if let Some(count) = self.counts.get_mut(cell) {
            *count += 1;
            return;
        }
        let fits = self.counts.len() < MAX_SPELLINGS
            && cell.len() <= MAX_VALUE_BYTES.min(MAX_COLUMN_BYTES - self.bytes);
        self.has_uncounted |= !fits;
        if fits {
            self.bytes += cell.len();
            self.counts.insert(cell.to_owned(), 1);
        }
        if !self.has_more
            && !self
                .first
                .iter()
                .any(|known| known.eq_ignore_ascii_case(cell))
        {
            self.has_more = !fits || self.first.len() == MAX_FIRST;
            self.first.extend((!self.has_more).then(|| cell.to_owned()));
        }
    }

    /// Returns a few values in the order of their first rows.
    pub fn first(&self) -> &[String] {
        &self.first
    }

    /// Each value has its most frequent spelling.
    fn by_frequency(&self) -> Vec<(String, u64)> {
        let mut spellings = Vec::from_iter(self.counts.iter().filter(|(cell, _)| !cell.is_empty()));
        spellings.sort_by_key(|(cell, count)| (Reverse(**count), *cell));
        let (mut values, mut places) = (Vec::<(String, u64)>::new(), HashMap::new());
        for (cell, count) in spellings {
            let place = *places
                .entry(String::from_iter(comparable(cell)))
                .or_insert(values.len());
            match values.get_mut(place) {
                Some((_, sum)) => *sum += count,
                None => values.push((cell.clone(), *count)),
            }
        }
        values.sort_by_key(|(_, count)| Reverse(*count));
        values
    }
}

impl ValueCounts {
    /// Counts a row. Each cell is the name of a column and a text.
    pub fn add<'r>(&mut self, cells: impl Iterator<Item = (&'r str, &'r str)>) {
        self.rows += 1;
        cells.fold(0, |usual_place, (name, text)| {
            self.add_cell(usual_place, name, text) + 1
        });
    }

    pub fn get(&self, name: &str) -> Option<&ColumnValues> {
        let mut columns = self.columns.iter();
        columns.find_map(|(known, values)| (known == name).then_some(values))
    }

    pub fn columns(&self) -> Vec<CountedColumn> {
        let counted = |(name, values): &(String, ColumnValues)| CountedColumn {
            name: name.clone(),
            values: values.by_frequency(),
            empty: self.rows.saturating_sub(values.filled),
            has_more: values.has_uncounted,
        };
        self.columns.iter().map(counted).collect()
    }

    /// Returns the place of the column. Nearly all rows have their columns in the same order, so
    /// the search begins at `usual_place`.
    fn add_cell(&mut self, usual_place: usize, name: &str, text: &str) -> usize {
        let known = self.columns.len();
        let mut places = (usual_place..known).chain(0..usual_place.min(known));
        let place = places
            .find(|place| self.columns[*place].0 == name)
            .unwrap_or(known);
        if place == known && known < MAX_COLUMNS {
            self.columns
                .push((name.to_owned(), ColumnValues::default()));
        }
        if let Some((_, values)) = self.columns.get_mut(place) {
            values.add(text.trim());
        }
        place
    }
}
