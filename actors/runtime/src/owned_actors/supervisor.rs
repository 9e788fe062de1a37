//! Supervisor of the actors of one kind in one shard.

use std::sync::Arc;

use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, ActorRuntime, SupervisionEvent};
use tokio::sync::Mutex;
use zajil_model::id::Shard;

use super::{ActorKind, OwnedActors};

#[derive(Debug)]
pub struct ShardSupervisor {
    pub(super) actor: ActorCell,
    /// Locked by actors that read the store while they start. Otherwise thousands of actors of a
    /// shard could read it at the same time.
    pub starts: Arc<Mutex<()>>,
}

impl ShardSupervisor {
    pub(super) fn start<K: ActorKind>(actors: OwnedActors<K>, shard: Shard) -> Self {
        let spawned = ActorRuntime::spawn_instant(None, Supervisor { actors, shard }, ());
        let (actor, _) = spawned.expect("only an actor with a name can be refused");
        Self {
            actor: actor.get_cell(),
            starts: Arc::default(),
        }
    }
}

/// Reports the ends of actors to their registry.
struct Supervisor<K: ActorKind> {
    actors: OwnedActors<K>,
    shard: Shard,
}

impl<K: ActorKind> Actor for Supervisor<K> {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _myself: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _myself: ActorRef<()>,
        event: SupervisionEvent,
        _state: &mut (),
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorTerminated(actor, _, _) => {
                self.actors.on_end(self.shard, actor.get_id(), None);
            }
            SupervisionEvent::ActorFailed(actor, error) => {
                self.actors.on_end(self.shard, actor.get_id(), Some(&error));
            }
            SupervisionEvent::ActorStarted(_) | SupervisionEvent::ProcessGroupChanged(_) => {}
        }
        Ok(())
    }
}
