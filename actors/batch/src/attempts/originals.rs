//! Finds the originals of rows that are about to be sent: the rows of their people in the first batch.
//!
//! A copy names its original. For a row from a list or a group, the person is searched in the
//! campaign. Somebody whom the first batch lacks may still be in two of its attempts, and a row
//! that is sent again on purpose names no original. So such rows count as further originals.
//!
//! The row of a [reminder](super::reminders) holds itself, and its person's rows in the other
//! reminders with the same message. Of any two such rows, the later one to ask finds the earlier.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use zajil_actors_reading::BLOCK_ROWS;
use zajil_actors_records::batch_parts::Originals;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::read_all;
use zajil_model::batch::attempts::{Tolerance, counterpart};
use zajil_model::batch::audience::{EarlierRows, RowOutcome};
use zajil_model::batch::{BatchRecord, Duplicates};
use zajil_model::id::{BatchId, MessageId};
use zajil_model::message::Payload;
use zajil_model::people::address::Address;
use zajil_storage::{ListFilter, ListRequest, MessageRecord, StoreError};

use super::reminders::OtherReminders;
use super::{Campaign, earlier};
use crate::Batches;
use crate::definition::store;

/// Serves one group of rows, for which it reads each batch once.
pub(crate) struct OriginalSearch<'a> {
    batches: &'a Batches,
    node: &'a Arc<NodeContext>,
    records: BTreeMap<BatchId, BatchRecord>,
    /// The campaigns of those batches that are no retries.
    campaigns: BTreeMap<BatchId, Campaign>,
    /// Has an entry for the batch of each row that asks.
    reminders: BTreeMap<BatchId, Option<OtherReminders>>,
}

impl<'a> OriginalSearch<'a> {
    pub(crate) const fn new(batches: &'a Batches, node: &'a Arc<NodeContext>) -> Self {
        Self {
            batches,
            node,
            records: BTreeMap::new(),
            campaigns: BTreeMap::new(),
            reminders: BTreeMap::new(),
        }
    }

    pub(crate) async fn run(mut self, ids: &[MessageId]) -> Result<Vec<Originals>, StoreError> {
        let queries = &self.node.queries;
        let rows: Option<Vec<_>> = queries.messages(ids).await?.into_iter().collect();
        let rows = rows.ok_or(StoreError::Overloaded)?;
        let named = Vec::from_iter(rows.iter().map(MessageRecord::original));
        let sources = queries.messages(&named).await?;
        for row in rows.iter().chain(sources.iter().flatten()) {
            self.read_batch_of(row).await?;
        }
        for id in rows.iter().filter_map(|row| row.chunk.queue.batch()) {
            if let Some(record) = self.records.get(&id)
                && let Entry::Vacant(entry) = self.reminders.entry(id)
            {
                entry.insert(
                    self.batches
                        .other_reminders(record, &record.audience)
                        .await?,
                );
            }
        }
        let mut searches = Vec::new();
        for (row, source) in rows.iter().zip(&sources) {
            searches.push(self.originals_of(row, source.as_ref()));
        }
        read_all(searches).await
    }

    async fn read_batch_of(&mut self, row: &MessageRecord) -> Result<(), StoreError> {
        if let Some(id) = row.chunk.queue.batch()
            && !self.records.contains_key(&id)
            && let Some(record) = store::BATCHES
                .row(row.chunk.account, id)
                .get_if_intact(self.batches.store())
                .await?
        {
            if record.retry_of.is_none() {
                self.campaigns
                    .insert(id, self.batches.members(&record).await?);
            }
            self.records.insert(id, record);
        }
        Ok(())
    }

