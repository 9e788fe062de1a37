//! What a store gives up, step by step, while its disk fills.

use crate::{RowWrite, StoreError, Table, metrics};

/// Each step includes those before it, and ends by itself when there is space again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Room {
    #[default]
    Ample,
    /// New work is refused: messages, files, and whatever else may be large.
    Low,
    /// The log cannot grow. Mass deletions wait, because they fill it before they free anything.
    Reserve,
    /// Sending waits. The rest of the log is for outcomes, replies, opt-outs, pauses and erasures.
    Last,
}

impl Room {
    /// Call this before each part of work that may write much.
    pub fn require_ample(self) -> Result<(), StoreError> {
        self.refuse_from(Self::Low)
    }

    pub fn refuse_from(self, step: Self) -> Result<(), StoreError> {
        if self < step {
            return Ok(());
        }
        metrics::failed("write", &StoreError::Full);
        Err(StoreError::Full)
    }

    /// Refuses a write whose tables show that it can wait.
    pub fn admit(self, rows: &[RowWrite]) -> Result<(), StoreError> {
        rows.iter()
            .try_for_each(|row| match (row.key.table, row.value.as_deref()) {
                (Table::MediaParts | Table::RefusedRows, Some([_, ..])) => self.require_ample(),
                (Table::Idempotency, None) => self.refuse_from(Self::Reserve),
                // A receiver that is down causes such writes every few seconds.
                (Table::EndpointProgress, Some(_)) => self.refuse_from(Self::Last),
                _ => Ok(()),
            })
    }
}
