//! Webhook endpoints: URLs of customers that get the events of their account.
//!
//! ```text
//! change feed ─► events that the endpoint selects ─► delivery queue ─► post ─► answer
//!                                                        ▲                       │
//!                                                        └───────────────────────┘
//! ```
//!
//! Each enabled endpoint has an actor on the node that owns its shard. The actor reads the change
//! feed (events and status changes of the account) from a stored position, so there is no second
//! store of events. A crash loses no event: events that were not confirmed are posted again under
//! the same id.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use zajil_actors_limits::opt_outs::WithoutErased;
use zajil_actors_records::audit::AuditLog;
use zajil_actors_records::directory::Directory;
use zajil_actors_records::feed::Feed;
use zajil_actors_records::media::MediaLibrary;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::ids::IdGenerator;
use zajil_actors_runtime::owned_actors::OwnedActors;
use zajil_actors_runtime::shard_locks::ShardLocks;
use zajil_actors_runtime::shard_router::ShardRouter;
use zajil_model::id::Shard;
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use crate::metrics::EndpointMetrics;
use context::EndpointContext;
use kind::EndpointKind;
use post_slots::PostSlots;
use relay::RelayCache;
use shards::DueShards;

mod actor;
mod awaited_sent;
mod backlog;
mod body_writer;
mod challenge;
mod client;
mod context;
pub mod current_progress;
mod deliveries;
pub mod delivery_log;
mod disable;
mod event;
mod example_event;
mod feed_reader;
mod fresh_bodies;
mod gap;
mod input;
mod kind;
pub mod list;
mod manage;
mod metrics;
mod new_events;
pub mod parked;
mod post;
mod post_slots;
pub mod progress;
mod reading;
mod receiver;
pub mod record;
pub mod refresh;
mod relay;
pub mod resend;
mod resend_job;
mod saver;
mod shards;
mod test_event;
#[cfg(test)]
mod testing;
pub mod unposted;
mod view;
mod work;

pub use backlog::Backlog;
pub use client::EndpointClient;
pub use context::EndpointPorts;
pub use delivery_log::{DeliveryRef, InvalidDeliveryRef, LoggedDelivery};
pub use event::{EndpointEvent, EventDetails, EventFormat};
pub use example_event::example_event;
pub use input::{EndpointChange, MAX_ENDPOINTS, NewEndpoint, read_headers};
pub use post::ResponseSummary;
pub use progress::FailedAttempt;
pub use receiver::EndpointSecret;
pub use record::EndpointRecord;
pub use view::{DeliveryView, EndpointView};

/// Time limit for an actor to end. In this time, the actor waits up to a second for its posts in
/// flight, and then stores its progress.
const END_TIMEOUT: Duration = Duration::from_secs(2);

/// The webhook endpoints of all accounts.
#[derive(Clone, derive_more::Debug)]
#[debug("Webhooks(running: {})", _0.actors.count())]
pub struct Webhooks(Arc<WebhooksInner>);

struct WebhooksInner {
    context: Arc<EndpointContext>,
    actors: OwnedActors<EndpointKind>,
    shard_router: ShardRouter,
    ids: IdGenerator,
    due: DueShards,
    /// Locked from the read of an endpoint until its actor is started or stopped accordingly.
    /// Otherwise, concurrent changes could leave an actor with outdated settings.
    refresh_locks: ShardLocks,
    /// Locked while the list of an account is read and changed. Otherwise, concurrent requests
    /// would change the same stored version of the list, and most of the attempts would fail.
    list_locks: ShardLocks,
}

impl Webhooks {
    /// Must be called within the Tokio runtime.
    pub fn new(
        node: Arc<NodeContext>,
        directory: Directory,
        media: MediaLibrary,
        feed: Feed,
        audit_log: AuditLog,
        queries: WithoutErased,
    ) -> Self {
        let (shard_router, ids) = (node.shard_router.clone(), node.ids());
        let tasks = node.tasks.clone();
        let context = Arc::new(EndpointContext {
            relay: RelayCache::new(&node),
            body_queues: Arc::default(),
            node,
            queries,
            channels: directory.channels().clone(),
            directory,
            media,
            feed,
            audit_log,
            ports: OnceLock::new(),
            slots: PostSlots::default(),
            metrics: EndpointMetrics::new(),
        });
        Self(Arc::new(WebhooksInner {
            actors: OwnedActors::start(EndpointKind(Arc::clone(&context)), tasks),
            context,
            shard_router,
            ids,
            due: DueShards::default(),
            refresh_locks: ShardLocks::default(),
            list_locks: ShardLocks::default(),
        }))
    }

    /// Starts to post events. Later calls change nothing.
    pub fn start(&self, ports: EndpointPorts) {
        let context = &self.0.context;
        let max_in_flight = ports.max_in_flight;
        if context.ports.set(ports).is_ok() {
            context.slots.allow_bursts(max_in_flight);
            context.node.duties.spawn(self.clone().watch_shards());
        }
    }

    fn ports(&self) -> Result<&EndpointPorts, Problem> {
        let ports = self.0.context.ports.get();
        ports.ok_or(problem::node_starting())
    }

    /// Ends all actors after they have stored their progress.
    #[boxed]
    pub async fn stop(&self) {
        self.0.actors.end_all(Some(END_TIMEOUT)).await;
    }

    /// Ends the actors of a shard that leaves this node. The shard need not wait for their posts:
    /// the next owner repeats the posts whose results are not stored.
    pub fn close_shard(&self, shard: Shard) {
        let endpoints = self.clone();
        self.0.context.node.tasks.spawn(async move {
            let actors = &endpoints.0.actors;
            actors.end_shard(shard, Some(END_TIMEOUT)).await;
        });
    }

    /// Updates the gauges before a scrape.
    pub fn observe_gauges(&self) {
        let figures = self
            .0
            .actors
            .collect(|handle| *handle.figures.gauges.lock());
        let context = &self.0.context;
        context.metrics.observe(&figures, context.now());
    }
}
