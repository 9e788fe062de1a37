//! Tests of the events that report connections and disconnections of instances.

use std::time::Duration;

use crate::support::test_cluster::TestCluster;
use crate::support::{per_second, text};
use zajil_actors::feed::{FeedCursor, FeedEvent, FeedRequest, FeedType};
use zajil_model::lease::SEND_DURATION;
use zajil_model::webhook::EventKind;
use zajil_transport::{SessionEvent, TransportEvent};

/// Time in which every change is reported, and its event can be read.
const REPORT_TIME: Duration = Duration::from_secs(30);

/// Returns the events of an instance whose session is replaced by another one.
async fn events_of_replaced_session(has_lease: bool) -> Vec<EventKind> {
    let mut cluster = TestCluster::new(1).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(5.0)).await;
    let messages = vec![text("+966501234567", "hello")];
    cluster.send(1, &instance, messages).await.unwrap();
    tokio::time::sleep(REPORT_TIME).await;
    if !has_lease {
        cluster.stop_lease_renewal(1);
        tokio::time::sleep(SEND_DURATION).await;
    }

    let replaced = TransportEvent::Session(SessionEvent::Replaced);
    cluster.whatsapp.report(replaced).await;
    tokio::time::sleep(REPORT_TIME).await;

    let request = FeedRequest {
        account,
        after: FeedCursor::default(),
        limit: 10,
        types: &[FeedType::Instance],
    };
    let page = cluster.engine(1).feed().read(request).await.unwrap();
    page.events.iter().filter_map(FeedEvent::kind).collect()
}

#[tokio::test(start_paused = true)]
async fn owner_reports_a_replaced_session() {
    let events = events_of_replaced_session(true).await;

    assert_eq!(
        events,
        [
            EventKind::InstanceConnected,
            EventKind::InstanceDisconnected
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn node_without_a_lease_reports_nothing() {
    let events = events_of_replaced_session(false).await;

    assert_eq!(events, [EventKind::InstanceConnected]);
}
