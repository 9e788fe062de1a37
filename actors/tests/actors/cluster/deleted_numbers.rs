//! STOPs to the only number of an account, after the account has deleted it.

use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::directory::NewInstance;
use zajil_transport::TransportEvent;

use crate::support::faulty_store::store_with_faults;
use crate::support::people::{nth_person, suppresses, written};
use crate::support::test_cluster::TestCluster;
use crate::support::{per_second, posts, simulated};

/// No node has read the app before, so each knows it only from the store, as after a restart.
#[tokio::test(start_paused = true)]
async fn every_node_takes_a_stop_to_a_deleted_number() {
    let cluster = TestCluster::on(store_with_faults().1, 3).await;
    cluster.whatsapp.takes_posts();
    let (account, (settings, secrets)) = (cluster.account().await, posts::credentials("1"));
    let new = NewInstance {
        settings: settings.with("business", "700"),
        secrets,
        ..simulated("shop", per_second(1.0))
    };
    let created = cluster.engine(1).directory().create_instance(account, new);
    let instance = created.await.unwrap();
    let deleted = cluster
        .engine(1)
        .instances()
        .delete_instance(account, instance.id);
    deleted.await.unwrap();

    for node in 1..=3 {
        let person = nth_person(node as usize);
        let stop = written(&person, "STOP", cluster.engine(node).clock().now());
        let events = vec![TransportEvent::Inbound(Box::new(stop))];
        let posted = posts::post(cluster.engine(node).clone(), instance.clone(), events);
        posted.await.unwrap();
        sleep(Duration::from_secs(1)).await;

        for address in person.addresses() {
            for other in 1..=3 {
                assert!(suppresses(cluster.engine(other), account, &address.to_string()).await);
            }
        }
    }
}
