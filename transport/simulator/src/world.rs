//! State of the simulated WhatsApp: instances, ids of shown messages, and scheduled events.
//!
//! This module does no I/O and reads no clock. Callers pass the time as a parameter and deliver the
//! returned events. A frame is one attempt to send a message.

use std::sync::Arc;
use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::id::InstanceId;
use zajil_model::message::refusal::Refusal;
use zajil_model::people::phone::Phone;
use zajil_model::time::Mono;

use super::frame_outcome::{Frame, ScheduledSteps, SimulatedEvent, decide, receipts, refusal};
use super::instance::{ClockReading, ConnectionPhase, SimulatedInstance};
use super::script::{Script, SessionEnd};
use super::seeded_random::{RandomEvent, SeededRandom, fingerprint};
use super::seen_ids::SeenIds;
use super::timeline::{ScheduledEvent, Timeline};
use zajil_transport::{SessionEvent, TransportEvent};

mod connection_events;

/// Maximum number of unanswered frames of an instance; more are not accepted. A node has at most
/// 1,024 frames of an instance in flight.
const UNANSWERED_LIMIT: usize = 4_096;

/// Maximum number of scheduled events; above it, no frames are accepted. A million are enough for
/// 100,000 frames per second with all receipts, and take about 100 MB.
const TIMELINE_LIMIT: usize = 1 << 20;

/// WhatsApp's error code while an instance is restricted.
const RESTRICTED_CODE: u32 = 463;

/// Identifies one opening of an instance. Opening it again makes the key invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SessionKey {
    pub(crate) instance: InstanceId,
    pub(crate) generation: u32,
}

#[derive(Debug)]
pub(crate) struct OpenResult {
    pub(crate) key: SessionKey,
    /// Events for the previous client of the instance, if it had one.
    pub(crate) previous_client_events: Vec<TransportEvent>,
    /// Events for the new client.
    pub(crate) events: Vec<TransportEvent>,
}

/// Origin of frames. It determines the outcome of frames that are not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FrameSource {
    /// Frames from this process. Rejected ones are returned to the caller, so they were certainly
    /// not sent.
    Local,
    /// Frames from a connection. Rejected ones are ambiguous, because they have left the node.
    Remote,
}

#[derive(Debug, Default)]
pub(crate) struct SubmitResult {
    /// Number of accepted frames. All frames after these were rejected.
    pub(crate) count: usize,
    /// For each accepted frame, whether the recipient sees the message because of it.
    pub(crate) shown: Vec<bool>,
    /// Events that happen immediately.
    pub(crate) events: Vec<TransportEvent>,
}

#[derive(Debug)]
pub(crate) struct World {
    seed: u64,
    instances: FxHashMap<InstanceId, SimulatedInstance>,
    /// Number of instances with a connected client.
    attached: usize,
    seen: SeenIds,
    timeline: Timeline,
    /// Empty buffer, reused for each frame to avoid allocations.
    steps: ScheduledSteps,
}

impl World {
    /// `seen` is the minimum number of shown message ids to remember, to detect repeated ones.
    pub(crate) fn new(seed: u64, seen: usize) -> Self {
        Self {
            seed,
            instances: FxHashMap::default(),
            attached: 0,
            seen: SeenIds::new(seen),
            timeline: Timeline::default(),
            steps: Vec::new(),
        }
    }

    /// Opens an instance and replaces its previous client. The instance keeps its ban, its frame
    /// count and the receipts held for it.
    pub(crate) fn open(
        &mut self,
        instance: InstanceId,
        phone: Phone,
        script: Arc<Script>,
        now: ClockReading,
    ) -> OpenResult {
        let is_new = !self.instances.contains_key(&instance);
        if is_new {
            self.schedule_triggers(instance, &script, now.mono);
        }
        let simulated = self
            .instances
            .entry(instance)
            .or_insert_with(|| SimulatedInstance::new(script.clone(), phone));
        let (mut previous_client_events, mut events) = (Vec::new(), Vec::new());
        if simulated.is_attached() {
            simulated.disconnect(ConnectionPhase::Offline, now, &mut previous_client_events);
            previous_client_events.push(TransportEvent::Session(SessionEvent::Replaced));
        } else {
            self.attached += 1;
        }
        simulated.instant = script.is_instant();
        (simulated.script, simulated.phone) = (script, phone);
        simulated.generation += 1;
        simulated.era += 1;
        let wait = SeededRandom::of_instance(self.seed, instance)
            .micros(RandomEvent::AckLatency, simulated.script.connect);
        if simulated.banned {
            simulated.phase = ConnectionPhase::Ended(SessionEnd::Banned);
            events.push(TransportEvent::Session(SessionEvent::Banned));
        } else if wait == 0 {
            simulated.online(now, &mut events);
        } else {
            simulated.phase = ConnectionPhase::Offline;
            let scheduled = ScheduledEvent {
                instance,
                era: simulated.era,
                event: SimulatedEvent::Online,
            };
            self.timeline
                .push(now.mono + Duration::from_micros(wait), scheduled);
        }
        let key = SessionKey {
            instance,
            generation: simulated.generation,
        };
        OpenResult {
            key,
            previous_client_events,
            events,
        }
    }

