//! Test transport that acknowledges messages immediately, and records when they were submitted.
//!
//! This transport does not use the simulated WhatsApp, because the CPU time of that simulator would
//! be included in the measurements.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use async_trait::async_trait;
use parking_lot::{Mutex, RwLock};
use zajil_model::id::InstanceId;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::time::Clock;
use zajil_tasks::Tasks;
use zajil_transport::sink::TryPushError;
use zajil_transport::{
    Capabilities, EventSink, OpenError, Outbound, SessionEvent, StopMode, Transport,
    TransportEvent, TransportFactory, TransportSpec,
};

use crate::measure;

#[derive(Clone, Copy, Debug)]
pub(crate) struct SubmitRecord {
    /// Time since the start of the log, in microseconds.
    pub(crate) at: u64,
    /// Time since the message was accepted, in microseconds.
    pub(crate) wait: u64,
}

/// Submissions of one instance (WhatsApp number).
pub(crate) type InstanceLog = Arc<Mutex<Vec<SubmitRecord>>>;

/// Submissions of all instances.
#[derive(Debug)]
pub(crate) struct SubmitLog {
    zero: Instant,
    logs: RwLock<HashMap<InstanceId, InstanceLog>>,
    count: AtomicU64,
}

impl SubmitLog {
    fn new() -> Self {
        Self {
            zero: measure::now(),
            logs: RwLock::default(),
            count: AtomicU64::new(0),
        }
    }

    /// Current time, in the same unit as the records.
    pub(crate) fn now(&self) -> u64 {
        (measure::now() - self.zero).as_micros() as u64
    }

    /// Returns the submissions of an instance in order.
    pub(crate) fn of(&self, instance: InstanceId) -> Vec<SubmitRecord> {
        self.log(instance).lock().clone()
    }

    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Returns how many instances have submitted a message.
    pub(crate) fn senders(&self) -> usize {
        self.logs
            .read()
            .values()
            .filter(|log| !log.lock().is_empty())
            .count()
    }

    fn log(&self, instance: InstanceId) -> InstanceLog {
        if let Some(log) = self.logs.read().get(&instance) {
            return log.clone();
        }
        self.logs.write().entry(instance).or_default().clone()
    }
}

#[derive(Debug)]
pub(crate) struct InstantTransports {
    submit_log: Arc<SubmitLog>,
    clock: Arc<dyn Clock>,
    tasks: Tasks,
}

impl InstantTransports {
    pub(crate) fn new(clock: Arc<dyn Clock>, tasks: Tasks) -> Self {
        Self {
            submit_log: Arc::new(SubmitLog::new()),
            clock,
            tasks,
        }
    }

    pub(crate) fn submit_log(&self) -> Arc<SubmitLog> {
        self.submit_log.clone()
    }
}

#[async_trait]
impl TransportFactory for InstantTransports {
    fn kind(&self) -> TransportKind {
        TransportKind::SIMULATOR
    }

    fn capabilities(&self, _: &TransportSettings) -> Capabilities {
        Capabilities::new(Some(true))
    }

    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        let online = TransportEvent::Session(SessionEvent::Online { phone: None });
        // If the sink is closed, the instance no longer needs the event.
        events.push(vec![online]).await.ok();
        Ok(Arc::new(InstantTransport {
            log: self.submit_log.log(spec.instance),
            submit_log: self.submit_log.clone(),
            clock: self.clock.clone(),
            tasks: self.tasks.clone(),
            events,
        }))
    }
}

#[derive(Debug)]
struct InstantTransport {
    log: InstanceLog,
    submit_log: Arc<SubmitLog>,
    clock: Arc<dyn Clock>,
    tasks: Tasks,
    events: EventSink,
}

#[async_trait]
impl Transport for InstantTransport {
    fn submit(&self, frames: Vec<Outbound>) -> Vec<Outbound> {
        let (at, now) = (self.submit_log.now(), self.clock.now());
        let stamp = |frame: &Outbound| {
            let created = frame.message.get().chunk().created_at;
            SubmitRecord {
                at,
                wait: now.since(created).as_micros() as u64,
            }
        };
        self.log.lock().extend(frames.iter().map(stamp));
        self.submit_log
            .count
            .fetch_add(frames.len() as u64, Ordering::Relaxed);
        let acked = |frame: &Outbound| TransportEvent::Acked {
            wa_id: frame.wa_id,
            at: now,
        };
        match self.events.try_push(frames.iter().map(acked).collect()) {
            Ok(()) | Err(TryPushError::Closed) => {}
            Err(TryPushError::Full(events)) => {
                let sink = self.events.clone();
                self.tasks.spawn(async move { sink.push(events).await });
            }
        }
        Vec::new()
    }

    async fn stop(&self, _: StopMode) {}
}
