//! Scheduled events of all instances, ordered by time.
//!
//! Events are grouped into buckets of a millisecond. Removing the due events costs one look-up per
//! bucket. A heap would need one per event.

use std::collections::BTreeMap;

use zajil_model::id::InstanceId;
use zajil_model::time::Mono;

use super::frame_outcome::SimulatedEvent;

/// Width of a bucket: the resolution of Tokio's timers.
const BUCKET_NANOS: u64 = 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ScheduledEvent {
    pub(crate) instance: InstanceId,
    /// Era of the instance when the event was scheduled. See `SimulatedInstance::era`.
    pub(crate) era: u32,
    pub(crate) event: SimulatedEvent,
}

#[derive(Debug, Default)]
pub(crate) struct Timeline {
    buckets: BTreeMap<u64, Vec<ScheduledEvent>>,
    len: usize,
}

impl Timeline {
    /// Schedules an event. The time is rounded up, so that no event is early.
    pub(crate) fn push(&mut self, at: Mono, scheduled: ScheduledEvent) {
        let bucket = at.as_nanos().div_ceil(BUCKET_NANOS);
        self.buckets.entry(bucket).or_default().push(scheduled);
        self.len += 1;
    }

    /// Removes and returns the due events, ordered by bucket and then by insertion.
    pub(crate) fn due(&mut self, now: Mono) -> Vec<ScheduledEvent> {
        let mut due = Vec::new();
        while let Some(first) = self.buckets.first_entry() {
            if *first.key() > now.as_nanos() / BUCKET_NANOS {
                break;
            }
            due.append(&mut first.remove());
        }
        self.len -= due.len();
        due
    }

    pub(crate) fn next_due(&self) -> Option<Mono> {
        let (bucket, _) = self.buckets.first_key_value()?;
        Some(Mono::from_nanos(bucket.saturating_mul(BUCKET_NANOS)))
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scheduled(era: u32) -> ScheduledEvent {
        let instance = InstanceId::new(1).unwrap();
        ScheduledEvent {
            instance,
            era,
            event: SimulatedEvent::Online,
        }
    }

    fn ms(millis: u64) -> Mono {
        Mono::from_nanos(millis * 1_000_000)
    }

    #[test]
    fn events_are_due_in_order_and_never_early() {
        let mut timeline = Timeline::default();
        timeline.push(ms(30), scheduled(3));
        timeline.push(ms(10), scheduled(1));
        timeline.push(Mono::from_nanos(10_000_001), scheduled(2));

        let eras = |due: Vec<ScheduledEvent>| due.iter().map(|event| event.era).collect::<Vec<_>>();
        assert_eq!(timeline.next_due(), Some(ms(10)));
        assert_eq!(eras(timeline.due(Mono::from_nanos(9_999_999))), [0_u32; 0]);
        assert_eq!(eras(timeline.due(ms(10))), [1]);
        assert_eq!(eras(timeline.due(ms(100))), [2, 3]);
        assert_eq!((timeline.len(), timeline.next_due()), (0, None));
    }
}
