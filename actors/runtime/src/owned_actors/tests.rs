//! Tests of the actor registry: start, restart, quarantine and end of actors.
//!
//! The test actor fails at its first message.

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, ActorStatus};
use tokio::sync::Mutex;
use tokio::time::sleep;
use zajil_model::id::Shard;
use zajil_tasks::Tasks;

use super::{ActorKind, AfterEnd, OwnedActors, ShardSupervisor, Started, spawn};

/// Number of a shard, and number of an actor in this shard.
type Key = (u16, u16);

const RESTARTED: Key = (1, 0);
const QUARANTINED: Key = (2, 0);
/// Key of an actor whose failure makes its supervisor panic.
const FATAL: Key = (3, 0);

const START_TIME: Duration = Duration::from_millis(10);

struct Fragile {
    starts: Arc<Mutex<()>>,
}

impl Actor for Fragile {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        let _turn = self.starts.lock().await;
        sleep(START_TIME).await;
        Ok(())
    }

    async fn handle(&self, _: ActorRef<()>, (): (), _: &mut ()) -> Result<(), ActorProcessingErr> {
        Err("as this test wants it".into())
    }
}

struct FragileKind;

impl ActorKind for FragileKind {
    type Key = Key;
    type Handle = ActorRef<()>;
    type Start = ();

    fn shard((shard, _): Key) -> Shard {
        Shard::new(shard).unwrap()
    }

    fn start(&self, _key: Key, (): (), supervisor: &ShardSupervisor) -> Started<ActorRef<()>> {
        let starts = Arc::clone(&supervisor.starts);
        spawn(Fragile { starts }, (), supervisor, |actor| actor)
    }

    fn stop(_handle: &ActorRef<()>, actor: &ActorCell) {
        actor.stop(None);
    }

    fn on_end(
        &self,
        key: Key,
        _handle: &Arc<ActorRef<()>>,
        crash: Option<&ActorProcessingErr>,
    ) -> AfterEnd<()> {
        match (crash, key) {
            (Some(_), RESTARTED) => AfterEnd::Restart(Duration::ZERO, ()),
            (Some(_), QUARANTINED) => AfterEnd::Quarantine,
            (Some(_), FATAL) => panic!("as this test wants it"),
            _ => AfterEnd::Forget,
        }
    }

    fn on_supervisor_failure(&self, _key: Key, _handle: &Arc<ActorRef<()>>) -> AfterEnd<()> {
        AfterEnd::Restart(Duration::ZERO, ())
    }
}

fn actors() -> OwnedActors<FragileKind> {
    OwnedActors::start(FragileKind, Tasks::new())
}

/// Starts an actor unless it runs, and waits until it has failed.
async fn fail(actors: &OwnedActors<FragileKind>, key: Key) -> ActorId {
    let (handle, _) = actors.open(key, ()).unwrap();
    handle.send_message(()).unwrap();
    actors.wait_ended(key, &handle).await;
    handle.get_id()
}

fn registered(actors: &OwnedActors<FragileKind>, key: Key) -> Option<ActorId> {
    actors.read(key, |handle| handle.get_id())
}

#[tokio::test(start_paused = true)]
async fn failed_actor_restarts() {
    let actors = actors();

    let failed = fail(&actors, RESTARTED).await;
    sleep(Duration::from_secs(1)).await;

    assert!(registered(&actors, RESTARTED).is_some_and(|next| next != failed));
}

#[tokio::test(start_paused = true)]
async fn quarantined_actor_restarts_only_on_request() {
    let actors = actors();
    let failed = fail(&actors, QUARANTINED).await;
    sleep(Duration::from_secs(1)).await;
    assert_eq!(registered(&actors, QUARANTINED), Some(failed));

    let handle = actors.read(QUARANTINED, Arc::clone).unwrap();
    actors.restart(QUARANTINED, handle, Duration::ZERO, ());
    sleep(Duration::from_secs(1)).await;

    assert!(registered(&actors, QUARANTINED).is_some_and(|next| next != failed));
}

#[tokio::test(start_paused = true)]
async fn failed_supervisor_affects_only_its_shard() {
    let actors = actors();
    let (neighbour, other) = ((FATAL.0, 1), (4, 0));
    let before = [neighbour, other].map(|key| actors.open(key, ()).unwrap().0.get_id());

    fail(&actors, FATAL).await;
    sleep(Duration::from_secs(1)).await;

    assert!(registered(&actors, FATAL).is_some());
    assert!(registered(&actors, neighbour).is_some_and(|next| next != before[0]));
    assert_eq!(registered(&actors, other), Some(before[1]));
    // The shard has a new supervisor, which notices that an actor has ended.
    fail(&actors, neighbour).await;
    assert_eq!(registered(&actors, neighbour), None);
}

#[tokio::test(start_paused = true)]
async fn actors_of_a_shard_start_one_at_a_time() {
    let actors = actors();
    let keys = [(4, 0), (4, 1), (4, 2), (5, 0)];
    let handles = keys.map(|key| actors.open(key, ()).unwrap().0);

    sleep(START_TIME + START_TIME / 2).await;

    let runs = handles.map(|handle| handle.get_status() == ActorStatus::Running);
    assert_eq!(runs, [true, false, false, true]);
}

#[tokio::test(start_paused = true)]
async fn actors_end_with_their_shard() {
    let actors = actors();
    let (leaving, staying) = ((4, 0), (5, 0));
    let (handle, _) = actors.open(leaving, ()).unwrap();
    actors.open(staying, ()).unwrap();

    actors.end_shard(FragileKind::shard(leaving), None).await;

    assert!(handle.send_message(()).is_err());
    assert_eq!(registered(&actors, leaving), None);
    assert!(registered(&actors, staying).is_some());
}

#[tokio::test(start_paused = true)]
async fn no_actor_starts_after_the_end() {
    let actors = actors();
    fail(&actors, RESTARTED).await;

    actors.end_all(None).await;
    sleep(Duration::from_secs(1)).await;

    assert!(actors.open(RESTARTED, ()).is_none());
    assert_eq!(actors.count(), 0);
}
