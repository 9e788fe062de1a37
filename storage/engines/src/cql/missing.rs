//! The rule for data that one table refers to, and that another table lacks.
//!
//! Data is missing only if a quorum has responded without it. A failed request is an I/O error.
//!
//! A node never gives missing data up, because a repair of the database may bring it back. The read
//! fails and is counted, and the node repeats it later. That stops one queue if a flushed message
//! lacks its body. It stops the takeover of one group if the group's log or last flush is
//! incomplete, because later records depend on them. Only `zajil restore hold` writes missing data
//! off, with [`CqlStore::recover`](super::CqlStore::recover).

use std::fmt::Display;

use zajil_storage::{StoreError, metrics};

use super::log_clock::shard_of;

/// Reports that the log lacks the bodies of messages.
pub(super) fn chunk(lsn: u64) -> StoreError {
    let shard = shard_of(lsn);
    report("log", format_args!("record {lsn} of shard {shard}"))
}

pub(super) fn report(table: &'static str, what: impl Display) -> StoreError {
    metrics::cql_missing();
    StoreError::corrupt(table, format_args!("{what} is missing in the database"))
}
