//! Cloud API in a cluster: a node is killed while ten phone numbers send a batch of templates.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::json;
use zajil_model::lease::shard::MAX_CLAIMS;
use zajil_model::lifecycle::Status;
use zajil_tests::batches::{RecipientFile, with_batch_messages};
use zajil_tests::checker;
use zajil_tests::cloud_api::CloudApi;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::operator::Pace;
use zajil_tests::test_run::{skip_in_short_run, temp_folder};
use zajil_tests::wait::{await_with_progress, seconds};
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

const NUMBERS: usize = 10;

const MESSAGES: u32 = 100_000;

const PACE: Pace = Pace::new(70.0, 10);

#[tokio::test(flavor = "multi_thread")]
async fn template_batch_survives_a_killed_node_without_duplicates() -> Result<()> {
    if skip_in_short_run(
        "template_batch_survives_a_killed_node_without_duplicates",
        "it takes several minutes",
    ) {
        return Ok(());
    }
    let home = temp_folder()?;
    let key_file = home.path().join("secrets.key");
    std::fs::write(&key_file, SecretKeys::file_text([7; KEY_BYTES]))?;
    let mut cloud_api = CloudApi::start(home.path(), &json!({})).await?;
    let builder = ClusterBuilder::new()
        .paces(Vec::new())
        .with("cloud.base_url", cloud_api.base_url())
        .with("secrets.keys", key_file.to_string_lossy());
    let Some(mut cluster) = builder.start("cloud cluster").await? else {
        return Ok(());
    };
    // The ledger contains arrival times instead of submission times. On a busy machine, many
    // requests may arrive at the same time, although they were submitted at the right pace.
    cluster.rules.stamp_lag = seconds(5);
    let mut instances = Vec::new();
    for n in 0..NUMBERS {
        let node = cluster.node(cluster.running()[n % 3]);
        if n < 3 {
            cloud_api.send_webhooks_to(node.addresses());
        }
        let (operator, account) = (node.operator(), cluster.account.id);
        let instance = cloud_api.create_instance(&operator, account, PACE).await;
        cluster.rules.paces.insert(instance, PACE);
        instances.push(instance);
    }

    let file = RecipientFile::mixed(MESSAGES, &[]);
    let template =
        json!({ "name": "appointment", "parameters": { "1": "{{name}}", "2": "Monday" } });
    let batch = json!({
        "name": "invitations", "channel_template": template,
        "instances": instances.iter().map(u64::to_string).collect::<Vec<_>>(),
    });
    let customer = cluster.customer.clone();
    let path = customer.create_batch(&batch).await;
    customer.upload(&path, file.text.clone()).await;
    for action in ["start", "seal"] {
        customer.must_post(&format!("{path}/{action}")).await;
    }

    let a_third = file.recipients.len() / 3;
    await_with_progress("a third is sent", seconds(60), async || {
        let sent = cloud_api.request_count();
        if sent > a_third { Ok(()) } else { Err(sent) }
    })
    .await;
    let killed = cluster.owner(instances[0]).await;
    cluster.kill(killed).await;
    cluster.await_owned(seconds(30)).await;
    cluster.start(killed).await?;

    // The killed node did not store Meta's responses to its last messages. The next owners wait two
    // minutes for webhooks about these messages, and there is no progress in this time.
    await_with_progress("finished", seconds(180), async || {
        let batch = customer.must_get(&path).await;
        if batch["state"] == "finished" {
            return Ok(());
        }
        Err((batch["by_status"].clone(), cloud_api.request_count()))
    })
    .await;
    let mut evidence = cluster.evidence().await;
    evidence.frames = cloud_api.frames();
    let evidence = with_batch_messages(evidence, &file.recipients, instances[0]);
    let report = checker::check(&evidence, &cluster.rules);
    report.assert_clean();
    let shown = evidence.frames.iter().filter(|frame| frame.shown);
    let mut reached: BTreeSet<_> = shown.map(|frame| frame.recipient.clone()).collect();
    // The next owners cannot know whether Meta received the last messages of the killed node.
    let final_messages = evidence.final_messages.iter();
    let unknown = final_messages.filter(|message| message.status == Status::Unknown);
    let unknown: Vec<_> = unknown.map(|message| message.recipient.clone()).collect();
    println!("{} messages settled as unknown", unknown.len());
    // After the kill, each phone number may have up to `MAX_CLAIMS` unknown messages. When the
    // restarted node gets its instances back, as many may be added.
    assert!(unknown.len() <= 2 * NUMBERS * MAX_CLAIMS);
    reached.extend(unknown);
    assert_eq!(
        reached, file.recipients,
        "everybody got it, or it is unknown"
    );
    Ok(())
}
