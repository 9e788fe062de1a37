//! A no holds by every route, although nodes are killed during changes and while they send.

use anyhow::Result;
use zajil_tests::every_route;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it waits for a takeover after each kill"]
async fn three_nodes_obey_every_no() -> Result<()> {
    every_route::run_on_three_nodes().await
}
