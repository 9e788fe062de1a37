//! Collects the values of columns, to find those that look like yes and no, and to offer them
//! for a filter.

use zajil_lists::limits::MAX_COLUMNS;
use zajil_model::contacts::column::consent::{ANSWERS_COLUMN, AskedColumns, Wanted};
use zajil_model::contacts::column::{ColumnValues, Consent, ConsentColumn, Filter, ValueCounts};
use zajil_model::message::template::ColumnUse;

use crate::columns::Column;

/// Has at most [`MAX_COLUMNS`] columns, because each JSON row can have new ones.
#[derive(Debug, Default)]
pub struct Survey {
    /// The columns that may be about consent.
    pub(super) columns: Vec<SurveyedColumn>,
    /// The columns of the filter, or with `counts_all` every column.
    pub counts: ValueCounts,
    pub counts_all: bool,
    /// What the account's imports have asked about. Empty for a campaign's own list.
    pub(super) asked: AskedColumns,
}

#[derive(Debug)]
pub(super) struct SurveyedColumn {
    pub(super) name: String,
    pub(super) values: ColumnValues,
    pub(super) consent: ConsentColumn,
    pub(super) is_declared: bool,
}

impl Survey {
    pub(super) fn add<'r>(&mut self, cells: impl Iterator<Item = (&'r Column, &'r str)>) {
        let is_surveyed = |(column, _): &(&Column, &str)| {
            !column.has_conditions
                && column.consent.is_some_and(|kind| !kind.has_answers())
                && column.usage == ColumnUse::Unused
        };
        for (usual_place, (column, text)) in cells.filter(is_surveyed).enumerate() {
            if let Some(surveyed) = self.find(usual_place, column) {
                surveyed.values.add(text);
            }
        }
    }

    pub(super) fn count<'r>(
        &mut self,
        cells: impl Iterator<Item = (&'r str, &'r str)>,
        only: &Filter,
    ) {
        let is_counted = |name: &str| {
            (self.counts_all && name != ANSWERS_COLUMN) || only.columns().any(|own| own == name)
        };
        self.counts.add(cells.filter(|(name, _)| is_counted(name)));
    }

    /// Returns whether to warn that a column may be about consent.
    pub(super) fn doubts(&self, column: &SurveyedColumn, wanted: Wanted) -> bool {
        !self.asked.is_settled(&column.name, wanted) && column.is_ignored(wanted)
    }

    /// Returns the columns in which a row has had a text.
    pub fn filled_columns(&self) -> impl Iterator<Item = &str> {
        let is_filled = |column: &&SurveyedColumn| {
            let mut values = column.values.first().iter();
            values.any(|value| !value.is_empty())
        };
        let filled = self.columns.iter().filter(is_filled);
        filled.map(|column| column.name.as_str())
    }

    /// Returns the first values of a counted column.
    pub(super) fn values_of(&self, name: &str) -> &[String] {
        self.counts.get(name).map_or(&[], ColumnValues::first)
    }

    /// Nearly all rows have the columns of the first, so `usual_place` saves the search.
    fn find(&mut self, usual_place: usize, column: &Column) -> Option<&mut SurveyedColumn> {
        let is_it = |known: &SurveyedColumn| known.name == column.name;
        let place = if self.columns.get(usual_place).is_some_and(is_it) {
            usual_place
        } else {
            self.columns
                .iter()
                .position(is_it)
                .unwrap_or(self.columns.len())
        };
        if place == self.columns.len() && place < MAX_COLUMNS {
            self.columns.push(SurveyedColumn {
                name: column.name.clone(),
                values: ColumnValues::default(),
                consent: column.consent?,
                is_declared: !column.declared_yes.is_empty(),
            });
        }
        self.columns.get_mut(place)
    }
}

impl SurveyedColumn {
    /// Returns whether the column looks like consent, but has cells without an effect.
    pub(super) fn is_ignored(&self, wanted: Wanted) -> bool {
        let kind = self.consent;
        let effect = |value: &str| wanted.effect(kind.read(value)?);
        let is_assumed =
            |value| wanted.obeys_guesses() && kind.assumed_answer(&self.name, value).is_some();
        let mut values = self.values.first().iter().filter(|value| !value.is_empty());
        let has_unread = values.any(|value| effect(value).is_none() && !is_assumed(value));
        // A tag that leaves its row out does not turn the other tags into answers.
        let counts = |value: &str| effect(value) != Some(Consent::Denied);
        // A service batch does not obey a mark such as `Blocked`, however the column looks.
        let is_passed_mark =
            |value: &String| kind.read(value) == Some(Consent::Stopped) && effect(value).is_none();
        has_unread
            && (kind.is_certain()
                || self.values.first().iter().any(is_passed_mark)
                || self.values.look_like_answers(&self.name, counts))
    }
}
