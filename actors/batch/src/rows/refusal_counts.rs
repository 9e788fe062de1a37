//! Counts the rows that an upload or a preview refuses, by their cause.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use zajil_model::problem::{self, code};

use super::refused::RefusedRow;

/// Up to this many causes are told apart by their field, which is more than a person will read.
/// The fields need a bound, because each row of a JSON list can have other ones.
const MAX_CAUSES_WITH_FIELD: usize = 20;

/// Every row is counted once, under the code and the field of its first problem.
///
/// Once there are many causes, a new one is counted under its code alone. The catalogue has a fixed
/// number of codes, so memory is bounded although no row is left out.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Vec<Group>", into = "Vec<Group>")]
pub struct RefusalCounts(BTreeMap<(&'static str, Option<String>), Group>);

/// The number of rows with one cause, and the first of them.
type Group = (u64, RefusedRow);

impl RefusalCounts {
    /// Returns for each cause the number of its rows, and the first of them.
    pub fn into_groups(self) -> impl Iterator<Item = (u64, RefusedRow)> {
        self.0.into_values()
    }

    pub(crate) fn count(&mut self, row: &RefusedRow) {
        self.count_like(row, 1);
    }

    /// Adds the counts of later rows.
    pub(crate) fn append(&mut self, later: Vec<Group>) {
        for (rows, first) in later {
            self.count_like(&first, rows);
        }
    }

    fn count_like(&mut self, row: &RefusedRow, rows: u64) {
        let problem = row.errors.first();
        // A client can pass on the error of a row with any code.
        let known = problem.and_then(|problem| problem::words(problem.code()));
        let field = problem.and_then(|problem| problem.field());
        let mut cause = (
            known.map_or(code::OTHER, |words| words.code),
            field.map(str::to_owned),
        );
        if self.0.len() >= MAX_CAUSES_WITH_FIELD && !self.0.contains_key(&cause) {
            cause.1 = None;
        }
        self.0.entry(cause).or_insert_with(|| (0, row.clone())).0 += rows;
    }
}

impl From<Vec<Group>> for RefusalCounts {
    fn from(groups: Vec<Group>) -> Self {
        let mut counts = Self::default();
        counts.append(groups);
        counts
    }
}

impl From<RefusalCounts> for Vec<Group> {
    fn from(counts: RefusalCounts) -> Self {
        counts.into_groups().collect()
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::{decode, encode};
    use zajil_model::problem::Problem;

    use super::*;
    use zajil_actors_reading::RowSource;

    #[test]
    fn rows_with_ever_new_fields_are_all_counted() {
        let mut counts = RefusalCounts::default();
        let mut count = |problem: Problem| {
            counts.count(&RefusedRow {
                row: 0,
                errors: vec![problem],
                source: RowSource::default(),
            });
        };

        (0..1_000).for_each(|member| count(problem::member_nested(member).at(member)));
        (0..300).for_each(|_| count(problem::phone_needs_country().at("recipient")));

        assert_eq!(counts.0.len(), MAX_CAUSES_WITH_FIELD + 2);
        let between_nodes: RefusalCounts = decode("counts", &encode(&counts)).unwrap();
        let groups = Vec::from_iter(between_nodes.into_groups());
        let rows_with = |code| {
            let own = groups
                .iter()
                .filter(|(_, row)| row.errors[0].code() == code);
            own.map(|(rows, _)| rows).sum::<u64>()
        };
        assert_eq!(rows_with(code::ROW_MALFORMED), 1_000);
        assert_eq!(rows_with(code::PHONE_NEEDS_COUNTRY), 300);
    }
}
