//! The ranges of keys that queries have read of a shard, so that they need not read them again.
//!
//! Only the owner writes the keys of a shard, and its flushes update this cache. So nothing in it
//! expires, and lists and totals stay exact while messages are sent.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use zajil_storage::Result;

use crate::cql::redo_log::KvChanges;
use crate::kv::{Direction, KeyRange, KvSpace, Visit};

/// Approximate memory for a row or a span besides its keys and value.
const ENTRY_OVERHEAD: usize = 112;

type Key = (KvSpace, Vec<u8>);

#[derive(Debug)]
pub(super) struct RangeCache {
    max_bytes: usize,
    known: Mutex<KnownKeys>,
}

#[derive(Debug, Default)]
struct KnownKeys {
    /// By their first key. They neither overlap nor touch.
    spans: BTreeMap<Key, Span>,
    rows: BTreeMap<Key, Vec<u8>>,
    bytes: usize,
    /// Number of scans, which orders the spans by their last use.
    scans: u64,
    /// Number of finished writes. A read that overlaps a write is not kept.
    writes: u64,
    /// Set during a write, to the keys that must be read from the table meanwhile.
    bypassed: Option<Arc<KvChanges>>,
}

/// A range of which the cache has all rows.
#[derive(Debug)]
struct Span {
    to: Key,
    used: u64,
}

impl RangeCache {
    pub(super) fn new(max_bytes: usize) -> Self {
        let known = Mutex::default();
        Self { max_bytes, known }
    }

    /// Visits a range from memory as far as it is known. `read` scans the rest in the table.
    pub(super) fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
        read: impl FnOnce(&KeyRange, Visit<'_>) -> Result<()>,
    ) -> Result<()> {
        let range = (space, range.from.clone())..(space, range.to.clone());
        let mut known = self.known.lock();
        let Some(mut rest) = known.visit(range, direction, visit) else {
            return Ok(());
        };
        let writes = known.writes;
        drop(known);
        let (from, to) = (rest.start.1.clone(), rest.end.1.clone());
        let (mut rows, mut bytes) = (Vec::new(), 0);
        read(&KeyRange { from, to }, &mut |key, value| {
            bytes += entry_bytes(key, value);
            if bytes <= self.max_bytes {
                rows.push(((space, key.to_vec()), value.to_vec()));
            }
            visit(key, value).map_break(|()| match direction {
                Direction::Up => rest.end.1 = [key, &[0]].concat(),
                Direction::Down => rest.start.1 = key.to_vec(),
            })
        })?;
        let mut known = self.known.lock();
        if bytes <= self.max_bytes && known.writes == writes && known.bypassed.is_none() {
            known.add_span(rest);
            for (key, value) in rows {
                known.set(key, Some(value));
            }
            known.evict_to(self.max_bytes);
        }
        Ok(())
    }

    /// Call this before the table changes. Until [`Self::end_write`], a scan over one of `bypassed`
    /// reads the table, and others may get the old values.
    pub(super) fn begin_write(&self, bypassed: Arc<KvChanges>) {
        self.known.lock().bypassed = Some(bypassed);
    }

    pub(super) fn end_write(&self, changes: &KvChanges) {
        let mut known = self.known.lock();
        for (key, value) in changes {
            let span = known.spans.range(..=key).next_back();
            if span.is_some_and(|(_, span)| *key < span.to) {
                known.set(key.clone(), value.clone());
            }
        }
        known.evict_to(self.max_bytes);
        known.writes += 1;
        known.bypassed = None;
    }

    pub(super) fn clear(&self) {
        let mut known = self.known.lock();
        known.evict_to(0);
        known.writes += 1;
    }
}

impl KnownKeys {
    /// Visits the span in which a scan begins. Returns the range that is left to read.
    fn visit(
        &mut self,
        range: Range<Key>,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Option<Range<Key>> {
        if range.is_empty() {
            return None;
        }
        self.scans += 1;
        let span = match direction {
            Direction::Up => (self.spans.range_mut(..=&range.start).next_back())
                .filter(|(_, span)| range.start < span.to),
            Direction::Down => (self.spans.range_mut(..&range.end).next_back())
                .filter(|(_, span)| range.end <= span.to),
        };
        let overlaps = |keys: &KvChanges| keys.range(&range.start..&range.end).next().is_some();
        let is_bypassed = self.bypassed.as_deref().is_some_and(overlaps);
        let Some((from, span)) = span.filter(|_| !is_bypassed) else {
            return Some(range);
        };
        span.used = self.scans;
        let mut rows = self
            .rows
            .range(from.max(&range.start)..(&span.to).min(&range.end));
        let each = |(key, value): (&Key, &Vec<u8>)| visit(&key.1, value);
        let (flow, rest) = match direction {
            Direction::Up => (rows.try_for_each(each), span.to.clone()..range.end),
            Direction::Down => (rows.rev().try_for_each(each), range.start..from.clone()),
        };
        (flow.is_continue() && !rest.is_empty()).then_some(rest)
    }

    fn add_span(&mut self, range: Range<Key>) {
        let (mut from, mut to) = (range.start, range.end);
        while let Some((first, span)) = self.spans.range(..=&to).next_back()
            && from <= span.to
        {
            self.bytes -= entry_bytes(&first.1, &span.to.1);
            to = to.max(span.to.clone());
            let first = first.clone();
            self.spans.remove(&first);
            from = from.min(first);
        }
        self.bytes += entry_bytes(&from.1, &to.1);
        let used = self.scans;
        self.spans.insert(from, Span { to, used });
    }

    fn set(&mut self, key: Key, value: Option<Vec<u8>>) {
        if let Some(old) = self.rows.remove(&key) {
            self.bytes -= entry_bytes(&key.1, &old);
        }
        if let Some(value) = value {
            self.bytes += entry_bytes(&key.1, &value);
            self.rows.insert(key, value);
        }
    }

    fn evict_to(&mut self, max_bytes: usize) {
        while self.bytes > max_bytes
            && let Some((from, span)) = self.spans.iter().min_by_key(|(_, span)| span.used)
        {
            let (from, to) = (from.clone(), span.to.clone());
            self.spans.remove(&from);
            self.bytes -= entry_bytes(&from.1, &to.1);
            for (key, value) in self.rows.extract_if(from..to, |_, _| true) {
                self.bytes -= entry_bytes(&key.1, &value);
            }
        }
    }
}

const fn entry_bytes(key: &[u8], value: &[u8]) -> usize {
    ENTRY_OVERHEAD + key.len() + value.len()
}

#[cfg(test)]
mod tests;
