//! Compatibility with the last release: the metrics of a node with a database.

use anyhow::Result;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::interface::Interface;
use zajil_tests::program::Program;
use zajil_tests::released::{interface, read_text};

const FILE: &str = "cluster_metrics.txt";

/// Returns the metrics that exist from the start, not those that an error creates.
async fn metrics(program: Program) -> Result<Interface> {
    let builder = ClusterBuilder::new().nodes(1).run_as(program);
    let cluster = builder.start("released metrics").await?;
    let page = cluster.node(1).get("/metrics").await.expect_status(200);
    let mut metrics = Interface::default();
    metrics.add_metrics(&page.text());
    Ok(metrics)
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_metrics_of_the_last_release_remain() -> Result<()> {
    let today = metrics(Program::UnderTest).await?;

    assert_eq!(interface::unintended_breaks(FILE, &today)?, [""; 0]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/released with the previous version, after the writer for a single node"]
async fn manual_write_released_cluster_metrics() -> Result<()> {
    let all = metrics(Program::Previous).await?;
    let (all, single) = (all.to_string(), read_text(&interface::file("metrics.txt"))?);
    let is_new = |line: &&str| !single.lines().any(|known| known == *line);
    let lines: Vec<_> = all.lines().filter(is_new).collect();
    Ok(std::fs::write(
        interface::file(FILE),
        lines.join("\n") + "\n",
    )?)
}
