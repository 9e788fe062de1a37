//! Batches in a cluster: every node can control them, and after a kill each valid row is sent once.
//!
//! Pause and cancel are barriers: after the response, no node submits messages of the batch.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::Cluster;
use zajil_tests::batches::{RecipientFile, import_group, with_batch_messages};
use zajil_tests::checker::{self, Barrier, BarrierScope};
use zajil_tests::clock::wall_micros;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::operator::Pace;
use zajil_tests::wait::seconds;

use crate::contacts::stored;

/// Creates a batch with these rows for all instances, through one node. Returns its path.
async fn upload(cluster: &Cluster, node: u8, name: &str, text: &str) -> String {
    let customer = cluster.customer_at(node);
    let instances: Vec<_> = cluster.instances.iter().map(u64::to_string).collect();
    let body = json!({ "name": name, "instances": instances, "content": "Dear {{name}}" });
    let batch = customer.create_batch(&body).await;
    customer.upload(&batch, text.to_owned()).await;
    batch
}

async fn control_batch(cluster: &Cluster, node: u8, batch: &str, verb: &str) {
    let customer = cluster.customer_at(node);
    customer.must_post(&format!("{batch}/{verb}")).await;
}

async fn state(cluster: &Cluster, batch: &str) -> Value {
    cluster.customer.must_get(batch).await["state"].take()
}

/// Records a barrier for each instance, from now until [`end_barriers`].
fn begin_barriers(cluster: &mut Cluster) {
    let from = wall_micros();
    let held = |instance: &u64| Barrier {
        scope: BarrierScope::Instance(*instance),
        from,
        until: None,
    };
    let barriers: Vec<_> = cluster.instances.iter().map(held).collect();
    cluster.rules.barriers.extend(barriers);
}

fn end_barriers(cluster: &mut Cluster) {
    for barrier in &mut cluster.rules.barriers {
        barrier.until.get_or_insert_with(wall_micros);
    }
}

async fn await_frames(cluster: &Cluster, more: usize) {
    let goal = cluster.whatsapp.frames().len() + more;
    let reached = async || (cluster.whatsapp.frames().len() >= goal).then_some(());
    zajil_tests::until("the campaign is sent", seconds(60), reached).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes minutes"]
async fn batch_is_controlled_at_any_node_and_survives_a_kill() -> Result<()> {
    let mut cluster = ClusterBuilder::new().start("cluster campaign").await?;
    let file = RecipientFile::mixed(100_000, &[]);
    let batch = upload(&cluster, 1, "campaign", &file.text).await;
    control_batch(&cluster, 2, &batch, "start").await;
    await_frames(&cluster, 300).await;

    control_batch(&cluster, 3, &batch, "pause").await;
    begin_barriers(&mut cluster);
    let owner = cluster.owner(cluster.instances[0]).await;
    cluster.kill(owner).await;
    cluster.await_owned(seconds(30)).await;
    assert_eq!(state(&cluster, &batch).await, "paused");
    end_barriers(&mut cluster);
    let other = cluster.running()[0];
    control_batch(&cluster, other, &batch, "resume").await;
    await_frames(&cluster, 300).await;
    cluster.start(owner).await?;
    control_batch(&cluster, owner, &batch, "seal").await;
    let finished = async || state(&cluster, &batch).await;
    // The instances send 360 rows per second. The takeover takes additional time.
    let timeout = seconds(600);
    zajil_tests::eventually(timeout, json!("finished"), finished).await;

    let others = RecipientFile::valid(500_000..500_600);
    let cancelled = upload(&cluster, 2, "cancelled", &others.text).await;
    control_batch(&cluster, 3, &cancelled, "start").await;
    await_frames(&cluster, 20).await;
    control_batch(&cluster, 1, &cancelled, "cancel").await;
    begin_barriers(&mut cluster);

    let all: BTreeSet<_> = file.recipients.union(&others.recipients).cloned().collect();
    let evidence = with_batch_messages(cluster.evidence().await, &all, cluster.instances[0]);
    let report = checker::check(&evidence, &cluster.rules);
    report.assert_clean();
    let got: BTreeSet<_> = evidence
        .frames
        .iter()
        .map(|frame| &frame.recipient)
        .collect();
    let missing = file
        .recipients
        .iter()
        .filter(|phone| !got.contains(phone))
        .count();
    assert_eq!(missing, 0, "rows of the campaign that nobody got");
    assert!(
        others.recipients.iter().any(|phone| !got.contains(phone)),
        "nothing was cancelled"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes minutes"]
async fn campaign_to_a_group_survives_the_kill_of_its_owner() -> Result<()> {
    let builder = ClusterBuilder::new().paces(vec![Pace::new(1_000.0, 1_000)]);
    let mut cluster = builder.start("cluster copy").await?;
    let (group, instance) = (RecipientFile::valid(0..20_000), cluster.instances[0]);
    import_group(&cluster.customer, &group).await?;
    // A kill while a message leaves would make its outcome unknown.
    cluster.customer.pause(instance).await;
    let body = json!({
        "name": "offer", "instance": instance, "content": "Dear {{name}}",
        "audience": { "group_id": 1 }, "start_now": true,
    });

    let batch = cluster.customer.create_batch(&body).await;
    let owner = stored::owner_of(&cluster, batch.trim_start_matches("/batches/").parse()?).await?;
    let has_begun = async || {
        let shown = cluster.customer.get(&batch).await;
        shown.json()["data"]["taken"]
            .as_u64()
            .filter(|taken| *taken > 0)
    };
    let taken = zajil_tests::until("rows are copied", seconds(300), has_begun).await;
    cluster.kill(owner).await;
    assert!(taken < group.rows / 2, "the kill has come too late");
    cluster.await_owned(seconds(60)).await;
    cluster.start(owner).await?;
    cluster.await_balanced(seconds(120)).await;
    cluster.customer.resume(instance).await;

    let finished = async || state(&cluster, &batch).await;
    zajil_tests::eventually(seconds(900), json!("finished"), finished).await;
    let frames = cluster.whatsapp.frames();
    let mut got = Vec::from_iter(frames.iter().map(|frame| &frame.recipient));
    got.sort();
    assert!(got.into_iter().eq(&group.recipients));
    Ok(())
}