    /// Submits frames in order.
    pub(crate) fn submit(
        &mut self,
        key: SessionKey,
        frames: &[Frame],
        source: FrameSource,
        now: ClockReading,
    ) -> SubmitResult {
        let mut result = SubmitResult::default();
        for frame in frames {
            let full = self.timeline.len() >= TIMELINE_LIMIT;
            let Some(simulated) = attached(&mut self.instances, key) else {
                break;
            };
            if simulated.phase != ConnectionPhase::Online
                || full
                || simulated.unanswered() >= UNANSWERED_LIMIT
            {
                if source == FrameSource::Local {
                    break;
                }
                let wa_id = frame.wa_id;
                result.events.push(TransportEvent::Ambiguous {
                    wa_id,
                    at: now.wall,
                });
                result.shown.push(false);
            } else {
                let shown = self.accept_frame(key.instance, frame, now, &mut result.events);
                result.shown.push(shown);
            }
            result.count += 1;
        }
        result
    }

    /// Closes an instance. Its unanswered frames become ambiguous.
    pub(crate) fn close(&mut self, key: SessionKey, now: ClockReading) -> Vec<TransportEvent> {
        let mut events = Vec::new();
        if let Some(simulated) = attached(&mut self.instances, key) {
            simulated.disconnect(ConnectionPhase::Closed, now, &mut events);
            self.attached -= 1;
        }
        events
    }

    /// Processes due events. Returns the resulting events of each instance.
    pub(crate) fn due(&mut self, now: ClockReading) -> Vec<(SessionKey, Vec<TransportEvent>)> {
        let mut batches: Vec<(SessionKey, Vec<TransportEvent>)> = Vec::new();
        let mut positions: FxHashMap<InstanceId, usize> = FxHashMap::default();
        for scheduled in self.timeline.due(now.mono) {
            let instance = scheduled.instance;
            let Some(simulated) = self.instances.get_mut(&instance) else {
                continue;
            };
            let key = SessionKey {
                instance,
                generation: simulated.generation,
            };
            let position = *positions.entry(instance).or_insert_with(|| {
                batches.push((key, Vec::new()));
                batches.len() - 1
            });
            self.apply_event(scheduled, now, &mut batches[position].1);
        }
        batches.retain(|(_, events)| !events.is_empty());
        batches
    }

    /// Time of the next event. `None` while no client is connected.
    pub(crate) fn next_due(&self) -> Option<Mono> {
        if self.attached == 0 {
            None
        } else {
            self.timeline.next_due()
        }
    }

    /// Accepts a frame and schedules the resulting events. Returns whether the recipient sees the
    /// message because of this frame.
    fn accept_frame(
        &mut self,
        instance: InstanceId,
        frame: &Frame,
        now: ClockReading,
        events: &mut Vec<TransportEvent>,
    ) -> bool {
        let Some(simulated) = self.instances.get_mut(&instance) else {
            return false;
        };
        simulated.frames += 1;
        let (number, script) = (simulated.frames, simulated.script.clone());
        let id = fingerprint(instance, frame.wa_id);
        let is_repeated = script.idempotent && self.seen.contains(id);
        if simulated.instant {
            if !is_repeated {
                self.seen.insert(id);
            }
            events.push(TransportEvent::Acked {
                wa_id: frame.wa_id,
                at: now.wall,
            });
            return !is_repeated;
        }
        let random = SeededRandom::of_frame(self.seed, instance, frame.wa_id, frame.attempt);
        let mut steps = std::mem::take(&mut self.steps);
        let trigger = connection_events::by_frame(&script, number);
        let reaches = if let Some(trigger) = trigger.filter(|trigger| trigger.breaks()) {
            // The connection breaks before the answer, but the server still applies its refusals.
            // Otherwise, a recipient who does not exist could read the message.
            let reaches = refusal(&script, random, frame, number).is_none()
                && random.happens(RandomEvent::Caught, trigger.delivery_probability(&script));
            if reaches && !is_repeated {
                receipts(&script, random, frame.wa_id, 0, &mut steps);
            }
            reaches
        } else {
            if let Some(trigger) = trigger {
                self.trigger(instance, trigger.event(), now, events);
            }
            self.decide_outcome(instance, frame, random, is_repeated, now, &mut steps)
        };
        if reaches && !is_repeated {
            self.seen.insert(id);
        }
        self.schedule_steps(instance, frame, &mut steps, now, events);
        self.steps = steps;
        if let Some(trigger) = trigger.filter(|trigger| trigger.breaks()) {
            self.trigger(instance, trigger.event(), now, events);
        }
        reaches && !is_repeated
    }

