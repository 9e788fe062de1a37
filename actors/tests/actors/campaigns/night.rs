//! A night under each kind of hold on three nodes, with nobody at the desk until the morning.
//!
//! The holds share one cluster, because its heartbeats take most of the test's time.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use zajil_actors::engine::dispatch::ReportEvents;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::{BatchId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::instance::fault::CallbackNeed;
use zajil_model::instance::hold::{HeldContent, Hold, HoldScope, REPAIR_INTERVAL};
use zajil_model::instance::wait::history::PastCause;
use zajil_model::message::Purpose;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::{Failure, Reason, Refusal};
use zajil_model::time::Timestamp;
use zajil_transport::{SessionEvent, TransportEvent};

use super::held_codes::code;
use super::payment::{UNPAID, update};
use super::{RATE, seconds};
use crate::support::batches::rows;
use crate::support::test_cluster::TestCluster;
use crate::support::{Frame, World, per_second};

const ROWS: u64 = 150;
const UPDATES: u64 = 9;

/// Longer than the 50 trials that once paused a campaign.
const HOURS: u64 = 10;

/// Meta reports the outcome of a message within this many seconds.
const STEP: u64 = 20;

/// A hold, and how many trials it may cost in the night.
#[derive(Clone, Copy, Debug)]
struct Problem {
    scope: HoldScope,
    failure: Failure,
    max_trials: usize,
}

const PROBLEMS: [Problem; 3] = [
    Problem {
        scope: HoldScope::Account,
        failure: UNPAID,
        max_trials: 15,
    },
    // The number has no approved display name.
    Problem {
        scope: HoldScope::Instance,
        failure: restricted(131_037),
        max_trials: 15,
    },
    Problem {
        scope: HoldScope::Account,
        failure: restricted(131_031),
        max_trials: 10,
    },
];

const fn restricted(code: u32) -> Failure {
    let reason = Reason::Restricted;
    Failure { reason, code }
}

impl Problem {
    fn hold(self, now: Timestamp) -> TransportEvent {
        TransportEvent::Session(SessionEvent::Restricted(Hold {
            scope: self.scope,
            template: None,
            failure: self.failure,
            until: now + REPAIR_INTERVAL,
        }))
    }
}

/// An account whose number is held, with a campaign and some single messages.
struct Shop {
    problem: Problem,
    instance: Arc<Instance>,
    campaign: BatchId,
    first_single: MessageId,
    /// When the hold was in force.
    begun: Timestamp,
    is_repaired: bool,
    /// How many of the submitted messages have their callback.
    reported: usize,
}

impl Shop {
    async fn open(cluster: &mut TestCluster, problem: Problem) -> Self {
        let (engine, name) = (cluster.engine(1), problem.failure.code.to_string());
        let account = engine.directory().create_account(&name).await.unwrap().id;
        let instance = cluster.instance(account, "shop", per_second(RATE)).await;
        let offer = World::offer_of(&instance).text.channel_template.unwrap();
        cluster.whatsapp.files.set_template(offer.template);
        callback(cluster, &instance, vec![problem.hold(cluster.clock.now())]).await;
        let begun = cluster.clock.now();
        let campaign = start_campaign(cluster, &instance).await;
        let singles = (0..UPDATES as usize).map(update).chain([code(9, 300)]);
        let sent = cluster.send(1, &instance, singles.collect()).await;
        Self {
            problem,
            instance,
            campaign,
            first_single: sent.unwrap().first,
            begun,
            is_repaired: false,
            reported: 0,
        }
    }

    fn frames(&self, cluster: &TestCluster) -> Vec<Frame> {
        let mut frames = cluster.whatsapp.frames();
        frames.retain(|frame| frame.instance == self.instance.id);
        frames
    }

    /// Lets Meta report each new message as failed with the hold, or as sent after the repair.
    async fn report(&mut self, cluster: &TestCluster) {
        let (frames, at) = (self.frames(cluster), cluster.clock.now());
        let Failure { reason, code } = self.problem.failure;
        for wa_id in frames[self.reported..].iter().map(|frame| frame.wa_id) {
            let refused = TransportEvent::Refused {
                wa_id,
                refusal: Refusal::Permanent(reason),
                code,
                at,
            };
            let events = if self.is_repaired {
                vec![TransportEvent::Acked { wa_id, at }]
            } else {
                vec![refused, self.problem.hold(at)]
            };
            callback(cluster, &self.instance, events).await;
        }
        self.reported = frames.len();
    }

