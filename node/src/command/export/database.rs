//! Exports the database of a cluster.

use std::sync::Arc;

use anyhow::{Context, Result, bail};
use zajil_actors::fence::{EarlierNodes, Fence};
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_model::time::Clock;
use zajil_storage_engines::cql::{IfMissing, KeyspaceProbe};
use zajil_storage_engines::transfer::TransferCounts;
use zajil_storage_engines::{CqlConfig, CqlStore};

use super::{ExportArgs, check_nodes_stopped, still_running, warn_of_deletions, write};
use crate::assembly;
use crate::config::{ClusterStoreConfig, Config};
use crate::runtime::build_runtime;

pub(super) fn export(
    config: &Config,
    shared: &ClusterStoreConfig,
    clock: &Arc<dyn Clock>,
    args: &ExportArgs,
) -> Result<TransferCounts> {
    let store = open(config, shared, clock, &mut Fence::new(Arc::clone(clock)))?;
    let rows = StoredOwnership::new(store.clone(), Arc::clone(clock));
    let runtime = build_runtime()?;
    let leases = runtime.block_on(check_nodes_stopped(&rows))?;
    let earlier = runtime.block_on(EarlierNodes::read(&*store))?;
    runtime.block_on(warn_of_deletions(&*store));
    let source = runtime.block_on(store.source())?;
    let counts = write(&source, args, clock.now())?;
    let after = runtime.block_on(rows.leases())?;
    if after != leases || runtime.block_on(EarlierNodes::read(&*store))? != earlier {
        let file = args.out.display();
        bail!(
            "a node started during the export, so {file} may be incomplete; delete it and export again"
        );
    }
    Ok(counts)
}

/// Opens a shared store that exists already, and leaves its format as it is. Opening creates what
/// the keyspace lacks, so this fails before that if a node of an earlier format is running.
pub(in crate::command) fn open(
    config: &Config,
    shared: &ClusterStoreConfig,
    clock: &Arc<dyn Clock>,
    fence: &mut Fence,
) -> Result<Arc<CqlStore>> {
    let database = CqlConfig {
        missing: IfMissing::Fail,
        ..assembly::database(config, shared, clock)
    };
    build_runtime()?.block_on(async {
        let probe = KeyspaceProbe::connect(&database).await;
        if let Some(probe) = probe.context("cannot open the store")?
            && let Some(member) = fence.find_running(&probe).await?
        {
            return Err(still_running(&member));
        }
        Ok(())
    })?;
    Ok(Arc::new(
        CqlStore::open(database).context("cannot open the store")?,
    ))
}
