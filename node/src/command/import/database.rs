//! Imports into the database of a cluster.

use std::sync::Arc;

use anyhow::{Context, Result};
use zajil_actors::fence::EarlierNodes;
use zajil_actors::runtime::shard_router::free_shards;
use zajil_model::time::Clock;
use zajil_storage_engines::cql::{KeyspaceContents, KeyspaceProbe};
use zajil_storage_engines::transfer::{FeedLayout, ImportError, TransferCounts, VerifiedExport};
use zajil_storage_engines::{CqlConfig, CqlStore};

use super::{ImportArgs, write};
use crate::assembly;
use crate::config::{ClusterStoreConfig, Config};
use crate::runtime::build_runtime;

pub(super) fn import(
    config: &Config,
    shared: &ClusterStoreConfig,
    clock: &Arc<dyn Clock>,
    args: &ImportArgs,
    checked: &VerifiedExport,
) -> Result<(TransferCounts, String)> {
    let name = format!("keyspace {}", shared.keyspace);
    let (database, runtime) = (assembly::database(config, shared, clock), build_runtime()?);
    if runtime.block_on(has_earlier_nodes(&database))? {
        return Err(ImportError::NotEmpty(name).into());
    }
    let store = CqlStore::open(database);
    let store = Arc::new(store.context("cannot open the store")?);
    match runtime.block_on(store.contents())? {
        KeyspaceContents::Empty => {}
        KeyspaceContents::PartialImport => return Err(ImportError::Unfinished(name).into()),
        KeyspaceContents::Data => return Err(ImportError::NotEmpty(name).into()),
    }
    let to = (store, name.clone(), FeedLayout::PerShard, free_shards());
    let counts = write(args, checked, to, clock.as_ref())?;
    Ok((counts, name))
}

/// Opening the store would change the keyspace of such nodes, which may be running.
async fn has_earlier_nodes(database: &CqlConfig) -> Result<bool> {
    let probe = KeyspaceProbe::connect(database).await;
    let Some(probe) = probe.context("cannot open the store")? else {
        return Ok(false);
    };
    let nodes = EarlierNodes::read(&probe).await?;
    Ok(nodes.is_some_and(|nodes| nodes.members().next().is_some()))
}
