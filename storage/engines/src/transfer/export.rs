//! Export: writes all data of a store to a file.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::path::Path;
use std::sync::Arc;

use zajil_model::id::{AccountId, Shard, Tick};
use zajil_model::message::lifecycle::MessageState;
use zajil_model::time::Timestamp;
use zajil_storage::query::Cursor;
use zajil_storage::transfer::{ExportedRow, wa_key_row_key};
use zajil_storage::{Blob, FeedKey, QueuedChunk, Result, StoreError, Table, initial_state};

use super::deleted_accounts::{deleted_account, emptied};
use super::format::{ExportEnd, ExportItem, ExportedChanges, ExportedChunk, ExportedShard, Header};
use super::frames::ExportFrameWriter;
use super::source::{ExportPart, ExportSource};
use super::{ExportError, Progress, TransferCounts, is_exported};
use crate::projection::chunk_cache::bytes_of;
use crate::projection::feed::FeedEntry;
use crate::projection::key::QueueKey;
use crate::staged::StagedFile;

/// Approximate size of a frame before compression. Limits the memory for an export.
const FRAME_BYTES: usize = 256 << 10;

/// Maximum number of messages in one read.
const MESSAGE_BATCH_SIZE: usize = 4_096;

/// Maximum number of changes in a frame, and in one read of a shard.
const CHANGE_BATCH_SIZE: usize = 1_024;

/// Writes all data of a store to a new file, which gets its name when it is complete and durable.
///
/// The file contains no internal data of the store, such as epochs, leases and owners. The only
/// exceptions are the positions of changes, so that cursors of clients stay valid.
///
/// # Errors
/// The file exists, the store is empty or cannot be read, or the disk fails. In these cases, no new
/// file is created.
pub fn export(
    source: &ExportSource,
    file: &Path,
    now: Timestamp,
    progress: Progress<'_>,
) -> Result<TransferCounts, ExportError> {
    let (staged, opened) = StagedFile::begin(file)?;
    let mut writer = ExportWriter {
        frames: ExportFrameWriter::begin(opened)?,
        counts: TransferCounts::default(),
        progress,
        deleted: BTreeSet::new(),
    };
    writer.write_header(source, now)?;
    writer.write_rows(source)?;
    writer.write_shards(source)?;
    writer.write_changes(source)?;
    let (counts, written) = writer.end()?;
    staged.publish(&written)?;
    Ok(counts)
}

struct ExportWriter<'a> {
    frames: ExportFrameWriter,
    counts: TransferCounts,
    progress: Progress<'a>,
    /// Known once the header is written.
    deleted: BTreeSet<AccountId>,
}

impl ExportWriter<'_> {
    fn put(&mut self, item: &ExportItem) -> Result<(), ExportError> {
        self.frames.put(item)?;
        (self.progress)(self.counts);
        Ok(())
    }

    fn write_header(&mut self, source: &ExportSource, now: Timestamp) -> Result<(), ExportError> {
        let (key, mut wa_key, mut has_accounts) = (wa_key_row_key(), None, false);
        source.rows.each(&mut |row| {
            has_accounts |= row.key.table == Table::Accounts;
            self.deleted.extend(deleted_account(&row));
            if row.key == key {
                wa_key = Some(Blob(row.value));
            }
            Ok(())
        })?;
        if !has_accounts && wa_key.is_none() {
            return Err(ExportError::EmptyStore);
        }
        let ends = source.parts.iter().map(|part| part.end());
        self.put(&ExportItem::Header(Header {
            program: concat!("zajil ", env!("CARGO_PKG_VERSION")).to_owned(),
            source: source.kind.to_owned(),
            at: now,
            wa_key,
            feed_end: ends.max().unwrap_or(0),
        }))
    }

    fn write_rows(&mut self, source: &ExportSource) -> Result<(), ExportError> {
        let (mut page, mut bytes) = (Vec::new(), 0);
        let mut failed = None;
        let key = wa_key_row_key();
        let scanned = source.rows.each(&mut |row| {
            if !is_exported(&row.key) || row.key == key {
                return Ok(());
            }
            let row = ExportedRow::new(row);
            bytes += row.bytes();
            page.push(row);
            if bytes < FRAME_BYTES {
                return Ok(());
            }
            bytes = 0;
            // Only a store error stops the scan, so return one. The actual error is in `failed`.
            self.rows_page(std::mem::take(&mut page)).map_err(|error| {
                failed = Some(error);
                StoreError::Closed
            })
        });
        if let Some(error) = failed {
            return Err(error);
        }
        scanned?;
        self.rows_page(page)
    }

    fn rows_page(&mut self, page: Vec<ExportedRow>) -> Result<(), ExportError> {
        if page.is_empty() {
            return Ok(());
        }
        self.counts.rows += page.len() as u64;
        self.put(&ExportItem::Rows(page))
    }

    fn write_shards(&mut self, source: &ExportSource) -> Result<(), ExportError> {
        let mut queues_by_shard: BTreeMap<Shard, Vec<(QueueKey, &dyn ExportPart)>> =
            BTreeMap::new();
        for shard in source.ceilings.keys() {
            queues_by_shard.insert(*shard, Vec::new());
        }
        for part in &source.parts {
            for queue in part.queues()? {
                let queues = queues_by_shard.entry(queue.instance.shard()).or_default();
                queues.push((queue, part.as_ref()));
            }
        }
        for (shard, queues) in queues_by_shard {
            let ceiling = source.ceilings.get(&shard).copied();
            let ceiling = ceiling.unwrap_or(Tick(0));
            self.put(&ExportItem::Shard(ExportedShard { shard, ceiling }))?;
            let mut page = ChunkPage::default();
            for (queue, part) in queues {
                self.write_queue(queue, part, &mut page)?;
            }
            self.chunks_page(&mut page)?;
        }
        Ok(())
    }

    fn write_queue(
        &mut self,
        queue: QueueKey,
        part: &dyn ExportPart,
        page: &mut ChunkPage,
    ) -> Result<(), ExportError> {
        let mut after = None;
        loop {
            let (chunks, next) = part.chunks(queue, after, MESSAGE_BATCH_SIZE, FRAME_BYTES)?;
            for mut queued in chunks {
                if self.deleted.contains(&queued.chunk.account) {
                    queued.chunk = Arc::new(emptied(&queued.chunk));
                }
                page.push(queued);
                if page.bytes >= FRAME_BYTES {
                    self.chunks_page(page)?;
                }
            }
            if next.is_none() {
                return Ok(());
            }
            after = next;
        }
    }

    fn chunks_page(&mut self, page: &mut ChunkPage) -> Result<(), ExportError> {
        let ChunkPage { chunks, .. } = std::mem::take(page);
        if chunks.is_empty() {
            return Ok(());
        }
        self.counts.chunks += chunks.len() as u64;
        let messages = chunks
            .iter()
            .map(|exported| u64::from(exported.chunk.len()));
        self.counts.messages += messages.sum::<u64>();
        self.put(&ExportItem::Chunks(chunks))
    }

    fn write_changes(&mut self, source: &ExportSource) -> Result<(), ExportError> {
        let mut feeds: BTreeMap<FeedKey, Vec<&dyn ExportPart>> = BTreeMap::new();
        for part in &source.parts {
            for key in part.feeds() {
                feeds.entry(key).or_default().push(part.as_ref());
            }
        }
        feeds.retain(|key, _| !self.deleted.contains(&key.account));
        for (key, parts) in feeds {
            let (account, mut feed) = (key.account, MergedFeed::new(key, parts)?);
            loop {
                let changes = feed.page()?;
                if changes.is_empty() {
                    break;
                }
                self.counts.changes += changes.len() as u64;
                self.put(&ExportItem::Told(ExportedChanges { account, changes }))?;
            }
        }
        Ok(())
    }

    fn end(mut self) -> Result<(TransferCounts, std::fs::File), ExportError> {
        let end = ExportEnd {
            counts: self.counts,
            frames: self.frames.count,
            sum: self.frames.sum,
        };
        self.frames.put(&ExportItem::End(end))?;
        Ok((self.counts, self.frames.finish()?))
    }
}

