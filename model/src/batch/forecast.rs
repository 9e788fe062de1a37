//! Forecasts the end of a batch from its hours, its pace, daily caps and the daily limit together.
//!
//! Separate estimates would miss that a closed day gives no allowance. So the rows are followed as a
//! steady flow, from one change to the next. The rows of other batches flow beside them, and take
//! their share of each instance and of the daily limit. Single messages are not foreseen.

use std::collections::VecDeque;
use std::time::Duration;

use super::hours::{LocalHours, Span};
use crate::id::InstanceId;
use crate::instance::first_contacts::{COUNTED_FOR, FirstContactUsage};
use crate::instance::pace::CapUsage;
use crate::opt_outs::marketing_cap::USE_WITHIN;
use crate::time::Timestamp;

/// Maximum estimate. Beyond a year it would be a guess.
const MAX_ETA: Duration = Duration::from_secs(366 * 86_400);

const DAY: Duration = Duration::from_secs(86_400);

/// Time that is followed step by step. Rows expire long before, so the rest is extrapolated.
const FOLLOWED: Duration = Duration::from_secs(14 * 86_400);

/// Places that are taken within this time become free together. It bounds the number of steps.
const GRAIN: Duration = Duration::from_secs(600);

/// How long an instance is assumed to stay stopped if nobody knows when it will send again. Its rows
/// then count as expiring this long before it is too late for them, which leaves time for a repair.
/// A short outage of a batch that has days left changes nothing.
const ASSUMED_STOP: Duration = Duration::from_secs(3_600);

/// Fraction of a row that is only an error of rounding.
const CRUMB: f64 = 1e-4;

/// Stands for a pace without a limit, in messages per second.
const MAX_RATE: f64 = 1e9;

/// Unsettled rows of one instance in a batch, and the limits of that instance.
#[derive(Clone, Debug)]
pub struct RemainingPart {
    pub instance: InstanceId,
    /// Whether the part belongs to the batch whose end is wanted.
    pub is_own: bool,
    pub sends_from: Timestamp,
    pub expires_at: Option<Timestamp>,
    /// Rows by their sending hours. Those that are open share the rate evenly.
    pub zones: Vec<(Option<LocalHours>, u64)>,
    /// Messages per second of the instance, for all its parts together.
    pub rate: f64,
    /// Messages per second that the batch allows this part.
    pub part_rate: Option<f64>,
    /// The daily cap of the instance, for all its parts together.
    pub cap: Option<CapUsage>,
    /// Whether the daily limit counts the rows.
    pub is_limited: bool,
    /// Percent of the daily limit that the part leaves to single messages.
    pub kept_percent: u8,
    /// The present time, if the instance waits for something whose end is not known.
    pub stopped_at: Option<Timestamp>,
}

/// The default says that nothing is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Forecast {
    /// When the last row would be sent, if none expired. `None` if a part is stopped.
    pub ends_at: Option<Timestamp>,
    /// Rows that are not sent by their expiry.
    pub expiring: u64,
}

impl Forecast {
    /// Returns the forecast of rows that are all settled by this time.
    pub const fn done_at(at: Timestamp) -> Self {
        Self {
            ends_at: Some(at),
            expiring: 0,
        }
    }

    /// Returns the forecast of the rows of both.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        let ends = self.ends_at.zip(other.ends_at);
        Self {
            ends_at: ends.map(|(own, other)| own.max(other)),
            expiring: self.expiring + other.expiring,
        }
    }
}

