//! Database cost of a message when ten nodes send 2,300 a second through 5,000 numbers.
//!
//! The real engine runs the share of one node in virtual time, and [`bill`] counts the requests
//! that the CQL store would make for its calls. There is no daily limit, marketing cap or webhook.
//! Run the test with `--nocapture` to see the cost by cause.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::batch::{BLOCK_ROWS, ChosenTemplate, NewBatch};
use zajil_actors::directory::NewInstance;
use zajil_actors::engine::{Engine, EnginePorts, OwnerRequestServer};
use zajil_actors::runtime::shard_router::{ClusterAccess, StoredOwnership};
use zajil_cluster::link::fake::FakeNetwork;
use zajil_cluster::membership::fake::{FakeGossip, peer};
use zajil_cluster::{Cluster, ClusterPorts, Config, NoIncarnationStore, Ownership, RenewalMode};
use zajil_model::batch::rate::BatchRate;
use zajil_model::batch::{BatchCommand, MAX_INSTANCES};
use zajil_model::channel_templates::{ChannelTemplate, TemplateCategory, TemplateStatus};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{AccountId, BatchId, InstanceId, SHARDS, Shard, Tick};
use zajil_model::instance::Instance;
use zajil_model::instance::pace::{PaceSpec, Per};
use zajil_tasks::Tasks;

use crate::support::batches::{new_batch, rows};
use crate::support::{TokioClock, posts, secret_keys, simulated};
use bill::Cost;
use channel::Channel;
use counting_store::CountingStore;

mod bill;
mod channel;
mod contacts;
mod counting_store;

/// The share of one node. Four of ten nodes have seven groups, and the others have six.
const NUMBERS: usize = 500;
const GROUPS: u16 = 7;
const RATE: f64 = 230.0;

const CAMPAIGNS: usize = NUMBERS / MAX_INSTANCES;

/// A full block of an upload. Each campaign gets two, which last longer than the test.
const ROWS: u64 = BLOCK_ROWS as u64;

/// Time in which every number sends its first message and gets the statuses.
const WARM_UP: Duration = Duration::from_secs(8);

/// The interval at which campaigns report their progress.
const COUNTED: Duration = Duration::from_secs(10);

/// Requests a second that this test is too short and too small to see. A node gets callbacks for
/// all 5,000 numbers. Every 300 s, it reads each number and stores the arrival of a callback. About
/// every 4 s, it reads the routes of the other 4,500 numbers, in pages of 256.
const FOR_ALL_NUMBERS: f64 = 2.0 * 5_000.0 / 300.0 + 4_500.0 / 256.0 / 4.0;

#[tokio::test(start_paused = true)]
async fn slow_numbers_share_their_database_requests() {
    let (store, channel) = (CountingStore::start(), Channel::new());
    let engine = start_node(store.clone(), &channel).await;
    let account = engine.directory().create_account("Acme").await.unwrap().id;
    let numbers = create_numbers(&engine, account, NUMBERS).await;
    channel.post_to(&engine, &numbers);
    let (batches, mut campaigns) = (engine.batches(), Vec::new());
    for numbers in numbers.chunks(MAX_INSTANCES) {
        campaigns.push(create_campaign(&engine, numbers).await);
    }

    // The first block starts the actors, which report their connection within two seconds. That
    // happens once, and not for each message.
    for first in [0, ROWS] {
        store.take_bill();
        for (n, id) in (0..).zip(&campaigns) {
            let mut upload = batches.upload(account, *id, first).await.unwrap();
            let person = 2 * n * ROWS + first;
            upload
                .append_rows(rows(person, person + ROWS))
                .await
                .unwrap();
        }
        sleep(Duration::from_secs(3)).await;
    }
    let uploading = store.take_bill();
    for id in campaigns {
        for command in [BatchCommand::Seal, BatchCommand::Start] {
            batches.command(account, id, command).await.unwrap();
        }
    }
    sleep(WARM_UP).await;
    store.take_bill();
    let before = channel.read_messages();
    sleep(COUNTED).await;
    let (mut sending, seconds) = (store.take_bill(), COUNTED.as_secs_f64());
    let read = f64::from(channel.read_messages() - before);

    sending.add_flushes(COUNTED);
    sending.add(
        "all numbers",
        Cost::plain(1, 1) * (FOR_ALL_NUMBERS * seconds),
    );
    let cost = uploading.per_message("upload", CAMPAIGNS as f64 * ROWS as f64)
        + sending.per_message("send", read);
    println!("{read} messages were read, each for {cost:.3?}");
    assert!(
        (read / seconds / RATE - 1.0).abs() < 0.05,
        "{read} are read"
    );
    assert!(cost.requests <= 1.5 && cost.paxos_rounds <= 0.1, "{cost:?}");
    assert!((3.5..4.5).contains(&cost.partitions), "{cost:?}");
}

