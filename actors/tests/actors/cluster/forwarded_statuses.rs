//! Statuses that arrive at a node which does not own their instance.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use zajil_actors::callbacks::STORE_TIMEOUT;
use zajil_actors::directory::NewInstance;
use zajil_actors::engine::dispatch::{ReportEvents, ReportStatuses};
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem::{self, Problem};
use zajil_tasks::join_all;
use zajil_transport::TransportEvent::{self, Acked, Named, Read, Received};

use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::test_cluster::{CallFault, TestCluster};
use crate::support::{Frame, per_second, posts, simulated, text};

/// The node that gets the posts.
const EDGE: u64 = 1;

struct Site {
    cluster: TestCluster,
    store: Arc<FaultyStore>,
    account: AccountId,
}

/// An instance, and the messages that it has sent.
struct Sender {
    instance: Arc<Instance>,
    frames: Vec<Frame>,
}

impl Site {
    async fn new() -> Self {
        let (store, as_store) = store_with_faults();
        let cluster = TestCluster::on(as_store, 3).await;
        cluster.whatsapp.takes_posts();
        let account = cluster.account().await;
        Self {
            cluster,
            store,
            account,
        }
    }

    async fn sender_on(&mut self, owner: u64, messages: usize) -> Sender {
        let account = self.account;
        let instance = loop {
            sleep(Duration::from_millis(1)).await;
            let name = format!("shop-{}", self.cluster.clock.now().as_micros());
            let (settings, secrets) = posts::credentials(&name);
            let new = NewInstance {
                settings: settings.with("business", "700"),
                secrets,
                ..simulated(&name, per_second(1_000.0))
            };
            let directory = self.cluster.engine(EDGE).directory();
            let instance = directory.create_instance(account, new).await.unwrap();
            if self.cluster.owner(&instance) == owner {
                break instance;
            }
        };
        let before = self.cluster.whatsapp.frames().len();
        let texts = (0..messages).map(|person| text(&format!("+9665{person:08}"), "Hi"));
        let sent = self.cluster.send(EDGE, &instance, texts.collect());
        sent.await.unwrap();
        sleep(Duration::from_secs(2)).await;
        let frames = self.cluster.whatsapp.frames().split_off(before);
        assert_eq!(frames.len(), messages);
        // The first post makes the node read the routes of the app.
        let first = posts::post(self.cluster.engine(EDGE).clone(), instance.clone(), vec![]);
        first.await.unwrap();
        self.cluster.take_calls::<ReportEvents>();
        Sender { instance, frames }
    }

    /// Posts a status for each message at the same time.
    async fn post(&self, sender: &Sender, status: Status) -> Vec<Result<(), Problem>> {
        let (edge, at) = (self.cluster.engine(EDGE), self.cluster.clock.now());
        let events = |&Frame { wa_id, id, .. }| -> Vec<TransportEvent> {
            let channel_id = format!("wamid.{id}").into();
            match status {
                Status::Sent => vec![
                    Acked { wa_id, at },
                    Named {
                        wa_id,
                        channel_id,
                        at,
                    },
                ],
                Status::Delivered => vec![Received { wa_id, at }],
                _ => vec![Read { wa_id, at }],
            }
        };
        let post = |frame| posts::post(edge.clone(), sender.instance.clone(), events(frame));
        join_all(sender.frames.iter().map(post)).await
    }

    async fn statuses(&self, sender: &Sender) -> Vec<Status> {
        let mut statuses = Vec::new();
        for frame in &sender.frames {
            let found = self.cluster.engine(EDGE).queries().message(frame.id).await;
            statuses.push(found.unwrap().unwrap().state.status);
        }
        statuses
    }

    /// Returns the numbers of calls with a group, and of those with the events of one post.
    fn take_calls(&self) -> [usize; 2] {
        [
            self.cluster.take_calls::<ReportStatuses>().len(),
            self.cluster.take_calls::<ReportEvents>().len(),
        ]
    }
}

#[tokio::test(start_paused = true)]
async fn statuses_for_one_owner_share_a_call() {
    let mut site = Site::new().await;
    let sender = site.sender_on(2, 40).await;

    // The first status has the channel's id, so the owner's actor has to store it.
    for status in [Status::Sent, Status::Delivered, Status::Read] {
        assert_eq!(site.post(&sender, status).await, vec![Ok(()); 40]);

        assert_eq!(site.take_calls(), [1, 0], "{status:?}");
        assert_eq!(site.statuses(&sender).await, [status; 40]);
    }
}

#[tokio::test(start_paused = true)]
async fn large_group_is_divided() {
    let mut site = Site::new().await;
    let sender = site.sender_on(2, 300).await;

    assert_eq!(site.post(&sender, Status::Read).await, vec![Ok(()); 300]);

    assert_eq!(site.take_calls(), [2, 0]);
    assert_eq!(site.statuses(&sender).await, [Status::Read; 300]);
}

#[tokio::test(start_paused = true)]
async fn status_is_confirmed_only_when_it_is_stored() {
    for earlier in [None, Some(Status::Sent)] {
        let mut site = Site::new().await;
        let sender = site.sender_on(2, 1).await;
        if let Some(status) = earlier {
            assert_eq!(site.post(&sender, status).await, [Ok(())]);
        }
        site.store.pause_appends();

        let posted = site.post(&sender, Status::Read).await;

        assert_eq!(posted, [Err(problem::events_not_stored())], "{earlier:?}");
        site.store.resume_appends();
        assert_eq!(site.post(&sender, Status::Read).await, [Ok(())]);
        assert_eq!(site.statuses(&sender).await, [Status::Read]);
    }
}

#[tokio::test(start_paused = true)]
async fn slow_owner_delays_only_its_own_statuses() {
    let mut site = Site::new().await;
    let (slow, other) = (site.sender_on(2, 5).await, site.sender_on(3, 5).await);
    let delay = CallFault::Delay(Duration::from_secs(60));
    site.cluster.set_fault::<ReportStatuses>(2, delay);
    let began = Instant::now();
    let timed = async |sender| (site.post(sender, Status::Read).await, began.elapsed());

    let (of_slow, of_other) = tokio::join!(timed(&slow), timed(&other));

    let refused = vec![Err(problem::events_not_stored()); 5];
    assert_eq!(of_slow, (refused, STORE_TIMEOUT));
    assert_eq!(of_other.0, vec![Ok(()); 5]);
    assert!(of_other.1 < Duration::from_millis(250), "{:?}", of_other.1);
}

#[tokio::test(start_paused = true)]
async fn statuses_of_a_dead_owner_reach_the_next_one() {
    let mut site = Site::new().await;
    let sender = site.sender_on(2, 5).await;
    site.cluster.kill(2);

    let mut repeats = 0;
    while site.post(&sender, Status::Read).await != vec![Ok(()); 5] {
        repeats += 1;
        assert!(repeats < 10, "the statuses are never stored");
    }

    assert_eq!(site.statuses(&sender).await, [Status::Read; 5]);
}
