//! Nodes and their shards. The API shows them only to operators.

use askama::Template;
use zajil_contract::cluster::{ClusterState, GetCluster};

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "cluster.html")]
struct ClusterPage<'a> {
    visit: &'a Visit,
    cluster: ClusterState,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let cluster = visit.get(GetCluster::call()).await?;
    visit.render(&ClusterPage { visit, cluster })
}