/// Chunks for the next frame.
#[derive(Default)]
struct ChunkPage {
    chunks: Vec<ExportedChunk>,
    bytes: usize,
}

impl ChunkPage {
    fn push(&mut self, queued: QueuedChunk) {
        let chunk = &queued.chunk;
        let initial = |index: u32| initial_state(chunk, index as usize);
        let states = (0..).zip(queued.states);
        let states: Vec<_> = states
            .filter(|(index, state)| *state != initial(*index))
            .collect();
        self.bytes += bytes_of(&queued.chunk) + states.len() * size_of::<MessageState>();
        self.chunks.push(ExportedChunk {
            chunk: queued.chunk,
            states,
        });
    }
}

/// Merges one stream of the change feed from several shards, ordered by cursor.
struct MergedFeed<'a> {
    key: FeedKey,
    streams: Vec<PartFeed<'a>>,
    /// Cursor of the next change and index of its stream, for each stream that has more changes.
    next_cursors: BinaryHeap<Reverse<(Cursor, usize)>>,
}

struct PartFeed<'a> {
    part: &'a dyn ExportPart,
    page: VecDeque<FeedEntry>,
    from: Cursor,
}

impl PartFeed<'_> {
    /// Returns the cursor of the next change. Reads another page if necessary.
    fn next(&mut self, key: FeedKey) -> Result<Option<Cursor>> {
        if self.page.is_empty() {
            let page = self.part.changes(key, self.from, CHANGE_BATCH_SIZE)?;
            if let Some((last, _)) = page.last() {
                self.from = last.behind();
            }
            self.page = page.into();
        }
        Ok(self.page.front().map(|(cursor, _)| *cursor))
    }
}

impl<'a> MergedFeed<'a> {
    fn new(key: FeedKey, parts: Vec<&'a dyn ExportPart>) -> Result<Self> {
        let streams = parts.into_iter().map(|part| PartFeed {
            part,
            page: VecDeque::new(),
            from: Cursor::default(),
        });
        let mut merged = Self {
            key,
            streams: streams.collect(),
            next_cursors: BinaryHeap::new(),
        };
        for index in 0..merged.streams.len() {
            merged.push_next(index)?;
        }
        Ok(merged)
    }

    fn push_next(&mut self, index: usize) -> Result<()> {
        let next = self.streams[index].next(self.key)?;
        self.next_cursors
            .extend(next.map(|cursor| Reverse((cursor, index))));
        Ok(())
    }

    fn page(&mut self) -> Result<Vec<FeedEntry>> {
        let mut page = Vec::new();
        while page.len() < CHANGE_BATCH_SIZE {
            let Some(Reverse((_, index))) = self.next_cursors.pop() else {
                break;
            };
            page.extend(self.streams[index].page.pop_front());
            self.push_next(index)?;
        }
        Ok(page)
    }
}
