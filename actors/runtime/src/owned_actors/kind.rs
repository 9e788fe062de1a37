//! Trait `ActorKind`: how actors of one kind start, when they are idle, and what follows a crash.

use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, ActorRuntime, SpawnErr};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use zajil_model::id::Shard;

use super::{OwnedActors, ShardSupervisor};

/// A kind of actor that belongs to a shard.
pub trait ActorKind: Send + Sync + Sized + 'static {
    /// Interval between calls of [`on_tick`](Self::on_tick). `None` if it is never called.
    const TICK: Option<Duration> = None;
    type Key: Copy + Eq + Hash + Send + Sync + 'static;
    /// Shared object through which callers reach an actor.
    type Handle: Send + Sync + 'static;
    /// Arguments for the start of an actor.
    type Start: Send + 'static;

    fn shard(key: Self::Key) -> Shard;

    /// Runtime on which the actors run.
    fn runtime(&self) -> Handle {
        Handle::current()
    }

    /// Starts an actor with [`spawn`]. An actor that reads the store while it starts must hold the
    /// lock `supervisor.starts` during the read.
    fn start(
        &self,
        key: Self::Key,
        start: Self::Start,
        supervisor: &ShardSupervisor,
    ) -> Started<Self::Handle>;

    /// Tells an actor to end, because its shard leaves this node or the node stops.
    fn stop(handle: &Self::Handle, actor: &ActorCell);

    /// Decides what follows the end of an actor. `crash` is the error of an actor that failed.
    fn on_end(
        &self,
        key: Self::Key,
        handle: &Arc<Self::Handle>,
        crash: Option<&ActorProcessingErr>,
    ) -> AfterEnd<Self::Start>;

    /// Decides what follows the end of an actor that ended only because its supervisor failed.
    fn on_supervisor_failure(
        &self,
        key: Self::Key,
        handle: &Arc<Self::Handle>,
    ) -> AfterEnd<Self::Start> {
        self.on_end(key, handle, None)
    }

    /// Does regular work, such as stopping idle actors.
    fn on_tick(_actors: &OwnedActors<Self>) {}
}

#[derive(Debug)]
pub enum AfterEnd<S> {
    /// The next request starts another actor, with a new handle.
    Forget,
    /// Another actor starts after a delay. Callers keep their handle until then.
    Restart(Duration, S),
    /// No actor starts before a call of [`OwnedActors::restart`]. Callers keep their handle.
    Quarantine,
}

#[derive(derive_more::Debug)]
#[debug("Started")]
pub struct Started<H> {
    pub(super) handle: H,
    pub(super) actor: ActorCell,
    /// Result of the start. If the actor fails while it starts, the error is only reported here:
    /// the supervisor gets no event.
    pub(super) outcome: JoinHandle<Result<JoinHandle<()>, SpawnErr>>,
}

/// Starts an actor, and creates its handle. Messages that are sent before the actor runs wait in
/// its mailbox.
pub fn spawn<A: Actor, H>(
    actor: A,
    args: A::Arguments,
    supervisor: &ShardSupervisor,
    handle: impl FnOnce(ActorRef<A::Msg>) -> H,
) -> Started<H> {
    let supervisor = supervisor.actor.clone();
    let spawned = ActorRuntime::spawn_linked_instant(None, actor, args, supervisor);
    let (actor, outcome) = spawned.expect("only an actor with a name can be refused");
    Started {
        actor: actor.get_cell(),
        handle: handle(actor),
        outcome,
    }
}
