//! Key-value store interface: reads, scans and atomic writes for a projection.
//!
//! A projection is the queryable state that is derived from the log.

use std::fmt;
use std::ops::ControlFlow;

use zajil_storage::Result;

use crate::codec::varint::{self, Reader};

#[cfg(feature = "test-util")]
pub(crate) mod map;
pub(crate) mod ranges;

/// Separate set of keys. One set is permanent. There is also one for each period (a week), which is
/// deleted as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum KvSpace {
    /// Rows, queue heads, totals, schedule and change feed.
    Main,
    /// Data of the messages whose ids were issued in this period: their blocks (the states of
    /// messages that are stored together), and the index that finds the block of an id.
    Period(u32),
}

/// One write; a `value` of `None` deletes the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KvWrite {
    pub(crate) space: KvSpace,
    pub(crate) key: Vec<u8>,
    pub(crate) value: Option<Vec<u8>>,
}

pub(crate) fn put_space(out: &mut Vec<u8>, space: KvSpace) {
    match space {
        KvSpace::Main => varint::put(out, 0),
        KvSpace::Period(period) => varint::put(out, u64::from(period) + 1),
    }
}

pub(crate) fn read_space(reader: &mut Reader<'_>) -> Result<KvSpace> {
    Ok(match reader.small()? {
        0 => KvSpace::Main,
        number => KvSpace::Period(number - 1),
    })
}

/// Encodes a write for a redo log, from which an interrupted flush is completed.
pub(crate) fn put_write(out: &mut Vec<u8>, space: KvSpace, key: &[u8], value: Option<&[u8]>) {
    put_space(out, space);
    varint::put_bytes(out, key);
    varint::put_optional(out, value, varint::put_bytes);
}

/// Decodes a write that [`put_write`] has encoded.
pub(crate) fn read_write(reader: &mut Reader<'_>) -> Result<KvWrite> {
    let space = read_space(reader)?;
    let key = reader.bytes()?.to_vec();
    let value = reader.optional(Reader::bytes)?.map(Vec::from);
    Ok(KvWrite { space, key, value })
}

/// Key range of a scan: `from` is inclusive, `to` exclusive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeyRange {
    pub(crate) from: Vec<u8>,
    pub(crate) to: Vec<u8>,
}

impl KeyRange {
    pub(crate) fn prefix(prefix: &[u8]) -> Self {
        Self {
            from: prefix.to_vec(),
            to: after_prefix(prefix),
        }
    }
}

/// Returns the lowest key above all keys with this prefix, which must contain a byte below 255.
pub(crate) fn after_prefix(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            break;
        }
    }
    end
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Up,
    Down,
}

impl Direction {
    pub(crate) const fn of(reverse: bool) -> Self {
        if reverse { Self::Down } else { Self::Up }
    }
}

/// Called for each key and value of a scan, until it returns `Break`.
pub(crate) type Visit<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> ControlFlow<()>;

pub(crate) trait Kv: Send + Sync + fmt::Debug + 'static {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>>;

    /// Visits the keys of a range in order. Writes that are committed meanwhile may be visible.
    fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()>;

    /// Writes all changes or none. They are durable when this returns. Meanwhile, reads may see
    /// only some of them.
    fn commit(&self, writes: Vec<KvWrite>) -> Result<()>;

    /// Like [`commit`](Self::commit), but may write in small steps. Calls `pause` between the steps,
    /// so that other work does not have to wait for the whole commit.
    ///
    /// The last write must set the log position of the projection, which marks the commit as
    /// complete.
    fn commit_in_steps(&self, writes: Vec<KvWrite>, _pause: &dyn Fn()) -> Result<()> {
        self.commit(writes)
    }

    /// Whether reads see the last commit. If not, no further commit is allowed.
    fn reads_see_last_commit(&self) -> bool {
        true
    }

    /// Periods that contain keys, in ascending order.
    fn periods(&self) -> Vec<u32>;

    fn drop_period(&self, period: u32) -> Result<()>;
}

/// Tells a scan whether to go on.
pub(crate) const fn continue_if(wants_more: bool) -> ControlFlow<()> {
    if wants_more {
        ControlFlow::Continue(())
    } else {
        ControlFlow::Break(())
    }
}
