//! One header for the rows of a batch, which may come from lists with different columns.

use crate::limits::MAX_COLUMNS;

#[derive(Debug, Default)]
pub struct MergedHeader {
    /// At most [`MAX_COLUMNS`]. A name that a list repeats is repeated.
    pub names: Vec<String>,
}

impl MergedHeader {
    /// Puts each new column behind the one that it follows in this header.
    pub fn add<'n>(&mut self, header: impl Iterator<Item = &'n String> + Clone) {
        if self.names.iter().eq(header.clone()) {
            return;
        }
        let (mut is_used, mut next) = (vec![false; self.names.len()], self.names.len());
        for name in header {
            if let Some(place) = self.claim(name, &mut is_used) {
                next = place + 1;
            } else if self.names.len() < MAX_COLUMNS {
                self.names.insert(next, name.clone());
                is_used.insert(next, true);
                next += 1;
            }
        }
    }

    /// Returns a text for each column, from texts by the names of their columns.
    pub fn arrange(&self, cells: Vec<(String, String)>) -> Vec<String> {
        let mut texts = vec![String::new(); self.names.len()];
        let mut is_used = vec![false; self.names.len()];
        for (name, text) in cells {
            if let Some(place) = self.claim(&name, &mut is_used) {
                texts[place] = text;
            }
        }
        texts
    }

    fn claim(&self, name: &str, is_used: &mut [bool]) -> Option<usize> {
        let place = (0..self.names.len()).find(|at| !is_used[*at] && self.names[*at] == name)?;
        is_used[place] = true;
        Some(place)
    }
}
