//! Sending hours and time zones, in requests and responses.

use std::collections::BTreeSet;

use jiff::civil::Date;
use serde::{Serialize, Serializer};
use utoipa::ToSchema;
use zajil_actors::batch::ZoneRows;
use zajil_model::batch::hours::{
    self, DAYS, MAX_CLOSED_DATES, MAX_WINDOWS, MINUTES_PER_DAY, Window,
};
use zajil_model::zone::Zone;

use crate::api_time::{ApiTime, optional_time};
use crate::json::JsonValue;
use crate::validate::typed::{FromValue, Items, request_body};
use crate::validate::{FieldError, ValidationReport, field};

const RECIPIENT: &str = "recipient";

request_body! {
    /// Local times at which rows are sent. A field that is left out keeps the value that the batch
    /// or its account has.
    #[derive(Serialize, ToSchema)]
    pub(crate) struct SendingHours {
        /// An IANA zone for all rows, or `recipient` (default): the column `time_zone` of a row, or
        /// else the zone of its phone number.
        #[schema(example = "recipient")]
        time_zone: Option<String>,
        /// With `recipient`: the zone of rows that have none, such as user ids. Default: UTC.
        #[schema(example = "Asia/Riyadh")]
        fallback_time_zone: Option<String>,
        /// 1 to 21 times of the week.
        #[schema(value_type = Option<Vec<SendingWindow>>)]
        windows: Items<SendingWindow, MAX_WINDOWS>,
        /// Up to 366 local dates on which nothing is sent, such as 2027-03-10.
        #[schema(value_type = Option<Vec<String>>)]
        except_dates: Option<Dates>,
    }
}

request_body! {
    /// An open time on some days. If `to` is before `from`, it ends on the next day.
    #[derive(Serialize, ToSchema)]
    pub(crate) struct SendingWindow {
        /// Days on which it begins.
        #[schema(value_type = Vec<String>, format = "Weekday")]
        days: Days,
        /// First minute that is open.
        #[schema(value_type = String, example = "09:00")]
        from: Minute,
        /// First minute that is closed again, up to 24:00.
        #[schema(value_type = String, example = "21:00")]
        to: Minute,
    }
}

/// The rows of one time zone.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct TimeZoneRows {
    /// An IANA name, or several with commas between them, which must all be open.
    time_zone: String,
    /// Number of rows.
    rows: u64,
    /// `null` if the zone is open now, or at `start_at`.
    #[schema(value_type = Option<String>, format = DateTime)]
    opens_at: Option<ApiTime>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Dates(BTreeSet<Date>);

#[derive(Debug, Default)]
pub(crate) struct Days([bool; 7]);

#[derive(Debug, Default)]
pub(crate) struct Minute(u16);

impl SendingHours {
    pub(super) fn applied_to(
        self,
        base: Option<&hours::SendingHours>,
        report: &mut ValidationReport,
    ) -> hours::SendingHours {
        let by_recipient = self
            .time_zone
            .as_deref()
            .map(|name| name.eq_ignore_ascii_case(RECIPIENT));
        let by_recipient = by_recipient
            .or(base.map(|it| it.by_recipient))
            .unwrap_or(true);
        let mut zone = |path, name: Option<String>| {
            report.check(path, Zone::named(&name?).ok_or(Zone::EXPECTED.into()))
        };
        let fallback = zone("sending_hours.fallback_time_zone", self.fallback_time_zone);
        let zone = if by_recipient {
            fallback
        } else {
            zone("sending_hours.time_zone", self.time_zone)
        };
        let windows = self.windows.0.map(|all| {
            all.iter()
                .zip(0..)
                .map(|(it, at)| it.check(at, report))
                .collect()
        });
        let windows = windows
            .or_else(|| Some(base?.windows.clone()))
            .ok_or("is required.".into());
        let dates = self.except_dates.map(|dates| dates.0);
        hours::SendingHours {
            by_recipient,
            zone: zone.or(base.map(|it| it.zone)).unwrap_or_else(Zone::utc),
            windows: report
                .check("sending_hours.windows", windows)
                .unwrap_or_default(),
            closed_dates: dates
                .or_else(|| Some(base?.closed_dates.clone()))
                .unwrap_or_default(),
        }
    }
}

