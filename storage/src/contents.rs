//! The trait [`Contents`]: everything that a store on this machine holds, page by page.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_model::id::{BatchId, MessageId};
use zajil_model::message::Chunk;
use zajil_model::message::lifecycle::MessageState;
use zajil_model::time::Timestamp;

use crate::{Blob, Result, Row, ScanPage, Table};

/// Pages of a few megabytes at most. A page may be empty. An error ends only the table or the queue
/// in which it occurs. Each step reads from the disk, and blocks its thread meanwhile.
pub type Pages<'a, T> = Box<dyn Iterator<Item = Result<Vec<T>>> + Send + 'a>;

/// Lists rows and messages without knowing their keys, as a carry-over after a restore must.
pub trait Contents: Sync {
    /// Returns the rows of all partitions of a table.
    fn table_rows(&self, table: Table) -> Pages<'_, Row>;

    /// See [`Store::scan_rows`](crate::Store::scan_rows).
    fn scan_page(&self, from: Option<Blob>) -> Result<ScanPage>;

    /// Returns all messages. Those of a queue are in the order of their acceptance.
    fn all_chunks(&self) -> Pages<'_, StoredChunk>;

    /// Returns the id below which retention has deleted the messages.
    fn kept_from(&self) -> MessageId;
}

/// Messages that were accepted together, with their states.
#[derive(Debug, Serialize, Deserialize)]
pub struct StoredChunk {
    pub first: MessageId,
    pub created_at: Timestamp,
    pub batch: Option<BatchId>,
    /// `None` if this part of the log is damaged. The states are stored apart from the log.
    pub chunk: Option<Arc<Chunk>>,
    pub states: Vec<MessageState>,
}

impl StoredChunk {
    pub fn ids(&self) -> impl Iterator<Item = MessageId> {
        (0..self.states.len() as u64).map(|index| self.first.plus(index))
    }
}
