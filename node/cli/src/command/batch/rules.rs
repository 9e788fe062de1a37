//! Options for the rules of a batch, which `batch send`, `batch set` and `account set` share.

use clap::Args;
use jiff::Timestamp;
use serde::Serialize;
use zajil_contract::batches::{AutoPauseRules, SendingHoursFields, SendingWindow};
use zajil_contract::instances::Rate;
use zajil_contract::route::Fields;

use super::{auto_pause, hours};
use crate::command::rate;

/// Removes a setting.
pub(crate) const NONE: &str = "none";

/// Value of an option that can be `none`. In a request, that is `null`, which removes the setting.
#[derive(Clone, Debug, Serialize)]
pub struct OrNone<T>(pub Option<T>);

/// Rules of a batch.
#[derive(Args, Clone, Debug)]
pub struct RuleOptions {
    /// Send only on these days and at these local times, such as 'sun-thu 09:00-21:00'. `none`
    /// removes the restriction. Can be repeated.
    #[arg(long, value_name = "DAYS FROM-TO", value_parser = |text: &str| or_none(text, hours::parse))]
    pub hours: Vec<OrNone<SendingWindow>>,
    /// Time zone of --hours, such as Asia/Riyadh. The value `recipient` means each recipient's own
    /// time zone [default: the value `recipient`].
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<String>,
    /// Time zone for recipients whose own time zone is unknown [default: the main time zone of
    /// their country, or UTC].
    #[arg(long, value_name = "ZONE")]
    pub fallback_time_zone: Option<String>,
    /// Dates on which nothing is sent, such as 2027-03-10,2027-03-11. `none` removes them.
    #[arg(long, value_name = "DATES", value_delimiter = ',')]
    pub except_dates: Option<Vec<String>>,
    /// Maximum sending rate of a campaign, such as 600/min, or `none`. The rate limits of its
    /// numbers apply too.
    #[arg(long, value_parser = |text: &str| or_none(text, rate::parse))]
    pub rate: Option<OrNone<Rate>>,
    /// When to pause a campaign automatically. For example, `failed=25%,opt-out=2%` pauses it when
    /// a quarter of its recent messages have failed, or when 2 % of its recipients have opted out.
    /// The other rules are `limited=50%` (messages that hit Meta's marketing limit for one person)
    /// and `restriction` (Meta restricts the number or the template). `none` removes all rules.
    /// Even without these rules, Zajil pauses a campaign when nearly all its messages fail for the
    /// same reason.
    #[arg(long, value_name = "RULES", value_parser = |text: &str| or_none(text, auto_pause::parse))]
    pub auto_pause: Option<OrNone<AutoPauseRules>>,
}

/// Start and end of a batch.
#[derive(Args, Clone, Debug)]
pub struct TimeOptions {
    /// Start the campaign at this time, such as 2027-03-12T09:00:00+03:00. `none` removes the start
    /// time.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub start_at: Option<OrNone<Timestamp>>,
    /// Stop sending at this time. Any message that has not been sent by this time expires. `none`
    /// removes the end time.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub end_at: Option<OrNone<Timestamp>>,
}

impl RuleOptions {
    /// Returns the parts of the hours that are given. The node keeps the others.
    pub fn sending_hours(&self) -> Option<OrNone<Fields<SendingHoursFields>>> {
        if let [OrNone(None)] = self.hours[..] {
            return Some(OrNone(None));
        }
        let windows = Some(&self.hours).filter(|windows| !windows.is_empty());
        let dates = self.except_dates.as_ref().map(|dates| {
            let dates = dates.iter().map(|date| date.trim());
            Vec::from_iter(dates.filter(|date| *date != NONE))
        });
        let hours = SendingHoursFields::fields()
            .windows(windows)
            .time_zone(&self.time_zone)
            .fallback_time_zone(&self.fallback_time_zone)
            .except_dates(dates)
            .without_nulls();
        (!hours.is_empty()).then_some(OrNone(Some(hours)))
    }

    pub(super) fn removes_a_rule(&self) -> bool {
        matches!(self.sending_hours(), Some(OrNone(None)))
            || matches!(self.rate, Some(OrNone(None)))
            || matches!(self.auto_pause, Some(OrNone(None)))
    }
}

impl TimeOptions {
    pub(super) fn start(&self) -> Option<Timestamp> {
        self.start_at.as_ref()?.0
    }
}

fn or_none<T>(text: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<OrNone<T>, String> {
    (text != NONE).then(|| parse(text)).transpose().map(OrNone)
}

pub(crate) fn count_or_none(text: &str) -> Result<OrNone<u64>, String> {
    let wrong = |_| "must be a whole number, or none".to_owned();
    or_none(text, |count| count.parse().map_err(wrong))
}

fn time(text: &str) -> Result<OrNone<Timestamp>, String> {
    let wrong = |_| "must be a time with its offset, such as 2027-03-12T09:00:00+03:00".to_owned();
    or_none(text, |time| time.parse().map_err(wrong))
}
