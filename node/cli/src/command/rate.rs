//! Reads and writes sending rates, such as 12/min.

use zajil_contract::instances::Rate;
use zajil_contract::words::RateUnit;

use crate::output::shown;

pub(super) fn describe(rate: Option<&Rate>) -> String {
    shown(&rate.map(|rate| format!("{}/{}", rate.count, rate.per)))
}

pub(super) fn parse(text: &str) -> Result<Rate, String> {
    let wrong = || "must be a rate such as 10/s, 12/min or 500/h".to_owned();
    let (count, per) = text.split_once('/').ok_or_else(wrong)?;
    let per = match per.trim() {
        "s" | "sec" | "second" => RateUnit::Second,
        "m" | "min" | "minute" => RateUnit::Minute,
        "h" | "hour" => RateUnit::Hour,
        _ => return Err(wrong()),
    };
    let count: f64 = count.trim().parse().map_err(|_| wrong())?;
    if count.is_finite() && count > 0.0 {
        Ok(Rate { count, per })
    } else {
        Err(wrong())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_is_easy_to_read() {
        assert_eq!(describe(parse("12/min").ok().as_ref()), "12/minute");
    }

    #[test]
    fn rate_needs_a_positive_count_and_a_unit() {
        assert_eq!(
            parse("10/s"),
            Ok(Rate {
                count: 10.0,
                per: RateUnit::Second
            })
        );
        assert_eq!(
            parse("0.5 / min"),
            Ok(Rate {
                count: 0.5,
                per: RateUnit::Minute
            })
        );
        for wrong in ["10", "/s", "0/s", "-1/s", "ten/s", "10/fortnight", "inf/s"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
