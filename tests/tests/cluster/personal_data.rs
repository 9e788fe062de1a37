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
    let login = Some(json!({ "email": "sara@example.com", "password": "purple ladder" }));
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
    let cloud = CloudCluster::start(
        ClusterBuilder::new(),
        &[Pace::new(80.0, 8)],
        "personal data",
    )
    .await?;
    cloud.post_callbacks_to_all();
    let cluster = &cloud.cluster;
    let nodes = [1, 2, 3].map(|number| cluster.customer_at(number));

    erasure::assert_leaves_nothing(&nodes, &cloud.cloud_api, cluster.instances[0]).await?;
    assert_sessions_end(cluster).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes about a minute"]
async fn erasure_after_the_owners_kill_has_true_counts() -> Result<()> {
    let mut cluster = ClusterBuilder::new().start("erasure and kill").await?;
    let (account, instance) = (cluster.account.id, cluster.instances[0]);
    let in_an_hour = zajil_tests::clock::wall_micros() + 3_600_000_000;
    let message = json!({
        "instance": instance, "recipient": "+966501234567", "content": "later",
        "send_at": jiff::Timestamp::from_microsecond(in_an_hour)?.to_string(),
    });
    cluster
        .customer
        .post("/messages/send", &message)
        .await
        .expect_status(201);
    let owner = cluster.owner(instance).await;
    cluster.kill(owner).await;
    let operator = cluster.node(cluster.running()[0]).operator();

    let erased = operator
        .dashboard(account, Method::DELETE, "/people/966501234567", None)
        .await;

    // Whether something is missing depends on the time of the takeover.
    let data = erased.data();
    let status = if data["missing"] == json!([]) {
        200
    } else {
        202
    };
    assert_eq!(
        (erased.status, &data["outbound"]),
        (status, &json!(1)),
        "{}",
        erased.text()
    );
    let log = operator
        .dashboard(account, Method::GET, "/audit?action=person", None)
        .await
        .data();
    let detail = log["lines"][0]["detail"].as_str().unwrap_or_default();
    assert!(detail.starts_with("1 outbound, 0 inbound"), "{log}");
    Ok(())
}
