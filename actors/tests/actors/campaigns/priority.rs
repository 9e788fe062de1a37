//! Tests of single messages beside a campaign that uses the whole rate of their number.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use zajil_model::message::Lane;

use super::seconds;
use crate::support::batches::new_batch;
use crate::support::{World, per_second, text};

impl World {
    /// Sends a message to another person for each `n`, and returns when WhatsApp got it.
    pub(crate) async fn time_to_send(&self, lane: Lane, n: usize) -> Duration {
        let (began, before) = (Instant::now(), self.whatsapp.frames().len());
        let message = text(&format!("+96655{n:07}"), "single");
        let id = self.try_send(lane, vec![message]).await.unwrap().first;
        let has_arrived = || {
            self.whatsapp.frames()[before..]
                .iter()
                .any(|frame| frame.id == id)
        };
        while !has_arrived() && began.elapsed().as_secs() < 5 {
            sleep(Duration::from_millis(1)).await;
        }
        began.elapsed()
    }
}

async fn with_campaign(refusals: Value) -> World {
    let world = World::new(per_second(100.0)).await;
    let script = json!({ "idempotent": false, "refusals": refusals });
    world.whatsapp.set_script(script);
    let new = new_batch(std::slice::from_ref(&world.instance));
    world.start_batch(new, 1_000).await;
    seconds(1).await;
    world
}

#[tokio::test(start_paused = true)]
async fn single_message_passes_prepared_rows_within_the_rate() {
    let world = with_campaign(json!([])).await;
    let (began, before) = (Instant::now(), world.whatsapp.frames().len());

    for (n, lane) in [Lane::High, Lane::Normal]
        .repeat(10)
        .into_iter()
        .enumerate()
    {
        sleep(Duration::from_millis(137)).await;
        let waited = world.time_to_send(lane, n).await;
        assert!(waited.as_millis() <= 12, "{lane:?}: {waited:?}");
    }

    let allowed = began.elapsed().as_millis() as usize / 10;
    let sent = world.whatsapp.frames().len() - before;
    assert!(sent.abs_diff(allowed) <= 1, "{sent} of {allowed}");
}

#[tokio::test(start_paused = true)]
async fn campaign_keeps_its_share_in_a_flood_of_codes() {
    let world = with_campaign(json!([])).await;
    let codes = (0..800).map(|n| text(&format!("+96655{n:07}"), "code"));
    world.try_send(Lane::High, codes.collect()).await.unwrap();
    seconds(1).await;
    let before = world.whatsapp.frames().len();

    seconds(5).await;

    let texts = world.whatsapp.texts().split_off(before);
    let rows = texts.iter().filter(|text| *text != "code").count();
    assert!(texts.len().abs_diff(500) <= 1, "{}", texts.len());
    assert!(rows.abs_diff(50) <= 2, "{rows}");
}

#[tokio::test(start_paused = true)]
async fn code_is_the_first_message_after_a_throttle() {
    let throttled = json!({ "class": "throttled", "wait_ms": 3_000, "every": 50 });
    let world = with_campaign(json!([throttled])).await;
    let before = world.whatsapp.frames().len();

    let waited = world.time_to_send(Lane::High, 0).await;

    assert!(waited.as_secs() >= 2, "the number is throttled");
    assert_eq!(world.whatsapp.texts()[before], "single");
}
