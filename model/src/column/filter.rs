//! Judges rows by the conditions of `only`: those of files, audiences and lists of contacts.
//!
//! In one column, the conditions with `=` are alternatives. All others must hold. A row that lacks
//! a column has an empty cell there, and an empty cell meets no comparison.

use serde::{Deserialize, Serialize};

use super::{Condition, Operator, declines_offers};
use crate::problem::{self, Problem};
use bound::{Bound, Verdict};

pub(super) mod bound;
mod dates;
mod notation;
mod numbers;

pub use dates::is_clear_date;
pub use notation::{LocalDate, without_group_mark};

/// Number of different cells that a warning names. A few show what is wrong with a column.
const MAX_EXAMPLES: usize = 5;

/// Characters of a cell that a warning shows: enough to find it in the list.
const EXAMPLE_CHARS: usize = 60;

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

/// The filled cells of a column that are not the date or number which a condition asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Uncompared {
    pub column: String,
    pub cells: u64,
    pub examples: Vec<String>,
}

#[derive(Clone, Debug, Default)]
struct ColumnFilter {
    /// At least one.
    tests: Vec<Test>,
    /// The name as the rows write it, once one has had this column.
    found_as: Option<String>,
    uncompared: Uncompared,
    /// The first cell with the verdict of the same name.
    ambiguous_date: Option<String>,
    by_decimal_mark: Option<String>,
    other_order: Option<String>,
    ambiguous_number: Option<String>,
}

#[derive(Clone, Debug)]
struct Test {
    condition: Condition,
    /// `None` for `=` and `!=`.
    bound: Option<Bound>,
    /// The date of `=` or `!=`. Without a date order, these compare texts, as they do in 0.5.
    day: Option<Bound>,
    /// Whether a cell has had the value, or has met the bound.
    has_hit: bool,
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
            let bound = condition.bound().and_then(Result::ok);
            if order.is_none() && bound.is_some_and(Bound::is_ambiguous) {
                columns[place].ambiguous_date = Some(condition.value.clone());
            }
            let day = order.and_then(|_| Bound::parse(&condition.value).ok());
            columns[place].tests.push(Test {
                condition: condition.clone(),
                bound,
                day: day.filter(|day| matches!(day, Bound::Date(_))),
                has_hit: false,
            });
        }
        Self { columns, order }
    }

    pub const fn is_empty(&self) -> bool {
        self.columns.is_empty()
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
            let exact = cells.clone().find(|(name, _)| *name == own.name());
            let written = &own.tests[0].condition;
            let cell = exact.or_else(|| cells.clone().find(|(name, _)| written.is_about(name)));
            fit = fit.min(own.judge(cell, self.order));
        }
        fit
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
            if let Some(cell) = &own.ambiguous_date {
                return Err(problem::date_order_needed(cell, name).at("date_order"));
            }
        }
        Ok(())
    }

    pub fn uncompared(&self) -> impl Iterator<Item = &Uncompared> {
        let all = self.columns.iter().map(|own| &own.uncompared);
        all.filter(|uncompared| uncompared.cells > 0)
    }

    /// Warns of the cells that were not compared, or only with an assumption.
    pub fn warnings(&self) -> Vec<Problem> {
        let mut warnings = Vec::from_iter(self.uncompared().map(Uncompared::warning));
        for own in &self.columns {
            let name = own.name();
            if let Some(cell) = &own.other_order {
                warnings.push(problem::date_order_contradicted(cell, name));
            }
            if let Some(cell) = &own.ambiguous_number {
                warnings.push(problem::decimal_mark_needed(cell, name));
            }
            if let Some(cell) = &own.by_decimal_mark {
                warnings.push(problem::decimal_mark_assumed(cell, name));
            }
        }
        warnings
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

impl Uncompared {
    pub fn warning(&self) -> Problem {
        let examples = Vec::from_iter(self.examples.iter().map(|cell| format!("`{cell}`")));
        problem::cells_not_compared(self.cells, &self.column, examples.join(", "))
    }

    fn add(&mut self, cell: &str) {
        self.cells += 1;
        let end = cell.char_indices().nth(EXAMPLE_CHARS);
        let example = end.map_or(cell, |(end, _)| &cell[..end]);
        if self.examples.len() < MAX_EXAMPLES && self.examples.iter().all(|known| known != example)
        {
            self.examples.push(example.to_owned());
        }
    }
}

impl ColumnFilter {
    fn name(&self) -> &str {
        self.found_as
            .as_ref()
            .unwrap_or(&self.tests[0].condition.column)
    }

    fn judge(&mut self, cell: Option<(&str, &str)>, order: Option<DateOrder>) -> Fit {
        if self.found_as.is_none() {
            self.found_as = cell.map(|(name, _)| name.to_owned());
        }
        let text = cell.map_or("", |(_, text)| text.trim());
        let (mut is_chosen, mut holds, mut is_uncompared) = (None, [true; 2], false);
        let mut is_unclear = false;
        let note = |first: &mut Option<String>| {
            first.get_or_insert_with(|| text.to_owned());
        };
        for test in &mut self.tests {
            let operator = test.condition.operator;
            // The result with the day first, and with the month first.
            let hits = match test.compare(text, order) {
                None => {
                    is_uncompared = !text.is_empty();
                    [false; 2]
                }
                Some(Verdict::Certain(meets)) => [meets; 2],
                Some(Verdict::ByDecimalMark(meets)) => {
                    note(&mut self.by_decimal_mark);
                    [meets; 2]
                }
                Some(Verdict::AmbiguousDate(meets)) => {
                    note(&mut self.ambiguous_date);
                    meets
                }
                Some(Verdict::OtherOrder) => {
                    note(&mut self.other_order);
                    is_unclear = true;
                    continue;
                }
                Some(Verdict::AmbiguousNumber) => {
                    note(&mut self.ambiguous_number);
                    is_unclear = true;
                    continue;
                }
            };
            let is_hit = hits == [true; 2];
            test.has_hit |= is_hit;
            match operator {
                Operator::Is => *is_chosen.get_or_insert(false) |= is_hit,
                Operator::IsNot => holds = holds.map(|held| held && !is_hit),
                _ => holds = [holds[0] && hits[0], holds[1] && hits[1]],
            }
        }
        if is_uncompared || is_unclear {
            if self.uncompared.cells == 0 {
                self.uncompared.column = self.name().to_owned();
            }
            self.uncompared.add(text);
        }
        match (holds, is_chosen) {
            ([false, false], _) | (_, Some(false)) => Fit::No,
            ([true, true], _) if !is_unclear => Fit::Yes,
            _ => Fit::Unclear,
        }
    }
}

impl Test {
    fn compare(&self, cell: &str, order: Option<DateOrder>) -> Option<Verdict> {
        if let Some(bound) = self.bound {
            return bound.compare(cell, self.condition.operator, order);
        }
        let day = self
            .day
            .and_then(|day| day.compare(cell, Operator::Is, order));
        let is_same = day == Some(Verdict::Certain(true)) || self.condition.has_value(cell);
        Some(Verdict::Certain(is_same))
    }
}
