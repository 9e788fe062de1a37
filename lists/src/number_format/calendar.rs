//! Converts the day numbers of a workbook to dates of a calendar.

use std::ops::RangeInclusive;

use icu_calendar::cal::Hijri;
use icu_calendar::types::RataDie;
use icu_calendar::{Date, Iso};

pub(super) const DAY_SECONDS: i64 = 86_400;

/// Years by which the Thai calendar is ahead.
pub(super) const BUDDHIST_YEARS: i32 = 543;

/// Years for which the table of Umm al-Qura is published.
const UMM_AL_QURA_YEARS: RangeInclusive<i32> = 1300..=1600;

/// The day from which a workbook counts.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum Epoch {
    #[default]
    Year1900,
    Year1904,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Calendar {
    #[default]
    Gregorian,
    Buddhist,
    UmmAlQura,
    /// Includes the other Hijri calendar, whose days differ between programs and computers.
    Unknown,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Day {
    pub(super) year: i32,
    pub(super) month: u8,
    pub(super) day: u8,
    /// 0 is Sunday.
    pub(super) weekday: u8,
}

impl Epoch {
    /// Returns the number of a text such as `2027-03-05T14:30:00`, of its date or of its time.
    pub(crate) fn number_of(self, text: &str) -> Option<f64> {
        let alone = if text.contains(':') {
            ("", text)
        } else {
            (text, "")
        };
        let (date, time) = text.split_once('T').unwrap_or(alone);
        let mut seconds = 0.0;
        let parts = time.trim_end_matches('Z').split_terminator(':');
        for (part, unit) in parts.zip([3_600.0, 60.0, 1.0]) {
            seconds += part.parse::<f64>().ok()? * unit;
        }
        let mut days = 0;
        if !date.is_empty() {
            let (year, rest) = date.split_once('-')?;
            let (month, day) = rest.split_once('-')?;
            let date =
                Date::try_new_iso(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?);
            days = date.ok()?.to_rata_die().to_i64_date() - self.day_zero();
        }
        Some(days as f64 + seconds / DAY_SECONDS as f64)
    }

    /// Returns a text such as `2027-03-05`, or `2027-03-05 14:30` if the number has a time.
    pub(crate) fn text_of(self, number: f64) -> Option<String> {
        let seconds = (number * DAY_SECONDS as f64).round() as i64;
        let Day {
            year, month, day, ..
        } = Calendar::Gregorian.day(seconds / DAY_SECONDS, self)?;
        let date = format!("{year:04}-{month:02}-{day:02}");
        Some(match seconds % DAY_SECONDS / 60 {
            0 => date,
            minutes => format!("{date} {:02}:{:02}", minutes / 60, minutes % 60),
        })
    }

    /// Returns 1899-12-30 or 1904-01-01, counted from the year 1.
    const fn day_zero(self) -> i64 {
        match self {
            Self::Year1900 => 693_594,
            Self::Year1904 => 695_056,
        }
    }
}

impl Calendar {
    /// `id` is the number that Windows gives the calendar.
    pub(super) const fn of(id: u8) -> Self {
        match id {
            0..=2 | 9..=12 => Self::Gregorian,
            7 => Self::Buddhist,
            23 => Self::UmmAlQura,
            _ => Self::Unknown,
        }
    }

    pub(super) fn day(self, number: i64, epoch: Epoch) -> Option<Day> {
        let days = epoch.day_zero() + number;
        let date = Date::from_rata_die(RataDie::new(days), Iso);
        let mut day = Day {
            year: date.era_year().year,
            month: date.month().ordinal,
            day: date.day_of_month().0,
            weekday: (days % 7) as u8,
        };
        match self {
            Self::Gregorian => {}
            Self::Buddhist => day.year += BUDDHIST_YEARS,
            Self::UmmAlQura => {
                let date = date.to_calendar(Hijri::new_umm_al_qura());
                day.year =
                    Some(date.era_year().year).filter(|it| UMM_AL_QURA_YEARS.contains(it))?;
                (day.month, day.day) = (date.month().ordinal, date.day_of_month().0);
            }
            Self::Unknown => return None,
        }
        Some(day)
    }
}
