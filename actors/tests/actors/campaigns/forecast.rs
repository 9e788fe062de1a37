//! The forecast in the metrics, and how long the rows of a batch count as waiting.

use std::time::Duration;

use zajil_actors::batch::{BatchFigures, NewBatch};
use zajil_model::batch::{BatchCommand, BatchRules};
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::Reason;
use zajil_model::time::Timestamp;

use super::rules::{hours, per_minute};
use super::{like_meta, seconds};
use crate::support::batches::{create_batch_on, new_batch, rows};
use crate::support::log::TestLog;
use crate::support::test_cluster::TestCluster;
use crate::support::{World, per_second};

impl World {
    fn batch_with(&self, rules: BatchRules) -> NewBatch {
        NewBatch {
            rules,
            ..new_batch(std::slice::from_ref(&self.instance))
        }
    }

    fn after(&self, seconds: u64) -> Timestamp {
        self.clock.now() + Duration::from_secs(seconds)
    }

    fn ending_after(&self, seconds: u64, rules: BatchRules) -> NewBatch {
        let end_at = Some(self.after(seconds));
        self.batch_with(BatchRules { end_at, ..rules })
    }

    async fn draft_of(&self, new: NewBatch, count: u64) -> BatchId {
        let batches = self.engine.batches();
        let id = batches.create(self.account, new).await.unwrap().record.id;
        let mut upload = batches.upload(self.account, id, 0).await.unwrap();
        upload.append_rows(rows(0, count)).await.unwrap();
        self.command(id, BatchCommand::Seal).await;
        id
    }

    /// Returns the batch that comes first in the metrics.
    fn scraped_batch(&self) -> BatchFigures {
        self.engine.batches().figures(1).remove(0)
    }

    /// Returns for how many whole minutes the oldest message has been due.
    async fn minutes_waited(&self) -> u64 {
        let figures = self.engine.instances().figures(None, None, 1).await;
        figures[0].oldest_age.unwrap().as_secs() / 60
    }
}

#[tokio::test(start_paused = true)]
async fn slowed_number_shows_expiring_rows_without_a_request() {
    let mut world = World::new(per_second(2.0)).await;
    let new = world.ending_after(600, BatchRules::default());
    let (end, finish) = (world.after(600), world.after(1_000));
    let id = world.start_batch(new, 1_000).await;
    assert_eq!(world.scraped_batch().forecast.expiring, 0);

    world
        .change(|instance| instance.pace = per_second(1.0))
        .await;
    seconds(20).await;

    let scraped = world.scraped_batch();
    assert!(scraped.forecast.expiring.abs_diff(400) <= 5, "{scraped:?}");
    let ends_at = scraped.forecast.ends_at.unwrap();
    assert!(ends_at.as_seconds().abs_diff(finish.as_seconds()) <= 5);
    assert_eq!(scraped.expires_at, Some(end));
    assert!(world.batch(id).await.expiring.abs_diff(400) <= 5);
}

