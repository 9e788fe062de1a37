//! Delays of the webhooks that arrived in a period.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;
use zajil_model::time::Timestamp;

use super::PostReport;
use crate::measure::micros;

#[derive(Debug)]
pub(super) struct Arrivals {
    /// Time from each event to the arrival of its webhook, in microseconds. Receivers accept every
    /// webhook, so none is a retry.
    delays: Histogram<u64>,
    /// First request to each receiver.
    requests: BTreeMap<usize, String>,
    pub(super) read_events: u64,
}

impl Arrivals {
    pub(super) fn new() -> Self {
        Self {
            delays: micros(),
            requests: BTreeMap::new(),
            read_events: 0,
        }
    }

    pub(super) fn add(&mut self, receiver: usize, request: &str, at: Timestamp) {
        if let Some(event_at) = event_time(request) {
            let delay = at.since(event_at).as_micros() as u64;
            self.delays.saturating_record(delay);
        }
        self.read_events += request.matches(r#""type":"message.read""#).count() as u64;
        let first = self.requests.entry(receiver);
        first.or_insert_with(|| request.to_owned());
    }

    pub(super) fn report(&self, cpu_share: f64) -> PostReport {
        PostReport {
            posts: self.delays.len(),
            p50_us: self.delays.value_at_quantile(0.5),
            p99_us: self.delays.value_at_quantile(0.99),
            max_us: self.delays.max(),
            cpu_share,
            requests: self.requests.values().cloned().collect(),
        }
    }
}

/// Returns the time of the event from the body of its webhook. The headers have only the time of
/// the attempt.
fn event_time(request: &str) -> Option<Timestamp> {
    let (_, rest) = request.split_once(r#""timestamp":""#)?;
    let (time, _) = rest.split_once('"')?;
    let time: jiff::Timestamp = time.parse().ok()?;
    Some(Timestamp::from_micros(time.as_microsecond()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_counts_from_the_event() {
        let request = "POST /hook HTTP/1.1\r\nwebhook-timestamp: 1800000009\r\n\r\n\
                       {\"type\":\"message.sent\",\"timestamp\":\"2027-01-15T08:00:00.000000Z\"}";
        let mut arrivals = Arrivals::new();

        arrivals.add(0, request, Timestamp::from_millis(1_800_000_000_250));

        let report = arrivals.report(0.0);
        assert_eq!(report.posts, 1);
        assert!((249_000..=251_000).contains(&report.p99_us), "{report:?}");
    }
}
