//! The trait [`ChangeFeed`]: what happened to an account, in the order of the log.
//!
//! The feed of an account has two streams, which are read independently. So a reader gets a reply
//! at once, however many statuses it has not read yet.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, Shard};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use crate::{Blob, ChangePage, Cursor, FeedSignals, StatusChange, StoreError};

/// Minimum time for which the change feed keeps a change. A client that is away for longer lists
/// its messages instead. Changes are deleted in steps, up to two hours after this time.
pub const FEED_RETENTION: Duration = Duration::from_secs(7 * 86_400);

/// Reads the change feed from the logs of the shards that this node serves. A store with one log
/// for all shards always reads all of it.
#[warn(missing_docs)]
#[boxed]
pub trait ChangeFeed: Send + Sync + fmt::Debug {
    /// Returns a page of a stream. The changes of one message are in order. If the cursor is older
    /// than the feed ([`FEED_RETENTION`]), the page begins with the oldest item. A read that finds
    /// nothing new sends no request to a database.
    ///
    /// Fails with [`StoreError::NotOpen`] if this node does not serve a shard of the query.
    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>, StoreError>;

    /// Returns the signals that fire when an append to a stream is durable and visible.
    fn feed_signals(&self) -> &FeedSignals;

    /// Makes sure that later appends to these shards get positions above `record`, also under later
    /// owners. `None` selects all shards that this node serves.
    async fn advance_logs(&self, _: Option<&[Shard]>, _record: u64) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns the served shards whose own log has or had items of an account, and perhaps a few
    /// others.
    fn shards_with_feed(&self, _: AccountId) -> Vec<Shard> {
        Vec::new()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FeedStream {
    /// New statuses of messages.
    Statuses,
    /// Everything else, such as inbound messages and opt-outs.
    Events,
}

impl FeedStream {
    pub const ALL: [Self; 2] = [Self::Statuses, Self::Events];

    pub const fn of(self, account: AccountId) -> FeedKey {
        FeedKey {
            account,
            stream: self,
        }
    }
}

/// One stream of one account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FeedKey {
    pub account: AccountId,
    pub stream: FeedStream,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedQuery {
    pub key: FeedKey,
    /// Cursor of the first item; `None` begins with the oldest.
    pub from: Option<Cursor>,
    pub limit: usize,
    /// `None` selects all shards that this node serves.
    pub shards: Option<Vec<Shard>>,
}

impl FeedQuery {
    pub const fn new(key: FeedKey, from: Option<Cursor>, limit: usize) -> Self {
        Self {
            key,
            from,
            limit,
            shards: None,
        }
    }

    /// Returns a query for only the positions of a page: `upto` and `end`.
    pub const fn positions(key: FeedKey) -> Self {
        Self::new(key, Some(Cursor::BEHIND_ALL), 1)
    }

    #[must_use]
    pub fn in_shards(&self, shards: Vec<Shard>) -> Self {
        Self {
            shards: Some(shards),
            ..Self::new(self.key, self.from, self.limit)
        }
    }
}

/// Has no tag, because exports of version 0.2 contain plain statuses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum FeedItem {
    Status(StatusChange),
    Event(LoggedEvent),
}

impl FeedItem {
    pub const fn stream(&self) -> FeedStream {
        match self {
            Self::Status(_) => FeedStream::Statuses,
            Self::Event(_) => FeedStream::Events,
        }
    }
}

/// An event whose meaning only its writer and its readers know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedEvent {
    /// By the clock of the writer. The order of events does not depend on it.
    pub at: Timestamp,
    /// The bytes with which the event before also begins are stored only once.
    pub body: Blob,
}

impl ChangePage<FeedItem> {
    /// Converts a page of [`FeedStream::Statuses`].
    pub fn into_statuses(self) -> ChangePage {
        let status = |(cursor, item)| match item {
            FeedItem::Status(change) => Some((cursor, change)),
            FeedItem::Event(_) => None,
        };
        ChangePage {
            changes: self.changes.into_iter().filter_map(status).collect(),
            next: self.next,
            upto: self.upto,
            end: self.end,
        }
    }
}
