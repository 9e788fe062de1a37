//! Token bucket that limits the send rate of a WhatsApp number (instance), stored as a deadline.
//!
//! `next` is the time at which the next token is complete. A submission moves it by exactly one
//! interval, from its previous value and not from the time of the call, so late calls do not lower
//! the rate. `next` never lies more than `burst` intervals in the past, which limits how many
//! submissions can be caught up. So any time window *w* contains at most `rate · w + burst + 1`
//! submissions, however late or often the caller asks.
//!
//! Jitter delays single submissions by a random part of an interval and never moves `next`. So the
//! gaps vary, but their mean and the limit above do not change. The same holds for grouping, which
//! delays submissions until the next tick of a clock that all instances share.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{APPEND_ALIGNMENT, PaceSpec, SavedPace};
use crate::time::Mono;

/// Part of the rate that remains after throttling: half, as in the congestion control of TCP.
pub const THROTTLE_FACTOR: f64 = 0.5;

/// Minimum part of the configured rate that remains after repeated throttling: five halvings. If
/// the channel (the messaging service) refuses even this rate, it wants a pause, and its refusals
/// contain a longer wait.
pub const MIN_FACTOR: f64 = 1.0 / 32.0;

/// Minimum wait after throttling, even if the channel asked for less. Messages that were in flight
/// are refused together. So further throttling during this wait belongs to the same event, and does
/// not lower the rate again.
pub const MIN_THROTTLE_WAIT: Duration = Duration::from_secs(1);

/// Time in which the rate would rise evenly from zero to the full rate, while messages are
/// acknowledged.
pub const RECOVERY: Duration = Duration::from_secs(60);

/// Minimum interval between increases of the rate. Without it, each acknowledgement of a fast
/// instance would cost work.
pub const RECOVERY_STEP: Duration = Duration::from_millis(100);

/// Each acknowledgement raises the rate in proportion to the time since the last increase. This is
/// the maximum time that counts. Without it, a single acknowledgement after an idle hour would
/// restore the full rate.
pub const RECOVERY_PER_ACK: Duration = Duration::from_secs(10);

/// Time between two groups of submissions. It is that of appends, so that one wake-up serves both.
pub const SUBMIT_TICK: Duration = APPEND_ALIGNMENT;

/// Number of ticks that the burst must cover for grouping. With fewer, a late tick would cost rate.
const TICKS_PER_BURST: u64 = 4;

/// Maximum interval, about 100 years. Slower rates are rounded to it.
const MAX_INTERVAL: u64 = 3_155_760_000 * 1_000_000_000;

/// Current rate limit of one instance.
#[derive(Clone, Debug)]
pub struct Pacer {
    rate: f64,
    burst: u32,
    jitter: f64,
    factor: f64,
    raised_at: Mono,
    held_until: Mono,
    is_grouped: bool,
    bucket: Bucket,
}

/// State of the pacing for the next owner of the instance. It contains durations, because nodes do
/// not share a clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacerHandover {
    /// Nanoseconds until the next token is complete. Negative if it has been complete for that
    /// long.
    pub next_in: i64,
    /// Remaining nanoseconds of a pause after throttling.
    pub held_for: u64,
}

/// All times and durations are in nanoseconds.
#[derive(Clone, Debug)]
struct Bucket {
    interval: u64,
    /// `burst` intervals: how far `next` may lie in the past.
    span: u64,
    next: u64,
    /// Jitter of the next submission.
    delay: u64,
}

