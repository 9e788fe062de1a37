//! `zajil cluster`: commands for nodes that share one store.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_node_cli::client::NodeOptions;
use zajil_node_cli::command::cluster::{drain, status};
use zajil_node_cli::command::{examples, run_client};
use zajil_node_cli::settings::Settings;

mod init;
#[cfg_attr(not(feature = "cluster"), allow(dead_code))]
mod secrets_key;

/// Create the keys of a cluster, show its nodes, or shut a node down gracefully.
#[derive(Args, Debug)]
pub struct ClusterArgs {
    /// Subcommand to run.
    #[command(subcommand)]
    pub action: ClusterAction,
}

/// Subcommands of `zajil cluster`.
#[derive(Debug, Subcommand)]
pub enum ClusterAction {
    /// Create the keys and certificates of a cluster, or of one more node.
    ///
    /// Nodes on different machines authenticate each other with certificates, and use a shared key
    /// to encrypt their gossip (the messages by which they keep track of each other). This command
    /// writes the certificates and the key to a folder, with a subfolder for each node. It contacts
    /// no node and never overwrites a file. You need no keys if all nodes run on one machine and
    /// listen only on 127.0.0.1.
    #[command(after_help = examples(&[
        "zajil cluster init --dir zajil-cluster --nodes 3",
        "zajil cluster init --dir zajil-cluster --add 4",
        "zajil cluster init --dir zajil-cluster --shared",
    ]))]
    Init(init::InitArgs),
    /// Show the nodes of a cluster, with their state, shards, lease, connection and version.
    ///
    /// The command asks one node, and the table shows the cluster as that node sees it. A lease is
    /// a node's permission to send, which it renews every few seconds. The age of the lease is
    /// shown only for the node that you ask. A node's state is `joining`, `live`, `draining`,
    /// `silent`, `suspended` or `dead`. A `draining` node is handing its shards over. A `silent`
    /// node still has its lease, but the other nodes do not hear from it. A `suspended` node could
    /// not renew its lease, and sends nothing. The shards of a `dead` node have been taken over by
    /// other nodes. Below the table, the command lists the shards that are moving or have no owner.
    /// It also shows the latest problems of the node that you ask, and why that node is not ready.
    #[command(after_help = examples(&[
        "zajil cluster status --data-dir /var/lib/zajil",
        "zajil cluster status --operations-url http://10.0.0.7:8081",
    ]))]
    Status(NodeOptions),
    /// Shut a node down gracefully, and wait until it has stopped.
    ///
    /// This does the same as SIGTERM. The node finishes the messages that it is sending, and hands
    /// its shards over to other nodes. The setting `node.drain_timeout` limits how long this may
    /// take. Then the node exits with code 0. If a supervisor restarts the process whenever it
    /// exits, the node starts again.
    #[command(after_help = examples(&[
        "zajil cluster drain --data-dir /var/lib/zajil",
        "zajil cluster drain --operations-url http://10.0.0.7:8081 --token TOKEN",
    ]))]
    Drain(NodeOptions),
}

pub fn run(settings: &Settings, args: ClusterArgs) -> Result<ExitCode> {
    match args.action {
        #[cfg(feature = "cluster")]
        ClusterAction::Init(args) => init::files::run(args),
        #[cfg(not(feature = "cluster"))]
        ClusterAction::Init(_) => Err(crate::left_out::LeftOut::Cluster.into()),
        ClusterAction::Status(target) => run_client(status::run(settings, target)),
        ClusterAction::Drain(target) => run_client(drain::run(settings, target)),
    }
}
