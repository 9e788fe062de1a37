//! The conditions of the option `only`, with which a sender selects rows.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::consent::says_yes;
use super::filter::bound::Bound;
use super::filter::value::{is_same_text, values_of};
use super::{are_same, items};
use crate::problem::{self, Problem};

/// The value that takes every row.
const ANY: &str = "*";

/// The characters of the operators.
const SIGNS: [char; 4] = ['!', '<', '>', '='];

/// Selects rows by their cell in a column, as `City=Jeddah` and `Total>=500` do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    pub column: String,
    /// Empty for rows with an empty cell.
    pub value: String,
    /// A stored condition without an operator means `=`.
    #[serde(default)]
    pub operator: Operator,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Operator {
        #[default]
        Is => "=",
        IsNot => "!=",
        Less => "<",
        AtMost => "<=",
        Greater => ">",
        AtLeast => ">=",
    }
}

impl Operator {
    pub(super) const fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Is => order.is_eq(),
            Self::IsNot => order.is_ne(),
            Self::Less => order.is_lt(),
            Self::AtMost => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::AtLeast => order.is_ge(),
        }
    }
}

impl Condition {
    /// Returns a condition whose text reads back with the same meaning.
    ///
    /// # Errors
    /// The value does not fit the operator, or contains one.
    pub fn new(column: &str, operator: Operator, value: &str) -> Result<Self, Problem> {
        // Punctuation in a name is ignored, so it can be left out.
        let column = match operator {
            Operator::Is => column
                .trim_end_matches(|it: char| SIGNS.contains(&it) || it.is_whitespace())
                .to_owned(),
            Operator::Less | Operator::Greater => column.replace(SIGNS, " "),
            _ => column.to_owned(),
        };
        let condition = Self::parse(&format!("{column}{}{value}", operator.label()))?;
        let is_same = condition.operator == operator && condition.value == value.trim();
        is_same
            .then_some(condition)
            .ok_or_else(problem::condition_with_operator)
    }

    /// The last `=` ends the operator, because the question of a form may contain one. Only a text
    /// without any is split at `<` or `>`.
    ///
    /// # Errors
    /// The text names no column, has an unknown operator, or compares with no date or number.
    pub fn parse(text: &str) -> Result<Self, Problem> {
        let end = text.rfind('=').or_else(|| text.rfind(['<', '>']));
        let (front, value) = text.split_at(end.map_or(0, |end| end + 1));
        let split =
            |operator: Operator| Some((front.strip_suffix(operator.label())?.trim(), operator));
        // `=` is tried last, because other operators end with it.
        let parts = Operator::ALL.into_iter().rev().find_map(split);
        let parts = parts.filter(|(column, _)| !column.is_empty());
        let (column, operator) = parts.ok_or_else(problem::not_a_condition)?;
        let value = value.trim();
        // Punctuation in a name is ignored, so `Age<>18` would be read as `Age>18`.
        let is_unknown = operator.label().len() == 1 && column.ends_with(SIGNS);
        if is_unknown || (operator, value) == (Operator::IsNot, ANY) {
            return Err(problem::condition_with_operator());
        }
        let condition = Self {
            column: column.to_owned(),
            value: value.to_owned(),
            operator,
        };
        condition.bound().transpose()?;
        Ok(condition)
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

    /// Returns `None` unless the condition is a comparison.
    pub(super) fn bound(&self) -> Option<Result<Bound, Problem>> {
        let compares = !matches!(self.operator, Operator::Is | Operator::IsNot);
        compares.then(|| Bound::parse(&self.value))
    }

    /// Returns whether the operator may have taken the end of the column's name. With the column
    /// `Sign me up!`, the text `Sign me up!=Yes` would select just those who have not signed up.
    pub(super) fn has_operator_from(&self, column: &str) -> bool {
        let sign = self.operator.label().strip_suffix('=').unwrap_or_default();
        let signs = |name: &str| name.len() - name.trim_end_matches(SIGNS).len();
        !sign.is_empty() && column.ends_with(sign) && signs(column) > signs(&self.column)
    }

    pub fn takes_any_value(&self) -> bool {
        self.operator == Operator::Is && self.value == ANY
    }

    pub(super) fn asks_for_yes(&self) -> bool {
        says_yes(&self.value)
    }

    /// Returns the text of a value in quotes, such as `"1.10"`, which is no number or date.
    pub(super) fn quoted_value(&self) -> Option<Cow<'_, str>> {
        self.value.strip_prefix('"')?.strip_suffix('"')?;
        let mut tags = items(&self.value);
        tags.next().filter(|_| tags.next().is_none())
    }

    /// Returns whether the condition covers the whole cell, so that Zajil need not read it as
    /// consent. `Tags=VIP` takes the cell `VIP, Unsubscribed`, but does not decide what its second
    /// tag means.
    pub(super) fn covers(&self, cell: &str) -> bool {
        let quoted = self.quoted_value();
        let wanted = quoted.as_deref().unwrap_or(&self.value);
        self.is_whole_text(cell)
            || match &values_of(cell)[..] {
                [] => wanted.is_empty(),
                [only] => is_same_text(only, wanted),
                _ => false,
            }
    }

    /// Returns whether the value is the cell as it stands, such as `Yes, please`, or takes any cell.
    pub(super) fn is_whole_text(&self, cell: &str) -> bool {
        self.value == ANY || is_same_text(cell, &self.value)
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.column, self.operator.label(), self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contacts::column::Filter;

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
            "Status! =stopped",
            "Status!==stopped",
            "Age<>18",
            "City!=*",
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
            ("Blocked", r#"["blocked"]"#, true, true),
            ("", "[]", true, true),
            ("", "", true, true),
            ("", "VIP,", false, false),
            ("*", "Stopped", true, true),
        ] {
            let condition = condition(&format!("Column={value}"));
            let mut filter = Filter::new(&[condition], None);
            let found = (
                filter.takes([("Column", cell)]),
                filter.decides("Column", cell),
            );
            assert_eq!(found, (takes, decides), "{value} {cell}");
        }
    }
}
