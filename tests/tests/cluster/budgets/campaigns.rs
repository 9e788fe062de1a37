//! The budgets of campaigns, drafts, bulks of messages and reported purchases.

use std::ops::Range;

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;

use super::meter::{Cost, Meter};
use super::{IN_BLOCKS, ITEMS, invalid_list, list, rows_of};

/// The people who really get a campaign. They are no contacts.
pub(super) const RECIPIENTS: Range<u32> = 2 * ITEMS..3 * ITEMS;

/// The most messages or purchases that one request may have.
const REQUEST_ITEMS: u32 = 100;

/// Purchases are the one kind of item that is handled one by one. Each claims its id with two
/// conditional writes, so that it counts once. These writes are spread over many partitions.
const PURCHASES: (u32, Cost) = (
    REQUEST_ITEMS,
    Cost {
        requests: 7.0,
        paxos_rounds: 2.4,
    },
);

/// Creating or starting a campaign takes up to 40 Paxos rounds, however many rows it has.
const WITH_CAMPAIGN: (u32, Cost) = (
    ITEMS,
    Cost {
        paxos_rounds: 0.15,
        ..IN_BLOCKS.1
    },
);

/// Leaves the number paused, so that no later campaign sends during another measurement.
pub(super) async fn send(meter: &Meter) -> Result<()> {
    let id = create(meter).await?;
    let (path, list) = (format!("/batches/{id}"), list(RECIPIENTS, "City", "Jeddah"));
    meter.upload("upload_recipients", &id, &list).await?;
    meter.post("seal_batch", &id, json!({})).await?;
    let sending = async {
        meter.post("start_batch", &id, json!({})).await?;
        let all = json!(ITEMS);
        meter.await_field(&path, "/by_status/read", all).await;
        Ok(())
    };
    meter
        .measure("a sent message", WITH_CAMPAIGN, sending)
        .await?;
    let instance = meter.cluster.instances[0];
    meter.cluster.customer.pause(instance).await;
    // The purge would also cancel the rows of later campaigns.
    send_bulks(meter, instance).await?;

    let purchase = |n| json!({ "id": n, "type": "converted", "recipient": phone_number(n) });
    let events = RECIPIENTS.take(REQUEST_ITEMS as usize).map(purchase);
    let events = json!({ "events": Vec::from_iter(events) });
    let reporting = meter.post("report_conversions", "", events);
    let report = meter.measure("a purchase", PURCHASES, reporting).await?;
    let outcomes = report["events"].as_array().into_iter().flatten();
    let counted = outcomes.filter(|outcome| outcome["status"] == "counted");
    assert_eq!(counted.count(), REQUEST_ITEMS as usize, "{report}");

    let reading = meter.call("get_batch_report", &id, RequestOptions::empty());
    let file = meter.measure("a row of a report", IN_BLOCKS, reading);
    assert_eq!(rows_of(&file.await?), ITEMS);
    let readers = json!({ "batches": [{ "batch_id": id.parse::<u64>()?, "outcome": "read" }] });
    let follow_up = create(meter).await?;
    let adding = meter.post("add_batch_audience", &follow_up, readers);
    let added = meter.measure("a row of a follow-up", IN_BLOCKS, adding);
    assert_eq!(added.await?["taken"], ITEMS);
    Ok(())
}

async fn send_bulks(meter: &Meter, instance: u64) -> Result<()> {
    let message = |n| json!({ "recipient": phone_number(20 * ITEMS + n), "content": "Hello" });
    let messages = Vec::from_iter((0..ITEMS).map(message));
    let sending = async {
        for messages in messages.chunks(REQUEST_ITEMS as usize) {
            let bulk = json!({ "instance": instance, "messages": messages });
            meter.post("send_bulk", "", bulk).await?;
        }
        Ok(())
    };
    let what = "a message of a bulk";
    meter.measure(what, IN_BLOCKS, sending).await?;
    let purging = async {
        let instance = instance.to_string();
        meter.post("purge_instance", &instance, json!({})).await?;
        let cancelled = "/messages?per_page=1&status=cancelled";
        meter.await_field(cancelled, "/total", json!(ITEMS)).await;
        Ok(())
    };
    meter.measure("a purged message", IN_BLOCKS, purging).await
}

