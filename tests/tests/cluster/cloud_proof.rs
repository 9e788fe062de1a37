//! The proof of a Cloud API number in a cluster, where Meta posts callbacks to any node.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::cloud_api::CloudCluster;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::wait::seconds;

const PACE: Pace = Pace::new(70.0, 10);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it needs a cluster of its own"]
async fn proof_gets_the_callbacks_of_other_nodes() -> Result<()> {
    let test = "proof_gets_the_callbacks_of_other_nodes";
    let cloud = CloudCluster::start(ClusterBuilder::new(), &[PACE], test).await?;
    let (cluster, phone) = (&cloud.cluster, phone_number(1));
    let [asked, other] = [0, 1].map(|place| cluster.node(cluster.running()[place]));
    cloud.cloud_api.send_webhooks_to(other.addresses());
    let (operator, path) = (asked.operator(), "/instances/cloud-0/proof/answers");

    zajil_tests::until("a reply is recorded", seconds(60), async || {
        cloud.cloud_api.receive_text(&phone, "Hello").await;
        let body = Some(json!({ "recipient": phone }));
        let answers = operator.dashboard(cluster.account.id, Method::POST, path, body);
        let answers = answers.await.json().to_string();
        answers.contains("messages[].from: the phone").then_some(())
    })
    .await;
    Ok(())
}
