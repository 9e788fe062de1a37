//! What a store gives up, step by step, while its disk fills.

use crate::{Result, RowWrite, StoreError, Table, metrics};

/// How full the disk is. A higher level refuses all that the lower levels refuse. The pressure
/// falls by itself when there is space again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskPressure {
    /// There is enough space.
    #[default]
    None,
    /// New work is refused: messages, files, and whatever else may be large.
    Low,
    /// The log cannot get another file, and uses up its reserve. Mass deletions wait, because they
    /// fill the log before they free anything.
    Reserve,
    /// Sending waits. The rest of the log is for outcomes, replies, opt-outs, pauses and erasures.
    Exhausted,
}

impl DiskPressure {
    /// Fails under any pressure. Call this before each part of a job that may write much.
    pub fn require_none(self) -> Result<()> {
        self.refuse_from(Self::Low)
    }

    /// Fails with [`StoreError::Full`] if the pressure has reached `level`.
    pub fn refuse_from(self, level: Self) -> Result<()> {
        if self < level {
            return Ok(());
        }
        metrics::failed("write", &StoreError::Full);
        Err(StoreError::Full)
    }

    /// Refuses a write that can wait at this level. The tables of its rows show what it is for.
    pub fn admit(self, rows: &[RowWrite]) -> Result<()> {
        rows.iter()
            .try_for_each(|row| match (row.key.table, row.value.as_deref()) {
                (Table::MediaParts | Table::RefusedRows, Some([_, ..])) => self.require_none(),
                (Table::Idempotency, None) => self.refuse_from(Self::Reserve),
                // A receiver that is down causes such writes every few seconds.
                (Table::EndpointProgress, Some(_)) => self.refuse_from(Self::Exhausted),
                _ => Ok(()),
            })
    }
}
