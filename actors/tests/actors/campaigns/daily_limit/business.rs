//! All numbers of a business share one count, on all nodes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors::engine::Engine;
use zajil_actors::engine::dispatch::{CountPeople, ReportEvents};
use zajil_model::batch::BatchCommand;
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::wait::WaitDetail;
use zajil_model::message::Message;
use zajil_transport::{Quality, TransportEvent};

use super::{DAY, code, like_meta, seconds};
use crate::support::batches::rows;
use crate::support::faulty_store::store_with_faults;
use crate::support::test_cluster::TestCluster;
use crate::support::{WhatsApp, World, simulated};

pub(super) async fn numbers(
    engine: &Engine,
    account: AccountId,
    ids: Range<u32>,
    rate: f64,
) -> Vec<Arc<Instance>> {
    let mut numbers = Vec::new();
    for id in ids {
        let mut new = simulated(&format!("number-{id}"), PaceSpec::per_second(rate));
        new.settings.set("business", "acme");
        new.settings.set("number", id.to_string());
        numbers.push(
            engine
                .directory()
                .create_instance(account, new)
                .await
                .unwrap(),
        );
    }
    numbers
}

pub(super) async fn state_limit(engine: &Engine, numbers: &[Arc<Instance>], people: u32) {
    for instance in numbers {
        let quality = Quality {
            people_a_day: Some(people),
            ..Quality::default()
        };
        let request = ReportEvents {
            instance: instance.clone(),
            events: vec![TransportEvent::Quality(quality)],
        };
        engine.callbacks().send_to_owner(request).await.unwrap();
    }
    seconds(1).await;
}

/// Five numbers with a limit of 250. The first is the instance of the world.
async fn business() -> (World, Vec<Arc<Instance>>) {
    let mut world = like_meta().await;
    let numbers = numbers(&world.engine, world.account, 0..5, 80.0).await;
    state_limit(&world.engine, &numbers, 250).await;
    world.instance = numbers[0].clone();
    (world, numbers)
}

/// Templates to 100 people. The first hundreds are the people of a batch.
pub(super) fn codes(hundred: usize) -> Vec<Message> {
    (0..100)
        .map(|n| code(&format!("+96650{hundred:05}{n:02}")))
        .collect()
}

pub(super) fn people(whatsapp: &WhatsApp) -> usize {
    BTreeSet::from_iter(
        whatsapp
            .frames()
            .iter()
            .map(|frame| frame.recipient.to_string()),
    )
    .len()
}

#[tokio::test(start_paused = true)]
async fn one_number_uses_the_whole_limit_of_its_business() {
    let (world, known) = business().await;
    world.start_batch(world.offer_batch(), 300).await;
    seconds(10).await;
    assert_eq!(people(&world.whatsapp), 250);

    let added = numbers(&world.engine, world.account, 5..6, 80.0).await;
    world.send_by(&added[0], codes(7)).await;
    world.send_by(&known[1], codes(8)).await;
    world.send_by(&known[2], codes(0)).await;
    seconds(10).await;

    assert_eq!(
        (people(&world.whatsapp), world.whatsapp.frames().len()),
        (250, 350)
    );
    let view = world.engine.instances().instance_view(&known[4]).await;
    assert_eq!(
        view.first_contacts.map(|usage| (usage.used, usage.limit)),
        Some((250, 250))
    );
    state_limit(&world.engine, &known, 2_000).await;
    seconds(610).await;
    assert_eq!(people(&world.whatsapp), 500);
}

#[tokio::test(start_paused = true)]
async fn paused_batch_gives_its_places_to_other_numbers() {
    let (world, numbers) = business().await;
    let id = world.start_batch(world.offer_batch(), 250).await;
    seconds(1).await;
    // Places that are taken ahead do not count twice.
    assert!(
        world
            .batch(id)
            .await
            .eta
            .unwrap()
            .since(world.clock.now())
            .as_secs()
            < 5
    );

    world.command(id, BatchCommand::Pause).await;
    seconds(3).await;
    for hundred in [7, 8] {
        world.send_by(&numbers[1], codes(hundred)).await;
    }
    seconds(5).await;

    assert_eq!(people(&world.whatsapp), 250);
}

