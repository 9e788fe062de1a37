//! The trait [`Store`]: rows, logs, queries and the change feed together, and their maintenance.

use std::path::Path;
use std::time::Duration;

use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use crate::earlier::Singles;
use crate::{
    Blob, ChangeFeed, Contents, DatedPartition, MessageLog, MessageQueries, Result, RowStore,
    ScanPage, StoreError, Table,
};

/// A whole store. Code that needs only one of its parts asks for the trait of that part.
#[warn(missing_docs)]
#[boxed]
pub trait Store: RowStore + MessageLog + MessageQueries + ChangeFeed {
    /// Deletes expired data and returns the number of deleted periods, which are weeks of messages:
    /// - periods that ended `retention` before `now` and have no unsettled message;
    /// - log records that no remaining period and no replay needs;
    /// - entries of the change feed that are older than [`FEED_RETENTION`](crate::FEED_RETENTION).
    ///   To know their age, the store remembers the log positions at the times of earlier calls.
    async fn apply_retention(&self, now: Timestamp, retention: Duration) -> Result<u32>;

    /// Returns the partitions of a table that have the rows of one day, in no order.
    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>>;

    /// Adds the partitions that were stored without an entry to [`Self::dated_partitions`]. For that,
    /// a database reads all its partition keys, once.
    async fn find_earlier_partitions(&self) -> Result<()> {
        Ok(())
    }

    /// Deletes an erased person from the index of people, which only a database has. A search may
    /// then miss their messages that were [stored](crate::MessageRecord::stored_since) up to `until`.
    async fn forget_recipient(
        &self,
        _account: AccountId,
        _recipient: Address,
        _until: Timestamp,
    ) -> Result<()> {
        Ok(())
    }

    /// Removes deleted rows from the files of the store, and lets retention delete the log up to
    /// here. A database does this by its own compaction.
    async fn scrub(&self) -> Result<()> {
        Ok(())
    }

    /// Stores the current [format number](zajil_model::format), after which no earlier version opens
    /// the store. Call this before writing anything that such a version would misread.
    async fn raise_format(&self) -> Result<()> {
        Ok(())
    }

    /// Describes work that has failed for a while and is being retried, in one sentence each.
    fn stalled(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns `None` for a database, which cannot list its contents while nodes use it.
    fn contents(&self) -> Option<&dyn Contents> {
        None
    }

    /// Returns what a migration needs to merge single shards. Only a database can have any.
    fn singles(&self) -> Option<&dyn Singles> {
        None
    }

    /// Reads one page of the rows of all tables, in an order of the store's choice. A scan from
    /// `None` to its last page returns every row that exists during that whole time.
    async fn scan_rows(&self, from: Option<Blob>) -> Result<ScanPage> {
        let unlisted = || StoreError::Invalid("this store cannot list its rows".into());
        self.contents().ok_or_else(unlisted)?.scan_page(from)
    }

    /// Writes a consistent copy of all data to a new file while the store keeps working.
    async fn backup(&self, file: &Path) -> Result<()>;

    /// Returns the wall clock of the database, or `None` if the store has no clock of its own.
    async fn clock(&self) -> Result<Option<Timestamp>> {
        Ok(None)
    }

    /// Reports whether the store accepts appends.
    fn health(&self) -> Health;

    /// Flushes, if there is disk space, and closes the store. Later calls fail with
    /// [`StoreError::Closed`].
    async fn close(&self) -> Result<()>;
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
