//! Export and import: copies all data from one store to another of any kind, with the same ids.
//!
//! ```text
//! a stopped store ─► ExportSource ─► export ─► file ─► check, import ─► an empty store
//! ```

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, Shard};
use zajil_storage::transfer::{
    CEILING, EPOCH, FEED_SHARDS, STORE, held_row_key, imported_at_row_key, last_restore_row_key,
    meta, unfinished_row_key,
};
use zajil_storage::{FeedItem, RowKey, Table};

mod check;
mod deleted_accounts;
mod error;
mod export;
mod format;
mod frames;
mod import;
mod source;

pub use check::{VerifiedExport, check};
pub use error::{ExportError, ImportError};
pub use export::export;
pub use import::{FeedLayout, Import, import};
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
            let is_derived = key.partition.starts_with(FEED_SHARDS.as_bytes());
            let is_marker = [
                held_row_key(),
                imported_at_row_key(),
                last_restore_row_key(),
                unfinished_row_key(),
            ]
            .contains(key);
            !is_marker && !is_derived && !own.contains(key)
        }
        _ => true,
    }
}