pub(super) async fn upload(meter: &Meter) -> Result<()> {
    let valid = list(30 * ITEMS..31 * ITEMS, "City", "Jeddah");
    let (id, with_invalid_rows) = (create(meter).await?, create(meter).await?);
    for (what, id, list, count) in [
        ("a valid row", &id, &valid, "taken"),
        (
            "an invalid row",
            &with_invalid_rows,
            &invalid_list(),
            "refused",
        ),
    ] {
        let previewing = meter.call("preview_batch", "", form(&campaign(meter), list));
        let previewed = format!("{what} of a preview");
        let preview = meter.measure(&previewed, IN_BLOCKS, previewing).await?;
        assert_eq!(preview["counts"][count], ITEMS);
        let uploading = meter.upload("upload_recipients", id, list);
        let uploaded = meter.measure(what, IN_BLOCKS, uploading).await?;
        assert_eq!(uploaded[count], ITEMS);
    }
    let none = RequestOptions::empty();
    let reading = meter.call("get_batch_refusals", &with_invalid_rows, none);
    let file = meter.measure("a downloaded invalid row", IN_BLOCKS, reading);
    assert_eq!(rows_of(&file.await?), ITEMS);

    for operation in ["seal_batch", "start_batch"] {
        meter.post(operation, &id, json!({})).await?;
    }
    let cancelling = async {
        meter.post("cancel_batch", &id, json!({})).await?;
        let (path, all) = (format!("/batches/{id}"), json!(ITEMS));
        meter.await_field(&path, "/by_status/cancelled", all).await;
        Ok(())
    };
    let what = "a cancelled row";
    meter.measure(what, IN_BLOCKS, cancelling).await?;
    let reasons = json!({ "reasons": ["cancelled"] });
    let previewing = meter.post("preview_batch_retry", &id, reasons.clone());
    let preview = meter.measure("a row in preview_batch_retry", IN_BLOCKS, previewing);
    assert_eq!(preview.await?["rows"], ITEMS);
    copy(meter, "retry_batch", &id, reasons).await.map(drop)
}

/// Needs the contacts of group 1.
pub(super) async fn copy_audiences(meter: &Meter) -> Result<()> {
    let group = json!({ "group_id": 1 });
    let request = json!({ "batch": campaign(meter), "audience": group });
    let previewing = meter.post("preview_batch_audience", "", request);
    let preview = meter.measure("a member in a preview", IN_BLOCKS, previewing);
    assert_eq!(preview.await?["counts"]["taken"], ITEMS);
    let id = create(meter).await?;
    let adding = meter.post("add_batch_audience", &id, group.clone());
    let added = meter.measure("a member in add_batch_audience", IN_BLOCKS, adding);
    assert_eq!(added.await?["taken"], ITEMS);

    let mut with_audience = campaign(meter);
    with_audience["audience"] = group;
    let id = copy(meter, "create_batch", "", with_audience).await?;
    let text = json!({ "content": "See you in {{City}}" });
    copy(meter, "replace_batch", &id, text).await.map(drop)
}

pub(super) async fn fill_from_draft(meter: &Meter) -> Result<()> {
    let draft = meter.post("create_draft", "", json!({})).await?["id"].to_string();
    let file = list(40 * ITEMS..41 * ITEMS, "City", "Jeddah");
    let file = RequestOptions::bytes("application/octet-stream", file);
    let target = format!("{draft}?filename=guests.csv");
    let storing = meter.call("upload_draft_list", &target, file);
    let stored = meter.measure("a row of a draft", IN_BLOCKS, storing);
    assert_eq!(stored.await?["list"]["filename"], "guests.csv");
    let trial = json!({ "batch": campaign(meter) });
    let previewing = meter.post("preview_draft", &draft, trial.clone());
    let preview = meter.measure("a row in preview_draft", IN_BLOCKS, previewing);
    assert_eq!(preview.await?["preview"]["counts"]["taken"], ITEMS);
    let target = format!("{draft}?batch_id={}", create(meter).await?);
    let adding = meter.call("add_draft_rows", &target, RequestOptions::empty());
    let added = meter.measure("a row in add_draft_rows", IN_BLOCKS, adding);
    assert_eq!(added.await?["taken"], ITEMS);
    let start = json!({ "campaign": trial });
    copy(meter, "start_draft", &draft, start).await.map(drop)
}

/// Measures a route that creates a campaign, until the campaign has its rows. Returns its id.
async fn copy(meter: &Meter, operation: &str, target: &str, body: Value) -> Result<String> {
    let copying = async {
        let id = meter.post(operation, target, body).await?["id"].to_string();
        let path = format!("/batches/{id}");
        meter.await_field(&path, "/taken", json!(ITEMS)).await;
        meter.await_field(&path, "/sealed", json!(true)).await;
        Ok(id)
    };
    let what = format!("a row in {operation}");
    meter.measure(&what, WITH_CAMPAIGN, copying).await
}

fn campaign(meter: &Meter) -> Value {
    let instance = meter.cluster.instances[0];
    json!({ "name": "Offer", "instance": instance, "content": "Visit us in {{City}}" })
}

async fn create(meter: &Meter) -> Result<String> {
    Ok(meter.post("create_batch", "", campaign(meter)).await?["id"].to_string())
}

fn form(campaign: &Value, list: &str) -> RequestOptions {
    let body = format!(
        "--part\r\nContent-Disposition: form-data; name=\"batch\"\r\n\r\n{campaign}\r\n\
         --part\r\nContent-Disposition: form-data; name=\"file\"; filename=\"list.csv\"\r\n\
         Content-Type: text/csv\r\n\r\n{list}\r\n--part--\r\n"
    );
    RequestOptions::bytes("multipart/form-data; boundary=part", body)
}
