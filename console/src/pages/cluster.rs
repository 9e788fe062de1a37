//! Nodes and their shards. The API shows them only to operators.

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;

use crate::failure::Outcome;
use crate::view::counts::Count;
use crate::visit::Visit;

#[derive(Deserialize)]
struct Cluster {
    shards: Count,
    moving: Count,
    unowned: Count,
    nodes: Vec<Node>,
    troubles: Vec<Problem>,
}

#[derive(Deserialize)]
struct Node {
    name: String,
    here: bool,
    state: String,
    shards_owned: Count,
    #[serde(default)]
    version: String,
}

#[derive(Deserialize)]
struct Problem {
    at: Timestamp,
    what: String,
}

#[derive(Template)]
#[template(path = "cluster.html")]
struct ClusterPage<'a> {
    v: &'a Visit,
    cluster: Cluster,
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let cluster = v.get("/cluster").await?;
    v.render(&ClusterPage { v, cluster })
}
