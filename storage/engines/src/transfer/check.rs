//! Verifies an export file completely, before an import writes anything.

use std::collections::BTreeMap;
use std::path::Path;

use zajil_model::id::{MessageId, Shard, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::transfer::ExportedRow;
use zajil_storage::{Cursor, FeedKey, FeedStream};

use super::format::{ExportEnd, ExportItem, ExportedChanges, ExportedChunk, ExportedShard, Header};
use super::frames::ExportFrameReader;
use super::{ImportError, Progress, TransferCounts, is_exported, shard_of};
use crate::projection::feed;

#[derive(Clone, Debug)]
pub struct VerifiedExport {
    /// Kind of the exported store, such as `embedded`.
    pub source: String,
    /// Time of the export.
    pub at: Timestamp,
    pub counts: TransferCounts,
    /// All positions in the change feeds are below this one.
    pub feed_end: u64,
    /// Highest tick (the time part of an id) for which each shard may have issued ids.
    pub(super) ceilings: BTreeMap<Shard, Tick>,
}

/// Reads and verifies a whole export.
///
/// # Errors
/// The file is not an export, has another version, is damaged or truncated, or cannot be read.
pub fn check(file: &Path, progress: Progress<'_>) -> Result<VerifiedExport, ImportError> {
    let mut frames = ExportFrameReader::begin(file)?;
    let ExportItem::Header(header) = frames.next()? else {
        return Err(frames.damaged("the header is missing"));
    };
    let mut verifier = ExportVerifier::of(&header).map_err(|problem| frames.damaged(problem))?;
    loop {
        match frames.next()? {
            ExportItem::End(end) => {
                let (count, sum) = (frames.count - 1, frames.sum);
                verifier
                    .end(&end, count, sum)
                    .map_err(|problem| frames.damaged(problem))?;
                if !frames.is_over()? {
                    return Err(frames.damaged("data follows the end of the export"));
                }
                break;
            }
            item => verifier
                .item(item)
                .map_err(|problem| frames.damaged(problem))?,
        }
        progress(verifier.counts);
    }
    Ok(VerifiedExport {
        source: header.source,
        at: header.at,
        counts: verifier.counts,
        feed_end: header.feed_end,
        ceilings: verifier.ceilings,
    })
}

/// Sections of an export, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ExportSection {
    Rows,
    Shards,
    Changes,
}

struct ExportVerifier {
    counts: TransferCounts,
    section: ExportSection,
    shard: Option<Shard>,
    ceilings: BTreeMap<Shard, Tick>,
    /// Stream and position of the last change.
    last_change: Option<(FeedKey, Cursor)>,
    feed_end: u64,
}

type Problem = &'static str;

impl ExportVerifier {
    fn of(header: &Header) -> Result<Self, Problem> {
        if header.wa_key.as_ref().is_some_and(|key| key.0.len() != 32) {
            return Err("the key of the WhatsApp ids does not have 32 bytes");
        }
        Ok(Self {
            counts: TransferCounts::default(),
            section: ExportSection::Rows,
            shard: None,
            ceilings: BTreeMap::new(),
            last_change: None,
            feed_end: header.feed_end,
        })
    }

    fn enter(&mut self, section: ExportSection) -> Result<(), Problem> {
        if section < self.section {
            return Err("the sections are out of order");
        }
        self.section = section;
        Ok(())
    }

    fn item(&mut self, item: ExportItem) -> Result<(), Problem> {
        match item {
            ExportItem::Header(_) => Err("there are two headers"),
            ExportItem::Rows(rows) => {
                self.enter(ExportSection::Rows)?;
                self.counts.rows += rows.len() as u64;
                rows.into_iter().try_for_each(check_row)
            }
            ExportItem::Shard(exported) => {
                self.enter(ExportSection::Shards)?;
                self.shard(exported)
            }
            ExportItem::Chunks(chunks) => {
                self.enter(ExportSection::Shards)?;
                chunks.iter().try_for_each(|exported| self.chunk(exported))
            }
            ExportItem::Told(exported) => {
                self.enter(ExportSection::Changes)?;
                self.changes(&exported)
            }
            ExportItem::End(_) => Err("there are two ends"),
        }
    }

    fn changes(&mut self, exported: &ExportedChanges) -> Result<(), Problem> {
        self.counts.changes += exported.changes.len() as u64;
        let key = feed::stream_of(&exported.changes).of(exported.account);
        for (cursor, item) in &exported.changes {
            let shard = shard_of(exported.account, item);
            if item.stream() == FeedStream::Events {
                self.ceilings.entry(shard).or_default();
            } else if !self.ceilings.contains_key(&shard) {
                return Err("a change belongs to an unknown shard");
            }
            let before = self.last_change.filter(|(before, _)| *before == key);
            let in_order = before.is_none_or(|(_, last)| last < *cursor);
            if !in_order || item.stream() != key.stream || cursor.record >= self.feed_end {
                return Err("changes are out of order");
            }
            self.last_change = Some((key, *cursor));
        }
        Ok(())
    }

    fn shard(&mut self, exported: ExportedShard) -> Result<(), Problem> {
        if self.shard.is_some_and(|last| last >= exported.shard) {
            return Err("shards are out of order");
        }
        self.shard = Some(exported.shard);
        self.ceilings.insert(exported.shard, exported.ceiling);
        Ok(())
    }

    fn chunk(&mut self, exported: &ExportedChunk) -> Result<(), Problem> {
        let chunk = &exported.chunk;
        let Some(shard) = self.shard else {
            return Err("a chunk belongs to no shard");
        };
        let is_of = |id: MessageId| id.issuing_shard() == shard;
        if chunk.is_empty() || chunk.instance.shard() != shard || !is_of(chunk.first) {
            return Err("a chunk belongs to another shard");
        }
        if exported
            .states
            .iter()
            .any(|(index, _)| *index >= chunk.len())
        {
            return Err("a chunk has states of missing messages");
        }
        let highest = chunk.last().tick();
        if let Some(ceiling) = self.ceilings.get_mut(&shard) {
            *ceiling = highest.max(*ceiling);
        }
        self.counts.chunks += 1;
        self.counts.messages += u64::from(chunk.len());
        Ok(())
    }

    fn end(&self, end: &ExportEnd, frames: u64, sum: u32) -> Result<(), Problem> {
        if (end.frames, end.sum) != (frames, sum) {
            return Err("the checksum of the export is wrong");
        }
        if end.counts != self.counts {
            return Err("data is missing: the counts differ");
        }
        Ok(())
    }
}

fn check_row(exported: ExportedRow) -> Result<(), Problem> {
    match exported.row() {
        Some(row) if is_exported(&row.key) => Ok(()),
        Some(_) => Err("a row is internal to the exported store"),
        None => Err("a row belongs to an unknown table"),
    }
}
