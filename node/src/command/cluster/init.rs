//! `zajil cluster init`: creates the keys and certificates with which nodes trust each other.

use std::path::PathBuf;

use clap::Args;
use zajil_cluster::link::{ClusterId, MAX_NODES};

#[cfg(feature = "cluster")]
pub(super) mod files;

/// Default validity of certificates: ten years, so that none expires while the cluster is in use.
const DAYS: u32 = 3_650;

/// Maximum validity of certificates.
const MAX_DAYS: i64 = 36_500;

/// Options of `zajil cluster init`.
#[derive(Args, Debug)]
pub struct InitArgs {
    /// Folder to create. With --add or --secrets-key, give the folder that you created for the
    /// cluster earlier.
    #[arg(long)]
    pub dir: PathBuf,
    /// Number of nodes. They are numbered from 1.
    #[arg(long, value_name = "N", required_unless_present_any = ["add", "secrets_key", "shared"],
          value_parser = clap::value_parser!(u64).range(1..=MAX_NODES))]
    pub nodes: Option<u64>,
    /// Create the keys for one more node of an existing cluster. For example, `--add 4` creates
    /// them for node 4.
    #[arg(long, value_name = "N", conflicts_with_all = ["nodes", "name"],
          value_parser = clap::value_parser!(u64).range(1..))]
    pub add: Option<u64>,
    /// Create one folder, DIR/shared, with keys that any number of nodes can share. DIR can be a
    /// new folder, or the folder of an existing cluster.
    #[arg(long, conflicts_with_all = ["nodes", "add", "secrets_key"])]
    pub shared: bool,
    /// Create the key that encrypts access tokens and other secrets, for a cluster that has no such
    /// key yet. The certificates do not change.
    #[arg(long, conflicts_with_all = ["nodes", "name", "add"])]
    pub secrets_key: bool,
    /// Name of the cluster, made of lowercase letters (a-z), digits and hyphens [default: `zajil-`
    /// followed by a random number].
    #[arg(long)]
    pub name: Option<ClusterId>,
    /// Validity of the certificates in days.
    #[arg(long, value_name = "D", default_value_t = DAYS,
          value_parser = clap::value_parser!(u32).range(1..=MAX_DAYS))]
    pub days: u32,
}
