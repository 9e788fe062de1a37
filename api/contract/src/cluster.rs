//! The nodes and their shards, as users with the mark `operator` see them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::Viewer;

use crate::route::Access::User;
use crate::route::routes;
use crate::time::ApiTime;
use crate::words::NodeState;

routes! {
    /// Shows the nodes and their shards.
    ///
    /// This concerns all accounts, so a user needs the mark `operator`.
    GetCluster {
        get_cluster: GET "/cluster",
        access: User(Viewer),
        returns: ClusterState,
        reference: "General" [200 = "The cluster."],
    }
}

/// The cluster, as the node that answers knows it.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterState {
    /// Number of all shards.
    pub shards: u64,
    /// Shards that are changing their owner.
    pub moving: u64,
    /// Shards without an owner.
    pub unowned: u64,
    /// All nodes.
    pub nodes: Vec<ClusterNode>,
    /// Recent problems of this node.
    pub troubles: Vec<ClusterTrouble>,
}

/// A node of the cluster.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterNode {
    /// Its number, or `local` for a single node.
    pub name: String,
    /// Whether it has answered this request.
    pub here: bool,
    /// Its state, such as `live` or `dead`.
    #[schema(value_type = String)]
    pub state: NodeState,
    /// Number of its shards.
    pub shards_owned: u64,
    /// Version of its program, if that is known.
    pub version: Option<String>,
}

/// A problem of a node.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterTrouble {
    /// Time of the problem.
    pub at: ApiTime,
    /// The problem as a sentence for people.
    pub what: String,
}