impl Pacer {
    /// Starts with an empty bucket: the first submission is one interval from now, because a
    /// previous owner may have submitted a message just before.
    ///
    /// Continues with the reduced rate that the previous owner stored after throttling, if any.
    pub fn restored(spec: &PaceSpec, saved: &SavedPace, now: Mono) -> Self {
        let factor = saved.factor.unwrap_or(1.0);
        let (rate, burst) = (spec.rate_per_second(), spec.effective_burst());
        let factor = if factor.is_nan() {
            1.0
        } else {
            factor.clamp(MIN_FACTOR, 1.0)
        };
        let interval = interval_of(rate * factor);
        let next = now.as_nanos().saturating_add(interval);
        let bucket = Bucket {
            interval,
            span: span_of(interval, burst),
            next,
            delay: 0,
        };
        Self {
            rate,
            burst,
            jitter: spec.jitter,
            factor,
            raised_at: now,
            held_until: now,
            is_grouped: false,
            bucket,
        }
    }

    /// Returns the state after the last submission of this owner.
    pub fn handover(&self, now: Mono) -> PacerHandover {
        let (next, now) = (self.bucket.next, now.as_nanos());
        let ahead = i64::try_from(next.saturating_sub(now)).unwrap_or(i64::MAX);
        let behind = i64::try_from(now.saturating_sub(next)).unwrap_or(i64::MAX);
        PacerHandover {
            next_in: ahead - behind,
            held_for: self.held_until.as_nanos().saturating_sub(now),
        }
    }

    /// Resumes from the state of the previous owner. `at` is when this node received the state, by
    /// its own clock. The state was created before that time, so no message is sent earlier than
    /// the previous owner would have sent it.
    pub fn resume(&mut self, handover: &PacerHandover, at: Mono) {
        let at = at.as_nanos();
        self.bucket.next = match u64::try_from(handover.next_in) {
            Ok(ahead) => at.saturating_add(ahead.min(MAX_INTERVAL)),
            Err(_) => at.saturating_sub(handover.next_in.unsigned_abs()),
        };
        let hold = handover.held_for.min(MAX_INTERVAL);
        self.held_until = self
            .held_until
            .max(Mono::from_nanos(at.saturating_add(hold)));
    }

    /// Shortens the first wait of a new pacer by a time in which certainly no owner has submitted a
    /// message. This completes at most one token, because the rate may have been lower in that time.
    pub fn credit_silence(&mut self, since: Mono, now: Mono) {
        let complete_at = since.as_nanos().saturating_add(self.bucket.interval);
        self.bucket.next = complete_at.max(now.as_nanos());
    }

    /// Returns when the next submission is allowed, at the earliest `now`.
    pub fn ready_at(&self, now: Mono) -> Mono {
        self.deadline().max(now)
    }

    /// Returns for how long a submission has been allowed; zero if it is not allowed yet.
    pub fn allowed_duration(&self, now: Mono) -> Duration {
        now.since(self.deadline())
    }

    /// Groups submissions, for a channel on which each would wake other threads.
    pub const fn set_grouped(&mut self, is_grouped: bool) {
        self.is_grouped = is_grouped;
    }

    pub const fn is_grouped(&self) -> bool {
        self.is_grouped && self.bucket.span >= SUBMIT_TICK.as_nanos() as u64 * TICKS_PER_BURST
    }

    fn deadline(&self) -> Mono {
        let jittered = self.bucket.next.saturating_add(self.bucket.delay);
        let tick = self.is_grouped().then_some(SUBMIT_TICK.as_nanos() as u64);
        let grouped = tick.and_then(|tick| jittered.checked_next_multiple_of(tick));
        Mono::from_nanos(grouped.unwrap_or(jittered)).max(self.held_until)
    }

    /// Records a submission if one is allowed now. `random`, in 0..1, determines the jitter of the
    /// next submission.
    ///
    /// Call this repeatedly with the same `now` until it returns `false`, because several may be
    /// due.
    pub fn try_acquire(&mut self, now: Mono, random: f64) -> bool {
        if now < self.deadline() {
            return false;
        }
        let bucket = &mut self.bucket;
        let oldest = now.as_nanos().saturating_sub(bucket.span);
        bucket.next = bucket.next.max(oldest).saturating_add(bucket.interval);
        bucket.delay = (bucket.interval as f64 * self.jitter * random.clamp(0.0, 1.0)) as u64;
        true
    }

