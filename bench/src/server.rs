//! CQL database server for the benchmarks that need one. It is started for the run, unless
//! `ZAJIL_TEST_CQL` names a running server.

use std::time::Duration;

use anyhow::Result;
use zajil_tests_cql::{Cql, CqlServer, Plan};

use crate::progress::step;

/// Time limit for the start of the server. The limit is longer than the 180 s after which the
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
            None => Self::start_own(Plan::one_node(), START_TIMEOUT).await,
        }
    }

    /// Starts three servers that each have a copy of all data. It ignores `ZAJIL_TEST_CQL`, whose
    /// server keeps one copy.
    pub(crate) async fn start_three() -> Result<Self> {
        Self::start_own(Plan::three_nodes(), 3 * START_TIMEOUT).await
    }

    async fn start_own(plan: Plan, timeout: Duration) -> Result<Self> {
        let start = async { Ok(CqlServer::start("bench", plan.fast()).await) };
        let own = step("start a CQL server", timeout, start).await?;
        Ok(Self {
            cql: own.cql().clone(),
            own: Some(own),
        })
    }

    /// See [`CqlServer::busiest_partition`]. Returns `None` for a server that this run has not started.
    pub(crate) async fn busiest_partition(&self, seconds: u32) -> Result<Option<(String, u64)>> {
        match &self.own {
            Some(own) => own.busiest_partition(seconds).await.map(Some),
            None => Ok(None),
        }
    }

    /// Returns the process ids of the servers that were started for this run.
    pub(crate) fn processes(&self) -> Result<Vec<u32>> {
        let own = self.own.as_ref();
        own.map_or_else(|| Ok(Vec::new()), CqlServer::processes)
    }
}
