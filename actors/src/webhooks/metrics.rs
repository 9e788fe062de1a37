//! Metrics of the webhook endpoints of customers.

use std::time::Duration;

use metrics::{
    Counter, Gauge, Histogram, Unit, counter, describe_counter, describe_gauge, describe_histogram,
    gauge, histogram,
};
use zajil_model::webhook::DeliveryOutcome;

const DELIVERIES: &str = "zajil_webhook_deliveries_total";
const DELAY: &str = "zajil_webhook_delay_seconds";
const OUTAGES: &str = "zajil_webhook_endpoints_in_outage";
const RETRIES: &str = "zajil_webhook_retries_waiting";

const RESULTS: [&str; 4] = ["delivered", "failed", "given_up", "gone"];

pub(crate) struct EndpointMetrics {
    deliveries: [Counter; RESULTS.len()],
    delay: Histogram,
    outages: Gauge,
    retries: Gauge,
}

impl EndpointMetrics {
    pub(crate) fn new() -> Self {
        describe_counter!(
            DELIVERIES,
            Unit::Count,
            "posts to webhook endpoints of customers, by result"
        );
        describe_histogram!(
            DELAY,
            Unit::Seconds,
            "time from an event to its first post to a webhook endpoint"
        );
        describe_gauge!(
            OUTAGES,
            Unit::Count,
            "webhook endpoints that currently accept no events"
        );
        describe_gauge!(RETRIES, Unit::Count, "events that wait to be posted again");
        Self {
            deliveries: RESULTS.map(|result| counter!(DELIVERIES, "result" => result)),
            delay: histogram!(DELAY),
            outages: gauge!(OUTAGES),
            retries: gauge!(RETRIES),
        }
    }

    pub(crate) fn posted(&self, outcome: DeliveryOutcome) {
        let result = match outcome {
            DeliveryOutcome::Delivered => 0,
            DeliveryOutcome::RetryAt(_) => 1,
            DeliveryOutcome::GivenUp => 2,
            DeliveryOutcome::Gone => 3,
        };
        self.deliveries[result].increment(1);
    }

    /// Records the time from an event to its first attempt.
    pub(crate) fn first_attempt(&self, delay: Duration) {
        self.delay.record(delay);
    }

    pub(crate) fn observe(&self, outages: usize, retries: usize) {
        self.outages.set(outages as f64);
        self.retries.set(retries as f64);
    }
}
