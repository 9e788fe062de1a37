//! Merges the sixteen singles that versions up to 0.5 have stored into their whole group.
//!
//! The head of the group is written first, without shards. Each single is then taken over in the
//! epoch of the group, marked as merged, and flushed. Only the last write gives the group its
//! shards. So after a crash, the next owner finds a head without shards and repeats all steps. No
//! projection and no message is moved.

use std::sync::Arc;

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, Shard, Tick};
use zajil_storage::Result;
use zajil_tasks::try_join_all;

use super::OpenGroup;
use crate::cql::context::{GroupContext, OpenContext};
use crate::cql::group_head::{AcquiredHead, GroupHead, HeadWriter, StoredHead};
use crate::cql::log_clock::hour;

/// Returns the head as if a former owner had released the whole group.
pub(super) async fn merge(
    node: &OpenContext,
    context: &GroupContext,
    stored: StoredHead,
) -> Result<AcquiredHead> {
    let (group, epoch) = (context.group, stored.epoch);
    let retire = |shard| retire(node, context, shard, epoch);
    let singles = try_join_all(group.shards().map(retire));
    let mut previous = stored.head.clone();
    for single in singles.await? {
        previous.ids = previous.ids.max(single.ids);
        previous.log_ceiling = previous.log_ceiling.max(single.log_ceiling);
        previous.next_flush_at = previous.next_flush_at.max(single.next_flush_at);
        previous.shards.extend(single.shards);
    }
    previous.flushed_to = Tick(previous.log_ceiling.0 + 1).id(group.first());
    previous.floor = hour(previous.flushed_to);
    let begin = |head: &mut GroupHead| {
        head.clone_from(&previous);
        node.begin(group, epoch, head, &[]);
    };
    let head_writer = HeadWriter::new(stored);
    head_writer.update(context, None, &begin).await?;
    let stored = head_writer.into_stored();
    Ok(AcquiredHead { previous, stored })
}

/// Fences and flushes a single. Returns its head, with the limits that its owners have reached.
async fn retire(
    node: &OpenContext,
    whole: &GroupContext,
    shard: Shard,
    epoch: Epoch,
) -> Result<GroupHead> {
    let context = node.of(ShardGroup::single(shard), Arc::clone(&whole.lifetime));
    let mark = |head: &mut GroupHead| head.is_merged = true;
    let acquired = node.acquire_head(&context, Some(epoch), &mark).await?;
    let (single, opened) = Box::pin(OpenGroup::open(node, context, acquired, None)).await?;
    let single = Arc::new(single);
    single.flush().await?;
    let mut head = single.head_writer.current().await;
    single.summarise(&mut head);
    (head.ids, head.log_ceiling) = (opened.last, single.log.last());
    Ok(head)
}
