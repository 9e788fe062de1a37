//! Estimates when a part ends whose zones share its rate while they are open.

use std::time::Duration;

use super::MAX_ETA;
use super::hours::LocalHours;
use crate::time::Timestamp;

/// Time that is followed span by span. Rows expire long before, so the rest is extrapolated.
const FOLLOWED: Duration = Duration::from_secs(14 * 86_400);

/// `zones` has the unsettled rows of each zone, and `rate` is in messages per second.
pub fn end_within_hours(zones: &[(LocalHours, u64)], rate: f64, from: Timestamp) -> Timestamp {
    let mut left: Vec<_> = zones
        .iter()
        .map(|(hours, rows)| (hours, hours.span(from), *rows as f64))
        .collect();
    let (mut now, mut sent) = (from, 0.0);
    while let Some(change) = left.iter().map(|(_, span, _)| span.until).min() {
        let open = || {
            left.iter()
                .filter(|(_, span, _)| span.is_open)
                .map(|(.., rows)| *rows)
        };
        let each = rate / open().count().max(1) as f64;
        let first_done = open().fold(f64::INFINITY, f64::min) / each;
        let seconds = first_done.min(change.since(now).as_secs_f64());
        now = if seconds < first_done {
            change
        } else {
            now + Duration::from_secs_f64(seconds)
        };
        left.retain_mut(|(hours, span, rows)| {
            if span.is_open {
                *rows -= seconds * each;
                sent += seconds * each;
            }
            if span.until <= now {
                *span = hours.span(now);
            }
            *rows >= 0.5
        });
        if now >= from + FOLLOWED && sent > 0.0 || now >= from + MAX_ETA {
            let rows: f64 = left.iter().map(|(.., rows)| rows).sum();
            let more = now.since(from).as_secs_f64() * rows / sent;
            return now + Duration::from_secs_f64(more.min(MAX_ETA.as_secs_f64()));
        }
    }
    now
}
