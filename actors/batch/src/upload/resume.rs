//! Reads what earlier uploads have stored, so that an upload continues without duplicates.

use std::collections::BTreeMap;

use zajil_actors_reading::BLOCK_ROWS;
use zajil_model::batch::{Duplicates, Progress};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::people::address::Address;
use zajil_storage::{RowKey, StoreError};

use super::LocalUpload;
use crate::definition::store;
use crate::rows::people::TakenRows;
use crate::rows::refused;
use crate::types::BatchError;

/// Number of recipients that are read at a time to detect duplicates.
pub(super) const RECIPIENT_PAGE_SIZE: usize = 10_000;

/// Messages with their recipients.
type Recipients = Vec<(MessageId, Address)>;

impl LocalUpload {
    /// Reads the stored progress, unless it is known. It is unknown after a start, and after a
    /// write with an unknown outcome.
    pub(super) async fn load_progress(&mut self) -> Result<(), BatchError> {
        if self.cache.taken.is_some() {
            return Ok(());
        }
        let row = store::PROGRESS.row(self.record.id, ());
        let (progress, progress_row) = row.get_with_version(&*self.ports.rows).await?;
        let progress = progress.unwrap_or_default();
        let (account, is_copying) = (self.record.account, self.record.copying().is_some());
        let (mut taken, mut uncounted, mut stored) = (TakenRows::default(), Vec::new(), 0_usize);
        let skips_people = self.record.duplicates == Duplicates::Skip;
        if skips_people && (progress.accepted > 0 || is_copying) {
            for sender in &self.record.senders {
                let [covered, others] = self.covered_recipients(sender.instance, progress).await?;
                for block in covered.chunks(RECIPIENT_PAGE_SIZE) {
                    let addresses = Vec::from_iter(block.iter().map(|row| row.1.clone()));
                    taken
                        .people
                        .add(self.batches.people(account, &addresses).await?);
                }
                stored += covered.len() + others.len();
                uncounted.extend(others.into_iter().filter(|_| is_copying).map(|row| row.1));
            }
        } else if self.record.text.skips_identical && progress.accepted > 0 {
            Box::pin(self.read_messages(&mut taken, progress)).await?;
        }
        // A batch that counts more rows than it has would never finish.
        let missing = stored.saturating_sub(progress.accepted as usize);
        if uncounted.len() > missing {
            let counted = uncounted.split_off(missing);
            taken
                .people
                .add(self.batches.people(account, &counted).await?);
        }
        taken.declined = self.batches.declined_people(&self.record).await?;
        self.cache.uncounted_refusals = self.uncounted_refusals(progress).await?;
        *self.shared.progress.lock() = progress;
        self.cache.taken = Some(taken);
        self.cache.uncounted = uncounted.iter().map(Address::duplicate_key).collect();
        self.cache.progress_row = progress_row;
        Ok(())
    }

    /// Finds the refused rows behind the stored progress. They are those of a single block.
    async fn uncounted_refusals(
        &self,
        progress: Progress,
    ) -> Result<BTreeMap<u64, RowKey>, StoreError> {
        let partition = store::Further(refused::refused_partition(&self.record, progress.refused));
        let scan = refused::REFUSED.scan((self.record.id, partition));
        let mut scan = scan.after(progress.rows_received.checked_sub(1));
        let rows = scan.next(&*self.ports.rows, BLOCK_ROWS).await?;
        let rows = rows.into_iter().flatten();
        Ok(rows
            .filter_map(|row| Some((row.sort()?, row.raw.key)))
            .collect())
    }

    /// Adds the messages of the rows that the stored progress covers.
    async fn read_messages(
        &self,
        taken: &mut TakenRows,
        progress: Progress,
    ) -> Result<(), BatchError> {
        for sender in &self.record.senders {
            let [covered, _] = self.covered_recipients(sender.instance, progress).await?;
            for block in covered.chunks(BLOCK_ROWS) {
                let ids = Vec::from_iter(block.iter().map(|row| row.0));
                for record in self.ports.queries.messages(&ids).await?.iter().flatten() {
                    taken.add_message(record.message());
                }
            }
        }
        Ok(())
    }

    /// Returns the recipients of a part: of the rows that the stored progress covers, and of the others.
    async fn covered_recipients(
        &self,
        instance: InstanceId,
        progress: Progress,
    ) -> Result<[Recipients; 2], BatchError> {
        let (ports, batch) = (&self.ports, self.record.id);
        loop {
            let part_progress = store::load_part_progress(ports, batch, instance).await?;
            // The client sends the rows of messages that the stored progress does not cover
            // again. Such messages come from an interrupted block, or from a late append
            // of a former owner.
            let is_covered = |id: MessageId| {
                let part_progress = part_progress.as_ref();
                part_progress.is_none_or(|part| part.is_covered(id, progress.rows_received))
            };
            let recipients = self.read_recipients(instance, is_covered).await?;
            // The first block of the part may have been appended while the recipients were read. If
            // the part has a progress row by now, read again.
            let may_be_first = part_progress.is_none() && !recipients[0].is_empty();
            if !may_be_first
                || store::load_part_progress(ports, batch, instance)
                    .await?
                    .is_none()
            {
                return Ok(recipients);
            }
        }
    }

    /// Reads the recipients of a part. Returns those of the selected messages, and the others.
    async fn read_recipients(
        &self,
        instance: InstanceId,
        selects: impl Fn(MessageId) -> bool,
    ) -> Result<[Recipients; 2], StoreError> {
        let (queries, batch) = (&self.ports.queries, self.record.id);
        let (mut recipients, mut after) = ([Vec::new(), Vec::new()], None);
        loop {
            let page = queries
                .recipients(instance, batch, after, RECIPIENT_PAGE_SIZE)
                .await?;
            for (id, recipient) in &page {
                recipients[usize::from(!selects(*id))].push((*id, recipient.clone()));
            }
            match page.last() {
                Some((last, _)) => after = Some(*last),
                None => return Ok(recipients),
            }
        }
    }
}
