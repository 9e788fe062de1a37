//! Reads and writes sending hours such as `sun-thu 09:00-21:00`. The node checks the times.

use zajil_contract::batches::{RECIPIENT, SendingHours, SendingWindow};
use zajil_model::batch::hours::DAYS;

use crate::output::shown;

pub(super) fn parse(text: &str) -> Result<SendingWindow, String> {
    let wrong = "must be days and times such as 'sun-thu 09:00-21:00' or 'fri,sat 16:00-22:00'";
    window(&text.to_lowercase().replace('–', "-")).ok_or_else(|| wrong.to_owned())
}

pub(in crate::command) fn describe(hours: Option<&SendingHours>) -> String {
    let Some(hours) = hours else {
        return String::new();
    };
    let window =
        |window: &SendingWindow| format!("{} {}-{}", window.days.join(","), window.from, window.to);
    let windows = Vec::from_iter(hours.windows.iter().map(window)).join(" and ");
    let zone = match hours.time_zone.as_str() {
        RECIPIENT => "the recipient's time",
        zone => zone,
    };
    let dates = shown(&hours.except_dates);
    let except = if dates.is_empty() { "" } else { ", except " };
    shown(&format!("{windows} in {zone}{except}{dates}"))
}

fn window(text: &str) -> Option<SendingWindow> {
    let (ranges, times) = text.split_at(text.find(|character: char| character.is_ascii_digit())?);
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
    Some(SendingWindow {
        days: days.into_iter().map(str::to_owned).collect(),
        from: from.trim().to_owned(),
        to: to.trim().to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_of_days_may_cross_the_week() {
        let window = parse("Fri-Sun, tue 9:00 – 21:00").unwrap();

        assert_eq!(window.days, ["fri", "sat", "sun", "tue"]);
        assert_eq!([window.from, window.to], ["9:00", "21:00"]);
        for wrong in ["09:00-21:00", "weekdays 09:00-21:00", "mon 09:00", "mon"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
