//! Webhook delivery in a cluster: if the node that posts the events is killed, another continues.

use std::collections::BTreeMap;

use anyhow::Result;
use http::Method;
use zajil_tests::Cluster;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::Load;
use zajil_tests::test_run::{seeded_rng, short_or_long, temp_folder};
use zajil_tests::until;
use zajil_tests::wait::{millis, seconds};
use zajil_tests::webhook_receiver::WebhookReceiver;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

/// Returns how many events each running node has posted.
async fn posts(cluster: &Cluster) -> BTreeMap<u8, u64> {
    let mut posts = BTreeMap::new();
    for number in cluster.running() {
        let name = "zajil_webhook_deliveries_total";
        let count = cluster.node(number).metric(name).await;
        posts.insert(number, count.unwrap_or(0.0) as u64);
    }
    posts
}

/// Returns the node that posts events.
async fn poster(cluster: &Cluster) -> u8 {
    let before = posts(cluster).await;
    until("a node posts events", seconds(60), async || {
        let now = posts(cluster).await;
        let mut nodes = now.iter();
        let busy = nodes.find(|(node, count)| before.get(*node) < Some(*count));
        busy.map(|(node, _)| *node)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn takeover_loses_no_event() -> Result<()> {
    let mut rng = seeded_rng("cluster_webhooks");
    let home = temp_folder()?;
    let key_file = home.path().join("secrets.key");
    std::fs::write(&key_file, SecretKeys::file_text([7; KEY_BYTES]))?;
    let builder = ClusterBuilder::new()
        .with("secrets.keys", key_file.to_string_lossy())
        .with("webhooks.allow_networks", "127.0.0.0/8");
    let Some(mut cluster) = builder.start("cluster webhooks").await? else {
        return Ok(());
    };
    let receiver = WebhookReceiver::start().await?;
    let (operator, webhook) = (cluster.node(1).operator(), receiver.webhook());
    let account = cluster.account.id;
    let made = operator.dashboard(account, Method::POST, "/webhooks", Some(webhook));
    made.await.expect_status(201);
    let load = Load {
        senders: 2,
        interval: millis(200),
        ..Load::new(&cluster.instances)
    };
    let load = load.start(&cluster.customer, &mut rng);

    for round in 0..short_or_long(2, 10) {
        let poster = poster(&cluster).await;
        cluster.kill(poster).await;
        load.await_successes(20, seconds(60)).await;
        cluster.start(poster).await?;
        println!("round {round}: node {poster} posted the events");
    }
    load.stop().await;
    cluster.customer.await_settled(seconds(60)).await;

    receiver.await_all_events(&cluster.customer).await;
    Ok(())
}
