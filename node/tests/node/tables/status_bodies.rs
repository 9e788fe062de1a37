//! What Meta's body of a status costs in the store, and for how long.

use tokio::time::Instant;
use zajil_storage::{Table, WRITE_INTERVAL};
use zajil_tasks::join_all;
use zajil_transport::ChangeSubject;

use super::activities::{OMAR, SARA, send, status_of, store_change};
use super::test_node::TestNode;

/// Returns a node with a webhook in Meta's format, and a status of its message to Sara.
async fn start() -> (TestNode, ChangeSubject) {
    let node = Box::pin(TestNode::start(false)).await;
    node.add_webhook_for_all_changes().await;
    let status = status_of(&node, send(&node, SARA).await);
    (node, status)
}

#[tokio::test(start_paused = true)]
async fn late_status_takes_one_row_until_its_event_expires() {
    let (node, status) = start().await;
    node.sweep_after(20).await;
    let before = node.keys();

    store_change(&node, SARA, status).await;

    let added = Vec::from_iter(&node.keys() - &before);
    let tables = Vec::from_iter(added.iter().map(|key| key.table));
    assert_eq!(tables, [Table::StatusBodies]);
    for (day, is_kept) in [(27, true), (29, false)] {
        node.sweep_after(day).await;
        assert_eq!(node.keys().contains(&added[0]), is_kept, "day {day}");
    }
}

#[tokio::test(start_paused = true)]
async fn statuses_behind_the_first_share_one_write() {
    let (node, status) = start().await;
    let begun = Instant::now();
    let node = &node;
    let stored_after = |_| async move {
        store_change(node, SARA, status).await;
        begun.elapsed().as_millis() / WRITE_INTERVAL.as_millis()
    };

    assert_eq!(stored_after(0).await, 0);
    assert_eq!(join_all((0..50).map(stored_after)).await, [1; 50]);
}

#[tokio::test(start_paused = true)]
async fn export_has_only_the_statuses_of_its_person() {
    let (node, _) = start().await;
    let status = status_of(&node, send(&node, OMAR).await);

    store_change(&node, OMAR, status).await;

    assert!(node.export(OMAR).await.contains(r#""new":"#));
    assert!(!OMAR.is_in(node.export(SARA).await.as_bytes()));
}
