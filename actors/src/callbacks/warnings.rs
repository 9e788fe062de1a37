//! Passes the warnings of a channel on: to the change feed, the instance, the log and a metric.

use zajil_model::channel_warning::ChannelWarning;
use zajil_model::instance::Instance;
use zajil_transport::TransportEvent;

use super::Callbacks;
use crate::feed::events::{self, AccountEvent, InstanceEvent};
use crate::runtime::EngineError;

/// Removes the warnings from events, and returns them.
pub(super) fn take_warnings(events: &mut Vec<TransportEvent>) -> Vec<ChannelWarning> {
    let mut warnings = Vec::new();
    events.retain(|event| {
        let TransportEvent::Warned(warning) = event else {
            return true;
        };
        warnings.push(ChannelWarning::clone(warning));
        false
    });
    warnings
}

impl Callbacks {
    /// Writes the row last: after a failure, the repeated callback must still count as news.
    pub(super) async fn store_warning(
        &self,
        instance: &Instance,
        warning: ChannelWarning,
    ) -> Result<(), EngineError> {
        let Some(row) = self.directory.plan_warning(instance, &warning).await? else {
            return Ok(());
        };
        if let Some(rejection) = &warning.rejection {
            self.directory.set_rejection(instance.id, rejection).await?;
        }
        let (kind, text) = (warning.kind.label(), &*warning.text);
        tracing::warn!(instance = %instance.id, kind, text, "the channel warns the sender");
        self.node.metrics.channel_warned(warning.kind);
        let shard = instance.id.shard();
        let epoch = self.node.open_epoch(shard).await?;
        let event = AccountEvent::Instance {
            instance: instance.id,
            event: InstanceEvent::Warned(warning),
        };
        events::append_with(
            &self.node,
            shard,
            epoch,
            Vec::new(),
            instance.account,
            &[event],
        )
        .await?;
        self.node.store.write(vec![row]).await?;
        Ok(())
    }
}
