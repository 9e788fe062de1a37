//! The part of `zajil restore hold` that makes the tables of a restored snapshot agree.

use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use zajil_actors::fence::Fence;
use zajil_actors::instance::restore_hold::WRITTEN_OFF;
use zajil_actors::runtime::shard_router::{StoredOwnership, merge_singles};
use zajil_cluster::{CasResult, OwnershipStore};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::restore::missing::MissingData;
use zajil_model::time::Clock;
use zajil_node_cli::output;
use zajil_storage::{Store, StoreError};
use zajil_storage_engines::CqlStore;
use zajil_tasks::join_all;

/// Number of groups that are recovered together. Each holds the tail of its log in memory.
const GROUPS_AT_ONCE: usize = 8;

const INCOMPLETE: &str =
    "sending is on hold, but the data is not ready: repeat the command before you start a node";

pub(super) async fn recover(
    store: &Arc<CqlStore>,
    clock: &Arc<dyn Clock>,
    mut fence: Fence,
) -> Result<()> {
    // The recovery writes the current format.
    fence.close(&**store, &|_| {}).await.context(INCOMPLETE)?;
    // The migration leaves a damaged group out, and the database may have been repaired since.
    let any_store: Arc<dyn Store> = store.clone();
    let merged = merge_singles(&any_store, &|_, _| {}).await;
    merged.context(INCOMPLETE)?;
    let owners = StoredOwnership::new(store.clone(), Arc::clone(clock));
    let (missing, damaged) = recover_all(store, &owners).await.context(INCOMPLETE)?;
    for warning in missing.warnings() {
        output::warning(&warning);
    }
    ensure!(
        damaged.is_empty(),
        "sending is on hold, but these groups cannot be read, so restore an earlier snapshot:\n{}",
        damaged.join("\n")
    );
    Ok(())
}

/// Returns what this call and earlier ones have written off during the hold, and the groups that no
/// repetition can recover, with their errors.
async fn recover_all(
    store: &CqlStore,
    owners: &StoredOwnership,
) -> Result<(MissingData, Vec<String>)> {
    let (note, all) = (WRITTEN_OFF.row((), ()), Vec::from_iter(ShardGroup::all()));
    let (mut missing, mut damaged) = (note.get(store).await?.unwrap_or_default(), Vec::new());
    for groups in all.chunks(GROUPS_AT_ONCE) {
        let results = join_all(groups.iter().map(|group| store.recover(*group))).await;
        // Before any error is returned, because a repetition finds nothing missing in these groups.
        for recovered in results.iter().flatten().flatten() {
            missing.add(recovered.missing);
        }
        note.set(store, &missing).await?;
        for (&group, result) in groups.iter().zip(results) {
            if let Err(error @ StoreError::Corrupt { .. }) = &result {
                damaged.push(format!("{group}: {error}"));
                continue;
            }
            let Some(recovered) = result? else { continue };
            let before = owners.read_group(group).await?;
            let after = before.unwrap_or_default().restored_above(recovered.epoch);
            let written = owners.cas_group(group, before, after).await;
            ensure!(
                written == CasResult::Applied,
                "cannot reset the owner of {group}"
            );
        }
    }
    Ok((missing, damaged))
}
