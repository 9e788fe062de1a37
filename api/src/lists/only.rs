//! Applies the option `only` to the rows of a list, and notices conditions that fit no row.

use zajil_model::column::{Condition, declines_offers};
use zajil_model::problem::{self, Problem};

use super::columns::Column;

/// The conditions of a list, by column. A row must meet one condition of each column.
#[derive(Debug, Default)]
pub(super) struct Only(Vec<ColumnConditions>);

#[derive(Debug)]
struct ColumnConditions {
    /// The name as the list writes it, once a row has had this column.
    found_as: Option<String>,
    /// At least one, each with whether a row has met it.
    conditions: Vec<(Condition, bool)>,
}

impl Only {
    pub(super) fn new(conditions: &[Condition]) -> Self {
        let mut columns: Vec<ColumnConditions> = Vec::new();
        for condition in conditions {
            let unmet = (condition.clone(), false);
            match columns.iter_mut().find(|it| condition.is_about(it.name())) {
                Some(column) => column.conditions.push(unmet),
                None => columns.push(ColumnConditions {
                    found_as: None,
                    conditions: vec![unmet],
                }),
            }
        }
        Self(columns)
    }

    /// Marks those of a row's columns that have conditions. `names` are the names of the columns.
    pub(super) fn mark(&mut self, names: &[&str], columns: &mut [Column]) {
        for (index, own) in self.0.iter_mut().enumerate() {
            if let Some(place) = own.conditions[0].0.find_column(names) {
                columns[place].conditions = Some(index);
                own.found_as = Some(names[place].to_owned());
            }
        }
    }

    /// Returns the first column whose conditions a row does not meet. A missing cell counts as
    /// empty.
    pub(super) fn unmet<'r>(
        &mut self,
        cells: &(impl Iterator<Item = (&'r Column, &'r str)> + Clone),
    ) -> Option<String> {
        let mut unmet = None;
        for (index, own) in self.0.iter_mut().enumerate() {
            let cell = cells
                .clone()
                .find(|(column, _)| column.conditions == Some(index));
            let (text, mut is_taken) = (cell.map_or("", |(_, text)| text), false);
            for (condition, is_met) in &mut own.conditions {
                if condition.takes(text) {
                    (is_taken, *is_met) = (true, true);
                }
            }
            if !is_taken {
                unmet.get_or_insert_with(|| own.name().to_owned());
            }
        }
        unmet
    }

    /// Returns whether the sender has said what a cell means, so that it is not read as consent.
    pub(super) fn decides(&self, column: &Column, text: &str) -> bool {
        column.conditions.is_some_and(|index| {
            let mut conditions = self.0[index].conditions.iter();
            conditions.any(|(condition, _)| condition.decides(text))
        })
    }

    /// Returns whether a cell says no to offers where the sender has asked for a yes.
    pub(super) fn is_declined(&self, column: &Column, text: &str) -> bool {
        column.conditions.is_some_and(|index| {
            let mut conditions = self.0[index].conditions.iter();
            !self.decides(column, text)
                && declines_offers(&column.name, text)
                && conditions.any(|(condition, _)| condition.asks_for_yes())
        })
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(ColumnConditions::name)
    }

    /// Returns a column that no row has had so far.
    pub(super) fn missing_column(&self) -> Option<&str> {
        let missing = self.0.iter().find(|own| own.found_as.is_none());
        missing.map(ColumnConditions::name)
    }

    /// Warns of each condition that no row has met. `values` lists the values of a column.
    pub(super) fn warnings(&self, values: impl Fn(&str) -> String) -> Vec<Problem> {
        let mut warnings = Vec::new();
        for own in &self.0 {
            for (condition, _) in own.conditions.iter().filter(|(_, is_met)| !is_met) {
                warnings.push(problem::condition_unmet(condition, values(own.name())));
            }
        }
        warnings
    }
}

impl ColumnConditions {
    fn name(&self) -> &str {
        let written = &self.conditions[0].0.column;
        self.found_as.as_ref().unwrap_or(written)
    }
}