    /// Decides how the server answers a frame of an online instance. Returns whether the frame
    /// reaches the phone.
    fn decide_outcome(
        &mut self,
        instance: InstanceId,
        frame: &Frame,
        random: SeededRandom,
        is_repeated: bool,
        now: ClockReading,
        steps: &mut ScheduledSteps,
    ) -> bool {
        let Some(simulated) = self.instances.get_mut(&instance) else {
            return false;
        };
        let script = simulated.script.clone();
        let (wa_id, attempt) = (frame.wa_id, frame.attempt);
        let after = random.micros(RandomEvent::AckLatency, script.latency);
        let refused = |refusal, code| {
            (
                after,
                SimulatedEvent::Refused {
                    wa_id,
                    attempt,
                    refusal,
                    code,
                },
            )
        };
        if simulated.is_restricted(now.mono) {
            steps.push(refused(Refusal::HoldInstance, RESTRICTED_CODE));
            return false;
        }
        if let Some(ceiling) = script.throttle
            && simulated.exceeds_rate(ceiling, now.mono)
        {
            steps.push(refused(
                Refusal::Throttled {
                    wait_ms: ceiling.wait_ms,
                },
                ceiling.code,
            ));
            return false;
        }
        decide(&script, random, frame, simulated.frames, is_repeated, steps).reaches
    }

    /// Returns events without delay in `events` and schedules the others.
    fn schedule_steps(
        &mut self,
        instance: InstanceId,
        frame: &Frame,
        steps: &mut ScheduledSteps,
        now: ClockReading,
        events: &mut Vec<TransportEvent>,
    ) {
        let Some(simulated) = self.instances.get_mut(&instance) else {
            return;
        };
        let answered = steps.iter().any(|(_, event)| {
            matches!(
                event,
                SimulatedEvent::Acked { .. } | SimulatedEvent::Refused { .. }
            )
        });
        // A frame that never gets an answer stays in the set of unanswered frames until the
        // connection breaks. Such frames may fill only half of the set.
        if answered || simulated.unanswered() < UNANSWERED_LIMIT / 2 {
            simulated.expect_answer(frame);
        }
        let era = simulated.era;
        for (after, event) in steps.drain(..) {
            if after == 0 {
                events.extend(simulated.event_for(event, era, now));
            } else {
                let at = now.mono + Duration::from_micros(after);
                self.timeline.push(
                    at,
                    ScheduledEvent {
                        instance,
                        era,
                        event,
                    },
                );
            }
        }
    }

    fn apply_event(
        &mut self,
        scheduled: ScheduledEvent,
        now: ClockReading,
        events: &mut Vec<TransportEvent>,
    ) {
        let ScheduledEvent {
            instance,
            era,
            event,
        } = scheduled;
        match event {
            SimulatedEvent::Disconnect(_)
            | SimulatedEvent::Restrict(_)
            | SimulatedEvent::End(_) => {
                self.trigger(instance, event, now, events);
            }
            SimulatedEvent::Online => {
                if let Some(simulated) = self.instances.get_mut(&instance)
                    && simulated.era == era
                    && simulated.phase == ConnectionPhase::Offline
                {
                    simulated.online(now, events);
                }
            }
            SimulatedEvent::Acked { .. }
            | SimulatedEvent::Refused { .. }
            | SimulatedEvent::AckedAgain(_)
            | SimulatedEvent::Nacked { .. }
            | SimulatedEvent::Received(_)
            | SimulatedEvent::Read(_)
            | SimulatedEvent::Replied(..) => {
                if let Some(simulated) = self.instances.get_mut(&instance) {
                    events.extend(simulated.event_for(event, era, now));
                }
            }
        }
    }
}

/// Returns the instance, unless the key is invalid or the instance is closed.
fn attached(
    instances: &mut FxHashMap<InstanceId, SimulatedInstance>,
    key: SessionKey,
) -> Option<&mut SimulatedInstance> {
    instances
        .get_mut(&key.instance)
        .filter(|simulated| simulated.generation == key.generation && simulated.is_attached())
}

#[cfg(test)]
mod tests;
