//! The search index of one period: a tree of nodes, in which a hash has one path.
//!
//! A row for each entry would cost more than accepting its message. So a flush adds all its entries
//! to the root as one row. A node that overflows passes its entries on to its children, one row for
//! each. The deepest nodes pass them on to rows of single hashes. An entry is written once on each
//! level, and a search makes one scan on each: three for 5 million entries, four for 150 million.
//!
//! A search can run while a flush moves entries. The flush writes its keys in ascending order,
//! which puts an entry in its new row before it deletes the old one. The search reads in descending
//! order. So it may find an entry twice, but cannot miss it.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use zajil_model::id::MessageId;
use zajil_storage::Result;

use super::entry::{self, Entry};
use super::node::{self, CHILDREN, Fill, NODE_ROWS, Node};
use crate::kv::{Kv, KvSpace, KvWrite};
use crate::projection::key;

/// Maximum number of entries in a row of a single hash: about 12 KiB.
const HASH_ROW_ENTRIES: usize = 2_048;

/// Number of matches after which a read ends, which bounds its memory. The API asks for up to
/// 10,001.
const ENOUGH_MATCHES: usize = 10_240;

#[derive(Debug)]
pub(super) struct Matches {
    /// Newest first.
    pub(super) ids: Vec<MessageId>,
    /// More matches are below this id.
    pub(super) next: Option<MessageId>,
}

/// Returns the newest ids of a hash below `before`. `pending` are its ids that are not flushed, of
/// any period.
pub(super) fn find<K: Kv>(
    kv: &K,
    period: u32,
    hash: u32,
    before: MessageId,
    pending: &[MessageId],
) -> Result<Matches> {
    let is_wanted = |id: &MessageId| *id < before && key::period_of(*id) == period;
    let mut ids: BTreeSet<MessageId> = pending.iter().copied().filter(is_wanted).collect();
    let matching = |entry: Entry| (entry.hash == hash && entry.id < before).then_some(entry.id);
    let mut path = Some(Node::ROOT);
    while let Some(node) = path {
        let state = node.read(kv, period, |entry| ids.extend(matching(entry)))?;
        if state.children.is_none() {
            let ids = ids.into_iter().rev().collect();
            return Ok(Matches { ids, next: None });
        }
        path = node.child(node.child_index(hash));
    }
    let mut next = None;
    node::read_hash_rows(kv, period, hash, |newest, row| {
        // No row from here on has an id above `newest`, so the matches above it are complete.
        let mut complete = ids.iter().rev().take_while(|id| **id > newest);
        next = complete.nth(ENOUGH_MATCHES - 1).copied();
        if next.is_some() {
            return Ok(ControlFlow::Break(()));
        }
        entry::decode(row, |entry| ids.extend(matching(entry)))?;
        Ok(ControlFlow::Continue(()))
    })?;
    let ids = ids.into_iter().rev().take_while(|id| Some(*id) >= next);
    let ids = ids.collect();
    Ok(Matches { ids, next })
}

/// Returns the writes that add entries to a period, and how full its root is afterwards. `root` is
/// read if the caller does not know it. Calls `pause` after each step.
pub(super) fn add<K: Kv>(
    kv: &K,
    period: u32,
    root: Option<Fill>,
    entries: Vec<Entry>,
    pause: &dyn Fn(),
) -> Result<(Fill, Vec<KvWrite>)> {
    let root = match root {
        Some(root) => root,
        None => Node::ROOT.read(kv, period, |_| {})?.fill,
    };
    let mut writer = TreeWriter {
        kv,
        period,
        pause,
        writes: Vec::new(),
    };
    let root = writer.add(Node::ROOT, root, entries)?;
    let mut writes = writer.writes;
    writes.sort_unstable_by(|write, next| write.key.cmp(&next.key));
    Ok((root, writes))
}

struct TreeWriter<'a, K> {
    kv: &'a K,
    period: u32,
    pause: &'a dyn Fn(),
    writes: Vec<KvWrite>,
}

impl<K: Kv> TreeWriter<'_, K> {
    /// Adds entries to a node, and returns how full it is afterwards.
    fn add(&mut self, node: Node, fill: Fill, mut new: Vec<Entry>) -> Result<Fill> {
        let entries = fill.entries + new.len();
        let fits = entries <= node.capacity();
        if fits && fill.rows < NODE_ROWS {
            self.write(node.row_key(fill.rows), Some(entry::encode(&new)));
            let rows = fill.rows + 1;
            return Ok(Fill { rows, entries });
        }
        let stored = node.read(self.kv, self.period, |entry| new.push(entry))?;
        let kept = if fits {
            // The rows are many but small, so join them.
            self.write(node.row_key(0), Some(entry::encode(&new)));
            Fill { rows: 1, entries }
        } else {
            self.overflow(node, stored.children.unwrap_or_default(), new)?;
            Fill::default()
        };
        for row in kept.rows..fill.rows {
            self.write(node.row_key(row), None);
        }
        (self.pause)();
        Ok(kept)
    }

    fn overflow(
        &mut self,
        node: Node,
        mut children: [Fill; CHILDREN],
        entries: Vec<Entry>,
    ) -> Result<()> {
        let room = entries.len() / CHILDREN * 5 / 4;
        let mut parts: [Vec<Entry>; CHILDREN] = std::array::from_fn(|_| Vec::with_capacity(room));
        for entry in entries {
            parts[node.child_index(entry.hash)].push(entry);
        }
        for (index, part) in parts.into_iter().enumerate() {
            match node.child(index) {
                _ if part.is_empty() => {}
                Some(child) => children[index] = self.add(child, children[index], part)?,
                None => self.write_hash_rows(part),
            }
        }
        self.write(node.children_key(), Some(node::encode_children(&children)));
        Ok(())
    }

    fn write_hash_rows(&mut self, mut entries: Vec<Entry>) {
        entries.sort_unstable();
        entries.dedup();
        let hashes = entries.chunk_by(|entry, next| entry.hash == next.hash);
        for entries in hashes.flat_map(|of_hash| of_hash.chunks(HASH_ROW_ENTRIES)) {
            let (newest, row) = (entries[entries.len() - 1], entry::encode(entries));
            self.write(node::hash_row_key(newest, &row), Some(row));
        }
    }

    fn write(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) {
        let space = KvSpace::Period(self.period);
        self.writes.push(KvWrite { space, key, value });
    }
}
