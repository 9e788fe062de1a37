//! The requests that writes of rows need from a database. Each is atomic within one partition.

use std::time::Duration;

use zajil_storage::{Result, RowKey, RowWrite, StoreError};
use zajil_tasks::boxed;

use super::{Intent, IntentId};

/// A database. Its reads see every acknowledged write.
#[boxed]
pub(crate) trait Partitions: Send + Sync {
    async fn read(&self, key: &RowKey) -> Result<StoredRow>;

    /// Writes rows of one partition if every condition holds and none of them is locked.
    async fn write_unlocked(&self, rows: &[RowWrite]) -> Swapped;

    /// Replaces the values and locks of rows of one partition.
    async fn swap(&self, swaps: &[Swap]) -> Swapped;

    /// Writes plain rows of any partitions. The highest timestamp wins.
    async fn put(&self, rows: &[RowWrite], stamp: i64) -> Result<()>;

    /// Returns the latest intent in a slot, or `None` if the slot was never used.
    async fn intent_in(&self, slot: u8) -> Result<Option<Intent>>;

    /// Stores an intent if its slot still has the id and the state of `before`.
    async fn swap_intent(&self, before: Option<&Intent>, after: &Intent) -> Swapped;

    async fn unfinished_intents(&self) -> Result<Vec<IntentId>>;

    /// Returns a timestamp for [`Self::put`], higher than all before.
    fn stamp(&self) -> i64;

    fn new_intent_id(&self) -> IntentId;

    async fn pause(&self, time: Duration);
}

/// The columns of a row. Both are `None` if the row is missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredRow {
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) lock: Option<Vec<u8>>,
}

/// Gives a row the columns `after`, if it has the columns `before`.
#[derive(Clone, Debug)]
pub(crate) struct Swap {
    pub(crate) key: RowKey,
    pub(crate) before: StoredRow,
    pub(crate) after: StoredRow,
}

/// Outcome of a compare-and-set.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Swapped {
    Applied,
    /// A condition did not hold.
    Refused,
    /// The request failed before it could have an effect.
    NotSent(StoreError),
    /// The request may have been applied, or may still be.
    Unknown(StoreError),
}

impl Swapped {
    /// Returns the error to report if this was the last attempt.
    pub(super) fn into_error(self) -> StoreError {
        match self {
            Self::NotSent(error) | Self::Unknown(error) => error,
            Self::Applied | Self::Refused => super::contended(),
        }
    }
}
