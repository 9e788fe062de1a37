//! Wrong cluster settings and copied data folders: the node refuses to start and names the error.

use std::fs;
use std::path::Path;
use std::process::ExitStatus;

use anyhow::Result;
use zajil_tests::Node;
use zajil_tests::cluster::{ClusterBuilder, ClusterConfig};
use zajil_tests::cql::Cql;
use zajil_tests::load::Load;
use zajil_tests::node::NodeOptions;
use zajil_tests::program;
use zajil_tests::test_run::{seeded_rng, temp_folder};
use zajil_tests::wait::seconds;

/// Asserts that a node does not start. Returns its error.
async fn start_error(folder: &Path, options: NodeOptions) -> String {
    match Node::start(folder, options).await {
        Ok(node) => panic!("it started: {}", node.log()),
        Err(why) => why.to_string(),
    }
}

fn assert_contains(message: &str, wanted: &[&str]) {
    for word in wanted {
        assert!(message.contains(word), "{word:?} is not in: {message}");
    }
}

async fn create_keys(home: &Path, name: &str, cluster: &str) -> Result<String> {
    let keys = home.join(name).to_string_lossy().into_owned();
    let arguments = [
        "cluster", "init", "--dir", &keys, "--nodes", "3", "--name", cluster,
    ];
    program::run(&arguments, home).await?;
    Ok(keys)
}

#[tokio::test(flavor = "multi_thread")]
async fn node_names_the_setting_that_prevents_its_start() -> Result<()> {
    let cql = Cql::shared("cluster bad input").await;
    let home = temp_folder()?;
    let data = |name: &str| home.path().join(name);
    let config = ClusterConfig::new(cql, "cluster bad input");

    let nowhere = config
        .node_options(1)
        .with("storage.contact_points", "127.0.0.1:1");
    assert_contains(
        &start_error(&data("a"), nowhere).await,
        &["database cannot be reached", "127.0.0.1:1"],
    );
    let open = config.node_options(1).with("cluster.gossip", "0.0.0.0:0");
    assert_contains(
        &start_error(&data("b"), open).await,
        &["0.0.0.0", "zajil cluster init"],
    );
    let open = config.node_options(1).with("cluster.link", "0.0.0.0:0");
    assert_contains(
        &start_error(&data("c"), open).await,
        &["0.0.0.0", "zajil cluster init"],
    );
    let unnamed = config.node_options(1).with("cluster.node", "");
    assert_contains(&start_error(&data("d"), unnamed).await, &["cluster.node"]);
    let keys = create_keys(home.path(), "keys", "zajil").await?;
    let foreign = config
        .node_options(2)
        .with("cluster.keys", format!("{keys}/node-1"));
    assert_contains(
        &start_error(&data("e"), foreign).await,
        &["certificate for node 2"],
    );
    let other = config
        .node_options(1)
        .with("cluster.id", "other")
        .with("cluster.keys", format!("{keys}/node-1"));
    assert_contains(&start_error(&data("f"), other).await, &["cluster other"]);

    // An unreachable seed does not prevent the start.
    let alone = config.node_options(1).with("cluster.seeds", "127.0.0.1:1");
    let first = Node::start(&data("g"), alone).await?;
    let few = config.node_options(2).with("storage.replication", "3");
    assert_contains(
        &start_error(&data("h"), few).await,
        &["keeps 1 copies", "3 are asked for"],
    );
    let same_folder = start_error(&data("g"), config.node_options(2)).await;
    assert_contains(&same_folder, &["already used by another process"]);
    drop(first);
    Ok(())
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &to.join(entry.file_name()))?;
        } else {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

fn code(status: ExitStatus) -> i32 {
    status.code().unwrap_or(-1)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes about a minute"]
async fn copied_data_folder_and_foreign_nodes_are_refused() -> Result<()> {
    let mut rng = seeded_rng("cluster_bad_input");
    let mut cluster = ClusterBuilder::new()
        .nodes(2)
        .start("cluster twins")
        .await?;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.await_successes(20, seconds(60)).await;

    // The copy uses other addresses, as it would on another machine.
    let twin_folder = cluster.folder.path().join("twin");
    copy(cluster.node(1).folder(), &twin_folder)?;
    let config = cluster.config();
    let elsewhere = config
        .node_options(1)
        .with("cluster.gossip", "127.0.0.1:0")
        .with("cluster.link", "127.0.0.1:0");
    let twin = start_error(&twin_folder, elsewhere).await;
    assert_contains(&twin, &["node 1", "copied data folder"]);
    let other = config.node_options(3).with("cluster.id", "other");
    let other = start_error(&cluster.folder.path().join("other"), other).await;
    assert_contains(
        &other,
        &[
            "belongs to cluster zajil",
            "this node belongs to cluster other",
        ],
    );

    // A node with keys would own shards that nodes without keys cannot reach.
    let keys = create_keys(cluster.folder.path(), "keys", "zajil").await?;
    let own = format!("{keys}/node-3");
    let stranger = cluster.config().node_options(3).with("cluster.keys", own);
    let stranger = start_error(&cluster.folder.path().join("stranger"), stranger).await;
    assert_contains(
        &stranger,
        &["use no keys", "this node uses keys of authority"],
    );

    load.stop_after(20, seconds(60)).await;
    cluster.await_balanced(seconds(60)).await;
    cluster.check_guarantees().await.assert_clean();
    let ended = cluster.stop(1).await?;
    assert_eq!(code(ended), 0, "{}", cluster.node(1).log());
    Ok(())
}
