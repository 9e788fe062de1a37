//! A no holds by every route, although the node is killed during changes and while it sends.

use anyhow::Result;
use zajil_tests::every_route;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it waits for scheduled messages, and for the webhooks that a kill has lost"]
async fn one_node_obeys_every_no() -> Result<()> {
    every_route::run_on_one_node().await
}