#[tokio::test(start_paused = true)]
async fn preview_knows_the_count_while_numbers_sleep() {
    let (mut world, numbers) = business().await;
    world.send(codes(70)).await;
    seconds(5).await;
    world.crash_and_restart().await;
    let mut new = world.offer_batch();
    (new.instances, new.ttl_seconds) = (numbers, Some(3_600));
    let (engine, now) = (&world.engine, world.clock.now());
    let mut preview = engine
        .batches()
        .preview(world.account, new, engine.marketing_caps())
        .await
        .unwrap();
    preview
        .add_rows(rows(0, 300).into_iter().map(Into::into).collect())
        .await
        .unwrap();

    let forecast = preview.forecast(now).await.unwrap();

    assert_eq!(forecast.expiring, 150);
    assert_eq!(
        forecast.ends_at.unwrap().since(now).as_secs() / 600,
        DAY.as_secs() / 600
    );
}

#[tokio::test(start_paused = true)]
async fn forecast_shares_the_count_with_a_batch_of_another_number() {
    let (world, numbers) = business().await;
    let mut earlier = World::offer_of(&numbers[1]);
    earlier.start_at = Some(world.clock.now() + Duration::from_secs(60));
    let mut later = world.offer_batch();
    (later.start_at, later.ttl_seconds) = (
        Some(world.clock.now() + Duration::from_secs(600)),
        Some(3_600),
    );
    let (batches, mut expiring) = (world.engine.batches(), Vec::new());

    for new in [earlier, later] {
        let id = batches.create(world.account, new).await.unwrap().record.id;
        let mut upload = batches.upload(world.account, id, 0).await.unwrap();
        upload.append_rows(rows(0, 200)).await.unwrap();
        world.command(id, BatchCommand::Seal).await;
        expiring.push(world.batch(id).await.expiring);
    }

    assert_eq!(expiring, [0, 150]);
}

#[tokio::test(start_paused = true)]
async fn count_survives_the_kill_of_its_owner() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let numbers = numbers(cluster.engine(1), account, 0..5, 10.0).await;
    state_limit(cluster.engine(1), &numbers, 250).await;
    for (hundred, number) in numbers.iter().enumerate() {
        cluster.send(1, number, codes(hundred)).await.unwrap();
    }
    seconds(2).await;
    assert!((50..200).contains(&people(&cluster.whatsapp)));
    let owner = cluster.owner_of(account.shard());
    let survivor = numbers
        .iter()
        .find(|number| cluster.owner(number) != owner)
        .unwrap();
    let engine = cluster.engine(cluster.owner(survivor)).clone();

    cluster.kill(owner);
    seconds(3).await;
    let wait = engine.instances().instance_view(survivor).await.waiting;
    assert_eq!(wait.unwrap().detail, Some(WaitDetail::CapUnread));
    seconds(60).await;

    assert_eq!(people(&cluster.whatsapp), 250);
}

/// A number counts by itself while it knows no limit, in the rows that also held its share.
#[tokio::test(start_paused = true)]
async fn new_count_includes_people_that_numbers_have_counted() {
    let world = like_meta().await;
    world.send(codes(0)).await;
    seconds(10).await;
    assert_eq!(people(&world.whatsapp), 100);

    state_limit(&world.engine, std::slice::from_ref(&world.instance), 150).await;
    world.send(codes(1)).await;
    seconds(10).await;

    assert_eq!(people(&world.whatsapp), 150);
}

#[tokio::test(start_paused = true)]
async fn fast_number_needs_few_requests() {
    let mut cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let numbers = numbers(cluster.engine(1), account, 0..8, 1_000.0).await;
    state_limit(cluster.engine(1), &numbers, 100_000).await;
    let owner = cluster.owner_of(account.shard());
    let remote = numbers
        .iter()
        .find(|number| cluster.owner(number) != owner)
        .unwrap();
    cluster.take_calls::<CountPeople>();

    for hundred in 0..40 {
        cluster.send(1, remote, codes(hundred)).await.unwrap();
    }
    seconds(5).await;

    assert_eq!(people(&cluster.whatsapp), 4_000);
    let requests = cluster.take_calls::<CountPeople>().len();
    assert!((1..=25).contains(&requests), "{requests}");
}

#[tokio::test(start_paused = true)]
async fn new_counts_share_one_read_of_the_numbers() {
    let (faults, store) = store_with_faults();
    let world = World::on(store, PaceSpec::per_second(1.0)).await;
    let mut businesses = Vec::new();
    for number in 0..300 {
        businesses.push(world.add_instance(&format!("number-{number}")).await);
    }
    seconds(1).await;
    let before = faults.read_cost();

    state_limit(&world.engine, &businesses[..10], 250).await;

    let cost = faults.read_cost() - before;
    assert!((300..900).contains(&cost), "{cost}");
}
