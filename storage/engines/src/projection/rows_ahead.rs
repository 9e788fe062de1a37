//! Writes changed rows ahead of a flush, in pieces, when the disk has no room for all at once.
//!
//! A flush must be atomic, and so needs space for several copies of everything that it writes. Rows
//! are the exception: a record only sets or deletes them, so a replay of the log ends with the same
//! rows, whether or not the key-value store has them already.

use zajil_storage::Result;

use super::Projection;
use super::chunk_cache::ChunkSource;
use crate::kv::{Kv, KvSpace, KvWrite};

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Returns the part of [`unflushed_bytes`](Self::unflushed_bytes) that is in rows.
    pub(crate) fn unflushed_row_bytes(&self) -> usize {
        self.state.read().overlay.row_bytes()
    }

    /// Writes changed rows until they add up to `bytes`.
    pub(crate) fn write_rows_ahead(&self, bytes: usize) -> Result<()> {
        let _no_flush = self.flushes.lock();
        let rows = self.state.read().overlay.first_rows(bytes);
        let write = |(key, value): (&Vec<u8>, &Option<Vec<u8>>)| KvWrite {
            space: KvSpace::Main,
            key: key.clone(),
            value: value.clone(),
        };
        self.kv.commit(rows.iter().map(write).collect())?;
        self.state.write().overlay.forget(&rows);
        Ok(())
    }
}
