//! Simulated disconnects, send restrictions and session ends, as a script defines them.

use std::time::Duration;

use zajil_model::id::InstanceId;
use zajil_model::time::Mono;

use super::World;
use crate::frame_outcome::SimulatedEvent;
use crate::instance::{ClockReading, ConnectionPhase};
use crate::script::{Script, SessionEnd};
use crate::timeline::ScheduledEvent;
use zajil_transport::{SessionEvent, TransportEvent};

/// Connection event that a frame causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Trigger(SimulatedEvent);

impl Trigger {
    pub(super) const fn event(self) -> SimulatedEvent {
        self.0
    }

    /// Whether the event ends the connection.
    pub(super) const fn breaks(self) -> bool {
        matches!(
            self.0,
            SimulatedEvent::Disconnect(_) | SimulatedEvent::End(_)
        )
    }

    /// Probability that the frame which causes the event still reaches the recipient.
    pub(super) fn delivery_probability(self, script: &Script) -> f64 {
        match self.0 {
            SimulatedEvent::Disconnect(index) => script.disconnects[index].shown,
            _ => 0.0,
        }
    }
}

/// Returns the event that the `number`-th frame of an instance causes. If several rules match, an
/// ending has priority over a disconnect, and a disconnect over a restriction.
pub(super) fn by_frame(script: &Script, number: u64) -> Option<Trigger> {
    let is_this_frame = |after: Option<u64>| after == Some(number);
    let ending = script
        .endings
        .iter()
        .position(|rule| is_this_frame(rule.after_frames));
    let disconnect = || {
        script.disconnects.iter().position(|rule| {
            is_this_frame(rule.after_frames)
                || rule
                    .every_frames
                    .is_some_and(|every| number.is_multiple_of(every))
        })
    };
    let restriction = || {
        script
            .restrictions
            .iter()
            .position(|rule| is_this_frame(rule.after_frames))
    };
    let event = ending
        .map(SimulatedEvent::End)
        .or_else(|| disconnect().map(SimulatedEvent::Disconnect))
        .or_else(|| restriction().map(SimulatedEvent::Restrict))?;
    Some(Trigger(event))
}

impl World {
    /// Schedules the events that happen at a fixed time after the first opening.
    pub(super) fn schedule_triggers(&mut self, instance: InstanceId, script: &Script, now: Mono) {
        let disconnects = script.disconnects.iter().enumerate();
        let restrictions = script.restrictions.iter().enumerate();
        let endings = script.endings.iter().enumerate();
        let events = disconnects
            .map(|(index, rule)| (rule.at_ms, SimulatedEvent::Disconnect(index)))
            .chain(restrictions.map(|(index, rule)| (rule.at_ms, SimulatedEvent::Restrict(index))))
            .chain(endings.map(|(index, rule)| (rule.at_ms, SimulatedEvent::End(index))));
        for (at_ms, event) in events {
            if let Some(at_ms) = at_ms {
                let at = now + Duration::from_millis(at_ms);
                self.timeline.push(
                    at,
                    ScheduledEvent {
                        instance,
                        era: 0,
                        event,
                    },
                );
            }
        }
    }

    /// Applies a connection event to an instance.
    pub(super) fn trigger(
        &mut self,
        instance: InstanceId,
        event: SimulatedEvent,
        now: ClockReading,
        events: &mut Vec<TransportEvent>,
    ) {
        let Some(simulated) = self.instances.get_mut(&instance) else {
            return;
        };
        let script = simulated.script.clone();
        match event {
            SimulatedEvent::Disconnect(index) if simulated.phase == ConnectionPhase::Online => {
                // The instance may have been opened again with a script that has fewer rules.
                let Some(rule) = script.disconnects.get(index) else {
                    return;
                };
                simulated.disconnect(ConnectionPhase::Offline, now, events);
                let reason = "the simulated connection dropped".to_owned();
                events.push(TransportEvent::Session(SessionEvent::Offline { reason }));
                let back = ScheduledEvent {
                    instance,
                    era: simulated.era,
                    event: SimulatedEvent::Online,
                };
                self.timeline
                    .push(now.mono + Duration::from_millis(rule.for_ms.into()), back);
            }
            SimulatedEvent::Restrict(index) => {
                let Some(rule) = script.restrictions.get(index) else {
                    return;
                };
                let restriction = simulated.restricted(rule.for_ms, now);
                if simulated.is_attached() {
                    events.push(restriction);
                }
            }
            SimulatedEvent::End(index) => {
                let Some(rule) = script.endings.get(index) else {
                    return;
                };
                simulated.banned |= rule.session == SessionEnd::Banned;
                if simulated.is_attached() {
                    simulated.disconnect(ConnectionPhase::Ended(rule.session), now, events);
                    events.push(TransportEvent::Session(session_event(rule.session)));
                }
            }
            _ => {}
        }
    }
}

const fn session_event(session: SessionEnd) -> SessionEvent {
    match session {
        SessionEnd::Replaced => SessionEvent::Replaced,
        SessionEnd::LoggedOut => SessionEvent::LoggedOut,
        SessionEnd::Banned => SessionEvent::Banned,
    }
}
