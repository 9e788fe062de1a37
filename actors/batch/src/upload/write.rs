//! Stores one block of an upload.

use std::sync::Arc;

use rustc_hash::FxHashMap;
use tokio::sync::oneshot;
use zajil_model::batch::Progress;
use zajil_model::id::InstanceId;
use zajil_model::message::Message;
use zajil_storage::{Append, Entry, RowWrite, StoreError, WriteResult};

use super::{BlockLock, LocalUpload};
use crate::SHOWN_REFUSALS;
use crate::definition::store;
use crate::rows::chunks::{chunk, groups};
use crate::rows::conversion::{ConvertedRows, RowCohorts};
use crate::rows::part_append;
use crate::rows::refused::{self, RefusedRow};
use crate::types::BatchError;

impl LocalUpload {
    /// Stores a block, and notifies the instances that have new rows.
    pub(super) async fn write(
        &mut self,
        converted: ConvertedRows,
        block: &BlockLock,
    ) -> Result<(), BatchError> {
        let ConvertedRows {
            progress,
            messages,
            refused,
            cohorts,
            cells,
            receipt,
            ..
        } = converted;
        // The cache is invalid until the outcome of the write is known.
        let taken = self.cache.taken.take();
        let mut list_rows = self.refused_rows(&refused, &progress);
        list_rows.extend(cells.into_writes(self.record.id));
        list_rows.extend(receipt);
        if self.ports.shard_router.ownership().is_alone() {
            self.append_block(messages, &cohorts, &progress, list_rows, block)
                .await?;
        } else {
            // These rows come first, so that every counted row has them.
            if !list_rows.is_empty() {
                self.ports.rows.write(list_rows).await?;
            }
            self.append_parts(messages, &cohorts, &progress).await?;
        }
        self.cache.taken = taken;
        *self.shared.progress.lock() = progress;
        for row in &refused {
            self.refusals.count(row);
        }
        let room = SHOWN_REFUSALS.saturating_sub(self.first_refusals.len());
        self.first_refusals.extend(refused.into_iter().take(room));
        Ok(())
    }

    /// Returns the writes of the refused rows of a block. They also delete those that only an
    /// interrupted attempt has refused.
    fn refused_rows(&mut self, refused: &[RefusedRow], progress: &Progress) -> Vec<RowWrite> {
        let earlier = progress.refused - refused.len() as u64;
        let partition = refused::refused_partition(&self.record, earlier);
        let row =
            |number| refused::REFUSED.row((self.record.id, store::Further(partition)), number);
        let puts = Vec::from_iter(refused.iter().map(|one| row(one.row).put(one)));
        let leftovers = &mut self.cache.uncounted_refusals;
        let repeated = leftovers.extract_if(..progress.rows_received, |_, _| true);
        let mut writes = Vec::from_iter(repeated.map(|(_, key)| RowWrite::delete(key)));
        // Of two writes of a row, the later one counts.
        writes.extend(puts);
        writes
    }

    /// Stores a block in a cluster: first the messages, through the owners of their instances, then
    /// the progress.
    async fn append_parts(
        &mut self,
        messages: FxHashMap<InstanceId, Vec<(u64, Message)>>,
        cohorts: &RowCohorts,
        progress: &Progress,
    ) -> Result<(), BatchError> {
        let block = (
            self.record.next_number(&self.shared.progress.lock()),
            self.record.next_number(progress),
        );
        part_append::append_parts(&self.batches, &self.record, messages, cohorts, block).await?;
        // Store the progress last. If this write does not happen, the client repeats the block, and
        // only missing rows are added.
        let before = self.cache.progress_row.take();
        // With this condition, a late write of a former owner changes nothing.
        let row = store::PROGRESS.row(self.record.id, ());
        let progress_row = row.replace(before, progress);
        let bytes = progress_row.value.clone();
        match self.ports.rows.write(vec![progress_row]).await? {
            WriteResult::Applied => {
                self.cache.progress_row = bytes;
                Ok(())
            }
            // Another owner has continued the upload. The client resumes it there.
            WriteResult::Conflict { .. } => Err(BatchError::Moved),
        }
    }

    /// Stores a block with one append. Only for a single node, because it owns all instances.
    async fn append_block(
        &self,
        messages: FxHashMap<InstanceId, Vec<(u64, Message)>>,
        cohorts: &RowCohorts,
        progress: &Progress,
        list_rows: Vec<RowWrite>,
        block: &BlockLock,
    ) -> Result<(), BatchError> {
        let batch = self.record.id;
        let (mut entries, mut accepted) = (Vec::new(), Vec::new());
        let mut instances = Vec::new();
        for (instance, messages) in messages {
            instances.push(instance);
            for group in groups(messages, cohorts).1 {
                let of = (self.record.account, batch);
                let (chunk, _) = chunk(&self.ports, of, instance, self.next, group).await?;
                let chunk = Arc::new(chunk);
                accepted.push(Arc::clone(&chunk));
                entries.push(Entry::Accept(chunk));
            }
        }
        let progress_row = store::PROGRESS.row(batch, ()).put(progress);
        let rows = std::iter::once(progress_row).chain(list_rows).collect();
        entries.push(Entry::Rows(rows));
        let shard = instances
            .first()
            .map_or(self.record.id.shard(), |instance| instance.shard());
        let epoch = self.ports.clocks.ensure_available(shard, 1).await?;
        let (done, written) = oneshot::channel();
        let port = Arc::clone(&self.ports.instances);
        let metrics = self.ports.accepted.clone();
        let block = Arc::clone(block);
        let on_stored = move |result: Result<(), StoreError>| {
            // Notify the instances even if the client has disconnected, because the rows are
            // stored.
            if result.is_ok() {
                accepted.iter().for_each(|chunk| metrics.count(chunk));
                instances
                    .into_iter()
                    .for_each(|instance| port.part_grew(instance, batch));
            }
            drop(block);
            done.send(result).ok();
        };
        self.ports.log.append(
            Append {
                shard,
                epoch,
                entries,
            },
            Box::new(on_stored),
        );
        written.await.map_err(|_| StoreError::Closed)??;
        Ok(())
    }
}
