//! Times in the zone of the viewer.

use jiff::civil::Date;
use zajil_contract::time::{ApiDay, ApiTime};

use crate::visit::Visit;

impl Visit {
    /// Leaves out the date of today, and this year.
    pub(crate) fn time(&self, at: &ApiTime) -> String {
        self.dated(*at, "%H:%M")
    }

    pub(crate) fn exact_time(&self, at: &ApiTime) -> String {
        self.dated(*at, "%H:%M:%S")
    }

    /// A UTC day without its year, which is the same in every zone.
    pub(crate) fn day(&self, day: ApiDay) -> String {
        let date = Date::from(day);
        let month = date.month().to_string();
        format!("{} {}", date.day(), self.word("month", &month))
    }

    pub(crate) fn zone_name(&self) -> &str {
        self.zone.iana_name().unwrap_or("UTC")
    }

    /// The local time at which a UTC day begins, unless that is midnight.
    pub(crate) fn day_begins_at(&self) -> Option<String> {
        let offset = self.zone.to_offset(self.now().into());
        let midnight = offset.to_datetime(jiff::Timestamp::UNIX_EPOCH);
        (!offset.is_zero()).then(|| midnight.strftime("%H:%M").to_string())
    }

    /// The value of an input of the type `datetime-local`.
    pub(crate) fn time_input(&self, at: &Option<ApiTime>) -> String {
        at.map_or_default(|at| {
            self.zone
                .to_datetime(at.into())
                .strftime("%Y-%m-%dT%H:%M")
                .to_string()
        })
    }

    /// Reads such an input. What is no time stays text, so that the API refuses it.
    pub(crate) fn entered_time(&self, name: &str) -> Option<String> {
        let text = self.form.optional(name)?;
        let time = text.parse().and_then(|local| self.zone.to_timestamp(local));
        Some(time.map_or_else(|_| text.to_owned(), |at| at.to_string()))
    }

    fn dated(&self, at: ApiTime, clock: &str) -> String {
        let (at, now) = (
            self.zone.to_datetime(at.into()),
            self.zone.to_datetime(self.now().into()),
        );
        let clock = at.strftime(clock);
        if at.date() == now.date() {
            return clock.to_string();
        }
        let year = if at.year() == now.year() {
            String::new()
        } else {
            format!(" {}", at.year())
        };
        format!(
            "{} {}{year} {clock}",
            at.day(),
            self.word("month", &at.month().to_string())
        )
    }
}
