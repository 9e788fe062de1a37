//! A slow database gets no more work from campaigns with a daily limit and a marketing cap, and
//! does not cut their rate.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use zajil_actors::daily_limit::Business;
use zajil_actors::daily_limit::change::{BlockChange, CountPeople};
use zajil_actors::daily_limit::journal::JournalEntry;
use zajil_model::batch::{BatchCommand, BatchRules};
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::instance::first_contacts::block::BlockId;
use zajil_storage::{Row, Store, Table};
use zajil_storage_engines::MemoryStore;

use super::business::{numbers, people, state_limit};
use super::{code, like_meta, seconds};
use crate::campaigns::rules::per_minute;
use crate::support::batches::{copy_audience, import_club, rows};
use crate::support::faulty_store::FaultyStore;
use crate::support::run_case;
use crate::support::test_cluster::TestCluster;

const NUMBERS: usize = 12;
const SLOW_RATE: f64 = 1.0 / 3.0;
const RESPONSE_TIME: Duration = Duration::from_millis(200);

#[derive(Clone, Copy)]
enum Recipients {
    File(u64),
    Contacts(u64),
}

/// A campaign on three nodes.
struct Campaign {
    cluster: TestCluster,
    faults: Arc<FaultyStore>,
    data: Arc<dyn Store>,
    numbers: Vec<Arc<Instance>>,
    id: BatchId,
}

impl Campaign {
    /// Returns when all numbers are sending, each at `rate`.
    async fn start(rate: f64, people: u64) -> Self {
        Self::start_with(
            NUMBERS,
            rate,
            Recipients::File(people),
            BatchRules::default(),
        )
        .await
    }

    /// Starts a campaign whose own rate is far below that of its numbers.
    async fn with_rate(a_minute: usize, people: usize) -> Self {
        let people = Recipients::File(people as u64);
        Self::start_with(NUMBERS, 80.0, people, per_minute(a_minute as f64)).await
    }

    async fn start_with(count: usize, rate: f64, people: Recipients, rules: BatchRules) -> Self {
        let mut new = like_meta().await.offer_batch();
        new.rules = rules;
        let data: Arc<dyn Store> = Arc::new(MemoryStore::new());
        let faults = Arc::new(FaultyStore::over(data.clone()));
        // As with a database, whose claims are recorded this much earlier.
        faults.delay_claims(RESPONSE_TIME);
        let cluster = TestCluster::on(faults.clone(), 3).await;
        cluster.whatsapp.set_script(json!({ "idempotent": false }));
        cluster.whatsapp.has_windows();
        let (engine, account) = (cluster.engine(1), cluster.account().await);
        let numbers = numbers(engine, account, 0..count as u32, rate).await;
        state_limit(engine, &numbers, 100_000).await;
        let cap = engine.marketing_caps().set(account, "2/7d".parse().ok());
        cap.await.unwrap();
        new.instances.clone_from(&numbers);
        let batches = engine.batches();
        let id = batches.create(account, new).await.unwrap().record.id;
        match people {
            Recipients::File(people) => {
                let mut upload = batches.upload(account, id, 0).await.unwrap();
                for from in (0..people).step_by(1_000) {
                    let block = rows(from, people.min(from + 1_000));
                    upload.append_rows(block).await.unwrap();
                }
            }
            Recipients::Contacts(people) => {
                let audience = import_club(engine.contacts(), account, people).await;
                copy_audience(batches, account, id, &audience).await;
            }
        }
        for command in [BatchCommand::Seal, BatchCommand::Start] {
            batches.command(account, id, command).await.unwrap();
        }
        seconds(5).await;
        Self {
            cluster,
            faults,
            data,
            numbers,
            id,
        }
    }

    fn slow_down(&self) {
        self.faults.delay_writes(RESPONSE_TIME);
        self.faults.delay_row_reads(RESPONSE_TIME);
        self.faults.delay_read_results(RESPONSE_TIME);
        self.faults.delay_claims(RESPONSE_TIME * 4);
    }

    fn speed_up(&self) {
        self.faults.delay_writes(Duration::ZERO);
        self.faults.delay_row_reads(Duration::ZERO);
        self.faults.delay_read_results(Duration::ZERO);
        self.faults.delay_claims(Duration::ZERO);
    }

    /// Returns how many messages have a recorded attempt and have not left. A crash of all nodes
    /// would make them `unknown`.
    fn at_risk(&self) -> usize {
        self.faults.attempts().len() - self.sent()
    }

