//! Route that shows operators the nodes: `/cluster` of the operations API, without addresses.

use axum::extract::State;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

use crate::auth::{AnyKeyGrant, Authorized};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::operations::cluster::status;
use crate::state::ApiState;

/// The cluster, as the node that answers knows it.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ClusterState {
    /// Number of all shards.
    shards: u64,
    /// Shards that are changing their owner.
    moving: u64,
    /// Shards without an owner.
    unowned: u64,
    /// All nodes.
    nodes: Vec<ClusterNode>,
    /// Recent problems of this node.
    troubles: Vec<ClusterTrouble>,
}

/// A node of the cluster.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ClusterNode {
    /// Its number, or `local` for a single node.
    name: String,
    /// Whether it has answered this request.
    here: bool,
    /// Its state, such as `live` or `dead`.
    state: String,
    /// Number of its shards.
    shards_owned: u64,
    /// Version of its program, if that is known.
    version: Option<String>,
}

/// A problem of a node.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ClusterTrouble {
    /// Time of the problem.
    #[schema(format = DateTime)]
    at: String,
    /// The problem as a sentence for people.
    what: String,
}

/// Shows the nodes and their shards.
///
/// This concerns all accounts, so a user needs the mark `operator`.
#[utoipa::path(
    get, path = "/cluster", operation_id = "get_cluster", tag = "General",
    responses((status = 200, body = Data<ClusterState>, description = "The cluster."))
)]
pub(crate) async fn get_cluster(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    if !caller.is_operator() {
        return Err(ApiError::NoOperator);
    }
    let status = status(&api.engine, api.engine.is_draining());
    let list = |name: &str| status[name].as_array().into_iter().flatten();
    let text = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    let count = |value: &Value| value.as_u64().unwrap_or(0);
    let node = |it: &Value| ClusterNode {
        name: text(&it["node"]),
        here: it["here"] == true,
        state: text(&it["state"]),
        shards_owned: count(&it["shards_owned"]),
        version: it["version"].as_str().map(str::to_owned),
    };
    envelope::data(ClusterState {
        shards: count(&status["shards"]),
        moving: count(&status["moving"]),
        unowned: count(&status["nobody"]),
        nodes: list("nodes").map(node).collect(),
        troubles: list("troubles")
            .map(|it| ClusterTrouble {
                at: text(&it["at"]),
                what: text(&it["what"]),
            })
            .collect(),
    })
    .answer()
}
