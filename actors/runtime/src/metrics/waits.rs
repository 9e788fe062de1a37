//! Histograms of how long messages wait, and how long their delivery takes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metrics::{Histogram, histogram};
use zajil_model::message::Lane;
use zajil_model::time::Mono;

zajil_model::metric_names! {
    histogram STAGE = "zajil_stage_duration_seconds",
        "Time that messages spend in each `stage` of sending. `queue_wait` runs from when a \
         message is due until its first send attempt, and `server_ack` from an attempt until \
         WhatsApp acknowledges it.";
    histogram EXCESS = "zajil_excess_wait_seconds",
        "How much later a message was sent than its rate limit and schedule allowed.";
    histogram DELIVERY = "zajil_delivery_duration_seconds",
        "Time until a message reached the recipient's phone, measured from its acceptance, its \
         scheduled time or the start of its campaign. One message per second is sampled, and the \
         label `lane` is its priority.";
}

/// Minimum time between two measured deliveries, because each measurement reads a message from the
/// store. One delivery per second is enough for quantiles over minutes.
const DELIVERY_INTERVAL: Duration = Duration::from_secs(1);

/// Each message adds three values to the histograms, which takes about 60 ns per value.
#[derive(Clone, Debug)]
pub struct WaitMetrics {
    /// Time from the due time of a message to its first attempt.
    pub queue: Histogram,
    /// Time from submission to ack.
    pub server_ack: Histogram,
    /// Delay between the earliest allowed send time and the actual send.
    pub excess: Histogram,
    /// By lane.
    deliveries: [Histogram; Lane::ALL.len()],
    /// Earliest monotonic time at which another delivery is measured, in nanoseconds.
    next_delivery: Arc<AtomicU64>,
}

impl WaitMetrics {
    pub(super) fn new() -> Self {
        describe_metrics();
        Self {
            queue: histogram!(STAGE, "stage" => "queue_wait"),
            server_ack: histogram!(STAGE, "stage" => "server_ack"),
            excess: histogram!(EXCESS),
            deliveries: Lane::ALL.map(|lane| histogram!(DELIVERY, "lane" => lane.label())),
            next_delivery: Arc::default(),
        }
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
