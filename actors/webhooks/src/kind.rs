//! Lifecycle of the actors of webhook endpoints: start, regular ticks and stop.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use ractor::{ActorCell, ActorProcessingErr, ActorRef};
use zajil_actors_runtime::owned_actors::{
    ActorKind, AfterEnd, OwnedActors, ShardSupervisor, Started, spawn,
};
use zajil_model::id::{EndpointId, Shard};

use super::actor::{EndpointActor, EndpointMsg};
use super::context::EndpointContext;
use super::metrics::EndpointGauges;
use super::record::EndpointRecord;

/// After each tick or other message, an actor does what is due, such as retries and writes of its
/// progress.
const TICK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct EndpointKind(pub(super) Arc<EndpointContext>);

pub(super) struct EndpointHandle {
    pub(super) actor: ActorRef<EndpointMsg>,
    /// The endpoint as it was when the actor started. After a change, another actor starts.
    pub(super) record: Arc<EndpointRecord>,
    pub(super) figures: Arc<EndpointFigures>,
}

/// State of a running endpoint for metrics.
#[derive(Default)]
pub(super) struct EndpointFigures {
    /// `None` until the actor has started.
    pub(super) gauges: Mutex<Option<EndpointGauges>>,
}

impl ActorKind for EndpointKind {
    const TICK: Option<Duration> = Some(TICK_INTERVAL);
    type Key = EndpointId;
    type Handle = EndpointHandle;
    type Start = Arc<EndpointRecord>;

    fn shard(endpoint: EndpointId) -> Shard {
        endpoint.shard()
    }

    fn start(
        &self,
        _endpoint: EndpointId,
        record: Arc<EndpointRecord>,
        supervisor: &ShardSupervisor,
    ) -> Started<EndpointHandle> {
        let figures = Arc::default();
        let actor = EndpointActor {
            context: Arc::clone(&self.0),
            starts: Arc::clone(&supervisor.starts),
            figures: Arc::clone(&figures),
        };
        let args = Arc::clone(&record);
        spawn(actor, args, supervisor, |actor| EndpointHandle {
            actor,
            record,
            figures,
        })
    }

    /// Sends a stop request to the actor, which first stores its progress.
    fn stop(handle: &EndpointHandle, _actor: &ActorCell) {
        // An error means that the actor has stopped already.
        handle.actor.send_message(EndpointMsg::Stop).ok();
    }

    /// Starts no new actor. The next search for endpoints without an actor does that.
    fn on_end(
        &self,
        endpoint: EndpointId,
        _handle: &Arc<EndpointHandle>,
        crash: Option<&ActorProcessingErr>,
    ) -> AfterEnd<Arc<EndpointRecord>> {
        if let Some(error) = crash {
            tracing::error!(%endpoint, %error, "the actor of a webhook endpoint failed");
        }
        AfterEnd::Forget
    }

    fn on_tick(endpoints: &OwnedActors<Self>) {
        for actor in endpoints.collect(|handle| Some(handle.actor.clone())) {
            // An error means that the actor has stopped.
            actor.send_message(EndpointMsg::Tick).ok();
        }
    }
}
