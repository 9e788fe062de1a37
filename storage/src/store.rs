//! The trait [`Store`]: rows, logs, queries and the change feed together, and their maintenance.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use zajil_model::time::Timestamp;

use crate::{ChangeFeed, MessageLog, MessageQueries, RowStore, StoreError};

/// A whole store. Code that needs only one of its parts asks for the trait of that part.
#[warn(missing_docs)]
#[async_trait]
pub trait Store: RowStore + MessageLog + MessageQueries + ChangeFeed {
    /// Deletes expired data and returns the number of deleted periods, which are weeks of messages:
    /// - periods that ended `retention` before `now` and have no unsettled message;
    /// - log records that no remaining period and no replay needs;
    /// - entries of the change feed that are older than [`FEED_RETENTION`](crate::FEED_RETENTION).
    ///   To know their age, the store remembers the log positions at the times of earlier calls.
    async fn apply_retention(&self, now: Timestamp, retention: Duration)
    -> Result<u32, StoreError>;

    /// Removes deleted rows from the files of the store, and lets retention delete the log up to
    /// here. A database does this by its own compaction.
    async fn scrub(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Allows the store to write this format. The caller has checked that every live node can read
    /// it.
    fn allow_format(&self, _format: StoredFormat) {}

    /// Describes work that has failed for a while and is being retried, in one sentence each.
    fn stalled(&self) -> Vec<String> {
        Vec::new()
    }

    /// Writes a consistent copy of all data to a new file while the store keeps working.
    async fn backup(&self, file: &Path) -> Result<(), StoreError>;

    /// Returns the wall clock of the database, or `None` if the store has no clock of its own.
    async fn clock(&self) -> Result<Option<Timestamp>, StoreError> {
        Ok(None)
    }

    /// Reports whether the store accepts appends.
    fn health(&self) -> Health;

    /// Flushes, if there is disk space, and closes the store. Later calls fail with
    /// [`StoreError::Closed`].
    async fn close(&self) -> Result<(), StoreError>;
}

/// Whether the store accepts appends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// Accepts all appends.
    Ready,
    /// Accepts outcomes but no new messages, because the disk is nearly full or the database does
    /// not respond. Recovers automatically.
    ReadOnly(String),
    /// Failed permanently. Accepts nothing.
    Failed(String),
}

/// Version of the stored data that the nodes of a cluster share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StoredFormat {
    /// Format of version 0.1.
    V1,
    /// Flushes to a CQL database have write timestamps close to the current time. In `V1`, each
    /// change of a shard's owner moves the timestamps 12.7 days ahead, until the database refuses
    /// them.
    V2,
    /// Format of version 0.3. It has tables and log records that earlier versions cannot read.
    V3,
}

impl StoredFormat {
    /// Newest format that this build reads.
    pub const NEWEST: Self = Self::V3;

    /// Number of the format in messages between nodes.
    pub const fn number(self) -> u32 {
        match self {
            Self::V1 => 1,
            Self::V2 => 2,
            Self::V3 => 3,
        }
    }

    /// Returns the newest format of this build that a reader of this number can read.
    pub const fn up_to(number: u32) -> Self {
        match number {
            0 | 1 => Self::V1,
            2 => Self::V2,
            _ => Self::V3,
        }
    }
}
