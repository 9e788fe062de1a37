//! Interface between an export and the store that it reads.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use zajil_model::id::{MessageId, Shard, Tick};
use zajil_storage::query::Cursor;
use zajil_storage::{FeedKey, QueuedChunk, Result, Row};

use crate::kv::Kv;
use crate::projection::Projection;
use crate::projection::chunk_cache::ChunkSource;
use crate::projection::feed::FeedEntry;
use crate::projection::key::QueueKey;

pub(crate) type RowVisitor<'a> = &'a mut dyn FnMut(Row) -> Result<()>;

pub(crate) trait RowSource: Send + Sync + fmt::Debug {
    /// Visits every row. The rows of a partition are consecutive.
    fn each(&self, visit: RowVisitor<'_>) -> Result<()>;
}

/// A projection of the whole store or of one shard.
pub(crate) trait ExportPart: Send + Sync + fmt::Debug {
    /// Returns every queue that has or had messages.
    fn queues(&self) -> Result<BTreeSet<QueueKey>>;

    /// Reads all chunks of a queue in the order of acceptance, starting after an id, up to these
    /// limits. Also returns the id to continue after.
    fn chunks(
        &self,
        queue: QueueKey,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)>;

    /// Returns the streams of the change feed that have items.
    fn feeds(&self) -> Vec<FeedKey>;

    /// Returns items of a stream, starting at a cursor.
    fn changes(&self, key: FeedKey, from: Cursor, limit: usize) -> Result<Vec<FeedEntry>>;

    /// Returns a log position above all records in the projection, and above all positions that
    /// readers of the change feed have reached. The log of the new store begins at this position.
    /// If it began lower, webhooks would skip the first changes of the new store.
    fn end(&self) -> u64;
}

impl<K: Kv, C: ChunkSource> ExportPart for Projection<K, C> {
    fn queues(&self) -> Result<BTreeSet<QueueKey>> {
        Self::queues(self)
    }

    fn chunks(
        &self,
        queue: QueueKey,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
        Self::chunks(self, queue, after, max_messages, max_bytes)
    }

    fn feeds(&self) -> Vec<FeedKey> {
        Self::feeds(self)
    }

    fn changes(&self, key: FeedKey, from: Cursor, limit: usize) -> Result<Vec<FeedEntry>> {
        Ok(Self::feed(self, key, Some(from), limit)?.changes)
    }

    fn end(&self) -> u64 {
        let (applied, position) = self.position();
        position.max(applied + 1)
    }
}

/// Contents of a store for an export. Nothing else may use the store meanwhile. See
/// [`EmbeddedStore::source`](crate::EmbeddedStore::source) and
/// `CqlStore::source`.
#[derive(Debug)]
pub struct ExportSource {
    /// Kind of the store, for the header of the export.
    pub(crate) kind: &'static str,
    pub(crate) parts: Vec<Arc<dyn ExportPart>>,
    pub(crate) rows: Arc<dyn RowSource>,
    /// Highest tick (the time part of an id) for which each shard may have issued ids.
    pub(crate) ceilings: BTreeMap<Shard, Tick>,
}

impl<K: Kv, C: ChunkSource> RowSource for Projection<K, C> {
    fn each(&self, visit: RowVisitor<'_>) -> Result<()> {
        self.all_rows(visit)
    }
}
