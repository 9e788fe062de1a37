//! Benchmark `send`: from a press of the console's Send button to the first message at Meta, beside
//! the previous version.

use anyhow::{Context, Result, ensure};
use http::Method;
use serde::Serialize;
use serde_json::json;
use zajil_tests::http::RequestOptions;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::wait::{millis, seconds};

use super::campaign::{TEMPLATE, await_quiet};
use super::contacts::import;
use crate::cloud_node::CloudNode;
use crate::cluster::OWN_PROGRAM;
use crate::graph::Graph;
use crate::measure::{cpu_of, each, now};
use crate::result::{BenchResult, Goal, NO_REGRESSION};
use crate::runs::{BenchOptions, print_result};

/// With `typing`, saving the step reads only the first rows.
const RECIPIENTS: &str =
    "step=recipients&source=groups&group_ids=1&column.1=name&column.2=City&typing=on";

/// What a user waits for after the press.
#[derive(Clone, Copy, Serialize)]
struct Waits {
    page_seconds: f64,
    first_message_seconds: f64,
    /// For each contact, until the first message.
    cpu_us: f64,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let rows = run.rows.unwrap_or(run.count(200_000, 3_000));
    let own = press(&run, OWN_PROGRAM, rows).await?;
    // Only a build with the same profile is a fair baseline, so it must be named.
    let previous = match previous_version::path_if_named() {
        Some(_) => Some(press(&run, Program::Previous, rows).await?),
        None => None,
    };
    let details = json!({ "rows": rows, "node": own, "previous": previous });
    let figure = |name, value| BenchResult::new("send", name, value, "s", details.clone());
    print_result(&figure("page", own.page_seconds).with_goal(Goal::AtMost(1.0)));
    let first = figure("first_message", own.first_message_seconds);
    print_result(&match previous {
        Some(previous) => first
            .with_baseline("previous version", previous.first_message_seconds)
            .with_goal(NO_REGRESSION),
        None => first,
    });
    Ok(())
}

async fn press(run: &BenchOptions, program: Program, rows: u32) -> Result<Waits> {
    let folder = run.folder()?;
    let graph = Graph::start_for_campaign(folder.path(), 1).await?;
    let node = CloudNode::start_as(program, folder.path(), &graph, 1, 80).await?;
    for (path, list) in import(0..rows, 0) {
        let imported = node
            .customer
            .call(Method::POST, &path, list.timeout(seconds(3_600)));
        imported.await?.expect_status(201);
    }
    node.read_templates().await;
    let user = node.browser().await;
    let message = format!("name=offer&instance=number-0&template={TEMPLATE}+(en_US)&next=on");
    let created = user.post("/console/campaigns/new", &message).await;
    let draft = created
        .header("location")
        .and_then(|step| step.split('?').next());
    let draft = draft.context("the first step leads to no draft")?;
    user.post(draft, RECIPIENTS).await.expect_status(200);
    let process = node.process()?;
    await_quiet(process).await?;

    let (began, cpu) = (now(), cpu_of(process)?);
    let form = format!("revision=1&people={rows}");
    let form = RequestOptions::bytes("application/x-www-form-urlencoded", form)
        .with("sec-fetch-site", "same-origin")
        .timeout(seconds(3_600));
    let pressed = user.call("POST", &format!("{draft}/start"), form).await;
    let page = pressed.header("location").with_context(|| pressed.text())?;
    ensure!(page.contains("/campaigns/"), "the press leads to {page}");
    user.get(page).await.expect_status(200);
    let page_seconds = (now() - began).as_secs_f64();
    while graph.counts().await?.accepted == 0 {
        ensure!(now() - began < seconds(3_600), "no message leaves");
        tokio::time::sleep(millis(20)).await;
    }
    Ok(Waits {
        page_seconds,
        first_message_seconds: (now() - began).as_secs_f64(),
        cpu_us: each(cpu_of(process)? - cpu, rows.into()),
    })
}
