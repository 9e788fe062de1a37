//! Prometheus counters of the messages that transports accepted and the events that they reported.

use ::metrics::{Counter, counter, describe_counter};

use crate::TransportEvent;

pub const FRAMES: &str = "zajil_transport_frames_total";

pub const EVENTS: &str = "zajil_transport_events_total";

/// Registers the help texts. Call this after installing the metrics recorder.
pub fn describe() {
    describe_counter!(FRAMES, "Messages that transports accepted for sending.");
    describe_counter!(EVENTS, "Events that transports reported, by kind.");
}

/// Counter handles, looked up once because messages pass at a high rate.
#[derive(Clone, Debug)]
pub struct TransportMetrics {
    frames: Counter,
    acked: Counter,
    refused: Counter,
    ambiguous: Counter,
    received: Counter,
    read: Counter,
    played: Counter,
    inbound: Counter,
    quality: Counter,
    session: Counter,
}

impl TransportMetrics {
    /// `transport` is the value of the label `transport`.
    pub fn new(transport: &'static str) -> Self {
        let event = |event: &'static str| counter!(EVENTS, "event" => event);
        Self {
            frames: counter!(FRAMES, "transport" => transport),
            acked: event("acked"),
            refused: event("refused"),
            ambiguous: event("ambiguous"),
            received: event("received"),
            read: event("read"),
            played: event("played"),
            inbound: event("inbound"),
            quality: event("quality"),
            session: event("session"),
        }
    }

    pub fn count_submitted(&self, frames: usize) {
        self.frames.increment(frames as u64);
    }

    pub fn count_events(&self, events: &[TransportEvent]) {
        // Update each counter only once per batch: updates are slow, because all cores share it.
        let mut counts = [0_u64; 9];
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
                | TransportEvent::Linked(_)
                | TransportEvent::Billed { .. } => continue,
                // Comes with a refusal, which is already counted.
                TransportEvent::Template { .. } => continue,
            };
            counts[index] += 1;
        }
        let handles = [
            &self.acked,
            &self.refused,
            &self.ambiguous,
            &self.received,
            &self.read,
            &self.session,
            &self.played,
            &self.inbound,
            &self.quality,
        ];
        for (handle, count) in handles.into_iter().zip(counts) {
            if count > 0 {
                handle.increment(count);
            }
        }
    }
}
