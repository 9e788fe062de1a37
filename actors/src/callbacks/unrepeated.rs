//! Stores the events that transports report outside of callbacks. No channel repeats these, so the
//! node does. Each instance has a queue of its own, so that one that fails delays no other.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::mpsc;
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_transport::TransportEvent;

use super::report::ReportEvents;
use super::{Callbacks, MAX_REPORTS};
use crate::instance::context::Report;

/// Maximum number of attempts to store a group: longer than a takeover.
const ATTEMPTS: usize = 30;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Maximum number of events that are stored together.
const GROUP: usize = 1_000;

impl Callbacks {
    /// Starts the task that stores these events until the node stops.
    pub(crate) fn store_reports(&self, mut reports: mpsc::Receiver<Report>) {
        let (callbacks, stop) = (self.clone(), self.node.stop.clone());
        self.node.tasks.spawn(async move {
            // Has an entry for each instance of which a group is being stored.
            let mut queues = BTreeMap::<InstanceId, Vec<TransportEvent>>::new();
            let mut storing = FuturesUnordered::new();
            loop {
                tokio::select! {
                    biased;
                    Some(instance) = storing.next() => {
                        if let Some(events) = next_group(&mut queues, &instance) {
                            storing.push(callbacks.store_patiently(instance, events));
                        }
                    }
                    () = stop.cancelled(), if storing.is_empty() => return,
                    Some((instance, event)) = reports.recv() => match queues.entry(instance.id) {
                        Entry::Vacant(idle) => {
                            idle.insert(Vec::new());
                            storing.push(callbacks.store_patiently(instance, vec![event]));
                        }
                        Entry::Occupied(queue) if queue.get().len() >= MAX_REPORTS => {
                            tracing::error!(instance = %instance.id, "lost an event of the channel");
                        }
                        Entry::Occupied(queue) => queue.into_mut().push(event),
                    },
                }
            }
        });
    }

    async fn store_patiently(
        &self,
        instance: Arc<Instance>,
        events: Vec<TransportEvent>,
    ) -> Arc<Instance> {
        for _ in 0..ATTEMPTS {
            let request = ReportEvents {
                instance: Arc::clone(&instance),
                events: events.clone(),
            };
            let Err(error) = self.send_to_owner(request).await else {
                return instance;
            };
            tracing::warn!(instance = %instance.id, %error, "an event is not stored yet");
            let pause = tokio::time::sleep(RETRY_DELAY);
            if self.node.stop.run_until_cancelled(pause).await.is_none() {
                break;
            }
        }
        tracing::error!(instance = %instance.id, count = events.len(), "lost events of the channel");
        instance
    }
}

/// Takes the oldest events of an instance. Removes its queue if it has none.
fn next_group(
    queues: &mut BTreeMap<InstanceId, Vec<TransportEvent>>,
    instance: &Arc<Instance>,
) -> Option<Vec<TransportEvent>> {
    let queue = queues.get_mut(&instance.id)?;
    if queue.is_empty() {
        queues.remove(&instance.id);
        return None;
    }
    Some(queue.drain(..queue.len().min(GROUP)).collect())
}
