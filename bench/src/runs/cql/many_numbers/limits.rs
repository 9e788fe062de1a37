//! Benchmark `cql_limits`: what the daily limit and the marketing cap add to the database's work
//! for a message of a slow number, with user ids and statuses.
//!
//! It counts partitions as well as requests, because a request with ten partitions saves the
//! database little.

use std::sync::Arc;

use anyhow::Result;
use http::Method;
use scylla::client::session_builder::SessionBuilder;
use serde_json::json;
use zajil_tests::tcp_proxy::{LoadBalancer, ProxyTarget, TcpProxy};

use super::Sender;
use crate::result::{BenchResult, Goal};
use crate::runs::cql::requests::{RequestCounter, at_rest};
use crate::runs::{BenchOptions, print_result};

/// Messages a second of all numbers together. With 40 numbers, hardly two share a request.
const RATE: f64 = 30.0;

/// Meta's highest daily limit.
const DAILY_LIMIT: u32 = 100_000;

/// What a message costs above idle nodes.
#[derive(Clone, Copy)]
struct Cost {
    requests: f64,
    /// Reads and writes of partitions, if the server reports them.
    partitions: Option<f64>,
}

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let (numbers, rows) = (
        run.numbers.unwrap_or(40),
        run.rows.unwrap_or(run.count(1_800, 600)),
    );
    let plain = {
        let sender = Sender::start(&run, numbers).await?;
        let _balancer = sender.receive_statuses().await?;
        sender.cost(&run, 0, rows).await?
    };
    let sender = Sender::start_with_limit(&run, numbers, Some(DAILY_LIMIT)).await?;
    let _balancer = sender.receive_statuses().await?;
    let limited = sender.cost(&run, 0, rows).await?;
    let (nodes, cap) = (
        &sender.cluster.nodes,
        json!({ "marketing_cap": { "messages": 2, "days": 7 } }),
    );
    let operator = nodes.node(1).operator();
    let set = operator.dashboard(nodes.account.id, Method::PATCH, "/account", Some(cap));
    set.await.expect_status(200);
    let capped = sender.cost(&run, 1, rows).await?;

    for (figure, without, with, goal) in [
        ("daily_limit", plain, limited, 1.5),
        ("marketing_cap", limited, capped, 2.5),
    ] {
        let details = json!({
            "numbers": numbers, "rows": rows, "requests": [without.requests, with.requests],
            "partitions": [without.partitions, with.partitions],
        });
        let added = with.requests - without.requests;
        let result = BenchResult::new("cql_limits", figure, added, "requests/message", details);
        print_result(&result.with_goal(Goal::AtMost(goal)));
    }
    Ok(())
}

impl Sender {
    /// Spreads the statuses over all nodes, as long as the result exists.
    pub(super) async fn receive_statuses(&self) -> Result<TcpProxy> {
        let nodes = Arc::new(LoadBalancer::default());
        (1..=3).for_each(|node| nodes.add(self.cluster.nodes.node(node).addresses()));
        let balancer = TcpProxy::to(ProxyTarget::Nodes(nodes)).await?;
        self.graph.post_statuses_to(balancer.address()).await?;
        Ok(balancer)
    }

    /// Measures a campaign to new people. A smaller campaign before it starts the actors.
    async fn cost(&self, run: &BenchOptions, earlier_campaigns: u32, rows: u32) -> Result<Cost> {
        let (warm_up, cluster) = (rows / 4, &self.cluster);
        let first = earlier_campaigns * (warm_up + rows) + warm_up;
        self.send(first - warm_up..first, RATE).await?;

        let began = self.partitions().await?;
        let idle = at_rest(cluster, run.seconds(30.0, 15.0)).await?;
        let (rested, counting) = (
            self.partitions().await?,
            RequestCounter::begin(cluster).await?,
        );
        self.send(first..first + rows, RATE).await?;
        let (loaded, ended) = (
            counting.end(cluster, rows.into()).await?,
            self.partitions().await?,
        );

        let above_rest = |total: f64, at_rest: f64| loaded.above(total, at_rest / idle.seconds);
        Ok(Cost {
            requests: above_rest(loaded.total(), idle.total()),
            partitions: (began.zip(rested).zip(ended))
                .map(|((began, rested), ended)| above_rest(ended - rested, rested - began)),
        })
    }

    /// Returns how many partitions of the cluster's tables the server has read and written so far.
    /// Only Cassandra reports that.
    async fn partitions(&self) -> Result<Option<f64>> {
        let (config, mut sum) = (self.cluster.nodes.config(), 0);
        let builder = SessionBuilder::new().known_nodes(config.cql().contact_points());
        let session = builder.build().await?;
        for view in ["local_read_latency", "local_write_latency"] {
            let text = format!("SELECT keyspace_name, count FROM system_views.{view}");
            let Ok(result) = session.query_unpaged(text, ()).await else {
                return Ok(None);
            };
            for row in result.into_rows_result()?.rows::<(String, i64)>()? {
                let (keyspace, count) = row?;
                sum += if keyspace == config.keyspace() {
                    count
                } else {
                    0
                };
            }
        }
        Ok(Some(sum as f64))
    }
}
