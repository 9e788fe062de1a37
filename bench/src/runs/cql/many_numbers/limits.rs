//! Benchmark `cql_limits`: what the daily limit and the marketing cap add to the database's work
//! for a message of a slow number, with user ids and statuses.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::tcp_proxy::{LoadBalancer, ProxyTarget, TcpProxy};

use super::Sender;
use crate::result::{BenchResult, Goal};
use crate::runs::cql::NODES;
use crate::runs::cql::requests::{Cost, count_for};
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;

/// Messages a second of all numbers together. With 40 numbers, hardly two share a request.
const RATE: f64 = 30.0;

/// Meta's highest daily limit.
pub(super) const DAILY_LIMIT: u32 = 100_000;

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
    let (server, builder) = (Server::start().await?, ClusterBuilder::new());
    let sender = Sender::start_on(server, builder, &run, numbers, Some(DAILY_LIMIT)).await?;
    let _balancer = sender.receive_statuses().await?;
    let limited = sender.cost(&run, 0, rows).await?;
    sender.set_marketing_cap().await;
    let capped = sender.cost(&run, 1, rows).await?;

    for (figure, without, with, goal) in [
        ("daily_limit", plain, limited, 1.5),
        ("marketing_cap", limited, capped, 2.5),
    ] {
        let details = json!({ "numbers": numbers, "rows": rows, "without": without, "with": with });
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
        for node in self.cluster.nodes.running() {
            nodes.add(self.cluster.nodes.node(node).addresses());
        }
        let balancer = TcpProxy::to(ProxyTarget::Nodes(nodes)).await?;
        self.graph.post_statuses_to(balancer.address()).await?;
        Ok(balancer)
    }

    pub(super) async fn set_marketing_cap(&self) {
        let nodes = &self.cluster.nodes;
        let cap = json!({ "marketing_cap": { "messages": 2, "days": 7 } });
        let operator = nodes.node(1).operator();
        let set = operator.dashboard(nodes.account.id, Method::PATCH, "/account", Some(cap));
        set.await.expect_status(200);
    }

    /// Measures a campaign to new people. A smaller campaign before it starts the actors.
    async fn cost(&self, run: &BenchOptions, earlier_campaigns: u32, rows: u32) -> Result<Cost> {
        let (warm_up, cluster) = (rows / 4, &self.cluster);
        let first = earlier_campaigns * (warm_up + rows) + warm_up;
        self.send(first - warm_up..first, RATE).await?;

        let time = Duration::from_secs_f64(run.seconds(30.0, 15.0));
        let idle = count_for(cluster, &NODES, time).await?;
        let loaded = self.send(first..first + rows, RATE).await?;
        Ok(loaded.cost_above(&idle, rows.into()))
    }
}
