//! During an upgrade from version 0.4, no node sends a message in Meta's format without some of its
//! fields.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::cloud_api::CloudCluster;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::operator::Pace;
use zajil_tests::program::Program;
use zajil_tests::wait::seconds;
use zajil_tests::{eventually, previous_version};

async fn upgrade(cluster: &mut Cluster, node: u8) -> Result<()> {
    cluster.stop_within(node, seconds(55)).await?;
    cluster.run_next(node, Program::UnderTest);
    cluster.start(node).await?;
    cluster.await_balanced(seconds(60)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn extra_fields_are_refused_until_the_upgrade_ends() -> Result<()> {
    previous_version::provide().await?;
    let builder = ClusterBuilder::new().run_as(Program::Previous);
    let script = json!({ "record_bodies": true, "limits": { "window": false } });
    let paces = [Pace::new(70.0, 10)];
    let mut cloud =
        CloudCluster::start_with_script(builder, &paces, &script, "graph upgrade").await?;
    let number = cloud.cluster.instances[0];
    let as_string = json!({ "messaging_product": "whatsapp", "to": "966501234567",
        "type": "text", "text": r#"{"body":"Hello"}"# });
    let mut direct = as_string.clone();
    direct["category"] = json!("utility");
    let path = format!("{number}/messages");

    upgrade(&mut cloud.cluster, 1).await?;
    let customer = cloud.cluster.customer_at(1);
    let refused = customer.call_graph(Method::POST, &path, &direct).await;
    assert_eq!(refused.expect_status(503).json()["error"]["code"], 131_016);
    customer.must_post_graph(number, as_string.clone()).await;
    cloud
        .cloud_api
        .assert_relayed(std::slice::from_ref(&as_string))
        .await;

    for node in [2, 3] {
        upgrade(&mut cloud.cluster, node).await?;
    }
    eventually(seconds(60), 200, async || {
        customer
            .call_graph(Method::POST, &path, &direct)
            .await
            .status
    })
    .await;
    cloud.cloud_api.assert_relayed(&[as_string, direct]).await;
    Ok(())
}