    /// `source` is the row of which `row` is a copy, or else `row` itself.
    async fn originals_of(
        &self,
        row: &MessageRecord,
        source: Option<&MessageRecord>,
    ) -> Result<Originals, StoreError> {
        let batch = row.chunk.queue.batch().and_then(|id| self.records.get(&id));
        let retry = batch.and_then(|batch| batch.retry_of);
        let tolerance = Tolerance {
            unknown_until: retry.and_then(|retry| retry.unknown_until),
            ..Tolerance::default()
        };
        let named = match row.message().copy_of {
            None if retry.is_some() => earlier::find_original(self.node, row).await?,
            named => named,
        };
        let mut originals = Originals::new();
        if let Some(batch) = batch
            && let Some(Some(others)) = self.reminders.get(&batch.id)
        {
            let tolerance = Tolerance {
                waiting_original: true,
                sent_until: Some(others.sent_until),
                ..tolerance
            };
            let started = others
                .batches
                .iter()
                .filter(|other| other.life().started_at.is_some());
            let rivals = Vec::from_iter(started.map(|other| (other, tolerance)));
            // Even without rivals: one may start before this row has left, and then asks for it.
            originals.insert(row.id(), tolerance);
            originals.extend(
                self.search_person(batch, row, &rivals, MessageRecord::id)
                    .await?,
            );
        }
        if let Some(source) = source
            && let Some(campaign) = source
                .chunk
                .queue
                .batch()
                .and_then(|id| self.campaigns.get(&id))
            && (named.is_some() || campaign.is_rest())
        {
            let of_attempt = Tolerance {
                waiting_original: true,
                ..tolerance
            };
            let rivals = Vec::from_iter(campaign.rivals().map(|member| {
                let is_ancestor = campaign.is_ancestor(member);
                (member, if is_ancestor { tolerance } else { of_attempt })
            }));
            originals.extend((!rivals.is_empty()).then_some((source.id(), of_attempt)));
            let found =
                self.search_person(campaign.batch(), source, &rivals, MessageRecord::original);
            originals.extend(found.await?);
        }
        originals.extend(named.map(|id| (id, tolerance)));
        Ok(originals)
    }

    /// Finds the counterpart of a row of `batch` in each rival. `held` says which id stands for it.
    async fn search_person(
        &self,
        batch: &BatchRecord,
        row: &MessageRecord,
        rivals: &[(&BatchRecord, Tolerance)],
        held: fn(&MessageRecord) -> MessageId,
    ) -> Result<Originals, StoreError> {
        if rivals.is_empty() {
            return Ok(Originals::new());
        }
        let identity = &self.batches.0.ports.identity;
        let person = identity
            .addresses_of(batch.account, &row.message().recipient)
            .await?;
        let mut own = vec![row.clone()];
        if batch.duplicates == Duplicates::Keep {
            own.extend(rows_of_person(self.node, batch, &person).await?);
            own.sort_by_key(MessageRecord::id);
            own.dedup_by_key(|row| row.id());
        }
        let position = own.partition_point(|other| other.id() < row.id());
        let mut originals = Originals::new();
        let mut seen = Vec::from_iter(own.iter().map(MessageRecord::id));
        for &(member, tolerance) in rivals {
            let mut other = rows_of_person(self.node, member, &person).await?;
            other.retain(|other| !seen.contains(&held(other)));
            seen.extend(other.iter().map(held));
            if let Some(at) = counterpart(&contents(&own), position, &contents(&other)) {
                originals.insert(held(&other[at]), tolerance);
            }
        }
        Ok(originals)
    }
}

impl Campaign {
    /// Whether the batch sends the message of an ancestor to those whom that has not reached.
    fn is_rest(&self) -> bool {
        let mut excluded = self.batch().excluded_as_reached();
        excluded.any(|id| self.relatives.ancestors.contains(&id))
    }

    /// Returns the members in which the people of the batch may have further originals.
    fn rivals(&self) -> impl Iterator<Item = &BatchRecord> {
        let repeats = |rows: &EarlierRows| rows.again || rows.outcome == RowOutcome::All;
        self.members.iter().filter(move |member| {
            let is_related =
                self.is_rest() || self.relatives.attempt_ids().any(|id| id == member.id);
            let has_originals = self.is_ancestor(member)
                || member.excluded_as_reached().next().is_some()
                || member.audience.batches.iter().any(repeats);
            member.id != self.batch().id && member.retry_of.is_none() && is_related && has_originals
        })
    }
}

/// Returns the rows that a person has in a batch, oldest first.
pub(super) async fn rows_of_person(
    node: &NodeContext,
    batch: &BatchRecord,
    person: &[Address],
) -> Result<Vec<MessageRecord>, StoreError> {
    let mut rows = Vec::new();
    for address in person {
        let instances = batch.instances();
        let mut filter = ListFilter::of_person(batch.account, instances, address.clone());
        filter.batch = Some(batch.id);
        let request = ListRequest::new(filter, None, BLOCK_ROWS);
        rows.extend(node.queries.list(request).await?.messages);
    }
    rows.sort_by_key(MessageRecord::id);
    Ok(rows)
}

fn contents(rows: &[MessageRecord]) -> Vec<&Payload> {
    rows.iter().map(|row| &row.message().payload).collect()
}
