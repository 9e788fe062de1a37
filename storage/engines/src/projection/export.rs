//! Reads the whole projection, for an export or a carry-over: all queues, accounts and rows.

use std::collections::BTreeSet;
use std::iter;
use std::ops::ControlFlow;

use zajil_model::id::MessageId;
use zajil_storage::{
    Blob, Contents, FeedKey, Pages, Result, Row, RowKey, ScanPage, StoreError, StoredChunk, Table,
};

use super::Projection;
use super::block::Slot;
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::load::corrupt;
use super::pending_cancel::effective_all;
use super::queue_head::QueueHead;
use super::read::after;
use crate::kv::{Direction, KeyRange, Kv, KvSpace};

/// Number of rows in a page. The largest rows, which are the parts of files, make that 16 MiB.
const PAGE_ROWS: usize = 64;

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Returns every queue that has or had messages.
    pub(crate) fn queues(&self) -> Result<BTreeSet<QueueKey>> {
        // Read memory before the scan. In the other order, a flush in between could move a head
        // from memory to the key-value store, and neither read would find it.
        let cached: Vec<QueueKey> = self.state.read().heads.keys().copied().collect();
        let mut queues = BTreeSet::new();
        let mut fault = None;
        let range = KeyRange::prefix(b"Q");
        self.kv
            .scan(KvSpace::Main, &range, Direction::Up, &mut |name, _| {
                match key::read_head(name) {
                    Some(queue) => queues.insert(queue),
                    None => return break_with(&mut fault, corrupt("head of a queue")),
                };
                ControlFlow::Continue(())
            })?;
        if let Some(fault) = fault {
            return Err(fault);
        }
        let state = self.state.read();
        queues.retain(|queue| state.overlay.get(&key::head(*queue)) != Some(None));
        queues.extend(cached);
        Ok(queues)
    }

    /// Returns the first id of the oldest block that still exists. A block contains messages that
    /// are stored together. Retention may have deleted earlier ones.
    pub(super) fn oldest(&self, queue: QueueKey, head: &QueueHead) -> Result<Option<MessageId>> {
        let from = BlockKey {
            queue,
            first: key::lowest(),
        };
        let to = BlockKey {
            queue,
            first: key::highest(),
        };
        let (kept, cached) = {
            let state = self.state.read();
            let kept = state.retired;
            if key::period_of(head.first) >= kept {
                return Ok(Some(head.first));
            }
            let mut cached = state.blocks.range(from..=to).map(|(key, _)| key.first);
            (kept, cached.find(|first| key::period_of(*first) >= kept))
        };
        let range = KeyRange {
            from: key::block_index(from),
            to: key::block_index(to),
        };
        let mut cold = None;
        for period in self
            .kv
            .periods()
            .into_iter()
            .filter(|period| *period >= kept)
        {
            let visit = &mut |name: &[u8], _: &[u8]| {
                cold = key::read_block(name).map(|block| block.first);
                ControlFlow::Break(())
            };
            self.kv
                .scan(KvSpace::Period(period), &range, Direction::Up, visit)?;
            if cold.is_some() {
                break;
            }
        }
        Ok(cold.into_iter().chain(cached).min())
    }

    /// Returns the streams of the change feed that have items.
    pub(crate) fn feeds(&self) -> Vec<FeedKey> {
        self.state.read().feed_ranges.keys().copied().collect()
    }

    /// Visits every row, ordered by table and partition.
    pub(crate) fn all_rows(&self, visit: &mut dyn FnMut(Row) -> Result<()>) -> Result<()> {
        let mut pages = Table::ALL
            .into_iter()
            .flat_map(|table| self.table_rows(table));
        pages.try_for_each(|page| page?.into_iter().try_for_each(&mut *visit))
    }

    /// Returns the chunks of a queue, with one page for each block.
    fn blocks_of(&self, queue: QueueKey) -> Pages<'_, StoredChunk> {
        // A cancel that is written into a block meanwhile is applied twice, which is harmless.
        let cancels = self.pending_cancels_of(queue.instance);
        let stored = move |slot: &Slot| StoredChunk {
            first: slot.first,
            created_at: slot.created_at,
            batch: queue.queue.batch(),
            chunk: self.chunk_cache.get(slot.lsn, slot.len).ok(),
            states: effective_all(&cancels, queue.queue, slot),
        };
        let oldest = |head: Option<_>| head.map_or(Ok(None), |head| self.oldest(queue, &head));
        let mut next = self.head(queue).and_then(oldest).transpose();
        Box::new(iter::from_fn(move || {
            let block = next
                .take()?
                .and_then(|first| self.block(BlockKey { queue, first }));
            Some(block.transpose()?.map(|block| {
                next = block.next.map(Ok);
                block.slots.iter().map(&stored).collect()
            }))
        }))
    }
}

impl<K: Kv, C: ChunkSource> Contents for Projection<K, C> {
    fn table_rows(&self, table: Table) -> Pages<'_, Row> {
        let mut rest = Some(KeyRange::prefix(&[b'R', table as u8]));
        Box::new(iter::from_fn(move || {
            let mut range = rest.take()?;
            Some(
                self.scan(&range, Direction::Up, PAGE_ROWS)
                    .and_then(|pairs| {
                        if let Some((last, _)) = pairs.last() {
                            range.from = after(last);
                            rest = Some(range);
                        }
                        let row = |(name, value): (Vec<u8>, _)| {
                            let key = read_row(&name).ok_or_else(|| corrupt("row"))?;
                            Ok(Row { key, value })
                        };
                        pairs.into_iter().map(row).collect()
                    }),
            )
        }))
    }

    fn scan_page(&self, from: Option<Blob>) -> Result<ScanPage> {
        let (mut range, mut page) = (KeyRange::prefix(&[key::ROW]), ScanPage::default());
        if let Some(Blob(from)) = from {
            range.from = from;
        }
        while !page.is_full() {
            let pairs = self.scan(&range, Direction::Up, PAGE_ROWS)?;
            let Some((last, _)) = pairs.last() else {
                return Ok(page);
            };
            range.from = after(last);
            for (name, value) in pairs {
                let key = read_row(&name).ok_or_else(|| corrupt("row"))?;
                page.push(Row { key, value });
            }
        }
        page.next = Some(Blob(range.from));
        Ok(page)
    }

    fn all_chunks(&self) -> Pages<'_, StoredChunk> {
        match self.queues() {
            Ok(queues) => Box::new(queues.into_iter().flat_map(|queue| self.blocks_of(queue))),
            Err(error) => Box::new(iter::once(Err(error))),
        }
    }

    fn kept_from(&self) -> MessageId {
        let last_deleted = self.state.read().retired.checked_sub(1);
        last_deleted.map_or_else(key::lowest, key::period_end)
    }
}

fn break_with(fault: &mut Option<StoreError>, error: StoreError) -> ControlFlow<()> {
    *fault = Some(error);
    ControlFlow::Break(())
}

fn read_row(name: &[u8]) -> Option<RowKey> {
    let table = Table::from_number(*name.get(1)?)?;
    let length = usize::from(u16::from_be_bytes(name.get(2..4)?.try_into().ok()?));
    let (partition, sort) = name.get(4..)?.split_at_checked(length)?;
    Some(RowKey::new(table, partition, sort))
}
