//! The conditions of the option `only`, with which a sender says what a column means.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{are_same, items, plain, says_yes};
use crate::invisible::is_invisible;
use crate::problem::{self, Problem};

/// The value that takes every row.
const ANY: &str = "*";

/// Selects the rows that have a value in a column. It is written `COLUMN=VALUE`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    pub column: String,
    /// Empty for rows with an empty cell.
    value: String,
}

impl Condition {
    /// The last `=` separates the two parts, because the question of a form may contain one.
    ///
    /// # Errors
    /// The text names no column, or has another operator than `=`.
    pub fn parse(text: &str) -> Result<Self, Problem> {
        let parts = text.rsplit_once('=');
        let parts = parts.filter(|(column, _)| !column.trim().is_empty());
        let (column, value) = parts.ok_or(problem::not_a_condition())?;
        // Punctuation in a name is ignored, so `Status!=stopped` would take just those rows.
        if column.trim_end().ends_with(['!', '<', '>', '=']) {
            return Err(problem::condition_with_operator());
        }
        Ok(Self {
            column: column.trim().to_owned(),
            value: value.trim().to_owned(),
        })
    }

    /// Returns the position of the condition's column. An exact name wins over a similar one.
    pub fn find_column(&self, names: &[&str]) -> Option<usize> {
        let exact = names.iter().position(|name| *name == self.column);
        exact.or_else(|| names.iter().position(|name| self.is_about(name)))
    }

    pub fn is_about(&self, column: &str) -> bool {
        // Names without letters or digits, such as `#` and `%`, would all be the same.
        column == self.column || (are_same(column, &self.column) && !are_same(column, ""))
    }

    pub fn asks_for_yes(&self) -> bool {
        says_yes(&self.value)
    }

    /// Returns whether a cell has the value, alone or as one of several tags.
    pub fn takes(&self, cell: &str) -> bool {
        let is_tag = |item| !self.value.is_empty() && is_same_value(item, &self.value);
        self.decides(cell) || items(cell).any(is_tag)
    }

    /// Returns whether the condition covers the whole cell, so that Zajil need not read it as
    /// consent. `Tags=VIP` takes the cell `VIP, Unsubscribed`, but does not decide what its second
    /// tag means.
    pub fn decides(&self, cell: &str) -> bool {
        self.value == ANY || is_same_value(cell, &self.value)
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.column, self.value)
    }
}

/// Case, accents and spaces do not count. Punctuation does, because `A+` is not `A-`.
fn is_same_value(one: &str, other: &str) -> bool {
    let is_visible = |it: &char| !it.is_whitespace() && !is_invisible(*it);
    let visible = |text| plain(text).filter(is_visible);
    visible(one).eq(visible(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn condition(text: &str) -> Condition {
        Condition::parse(text).unwrap()
    }

    #[test]
    fn column_may_have_any_name() {
        let names = ["#", "SMS?", "SMS", "Offers, news (1=yes)", "هل توافق؟"];
        for (text, place) in [
            ("SMS=1", Some(2)),
            (" offers, NEWS (1=yes) = 1", Some(3)),
            ("هل توافق=نعم", Some(4)),
            ("#=1", Some(0)),
            ("%=1", None),
            ("Offers=1", None),
        ] {
            assert_eq!(condition(text).find_column(&names), place, "{text}");
        }
        for text in ["Offers", " =Yes"] {
            assert_eq!(Condition::parse(text), Err(problem::not_a_condition()));
        }
    }

    #[test]
    fn other_operators_are_refused() {
        for text in [
            "Status!=stopped",
            "Status != stopped",
            "Age>=18",
            "Age<=9",
            "A==b",
        ] {
            let refused = Err(problem::condition_with_operator());
            assert_eq!(Condition::parse(text), refused, "{text}");
        }
    }

    #[test]
    fn value_takes_its_cells_and_its_tags() {
        for (value, cell, takes, decides) in [
            ("yes, please", "Yes,  Please\u{200f}", true, true),
            ("nao", "NÃO", true, true),
            ("A+", "A-", false, false),
            ("vip", "VIP; Unsubscribed", true, false),
            ("", "", true, true),
            ("", "VIP,", false, false),
            ("*", "Stopped", true, true),
        ] {
            let condition = condition(&format!("Column={value}"));
            let found = (condition.takes(cell), condition.decides(cell));
            assert_eq!(found, (takes, decides), "{value} {cell}");
        }
    }
}
