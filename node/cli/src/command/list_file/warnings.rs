//! Combines the warnings that the node gives for each block of a list into those of the whole list.

use std::collections::BTreeMap;

use zajil_contract::causes::{Cause, code};
use zajil_model::problem;

use crate::output;

/// Warnings that hold for the list if any block has them. They name the first case.
const OF_ANY_BLOCK: [&str; 18] = [
    code::NEW_CONTACTS_MOVED,
    code::CONTACT_CELL_SAYS_STOP,
    code::CONTACT_DATES_AMBIGUOUS,
    code::CONTACT_ZONE_UNKNOWN,
    code::DATE_ORDER_CONTRADICTED,
    code::DECIMAL_MARK_NEEDED,
    code::DECIMAL_MARK_ASSUMED,
    code::DATE_ORDER_UNKNOWN,
    code::NUMBER_NOT_READ,
    code::NUMBER_OR_TAGS,
    code::NUMBER_OR_VERSION,
    code::COUNTRY_COLUMN_IGNORED,
    code::NUMBERS_ALSO_ABROAD,
    code::CONSENT_ASSUMED,
    code::CONSENT_DOUBTED,
    code::CONSENT_REFUSED_LATE,
    code::CONDITION_UNMET_LATE,
    code::CONSENT_REFUSED_EARLIER,
];

/// Warnings that no row has something. They hold only if every block has them.
const OF_EVERY_BLOCK: [&str; 3] = [
    code::CONDITION_WITHOUT_EFFECT,
    code::CONDITION_UNMET,
    code::DEFAULT_HIDES_COLUMN,
];

/// Warnings that count the rows of earlier blocks, too.
const OF_LAST_BLOCK: [&str; 4] = [
    code::LANGUAGE_FALLS_BACK,
    code::DUPLICATES_DIFFER,
    code::PEOPLE_MOVED,
    code::HEADER_LINK_DOUBTED,
];

/// The values that tell two warnings with the same code apart.
const SUBJECTS: [&str; 3] = ["columns", "condition", "name"];

/// Drops warnings of other kinds, which the commands write themselves from the sums of all blocks.
#[derive(Debug, Default)]
pub(in crate::command) struct BlockWarnings {
    kept: Vec<Cause>,
    /// The number of cells that were not compared, and the first examples, by column.
    uncompared: BTreeMap<String, (u64, String)>,
    has_blocks: bool,
}

impl BlockWarnings {
    pub(crate) fn add(&mut self, block: &[Cause]) {
        let is_among = |codes: &[&str], cause: &Cause| codes.contains(&cause.code.as_str());
        self.kept.retain(|kept| {
            if block.iter().any(|cause| is_same(cause, kept)) {
                !is_among(&OF_LAST_BLOCK, kept)
            } else {
                !is_among(&OF_EVERY_BLOCK, kept)
            }
        });
        for cause in block {
            if cause.code == code::CELLS_NOT_COMPARED {
                let value = |name: &str| cause.values.get(name).cloned().unwrap_or_default();
                let (cells, _) = self
                    .uncompared
                    .entry(value("column"))
                    .or_insert_with(|| (0, value("examples")));
                *cells += value("cells").parse::<u64>().unwrap_or_default();
            }
            let counts = is_among(&OF_ANY_BLOCK, cause)
                || is_among(&OF_LAST_BLOCK, cause)
                || (is_among(&OF_EVERY_BLOCK, cause) && !self.has_blocks);
            if counts && !self.kept.iter().any(|kept| is_same(cause, kept)) {
                self.kept.push(cause.clone());
            }
        }
        self.has_blocks = true;
    }

    pub(crate) fn print(&self) {
        for (column, (cells, examples)) in &self.uncompared {
            output::warning(&problem::cells_not_compared(cells, column, examples).to_string());
        }
        for cause in &self.kept {
            output::warning(&cause.message);
        }
    }
}

fn is_same(one: &Cause, other: &Cause) -> bool {
    let has_same = |name: &&str| one.values.get(*name) == other.values.get(*name);
    one.code == other.code && SUBJECTS.iter().all(has_same)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_of_blocks_become_those_of_the_list() {
        let first = [
            problem::answers_ignored("`Offers`"),
            problem::condition_unmet("Offers=Yes", "`No`"),
            problem::default_hides_column("city"),
            problem::duplicates_differ(1, "3"),
            problem::empty_cells("name", 2),
        ];
        let second = [
            problem::answers_ignored("`Offers`, `News`"),
            problem::condition_unmet("Offers=Later", "`Yes`"),
            problem::default_hides_column("city"),
            problem::duplicates_differ(2, "3, 9"),
        ];
        let mut warnings = BlockWarnings::default();

        warnings.add(&Cause::of_warnings(&first));
        warnings.add(&Cause::of_warnings(&second));

        let expected = [&first[0], &first[2], &second[0], &second[3]];
        assert_eq!(warnings.kept, expected.map(Cause::from));
    }
}
