//! A marketing campaign through the Cloud API is interrupted by the upgrade, and the first new node
//! is killed during its migration. Somebody writes STOP while no node runs. Everybody else gets the
//! message exactly once.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::instance::fault::UPTIME_INTERVAL;
use zajil_tests::batches::{RecipientFile, import_group};
use zajil_tests::clock::Stopwatch;
use zajil_tests::cloud_api::{CloudApi, CloudCluster, CloudScenarioBuilder, People};
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::customer::Customer;
use zajil_tests::load::phone_number;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::operator::Pace;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::wait::{await_with_progress, eventually, millis, seconds, until};

use super::{start_upgraded, stop};

const PEOPLE: Range<u32> = 0..600;

/// The campaign needs a minute, so even a slow stop of three nodes leaves a part of it.
const PACE: Pace = Pace::new(10.0, 2);

/// A cluster takes a shorter time without callbacks for a takeover, and lets marketing go on.
const OUTAGE: Duration = seconds(25);

/// How long after the upgrade Meta repeats the STOP. Without a wait, its row would have left.
const REPEAT_DELAY: Duration = seconds(5);

/// What a node logs before it runs a step of the migration.
const STEP_BEGINS: &str = "migration, step ";

const FINISHED: &str = "the migration has finished";

/// Time without progress after which a wait fails. Marketing waits for about a minute.
const PATIENCE: Duration = seconds(180);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn campaign_survives_the_upgrade_of_a_single_node() -> Result<()> {
    previous_version::provide().await?;
    let options = NodeOptions::new().run_as(Program::Previous);
    let builder = CloudScenarioBuilder::new().node_options(options);
    let mut scenario = builder.pace(PACE).start().await?;
    let meta = &scenario.cloud_api;
    let campaign = Campaign::start(&scenario.customer, scenario.instance, meta).await?;

    scenario.node.stop(seconds(60)).await?;
    let late = campaign.miss_a_stop().await?;
    kill_during_migration(&mut scenario.node).await?;
    scenario.node.start_again().await?;

    campaign.finish_without(late).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn campaign_survives_the_upgrade_of_three_nodes() -> Result<()> {
    previous_version::provide().await?;
    let builder = ClusterBuilder::new().run_as(Program::Previous);
    let mut cloud = CloudCluster::start(builder, &[PACE], "upgrade campaign").await?;
    cloud.post_callbacks_to_all();
    let (cluster, meta) = (&mut cloud.cluster, &cloud.cloud_api);
    let campaign = Campaign::start(&cluster.customer, cluster.instances[0], meta).await?;

    stop(cluster, &[1, 2, 3]).await?;
    let late = campaign.miss_a_stop().await?;
    kill_during_migration(cluster.node_mut(1)).await?;
    start_upgraded(cluster, &[1, 2, 3]).await?;
    cluster.await_owned(PATIENCE).await;

    campaign.finish_without(late).await
}

struct Campaign<'a> {
    path: String,
    instance: u64,
    customer: Customer,
    meta: &'a CloudApi,
    people: People,
    /// The people in the order in which the campaign writes to them.
    rows: Vec<u32>,
    /// The person in the last row. The old version stores their STOP, and Meta repeats it later.
    stops_early: u32,
}

impl<'a> Campaign<'a> {
    /// Returns when the first messages have left, and the early STOP is stored.
    async fn start(customer: &Customer, instance: u64, meta: &'a CloudApi) -> Result<Self> {
        import_group(customer, &RecipientFile::valid(PEOPLE)).await?;
        let template = json!({ "name": "autumn_offer", "parameters": { "1": "Sara", "2": "5 %" } });
        let new = json!({
            "name": "offer", "instance": instance, "channel_template": template,
            "audience": { "group_id": 1 }, "start_now": true,
        });
        let path = customer.create_batch(&new).await;
        let has_begun = async || (meta.request_count() >= 30).then_some(());
        until("the campaign sends", PATIENCE, has_begun).await;
        // A later start knows of the outage only once the node has recorded that it was running.
        sleep(UPTIME_INTERVAL * 2).await;
        let person = |message: &Value| {
            let is_recipient = |person: &u32| message["recipient_number"] == phone_number(*person);
            PEOPLE.into_iter().find(is_recipient)
        };
        let rows = Vec::from_iter(customer.list().await.iter().rev().filter_map(person));
        let stops_early = *rows.last().context("the campaign has no rows")?;
        let people = meta.people();
        people.write(&[stops_early], "STOP", 0).await;
        Ok(Self {
            path,
            instance,
            customer: customer.clone(),
            meta,
            people,
            rows,
            stops_early,
        })
    }

    /// Lets the person whose row is next write STOP while no node runs. Returns that person.
    async fn miss_a_stop(&self) -> Result<u32> {
        sleep(OUTAGE).await;
        let reached = BTreeSet::from_iter(self.reached());
        let waits = |person: &u32| !reached.contains(&phone_number(*person));
        let next = self.rows.iter().copied().find(waits);
        let next = next.filter(|person| *person != self.stops_early);
        let next = next.context("the campaign has ended before the upgrade")?;
        let status = self.people.write_once(&[next], "STOP", 0).await;
        ensure!(status.is_none(), "a STOP without a node got {status:?}");
        Ok(next)
    }

    /// Repeats both STOPs as Meta does, and checks whom the campaign has reached at its end.
    async fn finish_without(&self, late: u32) -> Result<()> {
        let number = format!("/instances/{}", self.instance);
        eventually(seconds(20), json!("callback_repeats"), async || {
            self.customer.get(&number).await.data()["marketing_waiting"]["cause"].take()
        })
        .await;
        sleep(REPEAT_DELAY).await;
        let stopped = [late, self.stops_early];
        self.people.write(&stopped, "STOP", 0).await;

        let count = u64::from(PEOPLE.end);
        let expected = json!(["finished", count - 2, 2]);
        await_with_progress("the campaign has finished", PATIENCE, async || {
            let shown = self.customer.must_get(&self.path).await;
            let statuses = &shown["by_status"];
            let found = json!([shown["state"], statuses["read"], statuses["suppressed"]]);
            (found == expected).then_some(()).ok_or(statuses.clone())
        })
        .await;
        let others = PEOPLE.filter(|person| !stopped.contains(person));
        assert_eq!(self.reached(), Vec::from_iter(others.map(phone_number)));
        assert_eq!(self.customer.inbound().await.len(), 2);
        Ok(())
    }

    /// Returns the recipient of each request that Meta has got, in ascending order.
    fn reached(&self) -> Vec<String> {
        let requests = self.meta.ledger().into_iter();
        let mut recipients = Vec::from_iter(requests.map(|request| request.recipient));
        recipients.sort_unstable();
        recipients
    }
}

/// Starts this version, and kills it as soon as it has begun a step.
async fn kill_during_migration(node: &mut Node) -> Result<()> {
    let took = Stopwatch::start();
    node.run_next(Program::UnderTest);
    node.launch()?;
    // The steps take only some milliseconds each, so the usual polling would be too late.
    while !node.log().contains(STEP_BEGINS) {
        let is_starting = node.exit_status().is_none() && took.elapsed() < PATIENCE;
        ensure!(is_starting, "no step begins: {}", node.log());
        sleep(millis(1)).await;
    }
    node.kill().await;
    let log = node.log();
    ensure!(!log.contains(FINISHED), "the kill has come too late: {log}");
    Ok(())
}
