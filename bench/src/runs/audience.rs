//! Benchmark `audience`: the time in which a batch takes the rows of an earlier one, beside their
//! upload as CSV, and the time in which it checks an audience, beside the copy of that audience.
//!
//! What is compared takes turns on one node, so that neither always finds the emptier store.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{eventually, seconds};

use crate::cloud_node::CloudNode;
use crate::graph::Graph;
use crate::measure::{cpu_of, each, now};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

const BENCH: &str = "audience";

/// An odd number, which has a median.
const ROUNDS: usize = 3;

/// Messages per second. The batches stay drafts, so any rate will do.
const RATE: u32 = 80;

/// About 45 MB: a request may have 64 MiB.
const MAX_ROWS: u32 = 1_000_000;

/// Enough for a build without optimisation.
const FILL_TIMEOUT: Duration = seconds(900);

struct Measured {
    batch: Value,
    seconds: f64,
    /// CPU time of the node per row, in microseconds.
    cpu: f64,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let rows = run.rows.unwrap_or(run.count(MAX_ROWS, 5_000));
    ensure!(
        (1..=MAX_ROWS).contains(&rows),
        "--rows must be from 1 to {MAX_ROWS}"
    );
    let folder = run.folder()?;
    let graph = Graph::start(folder.path(), 1).await?;
    let node = CloudNode::start(folder.path(), &graph, 1, RATE).await?;
    let (mut uploads, mut copies) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let list = RequestOptions::bytes("text/csv", list(rows));
        uploads.push(fill(&node, "recipients", list, rows).await?);
        let audience = json!({ "batches": [{ "batch_id": uploads[0].batch, "outcome": "all" }] });
        copies.push(fill(&node, "audience", RequestOptions::json(&audience), rows).await?);
    }
    let (upload, copy) = (median(uploads), median(copies));
    let details = json!({ "rows": rows, "rounds": ROUNDS, "upload_cpu_us_per_row": upload.cpu });
    print_result(
        &BenchResult::new(BENCH, "time", copy.seconds, "s", details)
            .with_baseline("their upload as CSV", upload.seconds)
            .with_goal(Goal::AtMost(1.0))
            .with_cpu(copy.cpu),
    );
    // The outcome `all` alone would need no check. With a second one, both are read.
    let outcomes =
        ["all", "replied"].map(|outcome| json!({ "batch_id": upload.batch, "outcome": outcome }));
    compare_check(
        &node,
        "check of a batch",
        &json!({ "batches": outcomes }),
        rows,
    )
    .await?;
    let contacts = RequestOptions::bytes("text/csv", list(rows)).timeout(FILL_TIMEOUT);
    let imported = node
        .customer
        .call(Method::POST, "/contacts/import?group_id=1", contacts);
    imported.await?.expect_status(200);
    compare_check(&node, "check of a group", &json!({ "group_id": 1 }), rows).await
}

async fn compare_check(
    node: &CloudNode,
    name: &'static str,
    audience: &Value,
    rows: u32,
) -> Result<()> {
    let (mut copies, mut checks) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let copy = fill(node, "audience", RequestOptions::json(audience), rows).await?;
        checks.push(check(node, copy.batch.clone(), rows).await?);
        copies.push(copy);
    }
    let (copy, check) = (median(copies), median(checks));
    let details = json!({ "rows": rows, "rounds": ROUNDS, "copy_cpu_us_per_row": copy.cpu });
    print_result(
        &BenchResult::new(BENCH, name, check.seconds, "s", details)
            .with_baseline("the copy of the same audience", copy.seconds)
            .with_goal(Goal::AtMost(1.0))
            .with_cpu(check.cpu),
    );
    Ok(())
}

/// Measures a start whose limit is one too low. It checks the whole audience, and sends nothing.
async fn check(node: &CloudNode, batch: Value, rows: u32) -> Result<Measured> {
    let (path, process) = (format!("/batches/{batch}"), node.process()?);
    let (began, before) = (now(), cpu_of(process)?);
    let limit = json!({ "max_people": rows - 1 });
    node.customer.post(&format!("{path}/start"), &limit).await;
    eventually(FILL_TIMEOUT, json!(rows.to_string()), async || {
        node.customer.get(&path).await.data()["start_refusal"]["values"]["people"].take()
    })
    .await;
    Ok(Measured {
        batch,
        seconds: (now() - began).as_secs_f64(),
        cpu: each(cpu_of(process)?.saturating_sub(before), u64::from(rows)),
    })
}

fn list(rows: u32) -> String {
    let row = |n: u32| format!("{},Guest {n},City {},A-{n}\n", phone_number(n), n % 50);
    let mut text = "phone,name,city,order\n".to_owned();
    text.extend((0..rows).map(row));
    text
}

/// Creates a batch, and measures the request that adds its rows.
async fn fill(node: &CloudNode, route: &str, body: RequestOptions, rows: u32) -> Result<Measured> {
    let new = json!({ "name": BENCH, "instance": "number-0", "content": "Dear {{name}}" });
    let created = node.customer.post("/batches", &new).await;
    let batch = created.expect_status(201).data()["id"].take();
    let (path, process) = (format!("/batches/{batch}/{route}"), node.process()?);
    let (began, before) = (now(), cpu_of(process)?);
    let added = node
        .customer
        .call(Method::POST, &path, body.timeout(FILL_TIMEOUT))
        .await?;
    let seconds = (now() - began).as_secs_f64();
    let cpu = each(cpu_of(process)?.saturating_sub(before), u64::from(rows));
    let counts = added.expect_status(200).data();
    ensure!(counts["taken"] == rows, "not all rows were taken: {counts}");
    Ok(Measured {
        batch,
        seconds,
        cpu,
    })
}

fn median(mut rounds: Vec<Measured>) -> Measured {
    rounds.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
    rounds.swap_remove(ROUNDS / 2)
}
