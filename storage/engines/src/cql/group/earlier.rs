//! Merges the sixteen singles that versions up to 0.5 have stored into their whole group.
//!
//! The head of the group is written first, without shards. Each single is then taken over in the
//! epoch of the group, marked as merged, and flushed. Only the last write gives the group its
//! shards. So after a crash, the next merge finds a head without shards and repeats all steps. It
//! has a higher epoch, which fences the former merge in the group and in each single. No projection
//! and no message is moved.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use zajil_model::cluster::shard_group::{GROUPS, ShardGroup};
use zajil_model::id::{Epoch, SHARDS, Shard, Tick};
use zajil_storage::earlier::Singles;
use zajil_storage::{Result, StoreError};
use zajil_tasks::{boxed, try_join_all};

use super::{OpenGroup, StoredGroup};
use crate::cql::CqlStore;
use crate::cql::context::{GroupContext, OpenContext};
use crate::cql::db::CqlDatabase;
use crate::cql::group_head::{self, GroupHead, HeadWriter, StoredHead};
use crate::cql::log_clock::hour;
use crate::cql::retention::wait_stalled;

#[boxed]
impl Singles for CqlStore {
    async fn unmerged_groups(&self) -> Result<Vec<(ShardGroup, Epoch)>> {
        let db = Arc::clone(&self.shared.db);
        self.run(async move { unmerged_groups(&db).await }).await
    }

    async fn merge(&self, group: ShardGroup, epoch: Epoch) -> Result<()> {
        let node = self.shared.open_context.clone();
        self.run(async move {
            let context = node.of(group.into(), Arc::default());
            let merged = tokio::select! {
                merged = Box::pin(merge(&node, &context, epoch)) => merged,
                problem = wait_stalled(&context.lifetime) => {
                    Err(StoreError::io("merge shards", format!("{group} {problem}")))
                }
            };
            context.lifetime.end(StoreError::NotOpen(group.first()));
            merged
        })
        .await
    }
}

/// Returns the group or the single that has the data of a shard, and its head. An export needs this,
/// because it also reads a keyspace that is not migrated.
pub(in crate::cql) async fn read_head(
    db: &CqlDatabase,
    shard: Shard,
) -> Result<(StoredGroup, Option<StoredHead>)> {
    let (whole, single) = (ShardGroup::of(shard).into(), StoredGroup::Single(shard));
    let read = |group| Box::pin(group_head::read(db, group));
    Ok(match read(whole).await? {
        Some(stored) if !stored.head.awaits_merge() => (whole, Some(stored)),
        _ => (single, read(single).await?),
    })
}

async fn unmerged_groups(db: &CqlDatabase) -> Result<Vec<(ShardGroup, Epoch)>> {
    let mut heads = BTreeMap::new();
    let visit = |(number, epoch, head): (i16, i64, Vec<u8>)| {
        heads.insert(number, (Epoch(epoch as u64), head));
        ControlFlow::Continue(())
    };
    let read = db.scan(
        &db.statements.shards.all,
        (SHARDS + GROUPS).into(),
        (),
        visit,
    );
    read.await
        .map_err(|failed| failed.of("read the rows of the groups"))?;
    let stored = |group: StoredGroup| heads.get(&group.stored_number());
    // The owner of a damaged head reports it. It must not keep the other groups from starting.
    let awaits_merge = |head: &[u8]| GroupHead::decode(head).is_ok_and(|head| head.awaits_merge());
    let mut unmerged = Vec::new();
    for group in ShardGroup::all() {
        if stored(group.into()).is_none_or(|(_, head)| awaits_merge(head)) {
            let parts = group.shards().map(StoredGroup::Single);
            let parts = parts.chain([group.into()]).filter_map(stored);
            let highest = parts.map(|(epoch, _)| *epoch).max();
            unmerged.extend(highest.map(|epoch| (group, epoch)));
        }
    }
    Ok(unmerged)
}

/// Leaves the head as if an owner had released the whole group.
pub(super) async fn merge(node: &OpenContext, context: &GroupContext, epoch: Epoch) -> Result<()> {
    let group = context.group;
    let begin = |head: &mut GroupHead, _: Epoch| {
        if !head.is_unused() {
            return Err(StoreError::Fenced {
                shard: group.first(),
                ours: epoch,
                current: epoch,
            });
        }
        head.shards.clear();
        Ok(())
    };
    let acquire = group_head::acquire(&node.db, group, Some(epoch), &begin);
    let stored = Box::pin(acquire).await?.stored;
    let retire = |shard| retire(node, context, shard, epoch);
    let mut merged = stored.head.clone();
    for single in try_join_all(group.shards().map(retire)).await? {
        merged.ids = merged.ids.max(single.ids);
        merged.log_ceiling = merged.log_ceiling.max(single.log_ceiling);
        merged.next_flush_at = merged.next_flush_at.max(single.next_flush_at);
        merged.shards.extend(single.shards);
    }
    merged.flushed_to = Tick(merged.log_ceiling.0 + 1).id(group.first());
    merged.floor = hour(merged.flushed_to);
    let finish = |head: &mut GroupHead| head.clone_from(&merged);
    let head_writer = HeadWriter::new(stored);
    head_writer.update(context, None, &finish).await.map(drop)
}

/// Fences and flushes a single. Returns its head, with the limits that its owners have reached.
async fn retire(
    node: &OpenContext,
    whole: &GroupContext,
    shard: Shard,
    epoch: Epoch,
) -> Result<GroupHead> {
    let context = node.of(StoredGroup::Single(shard), Arc::clone(&whole.lifetime));
    let (single, opened) = OpenGroup::acquire(node, context, Some(epoch)).await?;
    let single = Arc::new(single);
    single.flush().await?;
    let mut head = single.head_writer.current().await;
    single.summarise(&mut head);
    (head.ids, head.log_ceiling) = (opened.last, single.log.last());
    Ok(head)
}
