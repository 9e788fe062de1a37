//! A node is cut off from the database in the middle of an append, which arrives after the takeover.
//!
//! The node must stop sending by itself, and its late append must have no effect. That is the job of
//! the seal of the log. The first new owner has read the log before the append arrives, and after its
//! first flush nobody reads that part of the log again. So the seal matters only if this owner is
//! replaced before it flushes. The phase arranges that: it drops the flush, and kills the owner.

use anyhow::{Context, Result, ensure};
use tokio::task::JoinSet;
use zajil_model::id::{InstanceId, Shard};
use zajil_tests::clock::wall_micros;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{await_with_progress, until};

use super::{await_lease_end, ensure_silent};
use crate::journey::setup::{Journey, NODES, PATIENCE};
use crate::journey::work::Work;

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let victim = journey.next_victim();
    let work = Work::start(journey, victim).await;
    let shard = InstanceId::new(work.instance)
        .context("it is no id")?
        .shard();
    let late = TextMessage::to(&phone_number(0), format!("late-append-{}", wall_micros()));

    journey.proxy(victim).hold_from(&late.client_ref);
    let (customer, message) = (journey.cluster().customer_at(victim), late.clone());
    let mut request = JoinSet::new();
    request.spawn(async move { customer.send(work.instance, &message).await });
    let is_cut = async || journey.proxy(victim).is_holding().then_some(());
    until("the node appends the message", PATIENCE, is_cut).await;
    let cut_at = wall_micros();
    drop_flushes(journey, victim, Some(shard));

    work.ensure_unfinished_at(journey, cut_at)?;
    let submitted = await_lease_end(journey.cluster(), &[victim]).await?;
    let successor = await_successor(journey).await;
    ensure_silent(journey.cluster(), &[victim], submitted).await?;
    journey.ledger.end_outage(cut_at);

    journey.proxy(victim).release();
    let is_stored = async || journey.proxy(victim).is_marked_request_done().then_some(());
    until("the late append is in the database", PATIENCE, is_stored).await;
    let killed_at = journey.cloud.cluster.kill(successor).await;
    drop_flushes(journey, victim, None);
    println!("node {successor} took over from node {victim}, and is killed before its flush");
    work.await_resumed(journey).await?;
    journey.cluster().await_owned(PATIENCE).await;
    journey.ledger.end_outage(killed_at);

    for response in request.join_all().await.into_iter().flatten() {
        ensure!(
            !response.is_success(),
            "node {victim} confirmed its late append"
        );
    }
    ensure_absent(journey, &late).await?;
    journey.cloud.cluster.start(successor).await
}

/// Keeps all nodes but the victim from flushing a shard, or ends that.
fn drop_flushes(journey: &Journey, victim: u8, shard: Option<Shard>) {
    for node in NODES.into_iter().filter(|node| *node != victim) {
        journey.proxy(node).drop_flushes_of(shard);
    }
}

/// Waits until a node tries to flush the shard. By then it has taken over and sealed the log.
async fn await_successor(journey: &Journey) -> u8 {
    let has_tried = |node: &u8| journey.proxy(*node).has_dropped_flush();
    let successor = async || NODES.into_iter().find(has_tried);
    until("another node takes over and flushes", PATIENCE, successor).await
}

async fn ensure_absent(journey: &Journey, late: &TextMessage) -> Result<()> {
    let path = format!("/messages?client_ref={}", late.client_ref);
    let page = await_with_progress("messages are listed", PATIENCE, async || {
        let page = journey.cluster().customer.get(&path).await;
        page.is_success().then(|| page.data()).ok_or(page.status)
    })
    .await;
    let found = page["data"].as_array().context("a page has data")?;
    ensure!(
        found.is_empty(),
        "the late append of the former owner took effect: message {} exists",
        found[0]["id"]
    );
    Ok(())
}
