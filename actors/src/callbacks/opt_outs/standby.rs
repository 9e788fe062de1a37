//! Makes a STOP hold while the owner of its instance is away or slow, or the database is down.
//!
//! The node that has verified a post waits a moment for the owner. Then it applies the opt-outs of
//! the post itself, tells the other nodes, and [holds](super::held) the replies until it has stored
//! their opt-outs. The reply, its events and its confirmation are left to the owner, which gets
//! them when the channel repeats the post.
//!
//! If the node cannot store them at once, the other nodes hold the replies, too. One of them may
//! still reach the database, and the first node may be restarted during the outage.

use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use zajil_model::instance::Instance;
use zajil_tasks::join_all;
use zajil_transport::{Notice, TransportEvent};

use super::held::Addressee;
use crate::callbacks::Callbacks;
use crate::callbacks::dispatch::{Post, Verified};
use crate::runtime::retry::retry_at_most;
use crate::runtime::shard_router::{READ_TIMEOUT, owner_request};

/// How long the owner may take. A working one needs a fraction, so a STOP costs nothing twice. The
/// rest of a second is enough to tell the others, even if one call is lost.
const PATIENCE: Duration = Duration::from_millis(250);

/// Number of calls with which a node tries to share replies with another one. The sharing is a
/// second protection, so it need not outlast a fault of the network.
const SHARE_ATTEMPTS: usize = 3;

owner_request!(
    /// Lets a node hold replies that the calling node has verified, but cannot store.
    pub struct HoldReplies {
        addressee: Addressee,
        events: Vec<TransportEvent>,
    }

    #[number(303)]
    #[retry(Always)]
    #[traffic(BySize)]
    async fn execute(self, callbacks: &Callbacks) {
        callbacks.hold(self.addressee, callbacks.split(self.events).replies);
    }
);

/// Acts for the owner unless it is ended, also if its caller has left.
pub(in crate::callbacks) struct Standby(Option<CancellationToken>);

impl Standby {
    /// Call this when the owner has stored the events.
    pub(in crate::callbacks) fn end(self) {
        if let Some(stored) = self.0 {
            stored.cancel();
        }
    }
}

impl Callbacks {
    pub(in crate::callbacks) fn stand_by(
        &self,
        instance: &Instance,
        events: &[TransportEvent],
    ) -> Standby {
        let held = possible_stops(events).map(|events| HoldReplies {
            addressee: Addressee::Instance((instance.account, instance.id)),
            events,
        });
        self.begin_standby(Vec::from_iter(held))
    }

    /// Stands by for all numbers that a post addresses. This reads nothing.
    pub(in crate::callbacks) fn stand_by_post(
        &self,
        post: &Post<'_>,
        verified: &Verified,
        notices: &[Notice],
    ) -> Standby {
        let of_notice = |notice: &Notice| {
            Some(HoldReplies {
                events: possible_stops(&notice.events)?,
                addressee: Addressee::Number {
                    app: post.app.clone(),
                    number: notice.number.clone()?,
                    signer: verified.signer,
                },
            })
        };
        self.begin_standby(notices.iter().filter_map(of_notice).collect())
    }

    fn begin_standby(&self, all: Vec<HoldReplies>) -> Standby {
        if all.is_empty() {
            return Standby(None);
        }
        let (callbacks, stored) = (self.clone(), CancellationToken::new());
        let act = stored.clone().run_until_cancelled_owned(async move {
            sleep(PATIENCE).await;
            let acts = all.into_iter().map(|held| callbacks.act_for_owner(held));
            join_all(acts).await;
        });
        self.node.duties.spawn(act);
        Standby(Some(stored))
    }

    async fn act_for_owner(&self, held: HoldReplies) {
        let replies = self.split(held.events.clone()).replies;
        self.hold(held.addressee.clone(), replies);
        sleep(PATIENCE).await;
        if !self.is_holding(&held.addressee) {
            return;
        }
        let (ownership, router) = (&self.node.ownership, &self.node.shard_router);
        let others = ownership.nodes().into_iter();
        let shares = others.filter(|node| *node != ownership.node()).map(|node| {
            let held = &held;
            retry_at_most(SHARE_ATTEMPTS, PATIENCE, move || {
                router.call_node(node, held, READ_TIMEOUT)
            })
        });
        join_all(shares).await;
    }
}

/// Returns `None` if no event can be an opt-out.
pub(in crate::callbacks) fn possible_stops(
    events: &[TransportEvent],
) -> Option<Vec<TransportEvent>> {
    let may_stop = |event: &&TransportEvent| match event {
        // An early request does not name its reply, so a later text could not end it.
        TransportEvent::Inbound(message) => !message.lacks_content(),
        TransportEvent::Preference { .. } => true,
        _ => false,
    };
    let stops = Vec::from_iter(events.iter().filter(may_stop).cloned());
    (!stops.is_empty()).then_some(stops)
}
