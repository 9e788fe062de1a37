//! Counts the database requests of all nodes during a period.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use crate::cluster::{Cluster, RequestCounts};
use crate::measure::now;
use crate::progress::{LOAD_MARGIN, step};

/// Time after which everything is flushed. Each shard is flushed every 5 s.
pub(super) const FLUSHED: Duration = Duration::from_secs(7);

/// Database requests during a period.
pub(super) struct DatabaseRequests {
    messages: u64,
    pub(super) seconds: f64,
    requests: RequestCounts,
}

impl DatabaseRequests {
    pub(super) fn total(&self) -> f64 {
        self.requests.values().sum()
    }

    /// Returns the number of requests of each kind, divided by `by`.
    pub(super) fn by_kind(&self, by: f64) -> Value {
        let of = |(kind, count): (&String, &f64)| (kind.clone(), json!(count / by));
        Value::Object(self.requests.iter().map(of).collect())
    }

    /// Returns the requests per message after subtracting those of an idle node. `count` is the
    /// total, `at_rest` the idle rate per second.
    pub(super) fn above(&self, count: f64, at_rest: f64) -> f64 {
        (count - at_rest * self.seconds).max(0.0) / self.messages as f64
    }
}

/// A period in which requests are counted.
pub(super) struct RequestCounter {
    before: RequestCounts,
    began: std::time::Instant,
}

impl RequestCounter {
    pub(super) async fn begin(cluster: &Cluster) -> Result<Self> {
        Ok(Self {
            before: cluster.requests().await?,
            began: now(),
        })
    }

    pub(super) async fn end(self, cluster: &Cluster, messages: u64) -> Result<DatabaseRequests> {
        let mut requests = cluster.requests().await?;
        for (kind, count) in &mut requests {
            *count -= self.before.get(kind).copied().unwrap_or_default();
        }
        Ok(DatabaseRequests {
            messages,
            seconds: (now() - self.began).as_secs_f64(),
            requests,
        })
    }
}

/// Counts the requests of nodes that have nothing to do.
pub(super) async fn at_rest(cluster: &Cluster, seconds: f64) -> Result<DatabaseRequests> {
    let time = Duration::from_secs_f64(seconds);
    let count = async {
        let counting = RequestCounter::begin(cluster).await?;
        tokio::time::sleep(time).await;
        counting.end(cluster, 1).await
    };
    step("count requests at rest", time + LOAD_MARGIN, count).await
}
