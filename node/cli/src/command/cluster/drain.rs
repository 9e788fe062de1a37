//! `zajil cluster drain`: drains a node and waits until it has stopped.

use std::time::Duration;

use anyhow::{Result, bail};
use http::StatusCode;
use tokio::time::{sleep, timeout};
use zajil_contract::operations::{ClusterReport, Drain, GetClusterReport, NodeReport};
use zajil_contract::words::{NodeState, StoreKind};
use zajil_tasks::boxed;

use super::super::connect;
use crate::client::{Client, NodeClient, NodeOptions, RequestError};
use crate::output::{self, shown};
use crate::settings::Settings;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Time limit: one minute more than the longest `node.drain_timeout`.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(660);

#[boxed(?Send)]
pub async fn run(settings: &Settings, target: NodeOptions) -> Result<()> {
    let client = connect(settings, &target)?;
    let before = client.call(GetClusterReport::call()).await?.data;
    let name = shown(&asked_node(&before).map(|node| &node.node));
    client.call(Drain::call()).await?;
    match timeout(DRAIN_TIMEOUT, follow(&client, &name)).await {
        Ok(Ok(())) => output::print_line(&format!("node {name} left")),
        Ok(Err(error)) => return Err(error.into()),
        Err(_) => bail!(
            "node {name} is still running after {} s",
            DRAIN_TIMEOUT.as_secs()
        ),
    }
    Ok(())
}

/// Prints the progress until the node has stopped or restarted.
async fn follow(client: &NodeClient, name: &str) -> Result<(), RequestError> {
    let mut printed = String::new();
    loop {
        match client.call(GetClusterReport::call()).await {
            Ok(cluster) => {
                let Some(now) = progress(&cluster.data) else {
                    return Ok(());
                };
                if now != printed {
                    output::print_line(&format!("node {name} drains: {now}"));
                }
                printed = now;
            }
            Err(
                RequestError::Unreachable { .. }
                | RequestError::ResponseLost {
                    proxy: Some(StatusCode::BAD_GATEWAY),
                    ..
                },
            ) => return Ok(()),
            // The node closed the connection, because it is stopping. Ask again until it is
            // unreachable.
            Err(RequestError::ResponseLost { .. }) => {}
            Err(error) => return Err(error),
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns `None` if the node does not drain.
fn progress(cluster: &ClusterReport) -> Option<String> {
    let node = asked_node(cluster).filter(|node| node.state == NodeState::Draining)?;
    let running = shown(&node.instances_running);
    Some(match (&cluster.store, node.shards_owned) {
        (StoreKind::Cql, shards @ 1..) => format!("{shards} shards to hand over"),
        _ => format!("finishing messages in flight, {running} numbers running"),
    })
}

fn asked_node(cluster: &ClusterReport) -> Option<&NodeReport> {
    cluster.nodes.iter().find(|node| node.here)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn progress_describes_the_asked_node() {
        let of = |store: &str, shards: u64| {
            let other = json!({ "node": 1, "here": false, "state": "live", "shards_owned": 900 });
            let asked = json!({
                "node": 2, "here": true, "state": "draining", "shards_owned": shards,
                "instances_running": 4,
            });
            let cluster = json!({ "store": store, "shards": 1_024, "nodes": [other, asked] });
            progress(&sample(cluster)).unwrap()
        };

        assert_eq!(of("cql", 124), "124 shards to hand over");
        let last = "finishing messages in flight, 4 numbers running";
        assert_eq!([of("cql", 0), of("embedded", 1_024)], [last, last]);
    }
}
