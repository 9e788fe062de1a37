//! Reads and writes sending hours such as `sun-thu 09:00-21:00`. The node checks the times.

use serde_json::{Value, json};
use zajil_model::batch::hours::DAYS;

use super::screen::items;
use crate::output::format_value;

pub(super) fn parse(text: &str) -> Result<Value, String> {
    let wrong = "must be days and times such as 'sun-thu 09:00-21:00' or 'fri,sat 16:00-22:00'";
    window(&text.to_lowercase().replace('–', "-")).ok_or_else(|| wrong.to_owned())
}

pub(super) fn describe(hours: &Value) -> Option<String> {
    hours.as_object()?;
    let windows = items(&hours["windows"]).map(|window| {
        let [days, from, to] = ["/days", "/from", "/to"].map(|at| format_value(window, at));
        format!("{} {from}-{to}", days.replace(' ', ""))
    });
    let zone = match format_value(hours, "/time_zone").as_str() {
        "recipient" => "the recipient's time".to_owned(),
        zone => zone.to_owned(),
    };
    let dates = format_value(hours, "/except_dates");
    let except = if dates.is_empty() { "" } else { ", except " };
    Some(format!(
        "{} in {zone}{except}{dates}",
        windows.collect::<Vec<_>>().join(" and ")
    ))
}

fn window(text: &str) -> Option<Value> {
    let (ranges, times) = text.split_at(text.find(|it: char| it.is_ascii_digit())?);
    let (from, to) = times.split_once('-')?;
    let mut days = Vec::new();
    for range in ranges.split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let [first, last] =
            [first, last].map(|name| DAYS.iter().position(|day| *day == name.trim()));
        days.extend(
            DAYS.into_iter()
                .cycle()
                .skip(first?)
                .take((last? + 7 - first?) % 7 + 1),
        );
    }
    Some(json!({ "days": days, "from": from.trim(), "to": to.trim() }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_of_days_may_cross_the_week() {
        let expected =
            json!({ "days": ["fri", "sat", "sun", "tue"], "from": "9:00", "to": "21:00" });
        assert_eq!(parse("Fri-Sun, tue 9:00 – 21:00"), Ok(expected));
        for wrong in ["09:00-21:00", "weekdays 09:00-21:00", "mon 09:00", "mon"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
