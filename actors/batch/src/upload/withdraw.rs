//! Skips the messages of people whose no comes in a later block than their yes.
//!
//! That happens before the block is stored, so the repetition of an interrupted block completes it.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use zajil_actors_reading::BLOCK_ROWS;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::refusal::Reason;

use super::LocalUpload;
use super::resume::RECIPIENT_PAGE_SIZE;
use crate::rows::declined::DeclinedRow;
use crate::rows::list_order::row_of;
use crate::rows::people::Person;
use crate::types::BatchError;

/// The messages of a batch by their person, about 60 bytes each. They are read only when a row says
/// no, and each only once.
#[derive(Debug, Default)]
pub(super) struct MessageIndex {
    last_read: FxHashMap<InstanceId, MessageId>,
    /// By a [consent key](Person::consent_keys), and a number that tells its messages apart.
    messages: BTreeMap<(u64, u64), (InstanceId, MessageId)>,
}

impl LocalUpload {
    /// Marks those of `rows` whose person has messages. Returns how many messages of the rows before
    /// `rows_received` are now skipped because of `people`.
    pub(super) async fn withdraw(
        &mut self,
        people: &[(u64, Person)],
        rows: &mut [DeclinedRow],
        rows_received: u64,
    ) -> Result<u64, BatchError> {
        if people.is_empty() {
            return Ok(0);
        }
        self.read_new_messages().await?;
        let mut parts = BTreeMap::<InstanceId, BTreeSet<MessageId>>::new();
        for (number, person) in people {
            let taken = self.cache.taken.as_ref();
            let is_first_no = taken.is_none_or(|taken| taken.declined.first_row(person).is_none());
            let of_key = |key| self.cache.index.messages.range((key, 0)..=(key, u64::MAX));
            for (_, (instance, id)) in person.consent_keys().into_iter().flat_map(of_key) {
                if let Ok(at) = rows.binary_search_by_key(number, |row| row.row) {
                    rows[at].has_message = true;
                }
                if is_first_no {
                    parts.entry(*instance).or_default().insert(*id);
                }
            }
        }
        let mut withdrawn = 0;
        for (instance, ids) in parts {
            for ids in Vec::from_iter(ids).chunks(BLOCK_ROWS) {
                let skips = ids.iter().map(|id| (*id, Reason::NoConsent)).collect();
                self.ports.instances.skip_rows(instance, skips).await?;
                let records = self.ports.queries.messages(ids).await?;
                for record in records.iter().flatten().filter(|row| !row.state.discarded) {
                    let is_skipped = record
                        .state
                        .failure
                        .is_some_and(|failure| failure.reason.is_skip());
                    if is_skipped || self.shared.record().life().started_at.is_none() {
                        withdrawn += u64::from(row_of(record).map(u64::from) < Some(rows_received));
                    } else {
                        let first = &mut self.cache.watch.notes.declined_too_late;
                        first.get_or_insert_with(|| record.message().recipient.clone());
                    }
                }
            }
        }
        Ok(withdrawn)
    }

    /// Can be cancelled without losing work.
    async fn read_new_messages(&mut self) -> Result<(), BatchError> {
        let (record, queries, index) = (&self.record, &self.ports.queries, &mut self.cache.index);
        for sender in &record.senders {
            loop {
                let after = index.last_read.get(&sender.instance).copied();
                let page =
                    queries.recipients(sender.instance, record.id, after, RECIPIENT_PAGE_SIZE);
                let (ids, addresses): (Vec<_>, Vec<_>) = page.await?.into_iter().unzip();
                let Some(&last) = ids.last() else { break };
                let people = self.batches.people(record.account, &addresses).await?;
                for (id, person) in ids.into_iter().zip(people) {
                    let entry = |key| ((key, id.get()), (sender.instance, id));
                    index.messages.extend(person.consent_keys().map(entry));
                }
                index.last_read.insert(sender.instance, last);
            }
        }
        Ok(())
    }
}