    fn sent(&self) -> usize {
        self.cluster.whatsapp.frames().len()
    }

    /// Returns how many places of the daily limit the nodes have written into their journals.
    fn places(&self) -> usize {
        let rows = self
            .data
            .contents()
            .unwrap()
            .table_rows(Table::Conversations);
        let is_place = |row: &Row| row.key.partition.starts_with(b"spent places");
        rows.flat_map(Result::unwrap).filter(is_place).count()
    }

    /// Returns the number of writes, appends and reads of queues until `count` more messages are sent.
    async fn calls_for(&self, count: usize) -> usize {
        let calls =
            || self.faults.row_writes() + self.faults.appends() + self.faults.started_reads();
        let (before, goal) = (calls(), self.sent() + count);
        for _ in 0..3_000 {
            tokio::time::sleep(Duration::from_millis(100)).await;
            if self.sent() >= goal {
                return calls() - before;
            }
        }
        panic!("only {} of {goal} messages are sent", self.sent());
    }
}

#[tokio::test(start_paused = true)]
async fn slow_number_takes_places_only_for_its_next_messages() {
    let campaign = Campaign::start(SLOW_RATE, 3_000).await;

    campaign.slow_down();
    seconds(90).await;

    let (sent, places) = (campaign.sent(), campaign.places());
    assert!(sent >= 28 * NUMBERS, "{sent}");
    assert!(places.abs_diff(sent) <= 2 * NUMBERS, "{places} for {sent}");
}

#[test]
fn slow_database_does_not_cut_the_rate_of_a_campaign() {
    // Each number has a slot every 30 seconds, every 3 seconds, and three times a second.
    for a_minute in [2, 20, 180].map(|each| each * NUMBERS) {
        run_case(async {
            let campaign = Campaign::with_rate(a_minute, 5 * a_minute + 500).await;
            campaign.slow_down();
            // A number learns how slow the database is from its first rows, which cost it some slots.
            seconds(20 + (4 * 60 * NUMBERS / a_minute) as u64).await;
            let (before, in_two_seconds) = (campaign.sent(), a_minute / 30);
            let (mut at_risk, mut ahead) = (0, 0);

            // A claim takes two or three requests, and may wait for a commit that takes as many.
            for requests in [2, 5, 3, 6, 4].into_iter().cycle().take(120) {
                campaign.faults.delay_claims(RESPONSE_TIME * requests);
                seconds(1).await;
                at_risk = at_risk.max(campaign.at_risk());
                ahead = ahead.max(campaign.places().saturating_sub(campaign.sent()));
            }
            let sent = campaign.sent() - before;
            campaign.speed_up();
            seconds(65).await;

            println!("{a_minute} a minute: {sent} sent, {at_risk} at risk, {ahead} places ahead");
            assert!(sent * 100 >= 2 * a_minute * 90);
            assert!(at_risk <= in_two_seconds + 2);
            assert!(ahead <= 3 * in_two_seconds + NUMBERS);
            let frames = campaign.cluster.whatsapp.frames();
            let spans = frames.windows(a_minute + 1);
            let shortest = spans.map(|all| all[a_minute].at.since(all[0].at)).min();
            assert!(shortest > Some(Duration::from_secs(60)), "{shortest:?}");
        });
    }
}

#[test]
fn campaign_to_contacts_reaches_the_rate_of_its_number() {
    for is_slow in [false, true] {
        run_case(async {
            let (warm_up, counted) = if is_slow { (20, 20) } else { (0, 5) };
            let audience = Recipients::Contacts(80 * (warm_up + counted + 8));
            let campaign = Campaign::start_with(1, 80.0, audience, BatchRules::default()).await;
            if is_slow {
                campaign.slow_down();
                // Slower claims limit any fast number, which may have only so many open ones.
                campaign.faults.delay_claims(RESPONSE_TIME);
            }
            seconds(warm_up).await;

            let before = campaign.sent();
            seconds(counted).await;

            let share = (campaign.sent() - before) as f64 / (80 * counted) as f64;
            println!("slow database: {is_slow}, share of the rate: {share:.3}");
            assert!(share >= 0.99);
        });
    }
}

