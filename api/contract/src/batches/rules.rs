//! The fields with the rules of a batch, which several requests have.

use std::sync::Arc;

use heck::ToSnakeCase as _;
use zajil_model::batch::BatchRules;
use zajil_model::batch::rate::BatchRate;
use zajil_model::people::phone::Country;
use zajil_model::problem;
use zajil_model::time::Timestamp;

use super::{AutoPauseRules, SendingHoursFields};
use crate::instances::RateFields;
use crate::validate::ValidationReport;
use crate::validate::typed::Setting;

/// Each time or rule, with other names for it. They are compared by their letters, and may have a typo.
const OTHER_NAMES: [(&str, &str); 6] = [
    (
        "start_at",
        "send_at start_time start_date start_after send_after not_before when at time datetime \
        hold_until",
    ),
    ("deadline", "finish_by"),
    (
        "sending_hours",
        "hours quiet_hours send_hours business_hours working_hours delivery_hours \
        allowed_hours opening_hours active_hours quiet_time sending_times sending_window \
        send_window delivery_window time_window windows time_zone tz fallback_time_zone \
        except_dates",
    ),
    (
        "end_at",
        "end end_time end_date stop_at expires_at send_until until valid_until validity_period",
    ),
    (
        "rate",
        "rates rte raet rate_limit max_rate send_rate sending_rate pace pacing throttle \
        speed per_minute rate_per_minute messages_per_minute",
    ),
    (
        "auto_pause",
        "auto_stop pause_rules failed_percent limited_percent opt_out_percent",
    ),
];

/// A field names a start if a word of the first list is followed by a word of the second list, as in
/// `send_in` or `deliveryDate`.
const ACTS_AND_TIMES: [&str; 2] = [
    "send sending start deliver delivery dispatch run begin launch execute publish resume remind \
    fire trigger post process",
    "at on in after later date datetime time timestamp ts",
];

/// A word that begins like this names a start too, as in `scheduled_send_at` or `delay_sec`.
const STEMS_OF_LATER: [&str; 4] = ["schedul", "delay", "defer", "postpon"];

/// Shorter names are one letter away from ordinary words, as `rate` is from `date`.
const TYPOS_FROM: usize = 5;

#[derive(Debug)]
pub struct RuleFields {
    /// Gives new sending hours their fallback zone.
    pub country: Option<Country>,
    pub sending_hours: Setting<SendingHoursFields>,
    pub end_at: Option<Option<Timestamp>>,
    pub rate: Setting<RateFields>,
    pub auto_pause: Setting<AutoPauseRules>,
}

impl RuleFields {
    pub fn applied_to(self, mut rules: BatchRules, report: &mut ValidationReport) -> BatchRules {
        if let Some(hours) = self.sending_hours.0 {
            rules.hours = hours.map(|hours| {
                Arc::new(hours.applied_to(rules.hours.as_deref(), self.country, report))
            });
        }
        if let Some(rate) = self.rate.0 {
            let valid = |fields| {
                Some(BatchRate::from(fields))
                    .filter(|rate| rate.is_valid())
                    .ok_or(problem::rate_out_of_range())
            };
            rules.rate = rate.and_then(|rate| report.check("rate.count", valid(rate)));
        }
        if let Some(auto_pause) = self.auto_pause.0 {
            rules.auto_pause = auto_pause.unwrap_or_default().into();
        }
        rules.end_at = self.end_at.unwrap_or(rules.end_at);
        rules
    }
}

/// Returns the time or rule that an unknown field probably means. If that were ignored, the campaign
/// would send at once, and at full speed.
pub fn meant_by(field: &str) -> Option<&'static str> {
    if names_a_start(field) {
        return Some("start_at");
    }
    let letters = |name: &str| name.to_lowercase().replace(['_', '-', ' '], "");
    let given = letters(field);
    let is_like = |name: String| {
        let typos = name.len() / TYPOS_FROM;
        given.len().abs_diff(name.len()) <= typos && strsim::osa_distance(&given, &name) <= typos
    };
    let is_meant =
        |(rule, others): &(&str, &str)| others.split(' ').chain([*rule]).map(letters).any(is_like);
    OTHER_NAMES.into_iter().find(is_meant).map(|(rule, _)| rule)
}

fn names_a_start(field: &str) -> bool {
    let field = field.to_snake_case();
    let words = Vec::from_iter(field.split('_'));
    let is_in = |list: &str, word: &str| list.split(' ').any(|known| known == word);
    let [acts, times] = ACTS_AND_TIMES;
    let is_later = |word: &&str| STEMS_OF_LATER.iter().any(|stem| word.starts_with(stem));
    let is_start = |[act, time]: &[&str; 2]| is_in(acts, act) && is_in(times, time);
    if matches!(words[..], ["start" | "starts" | "later"]) {
        return true;
    }
    // `schedule_id` refers to something of the caller's own.
    words.last() != Some(&"id")
        && (words.iter().any(is_later) || words.array_windows().any(is_start))
}
