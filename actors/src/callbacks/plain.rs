//! The short path for a post that has one plain status: verify it, parse it into a small record,
//! and add that record to the open group of statuses.
//!
//! This path sends no message to an actor, and reads only for a webhook in Meta's format. If anything
//! about a post would need more, it leaves the post to the general path.

use tokio::time::timeout;
use zajil_model::problem::{self, Problem};
use zajil_transport::PlainPost;

use super::dispatch::{InstanceKey, Post, Verified};
use super::{AppKey, Callbacks, STORE_TIMEOUT, SignedBody};
use crate::instance::{NewUserId, PendingStatuses};

/// A post with one status has less than a kilobyte. A larger one is not verified and parsed twice.
const MAX_PLAIN_BYTES: usize = 4_096;

/// Whether a post has changes that a webhook in Meta's format may still need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Changes {
    Unread,
    /// They are stored, or no webhook wants them.
    Settled,
}

/// A verified post with one plain status for an instance of this node.
pub(super) struct Plain<'a> {
    post: Post<'a>,
    parsed: PlainPost<'a>,
    instance: InstanceKey,
    /// Whether the instance has left the number of the post.
    is_former: bool,
}

impl Callbacks {
    /// Returns `None` if the post needs the general path.
    pub(super) fn read_plain<'a>(
        &self,
        app: &'a AppKey,
        signed: &'a impl SignedBody,
    ) -> Option<Plain<'a>> {
        let (_, callback) = self.channel(app.kind)?;
        let post = Post::new(app, signed, self.node.clock.mono());
        if post.body.len() > MAX_PLAIN_BYTES {
            return None;
        }
        let verified = Verified::of(self.directory.fresh_app(app)?, &post)?;
        let parsed = callback.read_plain(post.body)?;
        let route = verified.only_route(&parsed.number)?;
        self.node
            .ownership
            .owns(route.instance.shard())
            .then_some(Plain {
                post,
                parsed,
                instance: (route.account, route.instance),
                is_former: route.former.is_some(),
            })
    }

    /// Stores the body of a plain status if a webhook in Meta's format wants it.
    pub(super) async fn relay_plain(&self, plain: &Plain<'_>) -> Result<Changes, Problem> {
        let (account, instance) = plain.instance;
        if self.webhooks.relays_nothing(account) {
            return Ok(Changes::Settled);
        }
        let channel = self
            .channel(plain.post.app.kind)
            .filter(|_| !plain.is_former);
        let change =
            channel.and_then(|(_, callback)| callback.plain_change(plain.post.body, &plain.parsed));
        let Some(change) = change else {
            return Ok(Changes::Unread);
        };
        // Boxed, so that the future of other accounts' statuses stays small.
        match Box::pin(timeout(
            STORE_TIMEOUT,
            self.keep_plain_change(plain.instance, change),
        ))
        .await
        {
            Ok(Ok(true)) => Ok(Changes::Settled),
            Ok(Ok(false)) => Ok(Changes::Unread),
            _ => {
                self.instances.watch_callback(instance).end(false);
                Err(problem::events_not_stored())
            }
        }
    }

    /// Adds a plain status to its group. Returns `None` if it needs the general path.
    pub(super) async fn add_plain(
        &self,
        plain: &Plain<'_>,
    ) -> Option<(PendingStatuses, Option<NewUserId>)> {
        let (post, status, (account, instance)) =
            (&plain.post, plain.parsed.status, plain.instance);
        let (factory, _) = self.channel(post.app.kind)?;
        let (instances, addresses) = (&self.instances, || plain.parsed.addresses.iter().flatten());
        let mut user_id = None;
        if addresses().any(|address| !instances.recent_links().has(status.wa_id, address)) {
            let addresses = addresses().cloned().collect();
            user_id = Some(
                instances
                    .new_user_id(account, status.wa_id, addresses)
                    .await?,
            );
        }
        let pending = instances.add_statuses(instance, &[status], user_id.as_ref())?;
        self.note_arrival(instance);
        if let Some(prover) = factory.prover() {
            prover.record_callback(post.signature, post.body);
        }
        Some((pending, user_id))
    }
}
