//! Admission of appends: checks epoch and disk space, then passes the append to the committer.

use zajil_model::id::{Epoch, Shard};
use zajil_storage::{
    Append, AppendCallback, DiskPressure, Entry, Result, RowStore as _, StoreError, metrics,
};

use super::EmbeddedStore;
use super::call::ReplyTo;
use crate::codec::{self, Encoded};

impl EmbeddedStore {
    /// Starts an append. `reply_to` is [`ReplyTo::Append`], or [`ReplyTo::AppendSoon`] if the
    /// append may wait to share a write with others.
    pub(super) fn begin_append(
        &self,
        append: Append,
        done: AppendCallback,
        reply_to: impl FnOnce(AppendCallback) -> ReplyTo,
    ) {
        match self.admit(append) {
            Ok(records) => self.submit(self.call(records, reply_to(done))),
            Err(error) => {
                metrics::failed("append", &error);
                done(Err(error));
            }
        }
    }

    /// Returns the records of an append if the store accepts it now.
    fn admit(&self, append: Append) -> Result<Vec<Encoded>> {
        self.shared.check()?;
        self.check_epoch(append.shard, append.epoch)?;
        let pressure = self.disk_pressure();
        for entry in &append.entries {
            match entry {
                Entry::Accept(_) if pressure > DiskPressure::None => return Err(StoreError::Full),
                Entry::Rows(rows) => pressure.admit(rows)?,
                _ => {}
            }
        }
        codec::encode(append.entries)
    }

    pub(super) fn check_epoch(&self, shard: Shard, ours: Epoch) -> Result<()> {
        if ours == self.epoch {
            return Ok(());
        }
        Err(StoreError::Fenced {
            shard,
            ours,
            current: self.epoch,
        })
    }
}
