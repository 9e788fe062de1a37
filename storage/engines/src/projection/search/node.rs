//! Nodes of the search index: their keys, their limits, and how they are read.
//!
//! Keys are in this order: the rows of single hashes, the deepest level of nodes, and so on up to
//! the root. Within a node, its children's [`Fill`]s come before its rows.

use std::ops::ControlFlow;

use zajil_model::id::MessageId;
use zajil_storage::Result;

use super::entry::{self, Entry};
use crate::codec::varint::{self, Reader};
use crate::kv::{Direction, KeyRange, Kv, KvSpace};
use crate::projection::load::corrupt;

/// First byte of all keys of the index.
const TAG: u8 = b'X';

/// Bits of the hash that select a child. More children mean fewer levels to read and to write, but
/// more and smaller rows.
const CHILD_BITS: u32 = 5;

pub(super) const CHILDREN: usize = 1 << CHILD_BITS;

/// Level of the deepest nodes. They have room for 4 billion entries, seven times the messages of a
/// week at 1,000 a second. So only frequent terms make them overflow.
const LAST_LEVEL: u8 = 4;

/// Maximum number of entries in a node: about 56 KiB, which a search reads on each level.
const NODE_ENTRIES: usize = 8_192;

/// Maximum number of rows in a node, so that a CQL store reads it with two requests.
pub(super) const NODE_ROWS: u8 = 32;

/// The entries whose hashes begin with the same bits.
#[derive(Clone, Copy, Debug)]
pub(super) struct Node {
    level: u8,
    prefix: u32,
}

/// How full a node is.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Fill {
    pub(super) rows: u8,
    pub(super) entries: usize,
}

/// What is stored in a node besides its entries.
#[derive(Debug, Default)]
pub(super) struct NodeState {
    pub(super) fill: Fill,
    /// `None` until the node overflows for the first time.
    pub(super) children: Option<[Fill; CHILDREN]>,
}

impl Node {
    pub(super) const ROOT: Self = Self {
        level: 0,
        prefix: 0,
    };

    /// Returns which of the children a hash belongs to.
    pub(super) fn child_index(self, hash: u32) -> usize {
        (hash >> (u32::BITS - CHILD_BITS * u32::from(self.level + 1))) as usize % CHILDREN
    }

    /// Returns `None` on the last level.
    pub(super) fn child(self, index: usize) -> Option<Self> {
        (self.level < LAST_LEVEL).then(|| Self {
            level: self.level + 1,
            prefix: self.prefix << CHILD_BITS | index as u32,
        })
    }

    /// Number of entries above which the node overflows. The nodes of a level fill at the same
    /// pace, so their capacities differ: otherwise, one flush would have to move the whole level.
    pub(super) fn capacity(self) -> usize {
        NODE_ENTRIES - entry::mix(u64::from(self.prefix)) as usize % (NODE_ENTRIES / 2)
    }

    pub(super) fn children_key(self) -> Vec<u8> {
        let mut key = vec![TAG, 1 + LAST_LEVEL - self.level];
        key.extend(self.prefix.to_be_bytes());
        key
    }

    /// Row numbers are used again after an overflow, so that a read passes few deleted rows.
    pub(super) fn row_key(self, row: u8) -> Vec<u8> {
        let mut key = self.children_key();
        key.push(row);
        key
    }

    /// Visits the entries of the node, from the last row to the first.
    pub(super) fn read<K: Kv>(
        self,
        kv: &K,
        period: u32,
        mut visit: impl FnMut(Entry),
    ) -> Result<NodeState> {
        let (children_key, mut state) = (self.children_key(), NodeState::default());
        scan_down(kv, period, &children_key, |key, value| {
            if key == children_key {
                state.children = Some(decode_children(value)?);
            } else {
                state.fill.rows += 1;
                entry::decode(value, |entry| {
                    state.fill.entries += 1;
                    visit(entry);
                })?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(state)
    }
}

pub(super) fn encode_children(children: &[Fill; CHILDREN]) -> Vec<u8> {
    let mut out = Vec::with_capacity(3 * CHILDREN);
    for child in children {
        out.push(child.rows);
        varint::put(&mut out, child.entries as u64);
    }
    out
}

/// Key of a row with entries of a single hash. `newest` is the last of them. A backfill can repeat
/// entries, so the checksum tells rows with the same last entry apart.
pub(super) fn hash_row_key(newest: Entry, row: &[u8]) -> Vec<u8> {
    let mut key = hash_prefix(newest.hash);
    key.extend(newest.id.get().to_be_bytes());
    key.extend(crc32c::crc32c(row).to_be_bytes());
    key
}

/// Visits the rows of a single hash with their highest ids, in descending order of these.
pub(super) fn read_hash_rows<K: Kv>(
    kv: &K,
    period: u32,
    hash: u32,
    mut visit: impl FnMut(MessageId, &[u8]) -> Result<ControlFlow<()>>,
) -> Result<()> {
    let prefix = hash_prefix(hash);
    scan_down(kv, period, &prefix, |key, row| {
        let newest = key[prefix.len()..].first_chunk().copied();
        let newest = newest.map(u64::from_be_bytes).and_then(MessageId::new);
        visit(newest.ok_or_else(|| corrupt("search index"))?, row)
    })
}

fn hash_prefix(hash: u32) -> Vec<u8> {
    let mut key = vec![TAG, 0];
    key.extend(hash.to_be_bytes());
    key
}

fn decode_children(bytes: &[u8]) -> Result<[Fill; CHILDREN]> {
    let mut reader = Reader::new("search index", bytes);
    let mut children = [Fill::default(); CHILDREN];
    for child in &mut children {
        child.rows = reader.byte()?;
        child.entries = reader.small()? as usize;
    }
    Ok(children)
}

fn scan_down<K: Kv>(
    kv: &K,
    period: u32,
    prefix: &[u8],
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<ControlFlow<()>>,
) -> Result<()> {
    let mut result = Ok(());
    let each = &mut |key: &[u8], value: &[u8]| {
        visit(key, value).unwrap_or_else(|error| {
            result = Err(error);
            ControlFlow::Break(())
        })
    };
    let range = KeyRange::prefix(prefix);
    kv.scan(KvSpace::Period(period), &range, Direction::Down, each)?;
    result
}
