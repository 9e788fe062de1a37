//! Benchmarks `campaign_slow`, `campaign_outage` and `campaign_failing`: what slow responses, an
//! outage and late failures of Meta cost a campaign.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;
use zajil_tests::wait::{await_with_progress, seconds};

use crate::cloud_node::CloudNode;
use crate::graph::Graph;
use crate::measure::now;
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

/// Messages a second of a number that Meta has not upgraded.
const USUAL_RATE: u32 = 80;

/// Time in which a number finds its pace, before anything is measured.
const WARM_UP: Duration = seconds(3);

/// Longer than a node waits for the report about a message whose response was lost.
const STALL_TIMEOUT: Duration = seconds(180);

struct Campaign {
    node: CloudNode,
    graph: Graph,
    batch: String,
    _folder: TempDir,
}

pub(super) async fn slow(run: BenchOptions) -> Result<()> {
    let (rate, span) = (run.count(1_000, 100), run.seconds(20.0, 2.0));
    let rows = (f64::from(rate) * (span + 2.0 * WARM_UP.as_secs_f64())) as u32;
    let slow = json!({ "answer_slow": { "min_ms": 500, "max_ms": 500 } });
    let script = json!({ "faults": [{ "fault": slow, "probability": 1 }] });
    let campaign = Campaign::start(&run, script, rate, rows).await?;
    sleep(WARM_UP).await;
    let (before, began) = (campaign.accepted().await?, now());
    sleep(Duration::from_secs_f64(span)).await;
    let sent = (campaign.accepted().await? - before) as f64 / (now() - began).as_secs_f64();
    let result = BenchResult::new(
        "campaign_slow",
        "rate",
        sent,
        "1/s",
        json!({ "seconds": span }),
    );
    let result = result.with_baseline("allowed rate", f64::from(rate));
    print_result(&result.with_goal(Goal::AtLeast(0.99)));
    Ok(())
}

pub(super) async fn outages(run: BenchOptions) -> Result<()> {
    for span in [4.0, run.seconds(600.0, 6.0)] {
        let campaign = Campaign::start(&run, json!({}), USUAL_RATE, 10 * USUAL_RATE).await?;
        sleep(WARM_UP).await;
        campaign
            .graph
            .change_script(json!({ "outage": "all" }))
            .await?;
        sleep(Duration::from_secs_f64(span)).await;
        let before = campaign.accepted().await?;
        campaign
            .graph
            .change_script(json!({ "outage": null }))
            .await?;
        let ended = now();
        while campaign.accepted().await? <= before + 1 && now() - ended < STALL_TIMEOUT {
            sleep(Duration::from_millis(20)).await;
        }
        let resumed = (now() - ended).as_secs_f64();
        let batch = campaign.await_state("finished").await;
        let unknown = batch["by_status"]["unknown"].as_f64().context("no count")?;
        let accepted = campaign.graph.accepted()?;
        let people: BTreeSet<_> = accepted.iter().map(|line| &line.recipient).collect();
        for (figure, value, unit, goal) in [
            ("resumed_after", resumed, "s", 15.0),
            ("unknown", unknown, "messages", 60.0),
            (
                "sent_twice",
                (accepted.len() - people.len()) as f64,
                "messages",
                0.0,
            ),
        ] {
            let details = json!({ "outage_seconds": span });
            let result = BenchResult::new("campaign_outage", figure, value, unit, details);
            print_result(&result.with_goal(Goal::AtMost(goal)));
        }
    }
    Ok(())
}

pub(super) async fn failing(run: BenchOptions) -> Result<()> {
    let script = json!({
        "faults": [{ "fault": { "failed": { "code": 131_053 } }, "probability": 1 }],
        "statuses": { "sent": { "min_ms": 1_000, "max_ms": 1_000 } },
    });
    let campaign = Campaign::start(&run, script, USUAL_RATE, 30 * USUAL_RATE).await?;
    let pause = campaign.await_state("paused").await["pause"].take();
    sleep(WARM_UP).await;
    let rows = campaign.accepted().await? as f64;
    let result = BenchResult::new("campaign_failing", "paused_after", rows, "rows", pause);
    print_result(&result.with_goal(Goal::AtMost(400.0)));
    Ok(())
}

impl Campaign {
    async fn start(run: &BenchOptions, script: Value, rate: u32, rows: u32) -> Result<Self> {
        let folder = run.folder()?;
        let graph = Graph::start_like_meta(folder.path(), 1).await?;
        graph.change_script(script).await?;
        let node = CloudNode::start(folder.path(), &graph, 1, rate).await?;
        let parameters = json!({ "1": "{{name}}", "2": "20 %" });
        let template = json!({ "name": "autumn_offer", "parameters": parameters });
        let batch = json!({ "name": "campaign", "channel_template": template });
        Ok(Self {
            batch: node.start_batch(batch, rows).await?,
            node,
            graph,
            _folder: folder,
        })
    }

    async fn accepted(&self) -> Result<u64> {
        Ok(self.graph.counts().await?.accepted)
    }

    async fn await_state(&self, state: &str) -> Value {
        await_with_progress(
            &format!("the batch is {state}"),
            STALL_TIMEOUT,
            async || {
                let batch = self.node.customer.get(&self.batch).await.data();
                if batch["state"] == state {
                    Ok(batch)
                } else {
                    Err(batch["by_status"].clone())
                }
            },
        )
        .await
    }
}
