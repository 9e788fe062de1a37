//! STOPs that arrive while the database is down. The channel never repeats their posts.

use std::ops::Range;
use std::sync::atomic::Ordering;

use zajil_actors::opt_outs::OptOutList;
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_cluster::Ownership;
use zajil_model::cluster::lease::NodeId;
use zajil_model::message::Purpose;
use zajil_storage::Store;

use super::*;
use crate::support::people::{nth_person, written};

const HOUR: Duration = Duration::from_secs(3_600);

impl Sender {
    /// Has one number, whose app and opt-outs the node has read.
    async fn before_an_outage() -> Self {
        let sender = Self::with_numbers(1).await;
        let directory = sender.engine.directory();
        let changed = directory.change_account(sender.account, |account| {
            account.stop_words = vec!["Genug".to_owned()];
        });
        changed.await.unwrap();
        sender.write("right", 0..1, "Hello").await.unwrap();
        sender
    }

    async fn write(&self, secret: &str, people: Range<usize>, text: &str) -> Result<(), Problem> {
        let now = self.engine.clock().now();
        let event = |n| TransportEvent::Inbound(Box::new(written(&nth_person(n), text, now)));
        let body = serde_json::to_vec(&Vec::from_iter(people.map(event))).unwrap();
        let (kind, id) = (TransportKind::SIMULATOR, "app".into());
        let (callbacks, post) = (self.engine.callbacks(), (secret.to_owned(), body));
        callbacks.process(AppKey { kind, id }, post).await
    }

    fn set_down(&self, is_down: bool) {
        self.store.are_rows_down.store(is_down, Ordering::Relaxed);
    }

    /// Returns which of the first five people are stopped in a list.
    async fn stopped(&self, list: &OptOutList) -> Vec<usize> {
        let set = list.suppressions(self.account).await.unwrap();
        let is_stopped = |n: &usize| {
            let person = nth_person(*n);
            let mut addresses = person.addresses();
            addresses.all(|address| set.suppresses(&address, Purpose::Marketing))
        };
        (0..5).filter(is_stopped).collect()
    }

    async fn stored_as_stopped(&self) -> Vec<usize> {
        self.stopped(&OptOutList::new(self.store.clone())).await
    }

    fn backlog(&self) -> u64 {
        let reports = self.engine.duties().reports();
        let duty = reports.iter().find(|duty| duty.name == "opt_outs");
        duty.unwrap().backlog
    }
}

#[tokio::test(start_paused = true)]
async fn stop_holds_through_a_long_outage_and_is_then_stored() {
    let sender = Sender::before_an_outage().await;
    let list = sender.engine.opt_outs().list();
    sender.set_down(true);
    sleep(2 * HOUR).await;

    for (person, text) in [(1, "STOP"), (2, "Genug"), (3, "Hello")] {
        let posted = sender.write("right", person..person + 1, text).await;
        assert_eq!(posted, Err(problem::events_not_stored()));
    }
    assert!(sender.write("forged", 4..5, "STOP").await.is_err());
    sleep(SECOND).await;
    assert_eq!(sender.stopped(list).await, [1]);

    sleep(HOUR / 6).await;
    assert_eq!(sender.backlog(), 3);
    sender.store.refuse_writes_after(Some(0));
    sender.set_down(false);
    sender.engine.shards().shared().on_joined();
    assert_eq!(sender.stopped(list).await, [1]);
    sleep(2 * SECOND).await;
    assert_eq!(sender.stopped(list).await, [1, 2]);

    sender.store.refuse_writes_after(None);
    sleep(5 * SECOND).await;
    assert_eq!(sender.stored_as_stopped().await, [1, 2]);
    assert_eq!(sender.backlog(), 0);
}

#[tokio::test(start_paused = true)]
async fn new_node_of_a_cluster_verifies_its_first_post_without_database() {
    let mut sender = Sender::with_numbers(1).await;
    let (store, clock): (Arc<dyn Store>, Arc<dyn Clock>) =
        (sender.store.clone(), Arc::new(TokioClock::new()));
    let cluster_access = ClusterAccess {
        ownership: Ownership::shared(NodeId(1)),
        link: None,
    };
    let started = Engine::start(EnginePorts {
        transports: vec![sender.channel.clone()],
        cluster_access,
        ..ports(&store, &clock, &sender.channel.0)
    });
    sender.engine = started.await.unwrap();
    sleep(10 * SECOND).await;
    sender.set_down(true);

    assert!(sender.write("right", 1..2, "STOP").await.is_err());
    sleep(SECOND).await;
    sender.set_down(false);
    sleep(2 * SECOND).await;

    assert_eq!(sender.stored_as_stopped().await, [1]);
}

#[tokio::test(start_paused = true)]
async fn other_replies_leave_room_for_a_stop() {
    let sender = Sender::before_an_outage().await;
    sender.set_down(true);
    sleep(10 * SECOND).await;

    assert!(sender.write("right", 10..20_100, "Hi").await.is_err());
    sleep(SECOND).await;
    assert_eq!(sender.backlog(), 20_000);
    assert!(sender.write("right", 1..2, "STOP").await.is_err());
    sleep(SECOND).await;
    sender.set_down(false);
    sleep(5 * SECOND).await;

    assert_eq!(sender.stored_as_stopped().await, [1]);
}

#[tokio::test(start_paused = true)]
async fn stop_to_a_deleted_number_holds_through_an_outage() {
    let sender = Sender::before_an_outage().await;
    let directory = sender.engine.directory();
    let instance = directory.instance_ids(sender.account).await.unwrap()[0];
    let deleted = directory.delete_instance(sender.account, instance);
    deleted.await.unwrap();
    sleep(10 * SECOND).await;
    sender.write("right", 0..1, "Hello").await.unwrap();
    sender.set_down(true);
    sleep(10 * SECOND).await;

    assert!(sender.write("right", 1..2, "STOP").await.is_err());
    sleep(SECOND).await;
    sender.set_down(false);
    sleep(2 * SECOND).await;

    assert_eq!(sender.stored_as_stopped().await, [1]);
}

#[tokio::test(start_paused = true)]
async fn stop_by_outdated_routes_does_not_hold() {
    let sender = Sender::before_an_outage().await;
    let directory = sender.engine.directory();
    let instance = directory.instances(sender.account, None, 1).await.unwrap()[0].id;
    directory
        .delete_instance(sender.account, instance)
        .await
        .unwrap();
    tokio::time::advance(7 * 24 * HOUR).await;
    sleep(HOUR).await;

    let posted = sender.write("right", 1..2, "STOP").await;
    sleep(SECOND).await;

    assert_eq!(posted, Err(problem::wrong_signature()));
    assert_eq!(
        sender.stopped(sender.engine.opt_outs().list()).await,
        [0; 0]
    );
}
