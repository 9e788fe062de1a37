//! The comparisons that a rule of a filter offers, and the operators of the API behind them.

use zajil_contract::lists::{Condition, Operator};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Comparison {
    /// A code of the list `comparison`.
    pub(super) code: &'static str,
    pub(super) operator: Operator,
    pub(super) operand: Operand,
}

/// What the user enters after a comparison.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operand {
    List,
    Date,
    Number,
    /// Nothing: the condition always has this value.
    Fixed(&'static str),
}

impl Comparison {
    pub(super) const ALL: [Self; 13] = [
        Self::new("one_of", Operator::Is, Operand::List),
        Self::new("not", Operator::IsNot, Operand::List),
        Self::new("empty", Operator::Is, Operand::Fixed("")),
        Self::new("not_empty", Operator::IsNot, Operand::Fixed("")),
        Self::new("before", Operator::Less, Operand::Date),
        Self::new("until", Operator::AtMost, Operand::Date),
        Self::new("after", Operator::Greater, Operand::Date),
        Self::new("since", Operator::AtLeast, Operand::Date),
        Self::new("less", Operator::Less, Operand::Number),
        Self::new("at_most", Operator::AtMost, Operand::Number),
        Self::new("more", Operator::Greater, Operand::Number),
        Self::new("at_least", Operator::AtLeast, Operand::Number),
        Self::new("any", Operator::Is, Operand::Fixed("*")),
    ];

    pub(super) fn named(code: &str) -> Self {
        let found = Self::ALL.into_iter().find(|known| known.code == code);
        found.unwrap_or(Self::ALL[0])
    }

    /// Of two comparisons with the same operator, the later one is the more specific.
    pub(super) fn of(condition: &Condition) -> Self {
        let fits = |known: &Self| match known.operand {
            _ if known.operator != condition.operator => false,
            Operand::Fixed(value) => value == condition.value,
            Operand::Number => {
                let digits = crate::form::latin_digits(&condition.value).replace(',', "");
                digits.parse::<f64>().is_ok()
            }
            Operand::List | Operand::Date => true,
        };
        Self::ALL.into_iter().rfind(fits).unwrap_or(Self::ALL[0])
    }

    const fn new(code: &'static str, operator: Operator, operand: Operand) -> Self {
        Self {
            code,
            operator,
            operand,
        }
    }
}