/// Follows parts that share instances or the daily limit `people`, until the own ones are done.
/// Nothing is known if a part has no rate.
pub fn forecast(
    parts: &[RemainingPart],
    people: Option<FirstContactUsage>,
    mut now: Timestamp,
) -> Forecast {
    let flows = parts.iter().map(|part| Flow::new(part, people, now));
    let mut own = parts.iter().filter(|part| part.is_own).peekable();
    let (Some(mut flows), Some(first)) = (flows.collect::<Option<Vec<_>>>(), own.peek()) else {
        return Forecast::default();
    };
    flows.sort_by(|a, b| {
        let by_instance = a.part.instance.cmp(&b.part.instance);
        by_instance.then(a.max_rate.total_cmp(&b.max_rate))
    });
    let rows_of = |flows: &[Flow<'_>]| {
        let own = flows.iter().filter(|flow| flow.part.is_own);
        own.map(Flow::rows).sum::<f64>()
    };
    let (all, mut places) = (rows_of(&flows), people.map(UsedPlaces::new));
    let (from, mut expiry, mut expiring) = (first.sends_from, first.expires_at, 0);
    loop {
        let (rows, passed) = (rows_of(&flows), now.since(from));
        if expiry.take_if(|at| *at <= now).is_some() {
            expiring = (rows - CRUMB).ceil() as u64;
        }
        if rows < CRUMB {
            break;
        }
        if (passed >= FOLLOWED && rows < all && expiry.is_none()) || passed >= MAX_ETA {
            let seconds = passed.as_secs_f64() * all / (all - rows);
            now = from + Duration::from_secs_f64(seconds.min(MAX_ETA.as_secs_f64()));
            break;
        }
        now = step(
            &mut flows,
            places.as_mut(),
            now,
            expiry.unwrap_or(now + DAY),
        );
    }
    let is_known = own.all(|part| part.stopped_at.is_none());
    Forecast {
        ends_at: is_known.then_some(now),
        expiring,
    }
}

