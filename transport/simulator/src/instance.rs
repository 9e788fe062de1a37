//! Server-side state of one simulated WhatsApp number (instance): its connection, and the messages
//! (frames) that were not answered yet.

use std::mem;
use std::sync::Arc;

use rustc_hash::FxHashSet;
use zajil_model::message::wa_id::WaId;
use zajil_model::people::phone::Phone;
use zajil_model::time::{Mono, Timestamp};

use super::frame_outcome::{Frame, SimulatedEvent};
use super::script::{Script, SessionEnd, Throttle};
use super::wire::restriction;
use zajil_transport::{SessionEvent, TransportEvent};

/// Maximum number of receipts that wait until an offline instance is online again. Later receipts
/// are lost. 1,024 receipts take 64 KiB and cover a short disconnect at full rate.
const HELD_RECEIPTS: usize = 1_024;

/// Maximum capacity of an empty set of unanswered frames. A larger set is freed.
const KEPT_CAPACITY: usize = 256;

/// The current time on both clocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClockReading {
    /// Monotonic time, which determines when events are due.
    pub(crate) mono: Mono,
    /// Wall time, for the timestamps in events.
    pub(crate) wall: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionPhase {
    /// No client is connected.
    Closed,
    /// A client is connected, but the session is still connecting or reconnecting.
    Offline,
    Online,
    /// The session ended. Only opening the instance again can change this.
    Ended(SessionEnd),
}

#[derive(Debug)]
pub(crate) struct SimulatedInstance {
    pub(crate) script: Arc<Script>,
    pub(crate) phase: ConnectionPhase,
    /// Number that rises with every connection, disconnect and end of a session. Answers from an
    /// older era are dropped.
    pub(crate) era: u32,
    /// Rises each time that the instance is opened. Only the newest client may use it.
    pub(crate) generation: u32,
    pub(crate) phone: Phone,
    /// Number of frames so far, over all connections.
    pub(crate) frames: u64,
    /// Stays set when the instance is opened again.
    pub(crate) banned: bool,
    /// Whether the script acks every frame immediately and does nothing else.
    pub(crate) instant: bool,
    restricted_until: Option<Mono>,
    /// Start of the current second, and the number of frames in it.
    second: (Mono, u32),
    unanswered: FxHashSet<(WaId, u8)>,
    held_receipts: Vec<SimulatedEvent>,
}

impl SimulatedInstance {
    pub(crate) fn new(script: Arc<Script>, phone: Phone) -> Self {
        Self {
            script,
            phase: ConnectionPhase::Closed,
            era: 0,
            generation: 0,
            phone,
            frames: 0,
            banned: false,
            instant: false,
            restricted_until: None,
            second: (Mono::default(), 0),
            unanswered: FxHashSet::default(),
            held_receipts: Vec::new(),
        }
    }

    pub(crate) fn is_attached(&self) -> bool {
        self.phase != ConnectionPhase::Closed
    }

    pub(crate) fn unanswered(&self) -> usize {
        self.unanswered.len()
    }

    pub(crate) fn expect_answer(&mut self, frame: &Frame) {
        self.unanswered.insert((frame.wa_id, frame.attempt));
    }

    pub(crate) fn is_restricted(&mut self, now: Mono) -> bool {
        match self.restricted_until {
            Some(until) if now < until => true,
            Some(_) | None => {
                self.restricted_until = None;
                false
            }
        }
    }

    /// Counts a frame and returns whether it exceeds the limit of this second.
    pub(crate) fn exceeds_rate(&mut self, ceiling: Throttle, now: Mono) -> bool {
        let (start, count) = &mut self.second;
        if *count == 0 || now.since(*start).as_secs() >= 1 {
            (*start, *count) = (now, 0);
        }
        *count = count.saturating_add(1);
        *count > ceiling.per_second
    }

