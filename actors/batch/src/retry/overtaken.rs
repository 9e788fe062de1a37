//! Skips the rows of an automatic retry whose people were sent other marketing in the meantime.
//!
//! Meta counts attempts for each person. Without this, the retries of a daily offer would come
//! hours after the person's last refusal, and finally deliver several days' offers at once.

use std::collections::BTreeMap;

use zajil_model::batch::auto_retry::{PastMessage, is_overtaken};
use zajil_model::id::InstanceId;
use zajil_model::message::Purpose;
use zajil_model::message::refusal::Reason;
use zajil_storage::{ListFilter, ListRequest, MessageRecord};
use zajil_tasks::{boxed, try_join_some_at_a_time};

use super::BatchRetries;
use crate::{BatchError, BatchRecord};

/// Searches that run at a time. They must leave the database room for the messages that are sent.
const CONCURRENT_SEARCHES: usize = 16;

/// How many of a person's newest messages are read. A retry comes about a day after its row, and
/// even a long conversation has fewer messages in that time.
const MAX_SEARCHED: usize = 200;

impl BatchRetries<'_> {
    /// Call it between the copy of the rows and the start. It can be repeated.
    #[boxed]
    pub(crate) async fn skip_overtaken(&self, retry: &BatchRecord) -> Result<(), BatchError> {
        let ports = &self.batches.0.ports;
        let searched = self.instances_like_those_of(retry).await?;
        let mut pages = self.batches.row_pages(retry, None);
        while let Some(mut rows) = pages.next().await? {
            rows.retain(|row| !row.state.status.is_settled());
            let mut skips = BTreeMap::<InstanceId, Vec<_>>::new();
            let searches = Vec::from_iter(rows.iter().map(|row| self.is_overtaken(row, &searched)));
            let found = try_join_some_at_a_time(searches, CONCURRENT_SEARCHES).await?;
            for (row, _) in rows.iter().zip(found).filter(|(_, is_found)| *is_found) {
                let of_instance = skips.entry(row.chunk.instance).or_default();
                of_instance.push((row.id(), Reason::NewerMarketing));
            }
            for (instance, rows) in skips {
                // No failure is final, because that would end the retry of all other rows.
                let skipped = ports.instances.skip_rows(instance, rows).await;
                skipped.map_err(BatchError::Unavailable)?;
            }
        }
        Ok(())
    }

    /// A message of a simulated number has not reached a real person.
    async fn instances_like_those_of(
        &self,
        retry: &BatchRecord,
    ) -> Result<Vec<InstanceId>, BatchError> {
        let (directory, own) = (&self.batches.0.ports.directory, retry.instances());
        let ids = directory.instance_ids(retry.account).await?;
        let mut all = directory.instances_at(retry.account, &ids).await?;
        let is_real = all
            .iter()
            .any(|instance| own.contains(&instance.id) && !instance.is_simulated());
        all.retain(|instance| instance.is_simulated() != is_real);
        Ok(Vec::from_iter(all.iter().map(|instance| instance.id)))
    }

    async fn is_overtaken(
        &self,
        row: &MessageRecord,
        instances: &[InstanceId],
    ) -> Result<bool, BatchError> {
        let person = row.message().recipient.clone();
        let filter = ListFilter::of_person(row.chunk.account, instances.to_vec(), person);
        let request = ListRequest::new(filter, None, MAX_SEARCHED);
        let page = self.batches.0.ports.queries.list(request).await?;
        let past = page.messages.iter().filter_map(|other| {
            let default = Purpose::default_for(other.chunk.queue);
            // A message that was prepared and then cancelled has a time, but no attempt that counts.
            let state = &other.state;
            let tried_at = state
                .first_attempt_at
                .filter(|_| state.counted_attempts() > 0);
            Some(PastMessage {
                attempted_at: state.sent_at.or(tried_at)?,
                purpose: other.message().purpose.unwrap_or(default),
                is_of_row: other.original() == row.original(),
            })
        });
        Ok(is_overtaken(past))
    }
}
