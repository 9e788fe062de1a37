//! A node reaches the database and WhatsApp, but not the other nodes.
//!
//! STOPs, pauses and cancellations must still hold on all nodes. The node must give up its shards,
//! so that the others take all requests and post the events, and it must return after the cut.
//!
//! Messages go to the simulated WhatsApp, which records when a node submitted each of them. The
//! numbers on the Cloud API only receive the STOPs.

mod barriers;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use http::Method;
use zajil_tests::batches::with_batch_messages;
use zajil_tests::checker;
use zajil_tests::clock::{Stopwatch, wall_micros};
use zajil_tests::cloud_api::CloudCluster;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::cql::Cql;
use zajil_tests::customer::{Customer, TextMessage, ids};
use zajil_tests::load::{Load, phone_number};
use zajil_tests::network::{Cut, Network};
use zajil_tests::operator::Pace;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::{millis, seconds};
use zajil_tests::webhook_receiver::WebhookReceiver;

use barriers::Barriers;

/// Time after which a wait fails. The cut lasts until all waits have ended.
const PATIENCE: Duration = seconds(60);

/// Time from the cut until requests and events must work. A busy machine gets half as much again as
/// the 30 seconds of P8.
const SERVING_LIMIT: Duration = seconds(45);

/// Rate of every number. It is high enough that the load never delays a campaign.
const PACE: Pace = Pace::new(60.0, 10);

/// Index of the first recipient of the messages that show that a node serves.
const FIRST_PROBE: u32 = 500;

#[tokio::test(flavor = "multi_thread")]
async fn unreachable_node_keeps_barriers_and_gives_up_its_shards() -> Result<()> {
    let (test, mut rng) = ("node cut", seeded_rng("node cut"));
    let network = Arc::new(Network::start(&Cql::shared(test).await).await?);
    let builder = ClusterBuilder::new().on_network(&network);
    let mut cloud = CloudCluster::start(builder, &[], test).await?;
    cloud.post_callbacks_to_all();
    let webhook = start_webhook(&network, &cloud.cluster).await?;
    let senders = cloud.cluster.instance_of_each_node(PACE).await;
    let instances = Vec::from_iter(senders.values().copied());
    let load = Load {
        senders: 2,
        interval: millis(500),
        ..Load::new(&instances)
    };
    let load = load.start(&cloud.cluster.customer, &mut rng);
    // Without the node that posts the events, the webhook would get them in any case.
    let victim = cloud.cluster.await_poster(PATIENCE).await;
    let remaining = Vec::from_iter(senders.keys().copied().filter(|node| *node != victim));
    let sides = [victim, remaining[0]];
    let barriers = Barriers::prepare(&mut cloud, sides, &senders).await?;
    let cluster = &mut cloud.cluster;

    network.cut(Cut::Peers(victim)).await?;
    let cut = Stopwatch::start();
    let (raised, ()) = tokio::join!(barriers.raise(cluster), async {
        cluster.await_aside(victim, PATIENCE).await;
        println!("node {victim} is replaced after {:.1?}", cut.elapsed());
        // The nodes already serve while they even out their shares, so that time does not count.
        let evening = Stopwatch::start();
        cluster.await_even_without(victim, PATIENCE).await;
        let evened_in = evening.elapsed();
        let sent = send_through(cluster, &remaining, &instances).await;
        await_read_events(&cluster.customer_at(remaining[0]), &webhook, &sent).await;
        let took = cut.elapsed().saturating_sub(evened_in);
        println!("requests and events work after {took:.1?}");
        assert!(took < SERVING_LIMIT, "they work only after {took:?}");
    });
    let health = cluster.node(victim).get("/readyz").await;
    assert_eq!(health.status, 503, "it returned during the cut");
    assert!(health.text().contains("7947"), "{}", health.text());

    network.heal(Cut::Peers(victim)).await?;
    let healed = Stopwatch::start();
    cluster.await_whole(PATIENCE).await;
    println!("node {victim} has returned after {:.1?}", healed.elapsed());
    let sent = send_through(cluster, &[victim], &instances).await;
    await_read_events(&cluster.customer_at(victim), &webhook, &sent).await;
    load.stop().await;

    cluster.rules.barriers = raised;
    let rows = barriers.finish(cluster).await;
    let evidence = with_batch_messages(cluster.evidence().await, &rows, instances[0]);
    // No kill is recorded. So the checker accepts no repeated message.
    checker::check(&evidence, &cluster.rules).assert_clean();
    Ok(())
}

async fn start_webhook(network: &Network, cluster: &Cluster) -> Result<WebhookReceiver> {
    let receiver = WebhookReceiver::start().await?;
    network.expose(receiver.address()).await?;
    let (operator, webhook) = (cluster.node(1).operator(), Some(receiver.webhook()));
    let created = operator.dashboard(cluster.account.id, Method::POST, "/webhooks", webhook);
    created.await.expect_status(201);
    Ok(receiver)
}

/// Lets each of these nodes accept a message for each instance. Returns their ids.
async fn send_through(cluster: &Cluster, nodes: &[u8], instances: &[u64]) -> Vec<u64> {
    let mut sent = Vec::new();
    for node in nodes {
        let customer = cluster.customer_at(*node);
        for instance in instances {
            let text = format!("through-{node}-at-{}", wall_micros());
            let message = TextMessage::to(&phone_number(FIRST_PROBE + u32::from(*node)), text);
            let sending = customer.send_idempotently(*instance, &message);
            let response = tokio::time::timeout(PATIENCE, sending).await;
            let response = response.unwrap_or_else(|_| panic!("node {node} refuses {instance}"));
            sent.extend(ids(&response.expect_status(201)));
        }
    }
    sent
}

/// Waits for the statuses first, so that a failure shows whether sending or posting has stopped.
async fn await_read_events(customer: &Customer, webhook: &WebhookReceiver, messages: &[u64]) {
    customer.await_all_read(messages, PATIENCE).await;
    let events = messages.iter().map(|id| format!("message-{id}-read"));
    webhook.await_events(events.collect()).await;
}
