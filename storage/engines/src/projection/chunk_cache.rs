//! Bounded cache of accepted messages, which saves reading them from the log.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use zajil_model::message::{Chunk, Payload};
use zajil_storage::Result;

mod cached_message;

/// Log from which chunks are read. A chunk contains messages that were accepted together.
pub(crate) trait ChunkSource: Send + Sync + fmt::Debug + 'static {
    /// Reads the chunk of the record at `lsn`, whose payload has `len` bytes.
    fn chunk(&self, lsn: u64, len: u32) -> Result<Arc<Chunk>>;
}

/// Estimates the memory for a chunk.
pub(crate) fn bytes_of(chunk: &Chunk) -> usize {
    let payload = |payload: &Payload| match payload {
        Payload::Text(text) => text.len(),
        Payload::Poll(poll) => {
            64 + poll.question.len() + poll.options.iter().map(|o| o.len() + 24).sum::<usize>()
        }
        Payload::List(list) => {
            let rows = list.sections.iter().flat_map(|section| &section.rows);
            256 + list.description.len() + rows.map(|row| 96 + row.title.len()).sum::<usize>()
        }
        Payload::Reaction(reaction) => 160 + reaction.emoji.len(),
        Payload::Template(_)
        | Payload::Buttons(_)
        | Payload::Link(_)
        | Payload::Location(_)
        | Payload::Contacts(_)
        | Payload::Edit(_)
        | Payload::TextWithPreview(_)
        | Payload::Delete(_)
        | Payload::Raw(_)
        | Payload::Media(_) => payload.size_bytes(),
    };
    let each = chunk.messages.iter().map(|message| {
        let extra = message.extra_fields.as_ref().map(|extra| &*extra.json);
        let texts = [
            message.client_ref.as_deref(),
            message.reply_to.as_deref(),
            extra,
        ];
        96 + payload(&message.payload) + texts.into_iter().flatten().map(str::len).sum::<usize>()
    });
    128 + each.sum::<usize>()
}

/// Cache of chunks by log position. Evicts the oldest chunk first, because messages are sent in the
/// order of acceptance.
#[derive(Debug)]
pub(crate) struct ChunkCache<C> {
    source: C,
    budget: usize,
    entries: Mutex<CacheEntries>,
}

#[derive(Debug, Default)]
struct CacheEntries {
    /// Chunks mostly join at one end of this tree and leave at the other. A hash map would rehash
    /// all its entries now and then, and responses would wait for that.
    chunks: BTreeMap<u64, Arc<Chunk>>,
    /// Log position and size of each chunk, in the order of eviction.
    order: VecDeque<(u64, usize)>,
    bytes: usize,
}

impl<C: ChunkSource> ChunkCache<C> {
    pub(crate) fn new(source: C, budget: usize) -> Self {
        Self {
            source,
            budget,
            entries: Mutex::default(),
        }
    }

    pub(crate) const fn source(&self) -> &C {
        &self.source
    }

    pub(crate) fn keep(&self, lsn: u64, chunk: Arc<Chunk>) {
        let bytes = bytes_of(&chunk);
        let mut evicted = Vec::new();
        let mut entries = self.entries.lock();
        if entries.chunks.insert(lsn, chunk).is_none() {
            entries.bytes += bytes;
            entries.order.push_back((lsn, bytes));
        }
        while entries.bytes > self.budget {
            let Some((oldest, bytes)) = entries.order.pop_front() else {
                break;
            };
            entries.bytes -= bytes;
            evicted.extend(entries.chunks.remove(&oldest));
        }
        // Free the evicted chunks only after the lock is released, because freeing them takes
        // longer than removing them from the cache.
        drop(entries);
    }

    pub(crate) fn get(&self, lsn: u64, len: u32) -> Result<Arc<Chunk>> {
        if let Some(chunk) = self.entries.lock().chunks.get(&lsn) {
            return Ok(Arc::clone(chunk));
        }
        let chunk = self.source.chunk(lsn, len)?;
        self.keep(lsn, Arc::clone(&chunk));
        Ok(chunk)
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::message::ExtraFields;

    use super::super::testing::{NoChunks, START, chunk};
    use super::*;

    #[test]
    fn fields_beside_the_payload_count_against_the_budget() {
        let mut large = Arc::into_inner(chunk(START, 0)).unwrap();
        large.messages.truncate(1);
        large.messages[0].reply_to = Some("w".repeat(200).into());
        large.messages[0].extra_fields = Some(Box::new(ExtraFields {
            json: " ".repeat(1_000).into(),
            is_direct_send: false,
            asks_marketing_api: false,
        }));
        let (cache, large) = (ChunkCache::new(NoChunks, 15_000), Arc::new(large));

        (0..100).for_each(|lsn| cache.keep(lsn, Arc::clone(&large)));

        assert_eq!(cache.entries.lock().chunks.len(), 10);
    }
}
