//! Finds the placeholders that an empty cell leaves blank.
//!
//! A copy takes such a row with a warning, because its sender can still look at it. Nobody looks at
//! a changed text, so it must have no gap that the stored row did not have.

use std::collections::BTreeSet;

use zajil_actors_reading::Wording;
use zajil_model::contacts::column::are_same;
use zajil_model::message::template::ColumnUse;

use crate::rows::cells::Cells;

/// The columns that fill a placeholder without a default.
#[derive(Debug, Default)]
pub(super) struct RequiredColumns(Vec<String>);

/// A bit for each of those columns that is empty. The 64th column and all later ones share a bit.
#[derive(Clone, Copy, Debug)]
pub(super) struct EmptyColumns(u64);

impl RequiredColumns {
    pub(super) fn of(wording: &Wording, columns: &[String]) -> Self {
        let names = Vec::from_iter(columns.iter().map(String::as_str));
        let uses = wording
            .templates()
            .flat_map(|text| text.column_uses(&names));
        let required = uses.filter(|(_, usage)| *usage == ColumnUse::Required);
        let places = BTreeSet::from_iter(required.map(|(place, _)| place));
        Self(
            places
                .into_iter()
                .map(|place| columns[place].clone())
                .collect(),
        )
    }

    pub(super) fn gaps_in(&self, cells: &Cells) -> Option<EmptyColumns> {
        let empty = cells.iter().filter(|(_, text)| text.is_empty());
        let places =
            empty.filter_map(|(name, _)| self.0.iter().position(|own| are_same(own, name)));
        let bits = places.fold(0, |bits, place| bits | 1 << place.min(63));
        (bits != 0).then_some(EmptyColumns(bits))
    }
}

impl EmptyColumns {
    pub(super) fn has_more_than(self, earlier: Option<Self>) -> bool {
        self.0 & !earlier.map_or(0, |earlier| earlier.0) != 0
    }
}
