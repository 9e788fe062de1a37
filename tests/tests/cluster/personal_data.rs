//! An erasure, and the end of a user's access, apply on every node at once.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::cloud_api::CloudCluster;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::erasure;
use zajil_tests::operator::{Operator, Pace};

async fn assert_sessions_end(cluster: &Cluster) {
    let (operator, account) = (cluster.node(1).operator(), cluster.account.id);
    let login = Some(json!({ "email": "sara@example.com", "password": "correct horse" }));
    for method in [Method::DELETE, Method::PATCH] {
        let user = operator
            .dashboard(account, Method::POST, "/users", login.clone())
            .await
            .expect_status(201)
            .data();
        let session = operator
            .dashboard(account, Method::POST, "/auth/login", login.clone())
            .await
            .data();
        let elsewhere = Operator::new(
            cluster.node(2).addresses().clone(),
            session["token"].as_str().unwrap_or_default(),
        );
        elsewhere
            .dashboard(account, Method::GET, "/auth/me", None)
            .await
            .expect_status(200);

        let disable = (method == Method::PATCH).then(|| json!({ "disabled": true }));
        operator
            .dashboard(account, method, &format!("/users/{}", user["id"]), disable)
            .await
            .expect_status(200);

        elsewhere
            .dashboard(account, Method::GET, "/auth/me", None)
            .await
            .expect_status(401);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn erased_people_and_removed_users_are_gone_on_every_node() -> Result<()> {
    let Some(cloud) = CloudCluster::start(
        ClusterBuilder::new(),
        &[Pace::new(80.0, 8)],
        "personal data",
    )
    .await?
    else {
        return Ok(());
    };
    cloud.post_callbacks_to_all();
    let cluster = &cloud.cluster;
    let nodes = [1, 2, 3].map(|number| cluster.customer_at(number));

    erasure::assert_leaves_nothing(&nodes, &cloud.cloud_api, cluster.instances[0]).await?;
    assert_sessions_end(cluster).await;
    Ok(())
}
