//! `zajil number update`: changes the limits of a number.

use clap::{ArgGroup, Args};
use zajil_contract::instances::{InstanceChange, PacingFields, Rate};
use zajil_contract::route::Fields;

use crate::command::batch::rules::{OrNone, or_none};
use crate::command::rate;

/// Options of `zajil number update`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("change").required(true).multiple(true)))]
pub struct UpdateArgs {
    /// Name or id of the number.
    #[arg(value_name = "NAME")]
    pub(super) instance: String,
    /// Maximum number of messages per day, or `none` to remove the cap.
    #[arg(long, group = "change", value_name = "COUNT", value_parser = daily_cap)]
    daily_cap: Option<OrNone<u64>>,
    /// Time zone of the daily cap, such as Asia/Riyadh. The count starts again at midnight in this
    /// time zone.
    #[arg(long, group = "change", value_name = "ZONE")]
    time_zone: Option<String>,
    /// Maximum sending rate, such as 10/s, 12/min or 500/h.
    #[arg(long, group = "change", value_parser = rate::parse)]
    rate: Option<Rate>,
    /// Reserve this percentage of the daily limit for single messages, such as login codes, so that
    /// campaigns cannot use it up. The daily limit is how many people Meta lets your business
    /// contact in 24 hours.
    #[arg(long, group = "change", value_name = "0..90")]
    singles_percent: Option<u8>,
}

impl UpdateArgs {
    /// Returns only the given fields, because `null` would clear a field.
    pub(super) fn change(&self) -> Fields<InstanceChange<'static>> {
        let pacing = PacingFields::fields()
            .rate(&self.rate)
            .time_zone(&self.time_zone)
            .singles_percent(self.singles_percent)
            .without_nulls()
            .given(self.daily_cap.as_ref(), |body, cap| body.daily_cap(cap));
        InstanceChange::fields().pacing(pacing)
    }
}

fn daily_cap(text: &str) -> Result<OrNone<u64>, String> {
    let wrong = |_| "must be a whole number, or none".to_owned();
    or_none(text, |count| count.parse().map_err(wrong))
}