impl SendingWindow {
    fn check(&self, index: usize, report: &mut ValidationReport) -> Window {
        let (from, to) = (self.from.0, self.to.0);
        let [from_path, to_path] =
            ["from", "to"].map(|it| format!("sending_hours.windows.{index}.{it}"));
        if from == MINUTES_PER_DAY {
            report.add_error(from_path, "must be before 24:00.");
        } else if from == to && !report.has(&from_path) && !report.has(&to_path) {
            report.add_error(
                to_path,
                "must differ from `from`: a whole day is 00:00 to 24:00.",
            );
        }
        Window {
            days: self.days.0,
            from,
            to,
        }
    }
}

impl From<&hours::SendingHours> for SendingHours {
    fn from(hours: &hours::SendingHours) -> Self {
        let windows = hours.windows.iter().map(|it| SendingWindow {
            days: Days(it.days),
            from: Minute(it.from),
            to: Minute(it.to),
        });
        let zone = hours.zone.to_string();
        Self {
            fallback_time_zone: hours.by_recipient.then(|| zone.clone()),
            time_zone: Some(if hours.by_recipient {
                RECIPIENT.to_owned()
            } else {
                zone
            }),
            windows: Items(Some(windows.collect())),
            except_dates: Some(Dates(hours.closed_dates.clone())),
        }
    }
}

impl From<&ZoneRows> for TimeZoneRows {
    fn from(rows: &ZoneRows) -> Self {
        Self {
            time_zone: rows.zone.to_string(),
            rows: rows.rows,
            opens_at: optional_time(rows.opens_at),
        }
    }
}

impl FromValue for Dates {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let date = |item| {
            Date::strptime("%Y-%m-%d", field::any_text(item).ok()?)
                .ok()
                .filter(|it| it.year() >= 2000)
        };
        let dates: Option<BTreeSet<_>> = field::list(value)?.into_iter().map(date).collect();
        let wrong =
            || format!("must have at most {MAX_CLOSED_DATES} dates, written like 2027-03-10.");
        Ok(Self(
            dates
                .filter(|it| it.len() <= MAX_CLOSED_DATES)
                .ok_or_else(wrong)?,
        ))
    }
}

impl FromValue for Days {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let (mut days, wrong) = ([false; 7], || {
            format!("must list some of: {}.", DAYS.join(", "))
        });
        for item in field::list(value).map_err(|_| wrong())? {
            let name = field::any_text(item).unwrap_or_default();
            days[DAYS
                .iter()
                .position(|day| day.eq_ignore_ascii_case(&name))
                .ok_or_else(wrong)?] = true;
        }
        Ok(days
            .contains(&true)
            .then_some(Self(days))
            .ok_or_else(wrong)?)
    }
}

impl FromValue for Minute {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let text = field::any_text(value).unwrap_or_default();
        let parts = text.split_once(':').filter(|(_, minute)| minute.len() == 2);
        match parts.map(|(hour, minute)| (hour.parse::<u16>(), minute.parse::<u16>())) {
            Some((Ok(hour @ ..24), Ok(minute @ ..60)) | (Ok(hour @ 24), Ok(minute @ 0))) => {
                Ok(Self(hour * 60 + minute))
            }
            _ => Err("must be a time from 00:00 to 24:00.".into()),
        }
    }
}

impl Serialize for Days {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(
            DAYS.iter()
                .zip(self.0)
                .filter_map(|(day, is_open)| is_open.then_some(day)),
        )
    }
}

impl Serialize for Minute {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:02}:{:02}", self.0 / 60, self.0 % 60))
    }
}
