//! Grafana dashboards: every query in `deploy/grafana` is valid and returns data.
//!
//! The tests run the queries against nodes under load. So they find misspelt metrics and labels,
//! which would leave a panel empty.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};
use zajil_tests::batches::RecipientFile;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::Load;
use zajil_tests::prometheus::Prometheus;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::{seeded_rng, temp_folder};
use zajil_tests::wait::{await_with_progress, seconds};
use zajil_tests::{Scenario, program};

/// Panels that are empty while nothing fails.
const ERRORS_ONLY: [&str; 3] = ["Failed connections", "Alerts", "Numbers in trouble"];

/// Values for the variables of Grafana.
const VARIABLES: [(&str, &str); 5] = [
    ("$__rate_interval", "30s"),
    ("$__range", "60s"),
    ("$node", ".*"),
    ("$name", ".*"),
    ("$account", ".*"),
];

/// A query with the title of its panel.
struct Query {
    panel: String,
    text: String,
}

fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns the queries of a dashboard.
fn queries(dashboard: &str) -> Result<Vec<Query>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/grafana/dashboards");
    let text = fs::read_to_string(folder.join(dashboard).with_extension("json"))?;
    let dashboard: Value = serde_json::from_str(&text)?;
    let mut queries = Vec::new();
    for panel in elements(&dashboard["panels"]) {
        for target in elements(&panel["targets"]) {
            let text = target["expr"].as_str().context("a target has a query")?;
            let mut text = text.to_owned();
            for (name, value) in VARIABLES {
                text = text.replace(name, value);
            }
            let panel = panel["title"].as_str().unwrap_or_default().to_owned();
            queries.push(Query { panel, text });
        }
    }
    Ok(queries)
}

/// Waits until all queries of a dashboard have a result.
async fn await_values(prometheus: &Prometheus, dashboard: &str) -> Result<()> {
    let queries = queries(dashboard)?;
    assert!(!queries.is_empty(), "{dashboard} has no panels");
    await_with_progress("complete", seconds(60), async || {
        let mut empty = Vec::new();
        for Query { panel, text } in &queries {
            let series = prometheus.query(text).await.expect("a valid query");
            if series.is_empty() && !ERRORS_ONLY.contains(&panel.as_str()) {
                empty.push(format!("{dashboard}, {panel}: {text}"));
            }
        }
        if empty.is_empty() { Ok(()) } else { Err(empty) }
    })
    .await;
    Ok(())
}

/// Starts a batch that takes longer than its messages live, with an instance that has a daily cap.
async fn start_batch(scenario: &Scenario, instance: u64) {
    let rate = json!({ "count": 2, "per": "second" });
    let pacing = json!({ "rate": rate, "burst": 1, "daily_cap": 100_000 });
    let path = format!("/instances/{instance}");
    let changed = scenario
        .operator
        .dashboard(
            scenario.account.id,
            Method::PATCH,
            &path,
            Some(json!({ "pacing": pacing })),
        )
        .await;
    changed.expect_status(200);
    let sender = instance.to_string();
    let new =
        json!({ "name": "autumn", "instance": sender, "content": "Dear {{name}}", "ttl": 300 });
    let (customer, rows) = (&scenario.customer, RecipientFile::mixed(1_000, &[]).text);
    let path = customer.create_batch(&new).await;
    customer.upload(&path, rows).await;
    customer.must_post(&format!("{path}/start")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn panels_of_a_single_node_have_values() -> Result<()> {
    let mut rng = seeded_rng("dashboards");
    let paces = [(200.0, 20), (2.0, 1)];
    let scenario = ScenarioBuilder::new().paces(&paces).start().await?;
    let folder = scenario.folder.path();
    let prometheus = Prometheus::start(folder, &[&scenario.node]).await?;
    start_batch(&scenario, scenario.instances[1]).await;
    let backup = json!({ "file": folder.join("backup") });
    let written = scenario.operator.operations("/backup", backup).await;
    written.expect_status(200);

    let load = Load::new(&scenario.instances[..1]).start(&scenario.customer, &mut rng);

    for dashboard in ["overview", "delivery", "channels", "node"] {
        await_values(&prometheus, dashboard).await?;
    }
    load.stop().await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes about a minute"]
async fn panels_of_a_cluster_have_values() -> Result<()> {
    let mut rng = seeded_rng("dashboards of a cluster");
    let home = temp_folder()?;
    let keys = program::create_keys(home.path()).await?;
    let builder = ClusterBuilder::new().keys(keys);
    let cluster = builder.start("dashboards").await?;
    let nodes = [1, 2, 3].map(|number| cluster.node(number));
    let prometheus = Prometheus::start(home.path(), &nodes).await?;

    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);

    await_values(&prometheus, "cluster").await?;
    load.stop().await;
    Ok(())
}
