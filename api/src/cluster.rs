//! Route that shows operators the nodes: `/cluster` of the operations API, without addresses.

use axum::extract::State;
use zajil_contract::cluster::{ClusterNode, ClusterState, GetCluster};
use zajil_model::problem;

use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::router::Router;
use crate::state::ApiState;

pub(crate) mod status;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(get_cluster);
}

async fn get_cluster(
    State(api): State<ApiState>,
    caller: Authorized<GetCluster>,
) -> HandlerResult<ClusterState> {
    if !caller.is_operator() {
        return Err(problem::operators_only().into());
    }
    let report = status::report(&api.engine, api.engine.is_draining());
    let nodes = report.nodes.into_iter().map(|node| ClusterNode {
        name: node.node.to_string(),
        here: node.here,
        state: node.state,
        shards_owned: node.shards_owned,
        version: node.version,
    });
    envelope::data(ClusterState {
        shards: report.shards,
        moving: report.moving.unwrap_or(0),
        unowned: report.nobody.unwrap_or(0),
        nodes: nodes.collect(),
        troubles: report.troubles.unwrap_or_default(),
    })
    .answer()
}
