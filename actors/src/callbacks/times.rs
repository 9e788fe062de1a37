//! Times of callbacks: when one last arrived, and which word about a hold is the latest.

use std::time::Duration;

use zajil_model::id::InstanceId;
use zajil_storage::StoreError;

use super::{Callbacks, Dispatched};

/// Minimum time between two writes of the arrival for an instance. Only its check shows the time.
const ARRIVAL_INTERVAL: Duration = Duration::from_secs(300);

impl Callbacks {
    /// Stores in the background that a callback has arrived for an instance.
    pub(super) fn note_arrival(&self, instance: InstanceId) {
        let (now, noted) = (self.node.clock.mono(), self.arrivals.get(&instance));
        let is_noted = noted.is_some_and(|at| now.since(at) < ARRIVAL_INTERVAL);
        if is_noted {
            return;
        }
        self.arrivals.insert_written(instance, now);
        let directory = self.directory.clone();
        self.node.tasks.spawn(async move {
            if let Err(error) = directory.set_last_callback(instance).await {
                tracing::debug!(%instance, %error, "cannot store the time of a callback");
            }
        });
    }

    /// Adds holds, their ends and limits to the events, except those that a later one has replaced.
    /// Channels repeat callbacks for days.
    pub(super) async fn add_latest_statements(
        &self,
        dispatched: &mut Dispatched,
    ) -> Result<(), StoreError> {
        for (key @ (_, instance), stated_at, events) in std::mem::take(&mut dispatched.statements) {
            for event in events {
                if self
                    .directory
                    .advance_statement(instance, &event, stated_at)
                    .await?
                {
                    dispatched.events.entry(key).or_default().push(event);
                }
            }
        }
        Ok(())
    }
}