    async fn status_of_single(&self, cluster: &TestCluster, place: u64) -> Status {
        let record = cluster.store.message(self.first_single.plus(place)).await;
        record.unwrap().unwrap().state.status
    }

    async fn assert_waits(&self, cluster: &TestCluster) {
        let (trials, problem) = (self.reported, self.problem);
        let allowed = HOURS as usize - 2..=problem.max_trials;
        assert!(allowed.contains(&trials), "{trials} under {problem:?}");
        let login_code = self.status_of_single(cluster, UPDATES).await;
        assert_eq!(login_code, Status::Expired);
        let batches = cluster.engine(cluster.other(&self.instance)).batches();
        let view = batches.get(self.instance.account, self.campaign).await;
        assert_eq!(view.unwrap().record.life().state, BatchState::Running);
    }

    async fn repair(&mut self, cluster: &TestCluster) {
        let edge = cluster.engine(cluster.other(&self.instance));
        edge.instances().review_holds(&self.instance).await;
        self.is_repaired = true;
    }

    async fn assert_all_sent(&self, cluster: &TestCluster) {
        let frames = self.frames(cluster);
        let ids = BTreeSet::from_iter(frames.iter().map(|frame| frame.id));
        assert_eq!([frames.len(), ids.len()], [(ROWS + UPDATES) as usize; 2]);
        for place in 0..UPDATES {
            assert_eq!(self.status_of_single(cluster, place).await, Status::Sent);
        }
        let edge = cluster.engine(cluster.other(&self.instance));
        let history = edge.instances().past_waits(self.instance.id).await.unwrap();
        let (template, night) = (update(0), self.begun..cluster.clock.now());
        let content = HeldContent::of(&template, Purpose::Service);
        let named = Vec::from_iter(history.of_message(content, false, night));
        let [wait] = named[..] else {
            panic!("{named:?}");
        };
        let failure = self.problem.failure;
        assert!(matches!(&wait.cause, PastCause::Hold(hold) if hold.failure == failure));
        assert!(wait.until.unwrap().since(wait.from) > Duration::from_hours(HOURS));
    }
}

async fn callback(cluster: &TestCluster, instance: &Arc<Instance>, events: Vec<TransportEvent>) {
    let callbacks = cluster.engine(cluster.other(instance)).callbacks();
    let instance = Arc::clone(instance);
    let stored = callbacks.send_to_owner(ReportEvents { instance, events });
    stored.await.unwrap();
}

async fn start_campaign(cluster: &TestCluster, instance: &Arc<Instance>) -> BatchId {
    let (account, batches) = (instance.account, cluster.engine(1).batches());
    let created = batches.create(account, World::offer_of(instance));
    let id = created.await.unwrap().record.id;
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, ROWS)).await.unwrap();
    for command in [BatchCommand::Seal, BatchCommand::Start] {
        batches.command(account, id, command).await.unwrap();
    }
    id
}

async fn run(cluster: &TestCluster, shops: &mut [Shop], time: u64) {
    for _ in 0..time / STEP {
        seconds(STEP).await;
        for shop in &mut *shops {
            shop.report(cluster).await;
        }
    }
}

async fn replace_owners(cluster: &mut TestCluster, shops: &[Shop]) {
    let owners = BTreeSet::from_iter(shops.iter().map(|shop| cluster.owner(&shop.instance)));
    for owner in owners {
        cluster.kill(owner);
        // By then, its engine has halted.
        seconds(61).await;
        cluster.whatsapp.node_returned(owner);
        cluster.start(owner).await;
        cluster.wait_until_balanced().await;
    }
}

#[tokio::test(start_paused = true)]
async fn night_under_a_hold_costs_a_trial_an_hour() {
    let mut cluster = TestCluster::new(3).await;
    cluster.whatsapp.set_script(json!({ "idempotent": false }));
    cluster.whatsapp.has_windows();
    cluster.whatsapp.stores_files();
    cluster.whatsapp.set_callback_need(CallbackNeed::Expected);
    cluster.whatsapp.files.set_health(None);
    let mut shops = Vec::new();
    for problem in PROBLEMS {
        shops.push(Shop::open(&mut cluster, problem).await);
    }

    run(&cluster, &mut shops, HOURS * 1_800 + 1_000).await;
    replace_owners(&mut cluster, &shops).await;
    run(&cluster, &mut shops, HOURS * 1_800 - 1_000).await;
    for shop in &mut shops {
        shop.assert_waits(&cluster).await;
        shop.repair(&cluster).await;
    }
    run(&cluster, &mut shops, 120).await;

    for shop in &shops {
        shop.assert_all_sent(&cluster).await;
    }
}
