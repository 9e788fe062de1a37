//! Daily cap: the maximum number of messages that a WhatsApp number (instance) may send per day.
//!
//! The owner of the instance reserves a part of the cap in the store, and then counts the sent
//! messages in memory. After a crash, the new owner counts the whole reservation as used. So the
//! cap is never exceeded, but up to one reservation may remain unused.
//!
//! Reservations are stored by compare-and-set, so that an older one never replaces a newer one.

use std::time::Duration;

use jiff::ToSpan;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use super::{PaceSpec, SavedDailyCap};
use crate::time::Timestamp;

/// Minimum number of messages in a reservation.
pub const MIN_RESERVATION: u64 = 50;

/// Number of reservations into which a cap is divided. A small cap has fewer reservations, because
/// each has at least [`MIN_RESERVATION`] messages. If the cap is 1,000 or more, a crash wastes at
/// most 7.5 % of it, because the next reservation is stored while half of one is left.
pub const RESERVATIONS_PER_DAY: u64 = 20;

/// Tomorrow ends within this time, also if the clocks change for the winter. So does today
/// after a change of the time zone, because two zones can be 26 hours apart.
pub const TWO_DAYS: Duration = Duration::from_hours(51);

/// Civil days are counted from this date.
const DAY_ZERO: Date = Date::constant(1970, 1, 1);

/// Reason why the daily cap allows no message now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CapWait {
    /// The next reservation must be stored first. See [`DailyCap::reserve`].
    Reservation,
    /// The cap is reached. The next day begins at this time.
    Until(Timestamp),
}

/// Used part of a daily cap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CapUsage {
    pub cap: u64,
    /// Messages that were counted on this day. After a crash, all reserved messages count.
    pub used: u64,
    /// End of the day.
    pub ends: Timestamp,
}

impl CapUsage {
    pub fn is_full(self, now: Timestamp) -> bool {
        self.stops_campaigns_until(0, now).is_some()
    }

    /// Returns until when campaigns wait, if only the share for single messages is left, or nothing.
    pub fn stops_campaigns_until(self, singles_percent: u8, now: Timestamp) -> Option<Timestamp> {
        let is_used_up = self.at(now).used >= super::beside_singles(self.cap, singles_percent);
        (is_used_up && self.ends.since(now) <= TWO_DAYS).then_some(self.ends)
    }

    /// Returns the usage at a later time, when the next day may have begun.
    #[must_use]
    pub fn at(self, now: Timestamp) -> Self {
        let used = if now < self.ends { self.used } else { 0 };
        Self { used, ..self }
    }
}

/// The current day of an instance with a daily cap.
#[derive(Clone, Debug)]
pub struct DailyCap {
    cap: u64,
    /// The part of the cap that is not reserved for single messages.
    of_campaigns: u64,
    zone: TimeZone,
    day: i32,
    ends: Timestamp,
    used: u64,
    /// Number of messages that the stored reservation allows on this day.
    reserved: u64,
    pending: Option<SavedDailyCap>,
}

impl DailyCap {
    /// Returns `None` if `spec` has no daily cap. `saved` is the reservation that the last owner
    /// stored.
    pub fn new(spec: &PaceSpec, saved: Option<SavedDailyCap>, now: Timestamp) -> Option<Self> {
        let cap = spec.daily_cap?;
        let zone = zone_of(spec);
        let today = civil_day(&zone, now);
        let saved = saved.filter(|saved| saved.day >= today);
        let SavedDailyCap { day, reserved } = saved.unwrap_or(SavedDailyCap {
            day: today,
            reserved: 0,
        });
        let ends = end_of(&zone, day);
        Some(Self {
            cap,
            of_campaigns: super::beside_singles(cap, spec.singles_percent),
            zone,
            day,
            ends,
            used: reserved,
            reserved,
            pending: None,
        })
    }

    /// Applies a changed cap or time zone. Messages that were counted today stay counted. A spec
    /// without a cap changes nothing; drop the `DailyCap` instead.
    pub fn set(&mut self, spec: &PaceSpec, now: Timestamp) {
        if let Some(cap) = spec.daily_cap {
            self.cap = cap;
            self.of_campaigns = super::beside_singles(cap, spec.singles_percent);
            self.zone = zone_of(spec);
            self.ends = end_of(&self.zone, self.day);
            self.roll_over(now);
        }
    }

    /// Counts one message.
    pub fn try_acquire(&mut self, now: Timestamp) -> Result<(), CapWait> {
        self.roll_over(now);
        if self.used >= self.cap {
            Err(CapWait::Until(self.ends))
        } else if self.used >= self.reserved {
            Err(CapWait::Reservation)
        } else {
            self.used += 1;
            Ok(())
        }
    }

    /// Returns how much of the cap was used when the last message was counted.
    pub const fn usage(&self) -> CapUsage {
        CapUsage {
            cap: self.cap,
            used: self.used,
            ends: self.ends,
        }
    }