#[tokio::test(start_paused = true)]
async fn batches_on_one_number_foresee_their_expired_rows() {
    let world = World::new(per_second(1.0)).await;
    let new = world.ending_after(120, BatchRules::default());
    let ids = [
        world.start_batch(new.clone(), 100).await,
        world.start_batch(new, 100).await,
    ];
    seconds(20).await;
    let scraped = world.engine.batches().figures(2);

    seconds(120).await;

    for id in ids {
        let foreseen = scraped
            .iter()
            .find(|batch| batch.id == id)
            .unwrap()
            .forecast
            .expiring;
        let expired = world.batch(id).await.counts[Status::Expired as usize];
        assert!(
            expired.abs_diff(40) <= 5 && foreseen.abs_diff(expired) <= 5,
            "{foreseen}, {expired}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn draft_counts_only_running_and_scheduled_neighbours() {
    let world = World::new(per_second(1.0)).await;
    let draft = world
        .draft_of(world.ending_after(600, BatchRules::default()), 500)
        .await;
    let expiring = async || (world.batch(draft).await.expiring + 5) / 10 * 10;
    let mut other = world.batch_with(BatchRules::default());
    let running = world.draft_of(other.clone(), 900).await;
    assert_eq!(expiring().await, 0);

    world.command(running, BatchCommand::Start).await;
    assert_eq!(expiring().await, 200);
    assert!(world.batch(running).await.eta.unwrap() < world.after(905));

    world.command(running, BatchCommand::Pause).await;
    assert_eq!(expiring().await, 0);

    other.start_at = Some(world.after(300));
    world.draft_of(other, 900).await;
    assert_eq!(expiring().await, 50);
}

#[tokio::test(start_paused = true)]
async fn preview_counts_a_running_neighbour() {
    let world = World::new(per_second(1.0)).await;
    world
        .start_batch(world.batch_with(BatchRules::default()), 900)
        .await;
    let (engine, new) = (
        &world.engine,
        world.ending_after(600, BatchRules::default()),
    );
    let preview = engine
        .batches()
        .preview(world.account, new, engine.marketing_caps());
    let mut preview = preview.await.unwrap();
    let list = rows(0, 500).into_iter().map(Into::into).collect();
    preview.add_rows(list).await.unwrap();

    let forecast = preview.forecast(world.clock.now()).await.unwrap();

    assert_eq!(forecast.expiring, 200);
}

#[tokio::test(start_paused = true)]
async fn forecast_counts_a_neighbour_of_another_node() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let number = crate::support::simulated("slow", per_second(1.0));
    let number = cluster
        .engine(1)
        .directory()
        .create_instance(account, number)
        .await
        .unwrap();
    let mut ids = Vec::new();
    for node in [1, 2] {
        let id = create_batch_on(&cluster, account, &number, node).await;
        let batches = cluster.engine(node).batches();
        let mut upload = batches.upload(account, id, 0).await.unwrap();
        upload.append_rows(rows(0, 300)).await.unwrap();
        drop(upload);
        batches
            .command(account, id, BatchCommand::Start)
            .await
            .unwrap();
        ids.push(id);
    }
    seconds(6).await;

    for id in ids {
        let view = cluster.engine(1).batches().get(account, id).await.unwrap();
        let takes = view
            .eta
            .unwrap()
            .since(view.record.life().started_at.unwrap());
        assert!(takes.as_secs().abs_diff(600) <= 10, "{takes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn scheduled_draft_is_forecast_from_its_start_after_a_restart() {
    let mut world = like_meta().await;
    let mut new = world.ending_after(86_400 + 600, per_minute(1.0));
    world.draft_of(new.clone(), 60).await;
    assert_eq!(world.scraped_batch().forecast.ends_at, None);
    new.start_at = Some(world.after(86_400));
    let id = world.draft_of(new, 60).await;

    world.crash_and_restart().await;
    let newer = world.batch_with(per_minute(1.0));
    world.start_batch(newer, 60).await;
    seconds(2).await;

    let scraped = world.scraped_batch();
    assert_eq!((scraped.id, scraped.forecast.expiring), (id, 51));
}

#[tokio::test(start_paused = true)]
async fn rows_of_a_paused_number_expire_unless_the_batch_is_paused() {
    let mut world = like_meta().await;
    world.change(|instance| instance.paused = true).await;
    let new = world.ending_after(3_600 + 600, BatchRules::default());
    let id = world.start_batch(new, 40).await;

    seconds(570).await;
    let early = world.scraped_batch().forecast;
    seconds(60).await;
    let late = world.scraped_batch().forecast;
    world.command(id, BatchCommand::Pause).await;

    assert_eq!([early.expiring, late.expiring], [0, 40]);
    assert_eq!(late.ends_at, None);
    assert_eq!(world.scraped_batch().forecast.expiring, 0);
}

#[tokio::test(start_paused = true)]
async fn expired_rows_have_one_line_in_the_log() {
    let log = TestLog::begin("zajil_actors_batch=warn");
    let world = like_meta().await;
    let new = world.ending_after(90, per_minute(1.0));
    // Without a seal, the batch is counted again every second.
    let batches = world.engine.batches();
    let id = batches.create(world.account, new).await.unwrap().record.id;
    let mut upload = batches.upload(world.account, id, 0).await.unwrap();
    upload.append_rows(rows(0, 1_000)).await.unwrap();
    drop(upload);
    world.command(id, BatchCommand::Start).await;

    seconds(300).await;

    let lines = log.lines();
    let counts = Vec::from_iter(
        lines
            .iter()
            .map(|line| [&line["expired"], &line["messages"]]),
    );
    assert_eq!(counts, [[998, 1_000]]);
    assert_eq!(lines[0]["batch"], id.to_string());
}

#[tokio::test(start_paused = true)]
async fn stopped_batch_with_a_rate_waits_from_its_next_slot() {
    let mut world = like_meta().await;
    let new = world.batch_with(per_minute(0.2));
    world.start_batch(new, 100).await;
    seconds(2 * 306 + 10).await;

    world.change(|instance| instance.paused = true).await;
    seconds(16 * 60).await;

    assert_eq!(world.minutes_waited().await, 11);
}

#[tokio::test(start_paused = true)]
async fn batch_that_keeps_to_its_rate_and_hours_never_waits() {
    let world = like_meta().await;
    // The clock begins at 08:00 UTC, which is 11:00 for these recipients.
    let rules = BatchRules {
        rate: per_minute(0.05).rate,
        ..hours(12 * 60, 14 * 60)
    };
    world.start_batch(world.batch_with(rules), 100).await;

    for minute in 0..240 {
        seconds(60).await;
        assert_eq!(world.minutes_waited().await, 0, "minute {minute}");
    }
    assert_eq!(world.whatsapp.frames().len(), 6);
}

#[tokio::test(start_paused = true)]
async fn pause_on_purpose_is_no_wait_even_after_the_resume() {
    let world = like_meta().await;
    let new = world.batch_with(per_minute(0.05));
    let id = world.start_batch(new, 100).await;
    seconds(5).await;

    world.command(id, BatchCommand::Pause).await;
    seconds(3_000).await;
    let paused = world.minutes_waited().await;
    world.command(id, BatchCommand::Resume).await;
    seconds(120).await;

    assert_eq!([paused, world.minutes_waited().await], [0, 0]);
    assert_eq!(world.whatsapp.frames().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn batch_that_has_paused_by_itself_waits() {
    let world = like_meta().await;
    world.start_batch(world.offer_batch(), 1_000).await;

    let dropped = (Reason::InvalidContent, 53);
    world.fail_late(30, |_| Some(dropped)).await;
    seconds(600).await;

    assert_eq!(world.minutes_waited().await, 10);
}
