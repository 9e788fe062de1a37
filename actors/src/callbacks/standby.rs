//! Makes a STOP hold while the owner of its instance is away or slow.
//!
//! The node that has verified it applies the opt-out, tells the others and stores it. The reply, its
//! events and its confirmation are left to the owner, which gets them when the channel repeats them.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use zajil_model::backoff::Backoff;
use zajil_model::instance::Instance;
use zajil_storage::StoreError;
use zajil_transport::TransportEvent;

use super::Callbacks;
use super::reply::Reply;
use crate::runtime::retry::retry_at_most;

/// How long the owner may take. A working one needs a fraction, so a STOP costs nothing twice. The
/// rest of a second is enough to tell the others, even if one call is lost.
const PATIENCE: Duration = Duration::from_millis(250);

/// Attempts if the database fails, and their pauses. Together they last longer than a takeover.
const ATTEMPTS: usize = 6;
const PAUSES: Backoff = Backoff::doubling(Duration::from_secs(1), Duration::from_secs(16));

/// Acts for the owner unless it is ended, also if its caller has left.
pub(super) struct Standby(Option<CancellationToken>);

impl Standby {
    /// Call this when the owner has stored the events.
    pub(super) fn end(self) {
        if let Some(stored) = self.0 {
            stored.cancel();
        }
    }
}

impl Callbacks {
    pub(super) fn stand_by(&self, instance: &Arc<Instance>, events: &[TransportEvent]) -> Standby {
        let may_stop = |event: &&TransportEvent| {
            matches!(
                event,
                TransportEvent::Inbound(_) | TransportEvent::Preference { .. }
            )
        };
        let mut replies = self
            .split(events.iter().filter(may_stop).cloned().collect())
            .replies;
        // An early request does not name its reply, so the text could not end it.
        replies.retain(|reply| !reply.lacks_content());
        if replies.is_empty() {
            return Standby(None);
        }
        let Some(room) = self.opt_outs.room_for_early(replies.len()) else {
            self.spread_evident(instance, &replies);
            return Standby(None);
        };
        let (callbacks, instance) = (self.clone(), Arc::clone(instance));
        let stored = CancellationToken::new();
        self.node
            .duties
            .spawn(stored.clone().run_until_cancelled_owned(async move {
                let _room = room;
                sleep(PATIENCE).await;
                Box::pin(callbacks.act_for_owner(&instance, &replies)).await;
            }));
        Standby(Some(stored))
    }

    async fn act_for_owner(&self, instance: &Instance, replies: &[Reply]) {
        self.spread_evident(instance, replies);
        let enter = || self.enter_early(instance, replies);
        if let Err(error) = retry_at_most(ATTEMPTS, PAUSES, enter).await {
            tracing::warn!(instance = %instance.id, %error, "opt-outs may not hold until the channel repeats their replies");
        }
    }

    /// Needs no database.
    fn spread_evident(&self, instance: &Instance, replies: &[Reply]) {
        let requests = replies.iter().flat_map(Reply::evident_requests);
        self.opt_outs
            .spread_early(instance.account, requests.collect());
    }

    async fn enter_early(&self, instance: &Instance, replies: &[Reply]) -> Result<(), StoreError> {
        let (words, _) = self.directory.opt_out_rules(instance.account).await?;
        let words = self.words_for(instance, replies, words).await?;
        let requests = replies
            .iter()
            .filter_map(|reply| reply.request(&words))
            .collect();
        let links: Vec<_> = replies.iter().flat_map(Reply::links).collect();
        let held = self
            .opt_outs
            .hold_early(instance.account, requests, &links)
            .await?;
        if !held.is_empty() {
            self.opt_outs.store_early(instance.account, held).await?;
        }
        Ok(())
    }
}
