//! Library API: several nodes in one process, and restarts of a node.

use zajil_node::{Config, Node};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_nodes_run_side_by_side_in_one_process() {
    let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let [first, second] = &folders;

    let mut one = Node::start(Config::in_folder(first.path())).await.unwrap();
    let mut two = Node::start(Config::in_folder(second.path())).await.unwrap();

    assert_ne!(one.api(), two.api());
    let keys =
        [&mut one, &mut two].map(|node| node.take_first_run_report().unwrap().key().to_owned());
    assert_ne!(keys[0], keys[1]);
    one.stop().await.unwrap();
    two.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_first_start_creates_an_account() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = Node::start(Config::in_folder(folder.path())).await.unwrap();
    assert!(node.take_first_run_report().is_some());
    node.stop().await.unwrap();

    let mut again = Node::start(Config::in_folder(folder.path())).await.unwrap();

    assert!(again.take_first_run_report().is_none());
    again.stop().await.unwrap();
}