/// Starts a cluster of one node, because a node without a cluster stores an upload more cheaply.
async fn start_node(store: Arc<CountingStore>, channel: &Channel) -> Engine {
    let (peer, gossip, clock) = (peer(1, 1), FakeGossip::new(), Arc::new(TokioClock::new()));
    let (ownership, server) = (Ownership::shared(peer.node), OwnerRequestServer::default());
    let link = FakeNetwork::new(1).join(peer.node, Arc::new(server.clone()));
    let engine = Engine::start(EnginePorts {
        store: store.clone(),
        clock: clock.clone(),
        transports: vec![Arc::new(channel.clone())],
        secrets: secret_keys(),
        cluster_access: ClusterAccess {
            ownership: ownership.clone(),
            link: Some(Arc::new(link)),
        },
        seed: 1,
    });
    let engine = engine.await.unwrap();
    let config = Config {
        renewals: RenewalMode::CallerRuntime,
        ..Config::new(peer.node, peer.link, None)
    };
    let ports = ClusterPorts {
        ownership_store: Arc::new(StoredOwnership::new(store, clock.clone())),
        shards: engine.shards().shared(),
        membership: gossip.join(peer),
        clock,
        incarnation_store: Arc::new(NoIncarnationStore),
        ownership,
    };
    let cluster = Cluster::new(ports, config);
    server.attach_engine(engine.clone());
    engine.on_joined(cluster.clone());
    Tasks::new().spawn(async move { cluster.run().await });
    gossip.spread();
    sleep(Duration::from_secs(30)).await;
    assert_eq!(engine.ownership().owned(), SHARDS);
    engine
}

/// Creates numbers with Meta's usual rate limit in the first [`GROUPS`] groups.
async fn create_numbers(engine: &Engine, account: AccountId, count: usize) -> Vec<Arc<Instance>> {
    let is_own = |id: InstanceId| ShardGroup::of(id.shard()).number() < GROUPS;
    let mut numbers = Vec::new();
    while numbers.len() < count {
        // The group follows from the id, and the id from the time.
        sleep(Duration::from_millis(1)).await;
        let now = Tick::at(engine.clock().now());
        if !is_own(InstanceId::from_tick(now, Shard::new(0).unwrap())) {
            continue;
        }
        let name = format!("shop-{}", numbers.len());
        let (settings, secrets) = posts::credentials(&name);
        let new = NewInstance {
            settings,
            secrets,
            ..simulated(&name, PaceSpec::per_second(80.0))
        };
        let created = engine.directory().create_instance(account, new).await;
        numbers.push(created.unwrap());
    }
    assert!(numbers.iter().all(|number| is_own(number.id)));
    numbers
}

async fn create_campaign(engine: &Engine, numbers: &[Arc<Instance>]) -> BatchId {
    let mut new = offer(numbers);
    new.rules.rate = Some(BatchRate {
        count: RATE / CAMPAIGNS as f64,
        per: Per::Second,
    });
    let created = engine.batches().create(numbers[0].account, new).await;
    created.unwrap().record.id
}

fn offer(numbers: &[Arc<Instance>]) -> NewBatch {
    let mut new = new_batch(numbers);
    new.text.content.clear();
    new.text.channel_template = Some(Box::new(ChosenTemplate {
        template: ChannelTemplate {
            name: "offer".into(),
            language: "ar".into(),
            category: TemplateCategory::Marketing,
            status: TemplateStatus::Approved,
            details: Default::default(),
            components: r#"[{"type": "BODY", "text": "Hello"}]"#.into(),
        },
        parameters: Vec::new(),
        components: None,
        replaces_line_breaks: false,
        languages: None,
        review: Default::default(),
    }));
    new
}
