//! Search index: finds the messages to a person, or with a `client_ref`, without reading others.
//!
//! An entry is a message id under the hash of what is searched for. Entries wait in memory
//! ([`pending`]) until a flush adds them to the tree of their period ([`tree`]), so retention
//! deletes them with their messages. Different terms can have the same hash, so every match is
//! checked against its message.
//!
//! Messages that were stored without their entries are added afterwards
//! ([`backfill`]), and searched message by message until then.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use rustc_hash::{FxHashMap, FxHashSet};
use zajil_model::id::{AccountId, InstanceId, MessageId, Shard};
use zajil_storage::Result;

use super::chunk_cache::ChunkSource;
use super::list::ListBuilder;
use super::load::ProjectionPosition;
use super::queue_head::QueueHead;
use super::read::BlockWithCancels;
use super::{Projection, key};
use crate::kv::{Direction, Kv, KvWrite};

mod earlier;
mod entry;
mod node;
mod pending;
mod tree;

pub(super) use earlier::Backfill;
pub(crate) use entry::Term;
pub(super) use pending::{PendingEntries, PendingPage};

/// How full the root of each period's tree is, so that a flush does not have to read it.
#[derive(Debug, Default)]
pub(super) struct Roots(Mutex<BTreeMap<u32, node::Fill>>);

/// The part of the index that one flush writes.
pub(super) struct SearchChanges {
    pub(super) entries: Vec<PendingPage>,
    pub(super) backfill: Option<Backfill>,
}

impl SearchChanges {
    /// Encodes the changes of a flush, without those of deleted periods. Calls `pause` after each
    /// step.
    pub(super) fn writes<K: Kv>(
        &self,
        kv: &K,
        roots: &Roots,
        projected: ProjectionPosition,
        pause: &dyn Fn(),
    ) -> Result<Vec<KvWrite>> {
        let mut periods: BTreeMap<u32, Vec<entry::Entry>> = BTreeMap::new();
        let period_of = |entry: &entry::Entry| key::period_of(entry.id);
        for page in &self.entries {
            for run in page.chunk_by(|entry, next| period_of(entry) == period_of(next)) {
                periods.entry(period_of(&run[0])).or_default().extend(run);
            }
        }
        let mut roots = roots.0.lock();
        roots.retain(|period, _| *period >= projected.retired);
        let mut writes = Vec::new();
        for (period, entries) in periods.split_off(&projected.retired) {
            let root = roots.get(&period).copied();
            let (root, added) = tree::add(kv, period, root, entries, pause)?;
            roots.insert(period, root);
            writes.extend(added);
        }
        writes.push(earlier::write(projected.applied, self.backfill));
        Ok(writes)
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Adds the matches below `before` to the page, as far as the index covers them. Returns the id
    /// below which the caller has to read all messages, if there is one.
    pub(super) fn search(
        &self,
        term: Term<'_>,
        before: MessageId,
        page: &mut ListBuilder<'_>,
    ) -> Result<Option<MessageId>> {
        let (filter, mut blocks) = (&page.request.filter, FxHashMap::default());
        let instances = &filter.instances;
        // Only a store with a projection for each shard names candidates.
        if let Some(ids) = instances
            .first()
            .and_then(|id| filter.candidates.get(&id.shard()))
        {
            for id in ids.range(page.oldest_id().min(before)..before).rev() {
                if !page.full {
                    self.add_match(*id, &mut blocks, page)?;
                }
            }
            return Ok(None);
        }
        let Some(account) = self.account_of(instances)? else {
            return Ok(None);
        };
        let shards: FxHashSet<Shard> = instances.iter().map(|instance| instance.shard()).collect();
        let hash = term.hash(account);
        // Read memory before the tree. In the other order, a flush in between could move entries
        // from memory to the tree, and neither read would find them.
        let (pending, periods, backfill) = {
            let state = self.state.read();
            let periods: Vec<u32> = state.periods.keys().rev().copied().collect();
            (state.search.pages(), periods, state.backfill)
        };
        let pending = pending.iter().flat_map(|page| page.iter());
        let pending = pending.filter(|entry| entry.hash == hash);
        let pending: Vec<MessageId> = pending.map(|entry| entry.id).collect();
        let wanted = key::period_of(page.oldest_id())..=key::period_of(before);
        for period in periods.into_iter().filter(|period| wanted.contains(period)) {
            if backfill.is_some_and(|backfill| period <= backfill.period) {
                return Ok(Some(before.min(key::period_end(period))));
            }
            let mut next = Some(before);
            while let Some(before) = next {
                let matches = tree::find(&self.kv, period, hash, before, &pending)?;
                for id in matches.ids {
                    if shards.contains(&id.issuing_shard()) {
                        self.add_match(id, &mut blocks, page)?;
                    }
                    if page.full {
                        return Ok(None);
                    }
                }
                next = matches.next;
            }
        }
        Ok(None)
    }

    /// Whether the entries from the period of `oldest` on would all fit into one node.
    pub(crate) fn has_small_index(&self, oldest: MessageId) -> Result<bool> {
        let (periods, mut entries) = (self.period_numbers().into_iter(), 0);
        for period in periods.filter(|period| *period >= key::period_of(oldest)) {
            let root = node::Node::ROOT.read(&self.kv, period, |_| entries += 1)?;
            if root.children.is_some() || entries > node::Node::ROOT.capacity() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Adds a message to the page if it matches the filter. `blocks` keeps the last block of each
    /// shard, which often contains the next match, too.
    fn add_match(
        &self,
        id: MessageId,
        blocks: &mut FxHashMap<Shard, Option<BlockWithCancels>>,
        page: &mut ListBuilder<'_>,
    ) -> Result<()> {
        let last = blocks.entry(id.issuing_shard()).or_default();
        if last
            .as_ref()
            .is_none_or(|(block, _)| block.find(id).is_none())
        {
            *last = self.block_with_cancels(id)?;
        }
        if let Some((block, cancels)) = last
            && let Some((slot_index, index)) = block.find(id)
            && page
                .request
                .filter
                .instances
                .contains(&block.key.queue.instance)
        {
            let slot = &block.slots[slot_index];
            self.add_if_matching(cancels, block.key, slot, index, page)?;
        }
        Ok(())
    }

    /// Returns the account of the instances, or `None` if they have no messages.
    fn account_of(&self, instances: &[InstanceId]) -> Result<Option<AccountId>> {
        let cached = instances.iter().find_map(|instance| {
            let state = self.state.read();
            let head = state.queues_of(*instance).next();
            head.map(|(_, head)| head.account)
        });
        if cached.is_some() {
            return Ok(cached);
        }
        for instance in instances {
            if let Some((_, head)) = self.scan(&key::heads(*instance), Direction::Up, 1)?.pop() {
                return Ok(Some(QueueHead::decode(&head)?.account));
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
