//! Judges rows by the conditions of `only`: those of files, audiences and lists of contacts.
//!
//! In one column, the conditions with `=` are alternatives. All others must hold. A row that lacks
//! a column has an empty cell there, and an empty cell meets no comparison.

use serde::{Deserialize, Serialize};

use super::{Condition, Operator, declines_offers};
use crate::problem::{self, Problem};
use column::{ColumnFilter, Test};

pub(super) mod bound;
mod column;
mod dates;
mod equality;
mod findings;
mod notation;
mod numbers;
pub(super) mod value;

pub use dates::is_clear_date;
pub use findings::Uncompared;
pub use notation::{LocalDate, without_group_mark};
pub use value::value_key;

crate::listed_enum! {
    /// How to read a date such as 03/04/2027.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum DateOrder {
        DayFirst = 0 => "day_first",
        MonthFirst = 1 => "month_first",
    }
}

/// Whether a row meets a condition. Of several, the least counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fit {
    No,
    /// It depends on the order of day and month, or on the decimal mark.
    Unclear,
    Yes,
}

/// Also remembers what the sender should know about the rows that it has judged.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    columns: Vec<ColumnFilter>,
    order: Option<DateOrder>,
}

impl Filter {
    pub fn new(conditions: &[Condition], order: Option<DateOrder>) -> Self {
        let mut columns: Vec<ColumnFilter> = Vec::new();
        for condition in conditions {
            let known = columns
                .iter()
                .position(|own| condition.is_about(own.name()));
            let place = known.unwrap_or(columns.len());
            columns.extend(known.is_none().then(ColumnFilter::default));
            columns[place].add(condition, order);
        }
        Self { columns, order }
    }

    pub const fn is_empty(&self) -> bool {
        self.columns.is_empty()
    }

    pub const fn date_order(&self) -> Option<DateOrder> {
        self.order
    }

