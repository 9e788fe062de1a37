//! Formats single values for people.

use serde::Serialize;
use serde_json::{Value, json};
use zajil_contract::time::ApiTime;
use zajil_model::time::{Clock, Timestamp};
use zajil_node_host::clock::SystemClock;

use super::escaped;

/// Formats a value: no quotes and no control characters, commas between members, only counts above
/// zero, and nothing for `None`.
pub fn shown(value: &(impl Serialize + ?Sized)) -> String {
    plain(&json!(value))
}

/// Formats a time with its distance from now, and nothing for `None`.
pub fn shown_time(time: impl Into<Option<ApiTime>>) -> String {
    let shown = |time| relative_time(time, SystemClock::new().now());
    time.into().map_or_default(shown)
}

/// Formats a time of the API for people, with its distance from now.
fn relative_time(time: ApiTime, now: Timestamp) -> String {
    let text = jiff::Timestamp::from(time).strftime("%Y-%m-%d %H:%M:%S UTC");
    let ApiTime(time) = time;
    let distance = match time.since(now).max(now.since(time)).as_secs() {
        0 => return format!("{text} (now)"),
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} min", (seconds + 30) / 60),
        seconds @ ..259_200 => format!("{} h", (seconds + 1_800) / 3_600),
        seconds => format!("{} days", (seconds + 43_200) / 86_400),
    };
    if time > now {
        format!("{text} (in {distance})")
    } else {
        format!("{text} ({distance} ago)")
    }
}

/// Formats a rate in the unit in which it is at least one.
pub fn pace(per_second: f64) -> String {
    let (rate, unit) = match per_second {
        rate if rate >= 1.0 || rate <= 0.0 => (rate, "s"),
        rate if rate * 60.0 >= 1.0 => (rate * 60.0, "min"),
        rate => (rate * 3_600.0, "h"),
    };
    format!("{}/{unit}", (rate * 10.0).round() / 10.0)
}

fn rounded(number: f64) -> f64 {
    let factor = if number < 1.0 { 10_000.0 } else { 10.0 };
    (number * factor).round() / factor
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => escaped(text),
        Value::Number(number) if number.is_f64() => {
            rounded(number.as_f64().unwrap_or_default()).to_string()
        }
        Value::Array(items) => Vec::from_iter(items.iter().map(plain)).join(", "),
        Value::Object(members) => {
            let are_counts = members.values().all(Value::is_u64);
            let is_shown = |value: &Value| !(value.is_null() || (are_counts && *value == 0));
            let members = members.iter().filter(|(_, value)| is_shown(value));
            let texts = members.map(|(name, value)| format!("{} {}", escaped(name), plain(value)));
            match Vec::from_iter(texts).join(", ") {
                text if text.is_empty() && are_counts => "none".to_owned(),
                text => text,
            }
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use zajil_contract::batches::AutoPauseRules;
    use zajil_contract::instances::QueueDepth;

    use super::*;

    #[test]
    fn time_has_its_distance_from_now() {
        let time = ApiTime(Timestamp::from_seconds(1_800_000_600));

        let shown = relative_time(time, Timestamp::from_seconds(1_800_000_000));

        assert_eq!(shown, "2027-01-15 08:10:00 UTC (in 10 min)");
    }

    #[test]
    fn counts_and_rules_are_easy_to_read() {
        let depth = |high, bulk| QueueDepth {
            high,
            normal: 0,
            bulk,
        };
        let rules = AutoPauseRules {
            failed_percent: Some(12.0),
            ..AutoPauseRules::default()
        };

        assert_eq!(shown(&depth(1, 3)), "bulk 3, high 1");
        assert_eq!(shown(&depth(0, 0)), "none");
        assert_eq!(shown(&rules), "failed_percent 12, on_restriction false");
    }
}
