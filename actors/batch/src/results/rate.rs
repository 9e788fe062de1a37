//! Sending rate of a batch.

use std::collections::VecDeque;
use std::time::Duration;

use zajil_model::batch::BatchState;
use zajil_model::time::Mono;

/// Period over which the rate is measured.
const RATE_PERIOD: Duration = Duration::from_secs(60);

/// Minimum time between two samples. More samples would not improve the result.
const MIN_SAMPLE_INTERVAL: Duration = Duration::from_secs(2);

/// Measures messages per second from occasional samples.
#[derive(Debug, Default)]
pub(crate) struct RateMeter {
    /// Number of settled messages by time: at most `RATE_PERIOD / MIN_SAMPLE_INTERVAL + 2` samples.
    samples: VecDeque<(Mono, u64)>,
}

impl RateMeter {
    /// Adds a sample: the number of messages that are settled now. Ignores drafts, because the time
    /// before the start would lower the rate of the first minute.
    pub(crate) fn note(&mut self, state: BatchState, now: Mono, settled: u64) {
        if state == BatchState::Draft {
            return;
        }
        if self
            .samples
            .back()
            .is_some_and(|(last, _)| now.since(*last) < MIN_SAMPLE_INTERVAL)
        {
            return;
        }
        self.samples.push_back((now, settled));
        // Keep one sample that is older than the period, so that the samples cover all of it.
        while self
            .samples
            .get(1)
            .is_some_and(|(second, _)| now.since(*second) > RATE_PERIOD)
        {
            self.samples.pop_front();
        }
    }

    pub(crate) fn rate(&self, now: Mono) -> f64 {
        let (Some(first), Some(last)) = (self.samples.front(), self.samples.back()) else {
            return 0.0;
        };
        let seconds = now.since(first.0).as_secs_f64();
        if first.0 == last.0 || seconds <= 0.0 {
            return 0.0;
        }
        last.1.saturating_sub(first.1) as f64 / seconds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Mono {
        Mono::from_nanos(seconds * 1_000_000_000)
    }

    #[test]
    fn rate_covers_the_last_minute() {
        let mut meter = RateMeter::default();
        for second in 0..100 {
            meter.note(BatchState::Running, at(second), second * 5);
        }
        assert!(
            (meter.rate(at(99)) - 5.0).abs() < 0.3,
            "{}",
            meter.rate(at(99))
        );

        for second in 100..300 {
            meter.note(BatchState::Running, at(second), 500);
        }
        assert_eq!(meter.rate(at(299)), 0.0);
    }

    #[test]
    fn one_sample_gives_no_rate() {
        let mut meter = RateMeter::default();
        meter.note(BatchState::Running, at(0), 1_000);

        assert_eq!(meter.rate(at(10)), 0.0);
    }

    #[test]
    fn rate_ignores_the_time_before_the_start() {
        let mut meter = RateMeter::default();
        meter.note(BatchState::Draft, at(0), 0);
        meter.note(BatchState::Running, at(30), 0);
        meter.note(BatchState::Running, at(40), 50);

        let rate = meter.rate(at(40));

        assert!((rate - 5.0).abs() < 0.1, "{rate}");
    }
}
