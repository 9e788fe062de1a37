//! Metrics of the link between nodes: calls, connections, handshakes and certificates.

use std::time::Duration;

use metrics::{counter, gauge, histogram};
use zajil_model::time::Timestamp;

use crate::link::{HandshakeError, LinkError, TrafficClass};

zajil_model::metric_names! {
    counter CALLS = "zajil_link_calls_total",
        "Requests that this node made to other nodes, by kind of traffic (`lane`) and `outcome`.";
    histogram DURATION = "zajil_link_call_duration_seconds",
        "Time from a request to another node until the reply, by kind of traffic (`lane`).";
    gauge IN_FLIGHT = "zajil_link_calls_in_flight",
        "Requests to other nodes that are still waiting for a reply, by kind of traffic (`lane`).";
    counter SERVED = "zajil_link_served_total",
        "Requests that this node received from other nodes, by `outcome`.";
    counter BYTES = "zajil_link_bytes_total",
        "Bytes that this node received from (`in`) and sent to (`out`) other nodes.";
    counter CONNECTIONS = "zajil_link_connections_total",
        "Connections to (`out`) and from (`in`) other nodes that completed their handshake.";
    counter LOST = "zajil_link_connections_lost_total",
        "Connections with other nodes that ended unexpectedly, by `reason`.";
    counter REFUSED = "zajil_link_handshake_failures_total",
        "Connections to (`out`) and from (`in`) other nodes whose handshake failed, by `reason`.";
    gauge CERTIFICATE = "zajil_link_certificate_end_time_seconds",
        "Unix time at which this node's certificate for connections between nodes expires. The \
         metric is absent if the node has no keys.";
}

/// Whether this node or the peer initiated an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Asking,
    Asked,
}

impl Direction {
    const fn label(self) -> &'static str {
        match self {
            Self::Asking => "out",
            Self::Asked => "in",
        }
    }
}

zajil_model::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum ServeOutcome {
        Answered => "answered",
        /// The call was not started, because too many were running.
        Overloaded => "overloaded",
        Expired => "expired",
        Panicked => "panicked",
    }
}

/// Describes all link metrics. Registers those that have no `reason` label, so that they exist from
/// the start.
pub fn describe() {
    for traffic_class in TrafficClass::ALL {
        counter!(CALLS, "lane" => traffic_class.label(), "outcome" => "ok").increment(0);
        gauge!(IN_FLIGHT, "lane" => traffic_class.label()).set(0.0);
        drop(histogram!(DURATION, "lane" => traffic_class.label()));
    }
    for outcome in ServeOutcome::ALL {
        counter!(SERVED, "outcome" => outcome.label()).increment(0);
    }
    for direction in [Direction::Asking, Direction::Asked] {
        counter!(BYTES, "way" => direction.label()).increment(0);
        counter!(CONNECTIONS, "way" => direction.label()).increment(0);
    }
    describe_metrics();
}

/// Shows when the certificate of this node ends.
pub fn certificate_ends(at: Timestamp) {
    gauge!(CERTIFICATE).set(at.as_seconds() as f64);
}

/// Counts a call as in flight until the returned guard is dropped.
pub(crate) fn calling(traffic_class: TrafficClass) -> InFlightGuard {
    gauge!(IN_FLIGHT, "lane" => traffic_class.label()).increment(1.0);
    InFlightGuard(traffic_class)
}

#[derive(Debug)]
pub(crate) struct InFlightGuard(TrafficClass);

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        gauge!(IN_FLIGHT, "lane" => self.0.label()).decrement(1.0);
    }
}

pub(crate) fn called<T>(
    traffic_class: TrafficClass,
    outcome: &Result<T, LinkError>,
    took: Duration,
) {
    let label = outcome.as_ref().map_or_else(LinkError::label, |_| "ok");
    counter!(CALLS, "lane" => traffic_class.label(), "outcome" => label).increment(1);
    histogram!(DURATION, "lane" => traffic_class.label()).record(took);
}

pub(crate) fn served(outcome: ServeOutcome) {
    counter!(SERVED, "outcome" => outcome.label()).increment(1);
}

pub(crate) fn sent(bytes: usize) {
    counter!(BYTES, "way" => Direction::Asking.label()).increment(bytes as u64);
}

pub(crate) fn received(bytes: usize) {
    counter!(BYTES, "way" => Direction::Asked.label()).increment(bytes as u64);
}

pub(crate) fn connected(direction: Direction) {
    counter!(CONNECTIONS, "way" => direction.label()).increment(1);
}

/// Counts a connection that ended unexpectedly.
pub(crate) fn lost(reason: &'static str) {
    counter!(LOST, "reason" => reason).increment(1);
}

pub(crate) fn refused(direction: Direction, refusal: &HandshakeError) {
    counter!(REFUSED, "way" => direction.label(), "reason" => refusal.label()).increment(1);
}