    /// Records that a transport call which submitted `count` messages ended at `at`. Treats the
    /// messages as if they were all submitted at `at`. So after a slow call, at most a burst is
    /// sent at once, and not every message that became due during the call.
    pub fn on_submitted(&mut self, count: u32, at: Mono) {
        let bucket = &mut self.bucket;
        let oldest = at.as_nanos().saturating_sub(bucket.span);
        let used = bucket.interval.saturating_mul(u64::from(count));
        bucket.next = bucket.next.max(oldest.saturating_add(used));
    }

    /// Applies new settings immediately. The number of tokens stays the same, including the
    /// incomplete one, so that changes cannot cause a burst.
    pub fn update_settings(&mut self, spec: &PaceSpec, now: Mono) {
        let before = self.bucket.span;
        self.rate = spec.rate_per_second();
        self.burst = spec.effective_burst();
        self.jitter = spec.jitter;
        self.change_interval(before, now);
    }

    /// Handles a request of the channel to slow down: nothing is submitted for `wait`, then the
    /// rate is halved and the bucket is empty.
    pub fn throttled(&mut self, wait: Duration, now: Mono) {
        let span = self.bucket.span;
        let same_event = now < self.held_until;
        self.held_until = self.held_until.max(now + wait.max(MIN_THROTTLE_WAIT));
        self.raised_at = self.held_until;
        if !same_event {
            self.factor = (self.factor * THROTTLE_FACTOR).max(MIN_FACTOR);
            self.change_interval(span, now);
        }
        self.bucket.next = self.bucket.next.max(self.held_until.as_nanos());
    }

    /// Records an acknowledgement. After throttling, the rate rises evenly with time, but only
    /// while there are acknowledgements.
    pub fn acked(&mut self, now: Mono) {
        if self.factor >= 1.0 {
            return;
        }
        let elapsed = now.since(self.raised_at);
        if elapsed < RECOVERY_STEP {
            return;
        }
        let step = elapsed.min(RECOVERY_PER_ACK).as_secs_f64() / RECOVERY.as_secs_f64();
        self.factor = (self.factor + step).min(1.0);
        self.raised_at = now;
        self.change_interval(self.bucket.span, now);
    }

    /// Returns the submissions per second, reduced by throttling.
    pub fn effective_rate(&self) -> f64 {
        self.rate * self.factor
    }

    /// Returns the part of the configured rate that remains after throttling.
    pub fn factor(&self) -> f64 {
        self.factor
    }

    /// Switches to the interval of the current rate and factor. Keeps the tokens, including the
    /// progress of the incomplete one. Drops tokens that exceed the old `span`.
    fn change_interval(&mut self, span: u64, now: Mono) {
        let (old, new) = (self.bucket.interval, interval_of(self.effective_rate()));
        let base = now.max(self.held_until).as_nanos();
        let next = match base.checked_sub(self.bucket.next) {
            Some(credit) => {
                let tokens = u128::from(credit.min(span)) * u128::from(new) / u128::from(old);
                base.saturating_sub(narrow(tokens))
            }
            None => {
                let debt = u128::from(self.bucket.next - base) * u128::from(new);
                base.saturating_add(narrow(debt.div_ceil(u128::from(old))))
            }
        };
        let delay = narrow(u128::from(self.bucket.delay) * u128::from(new) / u128::from(old));
        self.bucket = Bucket {
            interval: new,
            span: span_of(new, self.burst),
            next,
            delay,
        };
    }
}

/// Returns the nanoseconds between submissions, rounded up so that the rate is never exceeded.
fn interval_of(rate: f64) -> u64 {
    ((1e9 / rate).ceil() as u64).clamp(1, MAX_INTERVAL)
}

const fn span_of(interval: u64, burst: u32) -> u64 {
    interval.saturating_mul(burst as u64)
}

fn narrow(nanos: u128) -> u64 {
    u64::try_from(nanos).unwrap_or(u64::MAX)
}
