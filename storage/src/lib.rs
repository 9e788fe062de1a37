//! The interface of a store of rows and messages.
//!
//! A [`Store`] has four parts: [`RowStore`] for small data such as accounts, [`MessageLog`] for
//! the owner of a shard, [`MessageQueries`] for everybody who asks about messages, and
//! [`ChangeFeed`].
//!
//! The implementations are in `zajil-storage-engines`.

mod change_feed;
mod contents;
pub mod dated;
pub mod disk_pressure;
pub mod earlier;
pub mod error;
mod feed_signals;
pub mod idempotency;
mod message_log;
mod message_queries;
pub mod metrics;
pub mod query;
mod row;
mod row_scan;
mod row_store;
mod store;
pub mod transfer;

pub use change_feed::{
    ChangeFeed, FEED_RETENTION, FeedItem, FeedKey, FeedQuery, FeedStream, LoggedEvent,
};
pub use contents::{Contents, Pages, StoredChunk};
pub use dated::DatedPartition;
pub use disk_pressure::DiskPressure;
pub use error::{Result, StoreError};
pub use feed_signals::{FeedSignal, FeedSignals};
pub use message_log::{
    Append, AppendCallback, Entry, ExpiryRange, MessageLog, OwnLease, QueueBacklog, QueuedChunk,
    ShardOpened, WRITE_INTERVAL, initial_state,
};
pub use message_queries::MessageQueries;
pub use query::{
    ChangePage, CohortBacklog, Cursor, DayFilter, LanguageTotals, ListFilter, ListPage,
    ListRequest, MessageRecord, StatusChange, StatusCounts, Totals, TotalsFilter,
};
pub use row::{Condition, Row, RowKey, RowWrite, Table, WriteResult, is_violated};
pub use row_scan::ScanPage;
pub use row_store::RowStore;
pub use store::{Health, Store};
pub use zajil_model::text::blob::Blob;