    /// Returns the event that the client gets, if any. Receipts for an offline instance are held.
    pub(crate) fn event_for(
        &mut self,
        event: SimulatedEvent,
        era: u32,
        now: ClockReading,
    ) -> Option<TransportEvent> {
        let at = now.wall;
        let current = era == self.era;
        match event {
            SimulatedEvent::Acked { wa_id, attempt } => self
                .answer(current, wa_id, attempt)
                .then_some(TransportEvent::Acked { wa_id, at }),
            SimulatedEvent::Refused {
                wa_id,
                attempt,
                refusal,
                code,
            } => self
                .answer(current, wa_id, attempt)
                .then_some(TransportEvent::Refused {
                    wa_id,
                    refusal,
                    code,
                    at,
                }),
            SimulatedEvent::AckedAgain(wa_id) => {
                (current && self.is_listening()).then_some(TransportEvent::Acked { wa_id, at })
            }
            SimulatedEvent::Nacked { .. }
            | SimulatedEvent::Received(_)
            | SimulatedEvent::Read(_)
            | SimulatedEvent::Replied(..)
                if !self.is_listening() =>
            {
                if self.held_receipts.len() < HELD_RECEIPTS {
                    self.held_receipts.push(event);
                }
                None
            }
            SimulatedEvent::Nacked {
                wa_id,
                refusal,
                code,
            } => Some(TransportEvent::Refused {
                wa_id,
                refusal,
                code,
                at,
            }),
            SimulatedEvent::Received(wa_id) => Some(TransportEvent::Received { wa_id, at }),
            SimulatedEvent::Read(wa_id) => Some(TransportEvent::Read { wa_id, at }),
            SimulatedEvent::Replied(wa_id, person) => {
                Some(TransportEvent::Inbound(Box::new(person.reply(wa_id, at))))
            }
            SimulatedEvent::Online
            | SimulatedEvent::Disconnect(_)
            | SimulatedEvent::Restrict(_)
            | SimulatedEvent::End(_) => None,
        }
    }

    /// Reports the instance as online, then the receipts that were held.
    pub(crate) fn online(&mut self, now: ClockReading, events: &mut Vec<TransportEvent>) {
        self.phase = ConnectionPhase::Online;
        let phone = Some(self.phone);
        events.push(TransportEvent::Session(SessionEvent::Online { phone }));
        for event in mem::take(&mut self.held_receipts) {
            events.extend(self.event_for(event, self.era, now));
        }
    }

    /// Disconnects. Unanswered frames become ambiguous.
    pub(crate) fn disconnect(
        &mut self,
        phase: ConnectionPhase,
        now: ClockReading,
        events: &mut Vec<TransportEvent>,
    ) {
        self.phase = phase;
        self.era += 1;
        let mut ids: Vec<_> = mem::take(&mut self.unanswered).into_iter().collect();
        ids.sort_unstable();
        let ambiguous = |(wa_id, _)| TransportEvent::Ambiguous {
            wa_id,
            at: now.wall,
        };
        events.extend(ids.into_iter().map(ambiguous));
    }

    /// Starts a restriction and returns the event about it.
    pub(crate) fn restricted(&mut self, for_ms: u32, now: ClockReading) -> TransportEvent {
        let wait = std::time::Duration::from_millis(for_ms.into());
        self.restricted_until = Some(now.mono + wait);
        TransportEvent::Session(SessionEvent::Restricted(restriction(now.wall + wait)))
    }

    fn is_listening(&self) -> bool {
        self.phase == ConnectionPhase::Online
    }

    /// Removes an answered frame. Returns `false` if the connection that sent the frame has ended.
    /// Then the client does not get the answer.
    fn answer(&mut self, current: bool, wa_id: WaId, attempt: u8) -> bool {
        if !current {
            return false;
        }
        self.unanswered.remove(&(wa_id, attempt));
        if self.unanswered.is_empty() && self.unanswered.capacity() > KEPT_CAPACITY {
            self.unanswered = FxHashSet::default();
        }
        true
    }
}
