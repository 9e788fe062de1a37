//! CQL database server for the benchmarks that need one. It is started for the run, unless
//! `ZAJIL_TEST_CQL` names a running server.

use std::time::Duration;

use anyhow::{Context, Result};
use zajil_tests_cql::{Cql, CqlServer, Plan};

use crate::progress::step;

/// Time limit for the start of all servers. The limit is longer than the 180 s after which the
/// script `tests/cql/server` gives up, because the script reports the reason.
const START_TIMEOUT: Duration = Duration::from_secs(240);

/// A CQL server. Dropping this value stops the server if it was started for this run.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) cql: Cql,
    own: Option<CqlServer>,
}

impl Server {
    /// Starts a server, or uses the one that `ZAJIL_TEST_CQL` names.
    pub(crate) async fn start() -> Result<Self> {
        match Cql::given() {
            Some(cql) => Ok(Self { cql, own: None }),
            None => Self::of_own("start a CQL server", Plan::one_node()).await,
        }
    }

    /// Starts three servers with three replicas of all data.
    pub(crate) async fn start_three() -> Result<Self> {
        Self::of_own("start three CQL servers", Plan::three_nodes()).await
    }

    async fn of_own(name: &str, plan: Plan) -> Result<Self> {
        let start = async { Ok(CqlServer::start("bench", plan.fast()).await) };
        let own = step(name, START_TIMEOUT, start).await?;
        Ok(Self {
            cql: own.cql().clone(),
            own: Some(own),
        })
    }

    /// Freezes one server for a while: its connections stay open, but it does not respond.
    pub(crate) async fn freeze_for(&self, node: u8, time: Duration) -> Result<()> {
        let own = self.own.as_ref().context("not started by this run")?;
        own.freeze(node).await?;
        tokio::time::sleep(time).await;
        own.thaw(node).await
    }

    /// Returns the process ids of the servers that were started for this run.
    pub(crate) fn processes(&self) -> Result<Vec<u32>> {
        let own = self.own.as_ref();
        own.map_or_else(|| Ok(Vec::new()), CqlServer::processes)
    }
}
