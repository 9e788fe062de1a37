//! Ends the wait of `zajil status` on a node that cannot reach the owners of the instances.
//!
//! A fixed time limit would also cut short a large installation that is merely slow.

use std::time::Duration;

use tokio::time::sleep;
use zajil_contract::operations::{ClusterReport, GetClusterReport, NodeName};

use crate::client::{Client, NodeClient};
use crate::exit::Unavailable;

/// Time between two looks at the cluster. Most runs of the command end before the first one.
const LOOK_INTERVAL: Duration = Duration::from_secs(3);

/// Returns when the node reports that it cannot reach an owner.
pub(super) async fn noticed(client: &NodeClient) -> Unavailable {
    loop {
        sleep(LOOK_INTERVAL).await;
        // The other requests of the command report a node that does not respond.
        if let Ok(cluster) = client.call(GetClusterReport::call()).await
            && let Some(error) = unreached_owners(&cluster.data)
        {
            return error;
        }
    }
}

fn unreached_owners(cluster: &ClusterReport) -> Option<Unavailable> {
    let node = |number: u64| {
        let name = NodeName::Number(number);
        cluster.nodes.iter().find(|node| node.node == name)
    };
    let mut owners = Vec::new();
    for cut in cluster.cuts.iter().flatten() {
        let is_from_here = node(cut.from).is_some_and(|from| from.here);
        if is_from_here && node(cut.to).is_some_and(|to| to.shards_owned > 0) {
            owners.push(format!("node {} at {}", cut.to, cut.link));
        }
    }
    (!owners.is_empty()).then(|| {
        Unavailable(format!(
            "this node cannot reach {} (TCP); run `zajil cluster status`, or repeat the command on \
             another node",
            owners.join(", ")
        ))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;
    use crate::exit::Failure;

    /// Returns the report of the node `here` after node 1 has stepped aside for node 2.
    fn report(here: u64) -> ClusterReport {
        let node = |number: u64, state: &str, shards: u64| {
            let is_here = number == here;
            json!({ "node": number, "here": is_here, "state": state, "shards_owned": shards })
        };
        let nodes = [node(1, "cut_off", 0), node(2, "live", 1_024)];
        let cuts = json!([
            { "from": 1, "to": 2, "link": "10.0.0.2:7947" },
            { "from": 2, "to": 1, "link": "10.0.0.1:7947" },
        ]);
        sample(json!({ "store": "cql", "shards": 1_024, "nodes": nodes, "cuts": cuts }))
    }

    #[test]
    fn cut_off_node_names_the_owners_that_it_misses() {
        let error = anyhow::Error::new(unreached_owners(&report(1)).unwrap());

        let text = error.to_string();
        assert!(
            text.contains("reach node 2 at 10.0.0.2:7947 (TCP)"),
            "{text}"
        );
        assert_eq!(Failure::of(&error), Failure::Unavailable);
    }

    #[test]
    fn node_that_reaches_all_owners_goes_on_waiting() {
        assert!(unreached_owners(&report(2)).is_none());
    }
}