#[tokio::test(start_paused = true)]
async fn pause_stops_the_rows_that_wait_for_their_slots() {
    let campaign = Campaign::with_rate(60 * NUMBERS, 60 * NUMBERS).await;
    campaign.faults.delay_claims(RESPONSE_TIME * 10);
    seconds(20).await;
    campaign.speed_up();
    seconds(1).await;
    let batches = campaign.cluster.engine(1).batches();
    let command = |command| batches.command(campaign.numbers[0].account, campaign.id, command);

    command(BatchCommand::Pause).await.unwrap();
    let (sent, waited) = (campaign.sent(), campaign.at_risk());
    seconds(10).await;

    assert!(waited > 0);
    assert_eq!(campaign.sent(), sent);
    command(BatchCommand::Resume).await.unwrap();
    seconds(120).await;
    assert_eq!(campaign.sent(), 60 * NUMBERS);
    assert_eq!(people(&campaign.cluster.whatsapp), 60 * NUMBERS);
}

#[tokio::test(start_paused = true)]
async fn cap_that_hangs_leaves_the_daily_limit_to_login_codes() {
    let mut campaign = Campaign::start(SLOW_RATE, 3_000).await;
    let (before, number) = (campaign.places(), campaign.numbers[0].clone());

    // Spending a block needs no read, so only the cap hangs.
    campaign.faults.delay_row_reads(Duration::from_secs(40));
    seconds(30).await;
    campaign.faults.delay_row_reads(Duration::ZERO);
    let (places, sent) = (campaign.places() - before, campaign.sent());
    let codes = vec![code("+966550000000")];
    campaign.cluster.send(1, &number, codes).await.unwrap();
    seconds(1).await;

    assert!(places <= 2 * NUMBERS, "{places}");
    assert_eq!(campaign.sent(), sent + 1);
    seconds(50).await;
    assert!(
        campaign.sent() >= sent + 10 * NUMBERS,
        "{}",
        campaign.sent()
    );
}

#[test]
fn slow_database_gets_no_more_calls_for_a_message() {
    for (rate, count) in [(SLOW_RATE, 240), (5.0, 1_000)] {
        run_case(async {
            let campaign = Campaign::start(rate, 3_000).await;

            let quick = campaign.calls_for(count).await;
            campaign.slow_down();
            let slow = campaign.calls_for(count).await;

            // Which numbers happen to share a write changes the count by a few percent.
            assert!(slow <= quick + quick / 20, "{slow} instead of {quick}");
        });
    }
}

#[tokio::test(start_paused = true)]
async fn all_numbers_resume_after_the_owner_of_the_count_dies() {
    let mut campaign = Campaign::start(SLOW_RATE, 3_000).await;
    campaign.slow_down();
    seconds(20).await;

    let owner = campaign
        .cluster
        .owner_of(campaign.numbers[0].account.shard());
    campaign.cluster.kill(owner);
    let before = campaign.sent();
    seconds(30).await;

    let frames = campaign.cluster.whatsapp.frames();
    let sending = BTreeSet::from_iter(frames[before..].iter().map(|one| one.id.issuing_shard()));
    let all = BTreeSet::from_iter(campaign.numbers.iter().map(|number| number.id.shard()));
    assert_eq!(sending, all);
    assert_eq!(people(&campaign.cluster.whatsapp), frames.len());
    assert!(campaign.places() <= frames.len() + 3 * NUMBERS);
}

#[tokio::test(start_paused = true)]
async fn block_is_granted_before_long_journals_are_counted() {
    let campaign = Campaign::start(SLOW_RATE, 12).await;
    seconds(30).await;
    let number = &campaign.numbers[0];
    let engine = campaign.cluster.engine(campaign.cluster.owner(number));
    let limits = engine.daily_limits();
    let read = CountPeople::of(Business::of(engine.directory(), number));
    let entry = |person| JournalEntry {
        person,
        message: MessageId::new(person).unwrap(),
        use_by: engine.clock().now(),
        instance: number.id,
        window_seconds: 0,
    };
    let spent = limits.spend(&read, 0, (1..=3_500).map(entry).collect());
    assert!(spent.await.unwrap().is_some());
    campaign
        .faults
        .delay_appends_of(number.account.shard(), RESPONSE_TIME * 4);
    let id = BlockId {
        holder: NodeId(1),
        number: 1,
    };
    let reserve = CountPeople {
        block: Some(BlockChange::Reserve(id, 0)),
        ..read.clone()
    };

    let (counted, granted) = tokio::join!(limits.send(read), async {
        tokio::time::sleep(RESPONSE_TIME).await;
        limits.send(reserve).await.unwrap()
    });

    assert_eq!(granted.block.map(|block| block.id), Some(id));
    let used = [granted, counted.unwrap()].map(|answer| answer.usage.unwrap().used);
    assert!(matches!(used, [1_000..=1_012, 3_512]), "{used:?}");
}
