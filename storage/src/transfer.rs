//! Export and import: copies all data from one store to another of any kind, with the same ids.
//!
//! ```text
//! a stopped store ─► ExportSource ─► export ─► file ─► check, import ─► an empty store
//! ```

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, Shard};
use zajil_model::time::Timestamp;

use crate::row::{RowKey, RowWrite, Table};
use crate::{FeedItem, StoreError};

mod check;
mod error;
mod export;
mod format;
mod frames;
mod import;
mod source;

pub use check::{VerifiedExport, check};
pub use error::{ExportError, ImportError};
pub use export::export;
pub use format::ExportedRow;
pub use import::{FeedLayout, Import, import, partitions};
pub use source::ExportSource;
#[cfg(feature = "cql")]
pub(crate) use source::{ExportPart, RowSource};

/// Number of items in an export, or in the part that was written or read so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransferCounts {
    pub rows: u64,
    pub chunks: u64,
    pub messages: u64,
    /// Entries of the change feeds.
    pub changes: u64,
}

/// Called repeatedly with the progress.
pub type Progress<'a> = &'a mut (dyn FnMut(TransferCounts) + Send);

/// Names of the rows that a store keeps about itself in [`Table::Meta`]. Each name is a partition
/// key, which the tables of the engine must avoid.
pub const META_ROWS: [&str; 9] = [
    "backup_time",
    CEILING,
    EPOCH,
    "imported",
    "importing",
    "last_restore",
    "restored",
    STORE,
    "wa_id_key",
];

pub(crate) fn meta(name: &str) -> RowKey {
    assert!(META_ROWS.contains(&name), "add {name} to META_ROWS");
    RowKey::new(Table::Meta, name, Vec::new())
}

/// Returns the key of the row with the secret from which WhatsApp message ids are derived. The
/// secret has 32 bytes and never changes.
pub fn wa_key_row_key() -> RowKey {
    meta("wa_id_key")
}

/// Returns the key of the row for the restore hold. While the row exists, nothing is sent: the
/// store was filled by a restore or import, and no operator has released it yet. The value is the
/// time of the restore or import in microseconds since the Unix epoch, as text.
pub fn held_row_key() -> RowKey {
    meta("restored")
}

/// Returns the key of the row with the time of the backup from which a held store comes. Backups of
/// version 0.2 lack it.
pub fn backup_time_row_key() -> RowKey {
    meta("backup_time")
}

/// Returns the key of a row that has the value of the hold if an import has set that.
pub fn imported_at_row_key() -> RowKey {
    meta("imported")
}

/// Reads the value of a row about a restore: microseconds since 1970, as text.
pub fn time_of_mark(value: &[u8]) -> Result<Timestamp, StoreError> {
    let text = String::from_utf8_lossy(value);
    text.parse()
        .map(Timestamp::from_micros)
        .map_err(|_| StoreError::corrupt("time of the restore", text))
}

/// Returns the key of the row with the time of the last restore or import. It outlasts the hold. A
/// device that was paired under another value has old keys, which must not be used again.
pub fn last_restore_row_key() -> RowKey {
    meta("last_restore")
}

/// Returns the writes that mark a store as restored: they discard its devices, and hold sending.
pub fn restore_marks(now: Timestamp) -> Vec<RowWrite> {
    let put = |key| RowWrite::put(key, now.as_micros().to_string().into_bytes());
    vec![put(last_restore_row_key()), put(held_row_key())]
}

/// Returns the key of a row that exists during an import. If the row exists and no import is
/// running, an import was interrupted: the store is incomplete and must not be served.
pub fn unfinished_row_key() -> RowKey {
    meta("importing")
}

/// Name of the row with the epoch of an embedded store, big-endian.
pub(crate) const EPOCH: &str = "epoch";

/// Name of the row with the highest tick of ids that an embedded store may issue, big-endian.
pub(crate) const CEILING: &str = "ceiling";

/// Name of the row with the random number that identifies an embedded store, big-endian.
pub(crate) const STORE: &str = "store";

/// Prefix of the partitions with the shards of an account's change feed. A single node does not
/// keep them up to date, so a cluster finds them again after an import.
pub const FEED_SHARDS: &str = "feed_shards";

/// Returns the shard whose log gets an imported item of the change feed.
const fn shard_of(account: AccountId, item: &FeedItem) -> Shard {
    match item {
        FeedItem::Status(change) => change.id.issuing_shard(),
        FeedItem::Event(_) => account.shard(),
    }
}

/// Whether an export contains the row. Rows that only concern one store or cluster are left out.
fn is_exported(key: &RowKey) -> bool {
    match key.table {
        Table::Members | Table::Leases | Table::ShardOwners | Table::DeviceRows => false,
        Table::Meta => {
            let own = [EPOCH, CEILING, STORE].map(meta);
            let is_feed_shard = key.partition.starts_with(FEED_SHARDS.as_bytes());
            let is_marker = [
                held_row_key(),
                imported_at_row_key(),
                last_restore_row_key(),
                unfinished_row_key(),
            ]
            .contains(key);
            !is_marker && !is_feed_shard && !own.contains(key)
        }
        _ => true,
    }
}
