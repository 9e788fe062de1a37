//! The options that select rows and contacts, and the question about an ambiguous date.

use std::io;

use anyhow::{Error, Result};
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use zajil_contract::causes::{Cause, code};
use zajil_contract::words::DateOrder;

use crate::client::RequestError;
use crate::{input, output};

/// A filter.
#[derive(Args, Clone, Debug, Default)]
pub struct FilterArgs {
    /// Use only the rows or contacts that meet this condition, such as City=Jeddah, 'City!=Riyadh',
    /// City= (is empty), 'Last order>=2026-12-01' or 'Total<500'. Can be repeated: values with = in
    /// one column are alternatives, and all other conditions must hold. To stop Zajil from reading
    /// a column as consent, give `COLUMN=*`.
    #[arg(long, value_name = "CONDITION")]
    pub only: Vec<String>,
    /// How --only reads a date such as 03/04/2027. Without this option, the command asks on a
    /// terminal, and otherwise fails at such a date. An import of contacts with this option stores
    /// such dates with the year first.
    #[arg(long, value_name = "ORDER", value_parser = date_orders())]
    pub date_order: Option<DateOrder>,
}

impl FilterArgs {
    /// Whether a cell could lead to [the question](Self::ask_date_order).
    pub fn may_ask(&self) -> bool {
        self.date_order.is_none()
            && input::has_person()
            && self
                .only
                .iter()
                .any(|condition| condition.contains(['<', '>']))
    }

    /// Asks for the order of day and month, so that the caller can repeat its request. Returns the
    /// error if it is about something else, or if nobody answers.
    pub fn ask_date_order(&mut self, error: Error) -> Result<()> {
        let Some(question) = date_question(&error).filter(|_| self.may_ask()) else {
            return Err(error);
        };
        let value = |name: &str| output::shown(&question.values.get(name));
        eprint!(
            "Does the date {} ({}) begin with the day or with the month? [d/m] ",
            value("cell"),
            value("column")
        );
        let mut answer = String::new();
        io::stdin().read_line(&mut answer)?;
        self.date_order = Some(match answer.trim().to_lowercase().as_str() {
            "d" | "day" => DateOrder::DayFirst,
            "m" | "month" => DateOrder::MonthFirst,
            _ => return Err(error),
        });
        Ok(())
    }
}

pub(super) fn date_question(error: &Error) -> Option<&Cause> {
    let causes = &error
        .downcast_ref::<RequestError>()?
        .refusal()?
        .failure
        .causes;
    causes
        .iter()
        .find(|cause| cause.code == code::DATE_ORDER_NEEDED)
}

fn date_orders() -> impl TypedValueParser<Value = DateOrder> {
    let orders = [
        PossibleValue::new("day-first").alias("day_first"),
        PossibleValue::new("month-first").alias("month_first"),
    ];
    PossibleValuesParser::new(orders).map(|word| word.replace('-', "_").as_str().into())
}