    /// Subtracts a message that was counted at `taken_at`, but not submitted. Has no effect if
    /// `taken_at` is on another day.
    pub fn refund(&mut self, taken_at: Timestamp) {
        if civil_day(&self.zone, taken_at) == self.day {
            self.used = self.used.saturating_sub(1);
        }
    }

    /// Returns the next reservation to store, if less than half of a reservation is left. `None` if
    /// no reservation is needed, or if one is being stored already. Report the result with
    /// [`Self::on_reserved`], [`Self::on_reserve_failed`] or [`Self::on_conflict`].
    pub fn reserve(&mut self, now: Timestamp) -> Option<SavedDailyCap> {
        self.roll_over(now);
        // A crash must not waste the share of single messages, so that has small steps of its own.
        let (end, size) = if self.used < self.of_campaigns {
            let size = (self.cap / RESERVATIONS_PER_DAY).max(MIN_RESERVATION);
            (self.of_campaigns, size)
        } else {
            let share = self.cap.saturating_sub(self.of_campaigns);
            (self.cap, (share / RESERVATIONS_PER_DAY).max(1))
        };
        let enough = self.reserved.saturating_sub(self.used) * 2 >= size;
        if enough || self.reserved >= end || self.pending.is_some() {
            return None;
        }
        let reserved = end.min(self.reserved + size);
        self.pending = Some(SavedDailyCap {
            day: self.day,
            reserved,
        });
        self.pending
    }

    /// Records a stored reservation. A reservation of an earlier day changes nothing.
    pub fn on_reserved(&mut self, saved: SavedDailyCap) {
        if saved.day == self.day {
            self.reserved = self.reserved.max(saved.reserved);
        }
        if self.pending == Some(saved) {
            self.pending = None;
        }
    }

    /// Records that storing failed, so that [`Self::reserve`] returns the reservation again. The
    /// reservation may have been stored nevertheless. In this case, the next owner sends fewer
    /// messages than the cap allows, but never more.
    pub fn on_reserve_failed(&mut self) {
        self.pending = None;
    }

    /// Records that the reservation of this owner was not stored, because another owner had stored
    /// one before. The `stored` reservation counts as used.
    pub fn on_conflict(&mut self, stored: Option<SavedDailyCap>) {
        self.pending = None;
        let Some(stored) = stored.filter(|stored| stored.day >= self.day) else {
            return;
        };
        if stored.day > self.day {
            self.day = stored.day;
            self.ends = end_of(&self.zone, self.day);
            (self.used, self.reserved) = (0, 0);
        }
        self.used = self.used.max(stored.reserved);
        self.reserved = self.reserved.max(stored.reserved);
    }

    /// Returns the reservation to store when the owner stops gracefully and submits nothing more.
    /// It contains only the messages that were counted, so that the next owner can use the rest of
    /// the reservation. `None` if there is no rest, or if the stored reservation is unknown.
    pub fn final_reservation(&self) -> Option<SavedDailyCap> {
        let has_known_rest = self.pending.is_none() && self.used < self.reserved;
        has_known_rest.then_some(SavedDailyCap {
            day: self.day,
            reserved: self.used,
        })
    }

    /// Starts the next day if the current one has ended. What was counted on a day after tomorrow
    /// counts for today. A clock that is set back by less does not change the day.
    fn roll_over(&mut self, now: Timestamp) {
        if self.ends.since(now) > TWO_DAYS {
            self.day = civil_day(&self.zone, now);
            self.ends = end_of(&self.zone, self.day);
        }
        if now < self.ends {
            return;
        }
        self.day = civil_day(&self.zone, now);
        self.ends = end_of(&self.zone, self.day);
        (self.used, self.reserved, self.pending) = (0, 0, None);
    }
}

/// Returns the time zone of `spec`, or UTC if it has none.
fn zone_of(spec: &PaceSpec) -> TimeZone {
    let named = spec
        .time_zone
        .as_deref()
        .and_then(|name| TimeZone::get(name).ok());
    named.unwrap_or(TimeZone::UTC)
}

fn civil_day(zone: &TimeZone, at: Timestamp) -> i32 {
    let at = jiff::Timestamp::from_microsecond(at.as_micros()).unwrap_or(jiff::Timestamp::MAX);
    let seconds = zone
        .to_datetime(at)
        .date()
        .duration_since(DAY_ZERO)
        .as_secs();
    i32::try_from(seconds.div_euclid(86_400)).unwrap_or(i32::MAX)
}

/// Returns the end of a civil day. Days beyond the calendar never end.
fn end_of(zone: &TimeZone, day: i32) -> Timestamp {
    let next = DAY_ZERO.checked_add((i64::from(day) + 1).days());
    let start = next.and_then(|date| date.to_zoned_datetime(zone.clone()));
    start.map_or(Timestamp::from_micros(i64::MAX), |start| {
        Timestamp::from_micros(start.timestamp().as_microsecond())
    })
}
