//! Queue of events from the transport of one WhatsApp number (instance) to the actor that owns it.
//!
//! The queue passes events to an [`EventSink`]. If the sink is full, the events stay in the queue,
//! and a task waits until the sink has room. So a slow instance does not delay the others.

use std::mem;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;
use zajil_tasks::Tasks;

use crate::metrics::TransportMetrics;
use crate::{EventSink, TransportEvent, TryPushError};

/// Number of queued events at which the transport of the instance accepts no more messages. The
/// sink holds [`MAX_PENDING_BATCHES`](crate::sink::MAX_PENDING_BATCHES) batches in addition.
const WAITING_LIMIT: usize = 16_384;

#[derive(Debug)]
pub struct EventQueue {
    sink: EventSink,
    tasks: Tasks,
    metrics: TransportMetrics,
    pending: Mutex<PendingEvents>,
    /// Notified when the task that waits for the sink has passed on the last event.
    pumped: Notify,
}

#[derive(Debug, Default)]
struct PendingEvents {
    events: Vec<TransportEvent>,
    /// Whether a task is running that waits until the sink has room.
    pumping: bool,
}

impl EventQueue {
    pub fn new(sink: EventSink, tasks: Tasks, metrics: TransportMetrics) -> Self {
        Self {
            sink,
            tasks,
            metrics,
            pending: Mutex::default(),
            pumped: Notify::new(),
        }
    }

    /// Appends events. The next [`flush`](Self::flush) passes them to the sink. Add events while
    /// holding the locks that determine their order, and flush after releasing those locks.
    pub fn add(&self, mut events: Vec<TransportEvent>) {
        if events.is_empty() {
            return;
        }
        self.metrics.count_events(&events);
        let mut pending = self.pending.lock();
        if pending.events.is_empty() {
            pending.events = events;
        } else {
            pending.events.append(&mut events);
        }
    }

    /// Passes the queued events to the sink. If the sink is full, starts a task that waits for it.
    pub fn flush(self: &Arc<Self>) {
        let mut pending = self.pending.lock();
        if pending.pumping || pending.events.is_empty() {
            return;
        }
        match self.sink.try_push(mem::take(&mut pending.events)) {
            Ok(()) | Err(TryPushError::Closed) => {}
            Err(TryPushError::Full(events)) => {
                pending.events = events;
                pending.pumping = true;
                self.tasks.spawn(self.clone().pump());
            }
        }
    }

    /// Waits until the sink has all events that were flushed.
    pub async fn wait_flushed(&self) {
        let pumped = self.pumped.notified();
        if self.pending.lock().pumping {
            pumped.await;
        }
    }

    pub fn is_full(&self) -> bool {
        self.pending.lock().events.len() >= WAITING_LIMIT
    }

    /// Passes events to the sink until the queue is empty. Waits whenever the sink is full.
    async fn pump(self: Arc<Self>) {
        loop {
            let events = {
                let mut pending = self.pending.lock();
                if pending.events.is_empty() {
                    pending.pumping = false;
                    self.pumped.notify_waiters();
                    return;
                }
                mem::take(&mut pending.events)
            };
            // If the sink is closed, `push` discards the events. Continue until the queue is empty.
            let _closed = self.sink.push(events).await.is_err();
        }
    }
}
