//! Prometheus counters of the messages that transports accepted and the events that they reported.

use ::metrics::{Counter, counter, describe_counter};

use crate::TransportEvent;

pub const FRAMES: &str = "zajil_transport_frames_total";

pub const EVENTS: &str = "zajil_transport_events_total";

/// Values of the label `event`, by the index in `count_events`.
const KINDS: [&str; 9] = [
    "acked",
    "refused",
    "ambiguous",
    "received",
    "read",
    "session",
    "played",
    "inbound",
    "quality",
];

/// Registers the help texts. Call this after installing the metrics recorder.
pub fn describe() {
    describe_counter!(FRAMES, "Messages that a channel accepted for sending.");
    describe_counter!(EVENTS, "Events that channels reported, by `event`.");
}

/// Counter handles, looked up once because messages pass at a high rate.
#[derive(Clone, Debug)]
pub struct TransportMetrics {
    frames: Counter,
    events: [Counter; KINDS.len()],
}

impl TransportMetrics {
    /// `transport` is the value of the label `transport`.
    pub fn new(transport: &'static str) -> Self {
        Self {
            frames: counter!(FRAMES, "transport" => transport),
            events: KINDS.map(|kind| counter!(EVENTS, "event" => kind)),
        }
    }

    pub fn count_submitted(&self, frames: usize) {
        self.frames.increment(frames as u64);
    }

    pub fn count_events(&self, events: &[TransportEvent]) {
        // Update each counter only once per batch: updates are slow, because all cores share it.
        let mut counts = [0_u64; KINDS.len()];
        for event in events {
            let index = match event {
                TransportEvent::Acked { .. } | TransportEvent::HeldBack { .. } => 0,
                TransportEvent::Refused { .. } => 1,
                TransportEvent::Ambiguous { .. } => 2,
                TransportEvent::Received { .. } => 3,
                TransportEvent::Read { .. } => 4,
                TransportEvent::Session(_) => 5,
                TransportEvent::Played { .. } => 6,
                TransportEvent::Inbound(_) | TransportEvent::Preference { .. } => 7,
                TransportEvent::Quality(_) | TransportEvent::Warned(_) => 8,
                // Comes with an ack or a refusal, which is already counted.
                TransportEvent::Named { .. } | TransportEvent::Explained { .. } => continue,
                TransportEvent::Identified { .. }
                | TransportEvent::SamePerson(_)
                | TransportEvent::Change(_)
                | TransportEvent::Linked(_)
                | TransportEvent::Billed { .. } => continue,
                // Comes with a refusal, which is already counted.
                TransportEvent::Template { .. } => continue,
            };
            counts[index] += 1;
        }
        for (handle, count) in self.events.iter().zip(counts) {
            if count > 0 {
                handle.increment(count);
            }
        }
    }
}
