//! Finds the requests that people have written while their phone was not linked.
//!
//! No time of the last session would survive a restore, or a pairing whose history never came. So the
//! history is compared with the stored requests instead.

use zajil_model::inbound::InboundMessage;
use zajil_model::instance::Instance;
use zajil_storage::StoreError;
use zajil_transport::TransportEvent;

use super::Devices;

impl Devices {
    /// Returns the messages that change the consent of their sender, also by ending a possible opt-out.
    pub(super) async fn missed_requests(
        &self,
        instance: &Instance,
        history: Vec<InboundMessage>,
    ) -> Result<Vec<TransportEvent>, StoreError> {
        let (words, _) = self.directory.opt_out_rules(instance.account).await?;
        let mut missed = Vec::new();
        for message in history {
            if self
                .opt_outs
                .is_changed_by_reply(instance.account, &message, &words)
                .await?
                || self.opt_outs.awaits_text(instance, &message).await?
            {
                missed.push(TransportEvent::Inbound(Box::new(message)));
            }
        }
        Ok(missed)
    }
}
