//! Imports into the database of a cluster.

use std::sync::Arc;

use anyhow::{Context, Result};
use zajil_actors::runtime::shard_router::free_shards;
use zajil_model::time::Clock;
use zajil_storage_engines::CqlStore;
use zajil_storage_engines::cql::KeyspaceContents;
use zajil_storage_engines::transfer::{FeedLayout, ImportError, TransferCounts, VerifiedExport};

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
    let store = CqlStore::open(assembly::database(config, shared, clock));
    let store = Arc::new(store.context("cannot open the store")?);
    match build_runtime()?.block_on(store.contents())? {
        KeyspaceContents::Empty => {}
        KeyspaceContents::PartialImport => return Err(ImportError::Unfinished(name).into()),
        KeyspaceContents::Data => return Err(ImportError::NotEmpty(name).into()),
    }
    let to = (store, name.clone(), FeedLayout::PerShard, free_shards());
    let counts = write(args, checked, to, clock.as_ref())?;
    Ok((counts, name))
}
