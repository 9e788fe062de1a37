//! The part of `zajil check` that says whether this version needs all nodes of the cluster stopped.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::time::timeout;
use zajil_actors::fence::{EarlierNodes, name_nodes};
use zajil_model::time::Clock;
use zajil_node_cli::output;
use zajil_node_host::clock::SystemClock;
use zajil_storage_engines::CqlConfig;
use zajil_storage_engines::cql::KeyspaceProbe;

use crate::assembly;
use crate::config::{ClusterStoreConfig, Config};
use crate::runtime::build_runtime;

/// People also check settings on machines that cannot reach the database, and should not wait long.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// Leaves time to try a second contact point.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Warns if a stop is needed. Returns `None`, with a warning, if the database does not tell.
pub(super) fn needs_stop(config: &Config, shared: &ClusterStoreConfig) -> Option<bool> {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let mut database = assembly::database(config, shared, &clock);
    database.timeouts.connect = CONNECT_TIMEOUT;
    let warn = |error: &anyhow::Error| {
        output::warning(&format!(
            "cannot tell whether this version needs all nodes stopped: {error:#}"
        ));
    };
    let nodes = read_in_time(&database).inspect_err(warn).ok()?;
    let Some(nodes) = nodes.filter(|nodes| nodes.members().next().is_some()) else {
        return Some(false);
    };
    let running = match name_nodes(nodes.holders()).as_str() {
        "" => "They are all stopped now".to_owned(),
        names => format!("These have not stopped yet: {names}"),
    };
    output::warning(&format!(
        "this version needs all nodes stopped once, because keyspace {} has an earlier format. \
         {running}",
        shared.keyspace
    ));
    Some(true)
}

fn read_in_time(database: &CqlConfig) -> Result<Option<EarlierNodes>> {
    let runtime = build_runtime()?;
    let nodes = runtime.block_on(async { timeout(TIME_LIMIT, read(database)).await });
    // Does not wait for a name server.
    runtime.shutdown_background();
    let seconds = TIME_LIMIT.as_secs();
    nodes
        .ok()
        .with_context(|| format!("the database did not respond within {seconds} s"))?
}

async fn read(database: &CqlConfig) -> Result<Option<EarlierNodes>> {
    match KeyspaceProbe::connect(database).await? {
        Some(probe) => Ok(EarlierNodes::read(&probe).await?),
        None => Ok(None),
    }
}
