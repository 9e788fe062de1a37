//! Options for the rules of a batch, which `batch send`, `batch set` and `account set` share.

use clap::Args;
use serde_json::{Map, Value, json};

use super::{auto_pause, hours};
use crate::command::rate;

/// Removes a setting.
pub(crate) const NONE: &str = "none";

/// Rules of a batch.
#[derive(Args, Clone, Debug)]
pub struct RuleOptions {
    /// Local times at which rows are sent, such as 'sun-thu 09:00-21:00', or `none`. Can be repeated.
    #[arg(long, value_name = "DAYS FROM-TO", value_parser = |text: &str| or_none(text, hours::parse))]
    pub hours: Vec<Value>,
    /// Zone of these hours, such as Asia/Riyadh [default: recipient].
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<String>,
    /// Zone of recipients whose own is not known [default: UTC].
    #[arg(long, value_name = "ZONE")]
    pub fallback_time_zone: Option<String>,
    /// Local dates on which nothing is sent, such as 2027-03-10,2027-03-11, or `none`.
    #[arg(long, value_name = "DATES", value_delimiter = ',')]
    pub except_dates: Option<Vec<String>>,
    /// Highest rate of a batch, such as 600/min, or `none`. Its numbers keep their own limits.
    #[arg(long, value_parser = |text: &str| or_none(text, |it| rate::parse(it).map(rate::Rate::to_json)))]
    pub rate: Option<Value>,
    /// Your own rules for pausing, such as failed=25%,limited=50%,opt-out=2%,restriction, or `none`.
    /// Every batch pauses when nearly all rows fail for one reason.
    #[arg(long, value_name = "RULES", value_parser = |text: &str| or_none(text, |it| auto_pause::parse(it).map(Value::Object)))]
    pub auto_pause: Option<Value>,
}

/// Start and end of a batch.
#[derive(Args, Clone, Debug)]
pub struct TimeOptions {
    /// Start the batch at this time, such as 2027-03-12T09:00:00+03:00, or `none`.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub start_at: Option<Value>,
    /// Let unsent rows expire at this time, or `none`.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub end_at: Option<Value>,
}

impl RuleOptions {
    /// Returns only the given fields, because `null` removes a rule.
    pub fn fields(&self) -> Map<String, Value> {
        let dates = self.except_dates.as_ref().map(|all| {
            all.iter()
                .map(|it| it.trim())
                .filter(|it| *it != NONE)
                .collect()
        });
        let hours = given([
            (
                "windows",
                (!self.hours.is_empty()).then(|| json!(self.hours)),
            ),
            ("time_zone", self.time_zone.as_deref().map(Value::from)),
            (
                "fallback_time_zone",
                self.fallback_time_zone.as_deref().map(Value::from),
            ),
            ("except_dates", dates),
        ]);
        let hours = match self.hours[..] {
            [Value::Null] => Some(Value::Null),
            _ => (!hours.is_empty()).then(|| hours.into()),
        };
        given([
            ("sending_hours", hours),
            ("rate", self.rate.clone()),
            ("auto_pause", self.auto_pause.clone()),
        ])
    }
}

impl TimeOptions {
    pub(super) fn fields(&self) -> Map<String, Value> {
        given([
            ("start_at", self.start_at.clone()),
            ("end_at", self.end_at.clone()),
        ])
    }
}

/// Replaces the sending hours of a batch or an account by words.
pub(crate) fn describe_hours(owner: &mut Value) {
    owner["sending_hours"] = json!(hours::describe(&owner["sending_hours"]));
}

fn given<const N: usize>(fields: [(&str, Option<Value>); N]) -> Map<String, Value> {
    fields
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect()
}

fn or_none(text: &str, parse: impl Fn(&str) -> Result<Value, String>) -> Result<Value, String> {
    if text == NONE {
        Ok(Value::Null)
    } else {
        parse(text)
    }
}

fn time(text: &str) -> Result<Value, String> {
    let wrong = |_| "must be a time with its offset, such as 2027-03-12T09:00:00+03:00".to_owned();
    or_none(text, |it| {
        it.parse::<jiff::Timestamp>()
            .map(|at| json!(at))
            .map_err(wrong)
    })
}
