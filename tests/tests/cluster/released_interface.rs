//! Compatibility with released versions: the metrics of a node with a database.

use anyhow::Result;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::interface::Interface;
use zajil_tests::previous_version::VERSION;
use zajil_tests::program::Program;
use zajil_tests::released::{VERSIONS, interface_folder, read_text};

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
async fn cluster_metrics_of_released_versions_remain() -> Result<()> {
    let today = metrics(Program::UnderTest).await?;

    for version in VERSIONS {
        let released = Interface::parse(&read_text(&interface_folder(version).join(FILE))?);
        assert_eq!(released.requests_broken_by(&today), [""; 0], "{version}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/released with the previous version, after the writer for a single node"]
async fn manual_write_released_cluster_metrics() -> Result<()> {
    let all = metrics(Program::Previous).await?;
    let folder = interface_folder(VERSION);
    let (all, single) = (all.to_string(), read_text(&folder.join("metrics.txt"))?);
    let is_new = |line: &&str| !single.lines().any(|known| known == *line);
    let lines: Vec<_> = all.lines().filter(is_new).collect();
    Ok(std::fs::write(folder.join(FILE), lines.join("\n") + "\n")?)
}
