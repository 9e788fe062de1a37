//! The database requests of lists, totals and the console with many numbers, and a restart.

use anyhow::Result;
use serde_json::json;
use tokio_util::sync::CancellationToken;
use zajil_tests::cloud_api::{CloudCluster, many};
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::metrics_page::MetricsPage;
use zajil_tests::operator::Pace;
use zajil_tests::wait::seconds;

use crate::many_numbers::Console;

const MAX_READS: f64 = 60.0;

async fn database_reads(cluster: &Cluster) -> f64 {
    let mut sum = 0.0;
    for number in cluster.running() {
        for (series, count) in MetricsPage::of(cluster.node(number)).await.samples {
            let is_read = series.contains("\"read\"") || series.contains("\"scan\"");
            if is_read && series.starts_with("zajil_cql_requests_total") {
                sum += count;
            }
        }
    }
    assert!(sum > 0.0);
    sum
}

async fn reads_of(cluster: &Cluster, action: impl AsyncFn()) -> f64 {
    let before = database_reads(cluster).await;
    action().await;
    database_reads(cluster).await - before
}

/// The campaign reads, too. So the cheapest of some tries counts.
async fn assert_cheap(cluster: &Cluster, path: &str, read: impl AsyncFn()) {
    // To render its metrics, each node reads the running batches.
    let mut of_metrics = f64::MAX;
    for _ in 0..5 {
        of_metrics = of_metrics.min(reads_of(cluster, async || ()).await);
    }
    let mut costs = Vec::new();
    while costs.len() < 3 || costs.iter().all(|cost| *cost > MAX_READS) {
        assert!(costs.len() < 20, "{path}: {costs:?}");
        costs.push(reads_of(cluster, &read).await - of_metrics);
    }
    println!("{path}: {costs:?}");
}

async fn check_pages(numbers: u32) -> Result<()> {
    let paces = vec![Pace::new(2.0, 1); numbers as usize];
    let mut cloud = CloudCluster::start(ClusterBuilder::new(), &paces, "pages").await?;
    let (cluster, rows) = (&mut cloud.cluster, numbers * 5);
    let (customer, console) = (cluster.customer_at(1), Console::open(cluster).await?);
    let batch = many::start_campaign(cluster, "autumn_offer", 0..rows, 2.0)
        .await
        .remove(0);
    let id = batch.trim_start_matches("/batches/");
    let cursor = customer.must_get("/messages").await["next_cursor"].take();
    for path in [
        "/stats",
        "/messages",
        &format!(
            "/messages?cursor={}",
            cursor.as_str().expect("the response has this field")
        ),
        "/messages?page=9",
        "/messages?status=pending",
        "/messages?status=failed",
        &format!("/messages?batch_id={id}"),
        "/messages?client_ref=order",
        "/instances",
        &batch,
    ] {
        assert_cheap(cluster, path, async || drop(customer.must_get(path).await)).await;
    }
    for page in [
        "/",
        "/messages",
        "/messages/received",
        "/numbers",
        "/campaigns",
        &format!("/campaigns/{id}"),
    ] {
        let show = async || assert_eq!(console.status(page).await, Some(200));
        assert_cheap(cluster, &format!("/console{page}"), show).await;
    }

    let end = CancellationToken::new();
    let restarting = async {
        let _ending = end.clone().drop_guard();
        assert!(cluster.stop_within(3, seconds(55)).await?.success());
        cluster.start(3).await?;
        cluster.await_balanced(seconds(120)).await;
        Ok(())
    };
    let reading = async {
        while !end.is_cancelled() {
            let page = customer.must_get("/messages").await;
            assert_eq!(page["total"], json!(rows));
            assert_eq!(page["next_cursor"], cursor);
            assert_eq!(customer.must_get("/stats").await["total"], json!(rows));
        }
    };
    tokio::join!(restarting, reading).0
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it creates 100 numbers"]
async fn pages_of_a_hundred_numbers_cost_few_reads() -> Result<()> {
    Box::pin(check_pages(100)).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it creates 1,000 numbers"]
async fn pages_of_a_thousand_numbers_cost_few_reads() -> Result<()> {
    Box::pin(check_pages(1_000)).await
}
