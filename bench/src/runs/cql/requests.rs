//! Counts the database requests of nodes during a period.

use std::time::Duration;

use anyhow::Result;
use serde::Serialize;
use serde_json::{Value, json};

use crate::cluster::{Cluster, RequestCounts};
use crate::measure::now;
use crate::progress::{LOAD_MARGIN, step};

/// Time after which everything is flushed. Each group of shards is flushed every 30 s.
pub(super) const FLUSHED: Duration = Duration::from_secs(32);

/// Database requests during a period.
pub(super) struct DatabaseRequests {
    pub(super) seconds: f64,
    requests: RequestCounts,
    partitions: f64,
}

/// Work of the database. Requests alone would hide some of it, because one request can cover ten
/// partitions, and a Paxos round costs as much as several plain writes.
#[derive(Clone, Copy, Serialize)]
pub(super) struct Cost {
    pub(super) requests: f64,
    pub(super) partitions: f64,
    pub(super) paxos_rounds: f64,
}

impl DatabaseRequests {
    /// Returns the whole cost, divided by `by`.
    pub(super) fn cost(&self, by: f64) -> Cost {
        let of_kind = |kind: &str| self.requests.get(kind).copied().unwrap_or_default();
        Cost {
            requests: self.requests.values().sum::<f64>() / by,
            partitions: self.partitions / by,
            paxos_rounds: (of_kind("lwt") + of_kind("serial")) / by,
        }
    }

    /// Like [`Self::cost`], without what the `usual` traffic costs in the same time.
    pub(super) fn cost_above(&self, usual: &Self, by: f64) -> Cost {
        let (all, usual) = (self.cost(by), usual.cost(by * usual.seconds / self.seconds));
        Cost {
            requests: all.requests - usual.requests,
            partitions: all.partitions - usual.partitions,
            paxos_rounds: all.paxos_rounds - usual.paxos_rounds,
        }
    }

    /// Returns the number of requests of each kind, divided by `by`.
    pub(super) fn by_kind(&self, by: f64) -> Value {
        let of = |(kind, count): (&String, &f64)| (kind.clone(), json!(count / by));
        Value::Object(self.requests.iter().map(of).collect())
    }
}

/// Counts the requests that some nodes make until `work` is done.
pub(super) async fn count_during(
    cluster: &Cluster,
    nodes: &[u8],
    work: impl Future<Output = Result<()>>,
) -> Result<DatabaseRequests> {
    let ((before, earlier_partitions), began) = (cluster.requests(nodes).await, now());
    work.await?;
    let (mut requests, partitions) = cluster.requests(nodes).await;
    for (kind, count) in &mut requests {
        *count -= before.get(kind).copied().unwrap_or_default();
    }
    Ok(DatabaseRequests {
        seconds: (now() - began).as_secs_f64(),
        requests,
        partitions: partitions - earlier_partitions,
    })
}

/// Counts the requests that some nodes make in the next `time`.
pub(super) async fn count_for(
    cluster: &Cluster,
    nodes: &[u8],
    time: Duration,
) -> Result<DatabaseRequests> {
    let counting = count_during(cluster, nodes, async {
        tokio::time::sleep(time).await;
        Ok(())
    });
    step("count requests", time + LOAD_MARGIN, counting).await
}
