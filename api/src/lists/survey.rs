//! Collects the values of the columns that nothing uses, to find those that look like yes and no.

use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::quoted;
use zajil_model::column::{ColumnValues, Consent, ConsentColumn};
use zajil_model::template::ColumnUse;

use super::columns::Column;

/// Has at most [`MAX_COLUMNS`] columns, because each JSON row can have new ones.
#[derive(Debug, Default)]
pub(super) struct Survey(pub(super) Vec<SurveyedColumn>);

#[derive(Debug)]
pub(super) struct SurveyedColumn {
    pub(super) name: String,
    pub(super) values: ColumnValues,
    /// `None` if the option `only` says what the column means.
    pub(super) consent: Option<ConsentColumn>,
}

impl Survey {
    pub(super) fn add<'r>(&mut self, cells: impl Iterator<Item = (&'r Column, &'r str)>) {
        let is_surveyed = |(column, _): &(&Column, &str)| {
            column.conditions.is_some()
                || (column.consent.is_some() && column.usage == ColumnUse::Unused)
        };
        for (usual_place, (column, text)) in cells.filter(is_surveyed).enumerate() {
            if let Some(surveyed) = self.find(usual_place, column) {
                surveyed.values.add(text);
            }
        }
    }

    /// Lists the first values of a column, for a sentence.
    pub(super) fn values_of(&self, name: &str) -> String {
        let column = self.0.iter().find(|column| column.name == name);
        quoted(column.map_or(&[], |column| column.values.first()))
    }

    /// Nearly all rows have the columns of the first, so `usual_place` saves the search.
    fn find(&mut self, usual_place: usize, column: &Column) -> Option<&mut SurveyedColumn> {
        let is_it = |known: &SurveyedColumn| known.name == column.name;
        let place = if self.0.get(usual_place).is_some_and(is_it) {
            usual_place
        } else {
            self.0.iter().position(is_it).unwrap_or(self.0.len())
        };
        if place == self.0.len() && place < MAX_COLUMNS {
            self.0.push(SurveyedColumn {
                name: column.name.clone(),
                values: ColumnValues::default(),
                consent: column.consent.filter(|_| column.conditions.is_none()),
            });
        }
        self.0.get_mut(place)
    }
}

impl SurveyedColumn {
    /// Returns whether the column looks like consent, but has cells without an effect. `effect`
    /// returns what a cell means for this list.
    pub(super) fn is_ignored(
        &self,
        effect: impl Fn(ConsentColumn, &str) -> Option<Consent>,
    ) -> bool {
        let Some(kind) = self.consent else {
            return false;
        };
        let mut values = self.values.first().iter();
        let has_unread = values.any(|value| !value.is_empty() && effect(kind, value).is_none());
        // A tag that leaves its row out does not turn the other tags into answers.
        let counts = |value: &str| effect(kind, value) != Some(Consent::Denied);
        // A service batch does not obey a mark such as `Blocked`, however the column looks.
        let is_passed_mark = |value: &String| {
            kind.read(value) == Some(Consent::Stopped) && effect(kind, value).is_none()
        };
        has_unread
            && (kind.is_certain()
                || self.values.first().iter().any(is_passed_mark)
                || self.values.look_like_answers(&self.name, counts))
    }
}
