//! A waiting message shows what keeps it back, and leaves when the last such thing is removed.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::MessageId;
use zajil_model::instance::DesiredSession;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::instance::wait::{WaitDetail, WaitReason, WaitStatus};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::message::{Message, Purpose};
use zajil_storage::DiskPressure;
use zajil_transport::{SessionEvent, TransportEvent};

use super::seconds;
use crate::support::faulty_store::FaultyStore;
use crate::support::{World, per_second, text};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    Hold,
    Disconnected,
    DiskFull,
    Paused,
}

impl Obstacle {
    const ALL: [Self; 4] = [Self::Hold, Self::Disconnected, Self::DiskFull, Self::Paused];

    fn named_by(wait: &WaitStatus) -> Self {
        match (wait.reason, &wait.detail) {
            (WaitReason::Restricted, Some(WaitDetail::Hold(_))) => Self::Hold,
            (WaitReason::Offline, None) => Self::Disconnected,
            (WaitReason::Pace, Some(WaitDetail::DiskFull)) => Self::DiskFull,
            (WaitReason::Paused, None) => Self::Paused,
            _ => panic!("{wait:?} names no obstacle"),
        }
    }

    async fn set(self, world: &mut World, store: &FaultyStore, applies: bool) {
        let (scope, template) = (HoldScope::Marketing, None);
        match (self, applies) {
            (Self::Hold, true) => {
                let reason = Reason::Restricted;
                let hold = Hold {
                    scope,
                    template,
                    failure: Failure { reason, code: 7 },
                    until: world.clock.now() + Duration::from_secs(3_600),
                };
                let restricted = TransportEvent::Session(SessionEvent::Restricted(hold));
                world.callback(vec![restricted]).await;
            }
            (Self::Hold, false) => {
                let lifted = TransportEvent::Session(SessionEvent::Lifted { scope, template });
                world.callback(vec![lifted]).await;
            }
            (Self::Disconnected, true) => {
                let wanted = DesiredSession::Disconnected;
                world.change(|instance| instance.wanted = wanted).await;
            }
            (Self::Disconnected, false) => {
                let wanted = DesiredSession::Connected;
                world.change(|instance| instance.wanted = wanted).await;
            }
            (Self::DiskFull, true) => *store.disk_pressure.lock() = DiskPressure::Exhausted,
            (Self::DiskFull, false) => *store.disk_pressure.lock() = DiskPressure::None,
            (Self::Paused, _) => world.change(|instance| instance.paused = applies).await,
        }
        seconds(5).await;
    }
}

impl World {
    async fn wait_of(&self, id: MessageId) -> WaitStatus {
        let record = self.store.message(id).await.unwrap().unwrap();
        self.engine.instances().waiting_for(&record).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn removing_each_shown_reason_lets_the_message_leave() {
    for selected in 0..1_u32 << Obstacle::ALL.len() {
        let store = Arc::new(FaultyStore::default());
        let mut world = World::on(store.clone(), per_second(10.0)).await;
        let numbered = Obstacle::ALL.into_iter().enumerate();
        let mut left: Vec<_> = numbered
            .filter_map(|(bit, obstacle)| ((selected >> bit) & 1 == 1).then_some(obstacle))
            .collect();
        // The pause keeps the message back until the selected obstacles are in place.
        Obstacle::Paused.set(&mut world, &store, true).await;
        let offer = Message {
            purpose: Some(Purpose::Marketing),
            ..text("+966501234567", "offer")
        };
        let id = world.send(vec![offer]).await.first;
        seconds(1).await;
        for obstacle in &left {
            obstacle.set(&mut world, &store, true).await;
        }
        let stays_paused = left.contains(&Obstacle::Paused);
        Obstacle::Paused.set(&mut world, &store, stays_paused).await;

        while !left.is_empty() {
            assert_eq!(world.whatsapp.frames().len(), 0, "{left:?}");
            let shown = Obstacle::named_by(&world.wait_of(id).await);
            assert!(left.contains(&shown), "{shown:?} is not in {left:?}");
            shown.set(&mut world, &store, false).await;
            left.retain(|obstacle| *obstacle != shown);
        }

        assert_eq!(world.state(id).await.status, Status::Sent, "{selected:04b}");
    }
}

#[tokio::test(start_paused = true)]
async fn message_and_instance_name_a_hanging_database() {
    let store = Arc::new(FaultyStore::default());
    let world = World::on(store.clone(), per_second(1.0)).await;
    let to = |n| text(&format!("+96650123456{n}"), "hello");
    let last = world.send((0..9).map(to).collect()).await.first.plus(8);
    seconds(2).await;

    store.pause_appends();
    seconds(10).await;

    let database =
        WaitStatus::new(WaitReason::Offline, None).with(WaitDetail::Database { is_stalled: false });
    let instances = world.engine.instances();
    let view = instances.instance_view(&world.instance).await;
    assert_eq!(world.wait_of(last).await, database);
    assert_eq!(view.waiting, Some(database));
}
