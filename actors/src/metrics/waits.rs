//! Histograms of how long messages wait, and how long their delivery takes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metrics::{Histogram, Unit, describe_histogram, histogram};
use zajil_model::message::Lane;
use zajil_model::time::Mono;

const STAGE: &str = "zajil_stage_duration_seconds";
const EXCESS: &str = "zajil_excess_wait_seconds";
const DELIVERY: &str = "zajil_delivery_duration_seconds";

/// Minimum time between two measured deliveries, because each measurement reads a message from the
/// store. One delivery per second is enough for quantiles over minutes.
const DELIVERY_INTERVAL: Duration = Duration::from_secs(1);

/// Each message adds three values to the histograms, which takes about 60 ns per value.
#[derive(Clone, Debug)]
pub struct WaitMetrics {
    queue: Histogram,
    server_ack: Histogram,
    excess: Histogram,
    /// By lane.
    deliveries: [Histogram; Lane::ALL.len()],
    /// Earliest monotonic time at which another delivery is measured, in nanoseconds.
    next_delivery: Arc<AtomicU64>,
}

impl WaitMetrics {
    pub(super) fn new() -> Self {
        describe_histogram!(
            STAGE,
            Unit::Seconds,
            "time from the due time to the first attempt (`queue_wait`), and from an attempt to \
             its ack (`server_ack`)"
        );
        describe_histogram!(
            EXCESS,
            Unit::Seconds,
            "delay between the earliest allowed send time and the actual send"
        );
        describe_histogram!(
            DELIVERY,
            Unit::Seconds,
            "time until a message reached the phone, from its acceptance, its scheduled time or \
             the start of its batch, by lane; measured for one message a second"
        );
        Self {
            queue: histogram!(STAGE, "stage" => "queue_wait"),
            server_ack: histogram!(STAGE, "stage" => "server_ack"),
            excess: histogram!(EXCESS),
            deliveries: Lane::ALL.map(|lane| histogram!(DELIVERY, "lane" => lane.label())),
            next_delivery: Arc::default(),
        }
    }

    /// Records the time from the due time of a message to its first attempt.
    pub fn queued(&self, time: Duration) {
        self.queue.record(time);
    }

    /// Records the delay between the earliest allowed send time and the actual send.
    pub fn in_excess(&self, time: Duration) {
        self.excess.record(time);
    }

    /// Records the time from submission to ack.
    pub fn acked(&self, time: Duration) {
        self.server_ack.record(time);
    }

    /// Whether to measure a delivery that is reported now.
    pub fn samples_delivery(&self, now: Mono) -> bool {
        let is_due = now.as_nanos() >= self.next_delivery.load(Ordering::Relaxed);
        if is_due {
            // Two instances may do this at the same time, which only adds a sample.
            let next = now + DELIVERY_INTERVAL;
            self.next_delivery.store(next.as_nanos(), Ordering::Relaxed);
        }
        is_due
    }

    /// Records the time until a message reached the phone.
    pub fn delivered(&self, lane: Lane, time: Duration) {
        self.deliveries[lane as usize].record(time);
    }
}
