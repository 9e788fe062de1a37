//! Reads the people whom a batch excludes, so that an upload skips their rows.

use zajil_model::batch::BatchRecord;
use zajil_model::batch::audience::MAX_EXCLUDED;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem;
use zajil_storage::StoreError;
use zajil_tasks::AbortOnDrop;

use crate::Batches;
use crate::rows::people::PersonSet;
use crate::types::BatchError;

/// Reading the excluded people may take longer than a request between nodes. So a task does it,
/// for which the next request waits again.
#[derive(Debug, Default)]
pub(crate) struct Excluded {
    reading: Option<AbortOnDrop<Result<PersonSet, BatchError>>>,
    is_read: bool,
    pub(crate) people: PersonSet,
}

impl Excluded {
    /// Can be cancelled without losing work.
    pub(crate) async fn read(
        &mut self,
        batches: &Batches,
        record: &BatchRecord,
    ) -> Result<(), BatchError> {
        if self.is_read || (record.exclude.is_empty() && record.earlier_draft().is_none()) {
            return Ok(());
        }
        let reading = self.reading.get_or_insert_with(|| {
            let (reader, record) = (batches.clone(), record.clone());
            let read = async move { reader.excluded_people(&record).await };
            AbortOnDrop::new(batches.0.ports.tracker.spawn(read))
        });
        let read = reading.await;
        self.reading = None;
        self.people = read.map_err(|_| StoreError::Closed)??;
        self.is_read = true;
        Ok(())
    }
}

impl Batches {
    /// Returns the members of an audience whose rows were cancelled before the draft was edited.
    async fn cancelled_people(&self, record: &BatchRecord) -> Result<PersonSet, BatchError> {
        let (mut people, mut next) = (PersonSet::default(), record.earlier_draft());
        while let Some(id) = next {
            let mut draft = self.record(record.account, id).await?;
            next = draft.earlier_draft();
            // The rows of a deleted number were not cancelled because of their people.
            let deleted = self.deleted_senders(&draft).await?;
            draft.senders.retain(|sender| !deleted.contains(sender));
            let mut pages = self.row_pages(&draft, Some(Status::Cancelled));
            while let Some(mut rows) = pages.next().await? {
                // Version 0.5 has also cancelled all other rows, when the draft ended.
                rows.retain(|row| {
                    draft.life().ended_at.is_none() || row.state.ended_at <= draft.life().ended_at
                });
                let members = rows
                    .iter()
                    .map(|row| row.message())
                    .filter(|row| row.copied_from.is_some());
                let members = Vec::from_iter(members.map(|row| row.recipient.clone()));
                people.add(self.people(record.account, &members).await?);
            }
        }
        Ok(people)
    }

    pub(crate) async fn excluded_people(
        &self,
        record: &BatchRecord,
    ) -> Result<PersonSet, BatchError> {
        let mut reader = self
            .read_audience(record.account, &record.exclude)
            .for_batch(record)
            .for_exclusion();
        let mut people = Box::pin(self.cancelled_people(record)).await?;
        while let Some(rows) = reader.next_block().await? {
            people.add(self.people_of(record.account, &rows).await?);
            if people.len() > MAX_EXCLUDED {
                return Err(problem::too_many_excluded(MAX_EXCLUDED)
                    .at("exclude")
                    .into());
            }
        }
        if let Some(batch) = reader.gaps.deleted.keys().next() {
            return Err(problem::excluded_rows_gone(batch).at("exclude").into());
        }
        Ok(people)
    }
}
