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
        if let Some(cql) = Cql::given() {
            return Ok(Self { cql, own: None });
        }
        let start = async { Ok(CqlServer::start("bench", Plan::one_node().fast()).await) };
        let own = step("start a CQL server", START_TIMEOUT, start).await?;
        Ok(Self {
            cql: own.cql().clone(),
            own: Some(own),
        })
    }

    /// Returns the process ids of the servers that were started for this run.
    pub(crate) fn processes(&self) -> Result<Vec<u32>> {
        let own = self.own.as_ref();
        own.map_or_else(|| Ok(Vec::new()), CqlServer::processes)
    }
}