    /// Returns whether a row meets the conditions. Each cell is the name of a column and a text.
    pub fn takes<'r>(
        &mut self,
        cells: impl IntoIterator<Item = (&'r str, &'r str), IntoIter: Clone>,
    ) -> bool {
        self.judge(cells) == Fit::Yes
    }

    pub fn judge<'r>(
        &mut self,
        cells: impl IntoIterator<Item = (&'r str, &'r str), IntoIter: Clone>,
    ) -> Fit {
        let (cells, mut fit) = (cells.into_iter(), Fit::Yes);
        // No column is passed over, so that the counts do not depend on the order of the conditions.
        for own in &mut self.columns {
            fit = fit.min(own.judge(cell_of(own, cells.clone()), self.order));
        }
        fit
    }

    /// Whether a row meets all conditions except those whose cell cannot be compared. With
    /// `or_empty`, it also need not meet those whose cell is empty.
    pub fn fits_where_comparable(&mut self, cells: &[(&str, &str)], or_empty: bool) -> bool {
        self.columns.iter_mut().all(|own| {
            let (cell, before) = (
                cell_of(own, cells.iter().copied()),
                own.findings.uncompared.cells,
            );
            own.judge(cell, self.order) == Fit::Yes
                || own.findings.uncompared.cells > before
                || (or_empty && cell.is_none_or(|(_, text)| text.trim().is_empty()))
        })
    }

    /// Declares that these columns exist, even if no row has a cell in them.
    pub fn note_columns(&mut self, names: &[&str]) {
        for own in &mut self.columns {
            if let Some(place) = own.tests[0].condition.find_column(names) {
                own.found_as = Some(names[place].to_owned());
            }
        }
    }

    /// Returns a column that no row has had so far.
    pub fn missing_column(&self) -> Option<&str> {
        let missing = self.columns.iter().find(|own| own.found_as.is_none());
        missing.map(ColumnFilter::name)
    }

    /// # Errors
    /// The sender must answer a question before anybody acts on the rows so far.
    pub fn check(&self) -> Result<(), Problem> {
        for own in &self.columns {
            let name = own.name();
            if own
                .tests
                .iter()
                .any(|test| test.condition.has_operator_from(name))
            {
                return Err(problem::operator_in_name(name).at("only"));
            }
            if let Some(cell) = &own.findings.ambiguous_date {
                return Err(problem::date_order_needed(cell, name).at("date_order"));
            }
        }
        Ok(())
    }

    pub fn uncompared(&self) -> impl Iterator<Item = &Uncompared> {
        let all = self.columns.iter().map(|own| &own.findings.uncompared);
        all.filter(|uncompared| uncompared.cells > 0)
    }

    /// Warns of the cells that were not compared, or only with an assumption.
    pub fn warnings(&self) -> Vec<Problem> {
        let doubts = self.columns.iter().flat_map(|own| &own.findings.warnings);
        let uncompared = self.uncompared().map(Uncompared::warning);
        uncompared.chain(doubts.cloned()).collect()
    }

    /// Warns of each value that no row has had, because it may be misspelt. `values` lists the
    /// values of a column.
    pub fn unmet_conditions(&self, values: &dyn Fn(&str) -> String) -> Vec<Problem> {
        let mut warnings = Vec::new();
        for own in &self.columns {
            for Test { condition, .. } in own.tests.iter().filter(|test| !test.has_hit) {
                if condition.operator != Operator::IsNot {
                    warnings.push(problem::condition_unmet(condition, values(own.name())));
                } else if !condition.value.is_empty() {
                    warnings.push(problem::condition_without_effect(
                        condition,
                        values(own.name()),
                    ));
                }
            }
        }
        warnings
    }

    /// Returns [`Self::warnings`] and [`Self::unmet_conditions`], once all rows are judged.
    pub fn final_warnings(&self) -> Vec<Problem> {
        let values = |name: &str| {
            let own = self.columns.iter().filter(|own| own.name() == name);
            own.map(|own| own.findings.first_cells()).collect()
        };
        [self.warnings(), self.unmet_conditions(&values)].concat()
    }

    /// Returns for each condition whether a cell has had its value, or has met its bound.
    pub fn hits(&self) -> Vec<bool> {
        let tests = self.columns.iter().flat_map(|own| &own.tests);
        tests.map(|test| test.has_hit).collect()
    }

    /// Takes over the [hits](Self::hits) of an equal filter that has judged earlier rows.
    pub fn add_hits(&mut self, hits: &[bool]) {
        let tests = self.columns.iter_mut().flat_map(|own| &mut own.tests);
        tests.zip(hits).for_each(|(test, hit)| test.has_hit |= hit);
    }

    /// Returns the names of the columns that have conditions, as the rows write them.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(ColumnFilter::name)
    }

    /// Returns the conditions with `=` of one of [`Self::columns`]. Only they say what a cell means.
    pub fn choices(&self, column: &str) -> impl Iterator<Item = &Condition> {
        let own = self.columns.iter().find(|own| own.name() == column);
        let conditions = own
            .into_iter()
            .flat_map(|own| &own.tests)
            .map(|test| &test.condition);
        conditions.filter(|condition| condition.operator == Operator::Is)
    }

    /// Returns whether the sender has said what a cell means, so that it is not read as consent.
    pub fn decides(&self, column: &str, cell: &str) -> bool {
        self.choices(column).any(|choice| choice.covers(cell))
    }

    /// Returns whether a cell says no to offers where the sender has asked for a yes.
    pub fn is_declined(&self, column: &str, cell: &str) -> bool {
        self.choices(column).any(Condition::asks_for_yes)
            && !self.decides(column, cell)
            && declines_offers(column, cell)
    }
}

fn cell_of<'r>(
    column: &ColumnFilter,
    mut cells: impl Iterator<Item = (&'r str, &'r str)> + Clone,
) -> Option<(&'r str, &'r str)> {
    let exact = cells.clone().find(|(name, _)| *name == column.name());
    exact.or_else(|| cells.find(|(name, _)| column.tests[0].condition.is_about(name)))
}
