//! Times of callbacks: when one last arrived, and which word about a hold is the latest.

use std::time::Duration;

use zajil_model::id::InstanceId;
use zajil_storage::StoreError;
use zajil_transport::TransportEvent;

use super::Callbacks;
use super::dispatch::Dispatched;
use crate::rows::read_all;

/// Minimum time between two writes of the arrival for an instance. Nothing needs the exact time.
const ARRIVAL_INTERVAL: Duration = Duration::from_secs(300);

/// Whether the events show that messages and statuses arrive. News of the account or its templates
/// can arrive although a STOP would not.
pub(super) fn are_about_messages(events: &[TransportEvent]) -> bool {
    use TransportEvent::{Change, Quality, Session, Template, Warned};
    let is_other = |event| {
        matches!(
            event,
            &(Change(_) | Quality(_) | Session(_) | Template { .. } | Warned(_))
        )
    };
    events.is_empty() || !events.iter().all(is_other)
}

impl Callbacks {
    /// Stores in the background that a message or a status has arrived for an instance.
    pub(super) fn note_arrival(&self, instance: InstanceId) {
        if !self
            .arrivals
            .is_due(instance, self.node.clock.mono(), ARRIVAL_INTERVAL)
        {
            return;
        }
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
        let statements = std::mem::take(&mut dispatched.statements).into_iter();
        let checks = statements.map(|(key @ (_, instance), statements)| async move {
            let mut latest = Vec::new();
            for (at, event) in statements {
                if self
                    .directory
                    .advance_statement(instance, &event, at)
                    .await?
                {
                    latest.push((key, event));
                }
            }
            Ok::<_, StoreError>(latest)
        });
        for (key, event) in read_all(checks).await?.into_iter().flatten() {
            dispatched.events.entry(key).or_default().push(event);
        }
        Ok(())
    }
}