/// Sends rows until something changes, and returns that time.
fn step(
    flows: &mut [Flow<'_>],
    mut places: Option<&mut UsedPlaces>,
    now: Timestamp,
    latest: Timestamp,
) -> Timestamp {
    let freed = places.as_mut().and_then(|places| places.advance(now));
    let used = places.as_ref().map_or(0.0, |places| places.used);
    let changes = flows.iter_mut().map(|flow| flow.advance(now));
    let mut until = changes.chain(freed).fold(latest, Ord::min);
    for parts in flows.chunk_by_mut(|a, b| a.part.instance == b.part.instance) {
        share_rate(parts, used);
    }
    let sending = || flows.iter().filter(|flow| flow.rate > 0.0);
    if sending().next().is_none() {
        return until;
    }
    let limited = sending().filter(|flow| flow.limit.is_finite());
    let taking = limited.fold(0.0, |sum, flow| sum + flow.rate);
    if taking > 0.0 {
        until = until.min(now + GRAIN);
    }
    let seconds = sending()
        .flat_map(|flow| {
            let until_cap = flow.left_today() / flow.instance_rate;
            [
                flow.next_rows() / flow.rate,
                until_cap,
                (flow.limit - used) / taking,
            ]
        })
        .fold(until.since(now).as_secs_f64(), f64::min);
    for flow in flows {
        flow.send(seconds);
    }
    if let Some(places) = places {
        places.take(seconds * taking, now + USE_WITHIN + COUNTED_FOR);
    }
    now + Duration::from_micros((seconds * 1e6).round() as u64)
}

/// Divides the rate of an instance evenly among its parts that can send, because they take turns.
/// The slowest part comes first, so that the others get what it leaves.
fn share_rate(parts: &mut [Flow<'_>], used: f64) {
    let mut sending = parts.iter().filter(|flow| flow.can_send(used)).count() as f64;
    let mut taken = 0.0;
    for flow in &mut *parts {
        flow.rate = 0.0;
        if flow.can_send(used) {
            let left = flow.part.rate.min(MAX_RATE) - taken;
            flow.rate = flow.max_rate.min(left / sending);
            (taken, sending) = (taken + flow.rate, sending - 1.0);
        }
    }
    for flow in parts {
        flow.instance_rate = taken;
    }
}

/// A part at one moment of the forecast.
struct Flow<'a> {
    part: &'a RemainingPart,
    zones: Vec<(Option<&'a LocalHours>, Span, f64)>,
    max_rate: f64,
    /// What the part sends a second in this step, and what all parts of its instance send.
    rate: f64,
    instance_rate: f64,
    /// Number of used places at which the part waits.
    limit: f64,
    cap: f64,
    sent_today: f64,
    day_ends: Timestamp,
    waits_until: Option<Timestamp>,
}

impl<'a> Flow<'a> {
    fn new(
        part: &'a RemainingPart,
        people: Option<FirstContactUsage>,
        from: Timestamp,
    ) -> Option<Self> {
        let span = Span {
            is_open: true,
            until: from,
        };
        let zones = part
            .zones
            .iter()
            .map(|(hours, rows)| (hours.as_ref(), span, *rows as f64));
        let people = people.filter(|_| part.is_limited);
        let limit = people.map(|usage| usage.limit_beside(part.kept_percent));
        let stopped_until = part.stopped_at.map(|at| at + ASSUMED_STOP);
        (part.rate > 0.0).then(|| Self {
            part,
            zones: zones.collect(),
            max_rate: part.part_rate.unwrap_or(MAX_RATE),
            rate: 0.0,
            instance_rate: 0.0,
            limit: limit.map_or(f64::INFINITY, f64::from),
            cap: part.cap.map_or(f64::INFINITY, |usage| usage.cap as f64),
            sent_today: part.cap.map_or(0.0, |usage| usage.used as f64),
            day_ends: part.cap.map_or(from, |usage| usage.ends),
            waits_until: stopped_until.max(Some(part.sends_from)),
        })
    }

    /// Returns the next time at which a zone opens or closes, a day or a wait ends, or rows expire.
    fn advance(&mut self, now: Timestamp) -> Timestamp {
        while self.day_ends <= now {
            (self.sent_today, self.day_ends) = (0.0, self.day_ends + DAY);
        }
        // The own rows flow on after their expiry, to find out how long they would need.
        let expiry = self.part.expires_at.filter(|_| !self.part.is_own);
        let has_expired = expiry.is_some_and(|at| at <= now);
        self.zones
            .retain(|(.., rows)| *rows >= CRUMB && !has_expired);
        self.waits_until.take_if(|until| *until <= now);
        let ends = expiry
            .filter(|_| !has_expired)
            .into_iter()
            .chain(self.waits_until);
        let mut next = ends.fold(self.day_ends, Ord::min);
        for (hours, span, _) in &mut self.zones {
            let Some(hours) = hours else { continue };
            if span.until <= now {
                *span = hours.span(now);
            }
            next = next.min(span.until);
        }
        next
    }

    fn rows(&self) -> f64 {
        self.zones
            .iter()
            .map(|(.., rows)| *rows)
            .filter(|rows| *rows >= CRUMB)
            .sum()
    }

    fn open(&self) -> impl Iterator<Item = f64> {
        self.zones
            .iter()
            .filter(|(_, span, _)| span.is_open)
            .map(|(.., rows)| *rows)
    }

    /// Returns how many rows leave until a zone is done.
    fn next_rows(&self) -> f64 {
        self.open().reduce(f64::min).unwrap_or(0.0) * self.open().count() as f64
    }

    fn left_today(&self) -> f64 {
        self.cap - self.sent_today
    }

    fn can_send(&self, used: f64) -> bool {
        let room = self.left_today().min(self.limit - used);
        self.waits_until.is_none() && self.next_rows().min(room) >= CRUMB
    }

    fn send(&mut self, seconds: f64) {
        let each = seconds * self.rate / self.open().count() as f64;
        for (.., rows) in self.zones.iter_mut().filter(|(_, span, _)| span.is_open) {
            *rows -= each;
        }
        self.sent_today += seconds * self.instance_rate;
    }
}

/// The used part of the daily limit.
#[derive(Default)]
struct UsedPlaces {
    used: f64,
    /// When places become free, and how many. Earliest first.
    frees: VecDeque<(Timestamp, f64)>,
}

impl UsedPlaces {
    /// Assumes that the used places were taken evenly.
    fn new(usage: FirstContactUsage) -> Self {
        let (mut places, spread) = (Self::default(), usage.frees.1.since(usage.frees.0));
        let steps = spread.div_duration_f64(GRAIN) as u32 + 1;
        for step in 0..steps {
            places.take(
                f64::from(usage.used) / f64::from(steps),
                usage.frees.0 + GRAIN * step,
            );
        }
        places
    }

    /// Returns the next time at which places become free.
    fn advance(&mut self, now: Timestamp) -> Option<Timestamp> {
        while let Some(&(at, places)) = self.frees.front() {
            if at > now {
                return Some(at);
            }
            self.used -= places;
            self.frees.pop_front();
        }
        None
    }

    fn take(&mut self, count: f64, until: Timestamp) {
        self.used += count;
        match self.frees.back_mut() {
            Some((at, places)) if until < *at + GRAIN => *places += count,
            _ => self.frees.push_back((until, count)),
        }
    }
}
