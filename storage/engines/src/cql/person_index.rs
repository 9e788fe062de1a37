//! Index of people: the ids of an account's messages to a person, in all shards.
//!
//! The owner of a shard writes it behind the log, so that no append and no flush waits for it. The
//! owner also knows what is still [missing](backlog), so a search is complete at any time: a shard
//! that the index does not cover uses its own search index, at a higher cost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::{AccountId, MessageId, SHARD_BITS, Tick};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{ListRequest, Result};

use super::CqlInner;
use crate::projection::key;
use crate::projection::search::Term;

mod backlog;
pub(super) mod fill;
mod table;

pub(super) use backlog::Backlog;

/// Far more than the time in an id can be behind the creation of its message.
const ID_SLACK: Duration = Duration::from_secs(3_600);

impl CqlInner {
    /// Limits a search for a recipient to the shards and ids that can match, with one request.
    pub(super) async fn narrow_to_person(
        self: &Arc<Self>,
        request: &mut ListRequest,
    ) -> Result<()> {
        let filter = &mut request.filter;
        let (Some(account), Some(recipient)) = (filter.account, &filter.recipient) else {
            return Ok(());
        };
        let person = Term::Recipient(recipient).long_hash(account);
        // Memory before the table, because entries move in that direction.
        let (mut covered, mut weeks) = (BTreeMap::new(), BTreeSet::new());
        for shard in BTreeSet::from_iter(filter.instances.iter().map(|id| id.shard())) {
            if let Some(open) = self.loaded(shard)
                && let Some(ids) = open.unindexed.lock().ids_of(person)
            {
                covered.insert(shard, ids);
                weeks.extend(open.projection.period_numbers());
            }
        }
        if covered.is_empty() {
            return Ok(());
        }
        let from = filter
            .from
            .map_or(0, |from| Tick::at(from - ID_SLACK).0 << SHARD_BITS);
        // A shard keeps a small index of its own in memory, which spares each reply a request.
        if let ([instance], Some(oldest)) = (
            &filter.instances[..],
            MessageId::new(from).filter(|_| from > 0),
        ) && self
            .read(instance.shard(), move |projection| {
                projection.has_small_index(oldest)
            })
            .await?
        {
            return Ok(());
        }
        let before = request.before.unwrap_or_else(key::highest).get();
        let first_week = MessageId::new(from).map_or(0, key::period_of);
        let weeks = weeks.split_off(&first_week);
        let Some(stored) = table::ids_of(&self.db, person, weeks, from..before).await? else {
            return Ok(());
        };
        for id in stored {
            if let Some(ids) = covered.get_mut(&id.issuing_shard()) {
                ids.insert(id);
            }
        }
        filter
            .instances
            .retain(|id| !covered.get(&id.shard()).is_some_and(BTreeSet::is_empty));
        covered.retain(|_, ids| !ids.is_empty());
        filter.candidates = covered;
        Ok(())
    }

    /// Deletes the entries of a person's messages that were stored up to `until`, in every week.
    pub(super) async fn forget_person(
        &self,
        account: AccountId,
        recipient: &Address,
        until: Timestamp,
    ) -> Result<()> {
        let person = Term::Recipient(recipient).long_hash(account);
        // Any message that is kept may get its entry later. Older entries exist if the retention
        // was longer.
        let now = self.db.clock.now();
        let kept = key::period_at(now.min(until) - self.config.retention);
        let oldest = table::oldest_week(&self.db).await?;
        let first = oldest.map_or(kept, |oldest| oldest.min(kept));
        // The copy of a campaign's row has a newer id, but counts as stored with its original.
        let weeks = first.saturating_sub(1)..=key::period_at(now.max(until) + ID_SLACK);
        table::forget(&self.db, person, weeks, until).await
    }
}

#[cfg(test)]
mod tests;
