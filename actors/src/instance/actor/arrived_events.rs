//! Queue of transport events that the instance actor has not processed yet.
//!
//! Events that arrive while the actor is busy share one notification. Events that arrive during a
//! submission need no notification, because the actor processes them right after the submission.

use parking_lot::Mutex;
use ractor::ActorRef;
use zajil_transport::EventBatch;

use crate::instance::actor::InstanceMsg;

/// Shared by the actor and its transports.
pub(super) struct ArrivedEvents {
    myself: ActorRef<InstanceMsg>,
    queue: Mutex<ArrivedBatches>,
}

#[derive(Default)]
struct ArrivedBatches {
    /// Batches of events, each with the generation (number) of its transport. A batch holds a
    /// permit of its [`EventSink`](zajil_transport::EventSink), which limits the number of batches.
    batches: Vec<(u32, EventBatch)>,
    /// Whether the actor takes the events without another notification.
    expected: bool,
    /// Whether the actor has stopped.
    closed: bool,
}

impl ArrivedEvents {
    pub(super) fn new(myself: ActorRef<InstanceMsg>) -> Self {
        Self {
            myself,
            queue: Mutex::default(),
        }
    }

    /// Adds events that the transport with this generation delivered. If the actor has stopped,
    /// drops them: otherwise they would keep their permits, and the transport would wait for a free
    /// permit for ever.
    pub(super) fn push(&self, generation: u32, delivered: EventBatch) {
        let was_expected = {
            let mut queue = self.queue.lock();
            if queue.closed {
                return;
            }
            queue.batches.push((generation, delivered));
            std::mem::replace(&mut queue.expected, true)
        };
        if !was_expected {
            // Ignore an error: an actor that has stopped needs no events.
            drop(self.myself.cast(InstanceMsg::TransportEvents));
        }
    }

    /// Sends no notification until [`Self::take`], which the actor calls right after a submission,
    /// or in its next turn.
    pub(super) fn suspend_notifications(&self) {
        self.queue.lock().expected = true;
    }

    /// Returns the events that have arrived, in order.
    pub(super) fn take(&self) -> Vec<(u32, EventBatch)> {
        let mut queue = self.queue.lock();
        queue.expected = false;
        std::mem::take(&mut queue.batches)
    }

    /// Drops all events, also later ones.
    pub(super) fn close(&self) {
        let mut queue = self.queue.lock();
        queue.closed = true;
        queue.batches.clear();
    }
}
