//! What Meta says about templates and accounts, and what it gets of a new template.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_SECRET, WABA_ID, phone_number_id};
use zajil_model::message::lifecycle::Status;
use zajil_tests::cloud_api::{CloudScenario, appointment_template, post_signed_webhook};
use zajil_tests::load::phone_number;
use zajil_tests::metrics_page::MetricsPage;
use zajil_tests::wait::seconds;
use zajil_tests::{eventually, until};

use crate::cloud::templates::{await_stored, change, send};

/// Waits until the feed has these values, one for each change of the type.
async fn await_feed(scenario: &CloudScenario, kind: &str, at: &str, values: Value) {
    eventually(seconds(20), values, async || {
        let feed = scenario
            .customer
            .must_get(&format!("/messages/changes?types={kind}"))
            .await;
        let changes = feed["changes"]
            .as_array()
            .expect("the feed is a list")
            .iter();
        Value::from_iter(changes.map(|change| change.pointer(at).cloned()))
    })
    .await;
}

async fn assert_prints(scenario: &CloudScenario, command: &str, words: &str) {
    let output = scenario.run_command(command, &[]).await;
    let output = output.unwrap_or_else(|error| error.to_string());
    assert!(output.contains(words), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
async fn higher_price_pauses_a_batch_once() -> Result<()> {
    let mut scenario = CloudScenario::start_default().await?;
    let mut batches = Vec::new();
    for is_watched in [true, false] {
        let new = json!({
            "name": "reminders", "instance": scenario.instance,
            "channel_template": appointment_template(),
            "auto_pause": { "on_restriction": is_watched },
        });
        let batch = scenario.customer.create_batch(&new).await;
        scenario
            .customer
            .upload(&batch, format!("phone\n{}\n", phone_number(0)))
            .await;
        scenario.customer.must_post(&format!("{batch}/start")).await;
        batches.push(batch);
    }
    let batch = &batches[0];
    let state = async |scenario: &CloudScenario, batch: &str| {
        scenario.customer.must_get(batch).await["state"].take()
    };

    change(
        &scenario,
        json!({ "name": "appointment", "correct_category": "MARKETING" }),
    )
    .await;
    await_stored(
        &scenario,
        "appointment",
        "next_category",
        json!("marketing"),
    )
    .await;
    assert_prints(
        &scenario,
        "instance show cloud-0",
        "will become marketing at 2",
    )
    .await;
    assert_prints(&scenario, "instance check cloud-0", "warning  notice: ").await;
    let started = scenario
        .customer
        .post(&format!("{batch}/start"), &json!({}))
        .await
        .text();
    assert!(started.contains("cost more"), "{started}");
    change(
        &scenario,
        json!({ "name": "appointment", "category": "MARKETING" }),
    )
    .await;

    eventually(seconds(20), json!("paused"), async || {
        state(&scenario, batch).await
    })
    .await;
    assert_prints(
        &scenario,
        &batch.replace("/batches/", "batch show "),
        "charges the marketing price",
    )
    .await;
    await_feed(
        &scenario,
        "template.changed",
        "/channel_template/category",
        json!(["utility", "marketing"]),
    )
    .await;
    scenario.node.kill().await;
    scenario.node.start_again().await?;
    // Enough rows for the batch to be counted while they leave.
    let rows: String = (0..200).map(|n| phone_number(n) + "\n").collect();
    scenario
        .customer
        .upload(batch, format!("phone\n{rows}"))
        .await;
    for step in ["resume", "seal"] {
        scenario
            .customer
            .must_post(&format!("{batch}/{step}"))
            .await;
    }
    eventually(seconds(30), json!("finished"), async || {
        state(&scenario, batch).await
    })
    .await;
    assert_eq!(state(&scenario, &batches[1]).await, "running");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn verdicts_reach_the_feed_with_their_explanation() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let show = "template show autumn_offer --instance cloud-0";
    assert_prints(&scenario, show, "approved").await;
    let info = json!({ "reason": "Two variables touch.", "recommendation": "Add a word." });
    let explanation = "Two variables touch. Add a word.";

    for (status, info, words) in [
        ("rejected", Some(info), explanation),
        ("approved", None, "approved"),
        ("archived", None, "Unarchive it"),
    ] {
        let verdict = json!({ "name": "autumn_offer", "status": status.to_uppercase(), "rejection_info": info });
        change(&scenario, verdict).await;
        await_stored(&scenario, "autumn_offer", "status", json!(status)).await;
        assert_prints(&scenario, show, words).await;
    }

    for (at, values) in [
        (
            "/channel_template/status",
            json!(["rejected", "approved", "archived"]),
        ),
        (
            "/channel_template/previous_status",
            json!(["approved", "rejected", "approved"]),
        ),
        (
            "/channel_template/rejection_explanation",
            json!([explanation, null, null]),
        ),
    ] {
        await_feed(&scenario, "template.changed", at, values).await;
    }
    assert_prints(&scenario, "status", "warns: template stopped").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_notices_are_counted_by_name_and_quoted() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let restricted = json!({ "event": "ACCOUNT_RESTRICTION", "restriction_info": [{ "restriction_type": "NO_POLLS" }] });
    let removed = json!({ "event": "PARTNER_REMOVED", "waba_info": { "waba_id": WABA_ID } });
    let call = json!({ "metadata": { "phone_number_id": phone_number_id(0) }, "calls": [] });

    for (id, field, value) in [
        (WABA_ID, "calls", call),
        (WABA_ID, "audits", json!({ "event": "BEGUN" })),
        (WABA_ID, "account_update", restricted),
        ("77", "account_update", removed),
    ] {
        let post =
            json!({ "entry": [{ "id": id, "changes": [{ "field": field, "value": value }] }] });
        post_signed_webhook(&scenario.node, APP_SECRET, &post.to_string())
            .await
            .expect_status(200);
    }

    let page = MetricsPage::of(&scenario.node).await;
    for name in ["calls", "audits.BEGUN", "restriction_info.NO_POLLS"] {
        let series = format!("zajil_cloud_unread_notices_total{{name=\"{name}\"}}");
        assert_eq!(page.value(&series), 1.0, "{name}");
    }
    let texts = json!([
        "Meta has sent audits: BEGUN.",
        "Meta restricts the business account: ACCOUNT_RESTRICTION, NO_POLLS.",
        "A number or an app was disconnected: PARTNER_REMOVED.",
    ]);
    await_feed(&scenario, "instance.warned", "/warning/message", texts).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_and_named_link_of_a_template_reach_meta() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    for words in [
        "create bill --language en --category utility --body Pay --example button.0=7 \
         --button Open=https://shop.example/?to={{payer}} --delivery-ttl 60 \
         --sub-category A --display-format B --degrees-of-freedom {}",
        "create parcel --language en --category utility --library delivery_update_1 \
         --library-buttons [{\"url\":{\"base_url\":\"https://shop.example\"}}]",
        "edit parcel --delivery-ttl -1",
    ] {
        scenario
            .run_command(&format!("template {words} --instance cloud-0"), &[])
            .await?;
    }

    let path = format!("{WABA_ID}/message_templates");
    let listed = scenario
        .cloud_api
        .call(Method::GET, &path, &json!({}))
        .await;
    let [.., bill, parcel] = &listed["data"].as_array().unwrap()[..] else {
        panic!("{listed}");
    };
    let fields = [
        "parameter_format",
        "message_send_ttl_seconds",
        "sub_category",
        "display_format",
        "degrees_of_freedom_spec",
    ];
    assert_eq!(
        json!(fields.map(|field| &bill[field])),
        json!(["NAMED", 60, "A", "B", {}])
    );
    assert_eq!(parcel["message_send_ttl_seconds"], -1);
    let message = json!({ "name": "bill", "parameters": { "button.0": "a:b+c" } });
    let (_, sent) = send(&scenario, &message, Status::Read).await;
    assert_eq!(
        sent["payload"]["components"][0]["parameters"][0],
        json!({ "type": "text", "parameter_name": "payer", "text": "a%3Ab%2Bc" })
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_marketing_api_may_still_be_syncing() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    scenario
        .run_command(
            "number update cloud-0 --option marketing_messages=true",
            &[],
        )
        .await?;
    let faults = json!([{ "fault": { "error": { "code": 131_009 } }, "probability": 1 }]);
    scenario.cloud_api.set_faults(faults).await;

    send(&scenario, &appointment_template(), Status::Failed).await;
    let offer = json!({ "name": "autumn_offer", "parameters": { "1": "Sara", "2": "20%" } });
    scenario
        .send_template(&phone_number(2), &offer)
        .await
        .expect_status(201);

    let hold = until("a hold", seconds(20), async || scenario.holds().await.pop()).await;
    assert_eq!(hold["scope"], "template", "{hold}");
    Ok(())
}
