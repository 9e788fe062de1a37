//! Finds, for each row of a batch, the message of another attempt that has taken its place.

use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};
use zajil_actors_reading::BLOCK_ROWS;
use zajil_actors_runtime::rows::{Version, read_all};
use zajil_model::batch::attempts::{Relatives, Standing};
use zajil_model::batch::{BatchRecord, Duplicates};
use zajil_model::id::{BatchId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::reports::results::MessageResults;
use zajil_storage::{ListFilter, ListRequest, MessageQueries, MessageRecord, StoreError};
use zajil_tasks::boxed;

use super::RELATIVES;
use crate::Batches;
use crate::definition::store;
use crate::rows::list_order::row_of;
use crate::types::BatchError;

/// A batch with its first batch and all attempts of that, as seen from the rows of this batch.
#[derive(Debug)]
pub struct Campaign {
    /// The ancestors of the batch, and then the attempts, oldest first. Includes the batch itself.
    pub members: Vec<BatchRecord>,
    /// Position of the batch among the members.
    own: usize,
    pub(crate) relatives: Relatives,
    pub(crate) version: Version,
    /// Members that were cancelled before their start, and have sent nothing.
    pub(crate) given_back: FxHashSet<BatchId>,
    /// The best message of the other members for each key. A million keys take about 70 MB.
    best: FxHashMap<RowKey, Holder>,
    /// Their messages with a click or a purchase, which count even if another message is better.
    conversions: FxHashMap<RowKey, Vec<(MessageId, MessageResults)>>,
    queries: Arc<dyn MessageQueries>,
}

/// Reads the rows of a batch, newest first, also those of erased people.
pub(crate) struct RowPages<'a> {
    queries: &'a dyn MessageQueries,
    request: Option<ListRequest>,
}

/// The ways in which a message of another member can stand for a row. People are hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum RowKey {
    /// A retry keeps the numbers of its rows, in every version of Zajil.
    Numbered(Option<u32>, u64),
    /// An audience numbers its rows anew, so its copies are known by their original.
    Original(MessageId),
    /// A later row that names no original, or beside which the other rows of its person were
    /// skipped as duplicates, stands for all unsent rows of that person.
    Person(u64),
}

/// The fields are in the order in which they decide which message is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Holder {
    standing: Standing,
    member: u32,
    message: MessageId,
}

impl Batches {
    /// Reads the campaign of a batch with the rows of its other members. `ignored` has a member that
    /// is being filled, and the draft that it replaces. Their rows must not keep it from taking them.
    #[boxed]
    pub async fn campaign(
        &self,
        record: &BatchRecord,
        ignored: &[BatchId],
    ) -> Result<Campaign, BatchError> {
        let mut campaign = self.members(record).await?;
        self.read_rows(&mut campaign, ignored).await?;
        Ok(campaign)
    }

    /// Returns a campaign whose rows are not read yet.
    pub(crate) async fn members(&self, record: &BatchRecord) -> Result<Campaign, StoreError> {
        let row = RELATIVES.row(record.id, ());
        let (relatives, version) = row.get_with_version(self.store()).await?;
        let relatives = relatives.unwrap_or_default();
        let mut ids = relatives.ancestors.clone();
        for ancestor in &relatives.ancestors {
            ids.extend(
                super::stored_relatives(self.store(), *ancestor)
                    .await?
                    .attempt_ids(),
            );
        }
        ids.push(record.id);
        ids.extend(relatives.attempt_ids());
        let mut seen = FxHashSet::default();
        ids.retain(|id| seen.insert(*id));
        // A member that a restore has lost, or that is damaged, must not block the others.
        let reads = ids.into_iter().map(|id| async move {
            if id == record.id {
                return Ok(Some(record.clone()));
            }
            let row = store::BATCHES.row(record.account, id);
            row.get_if_intact(self.store()).await
        });
        let mut members = Vec::from_iter(read_all(reads).await?.into_iter().flatten());
        // An interrupted change of a draft leaves a replacement that cannot start. It sends none of
        // its rows, so it must not keep a retry from taking them.
        members.retain(|member| member.id == record.id || member.replaces().is_none());
        let own = members.iter().position(|member| member.id == record.id);
        let unstarted = members
            .iter()
            .filter(|member| member.life().state.is_ended() && member.life().started_at.is_none());
        Ok(Campaign {
            given_back: unstarted.map(|member| member.id).collect(),
            own: own.unwrap_or_default(),
            members,
            relatives,
            version,
            ..Campaign::alone(record.clone(), &self.0.ports.queries)
        })
    }

    pub(crate) async fn read_rows(
        &self,
        campaign: &mut Campaign,
        ignored: &[BatchId],
    ) -> Result<(), StoreError> {
        // An attempt is often far smaller than its first batch, so only its own people are kept.
        let mut people = None;
        if !campaign.relatives.ancestors.is_empty() {
            let mut pages = self.row_pages(campaign.batch(), None);
            let people = people.insert(FxHashSet::default());
            while let Some(rows) = pages.next().await? {
                people.extend(rows.iter().map(person));
            }
        }
        for member in 0..campaign.members.len() {
            let record = &campaign.members[member];
            if member == campaign.own || ignored.contains(&record.id) {
                continue;
            }
            let mut pages = self.row_pages(record, None);
            while let Some(mut rows) = pages.next().await? {
                rows.retain(|row| people.as_ref().is_none_or(|own| own.contains(&person(row))));
                campaign.add(member, &rows);
            }
        }
        Ok(())
    }
}

impl Batches {
    pub(crate) fn row_pages(&self, record: &BatchRecord, status: Option<Status>) -> RowPages<'_> {
        let filter = ListFilter {
            instances: record.instances(),
            status,
            batch: Some(record.id),
            ..ListFilter::default()
        };
        RowPages {
            queries: &*self.0.ports.queries,
            request: Some(ListRequest::new(filter, None, BLOCK_ROWS)),
        }
    }
}

impl Campaign {
    /// Returns a batch without its attempts.
    pub(crate) fn alone(batch: BatchRecord, queries: &Arc<dyn MessageQueries>) -> Self {
        Self {
            members: vec![batch],
            own: 0,
            relatives: Relatives::default(),
            version: Version::default(),
            given_back: FxHashSet::default(),
            best: FxHashMap::default(),
            conversions: FxHashMap::default(),
            queries: Arc::clone(queries),
        }
    }

    /// Takes note of the messages that a search has found, in place of all rows of the other
    /// members. Returns those of the batch itself.
    pub(crate) fn add_found(
        &mut self,
        found: &[MessageRecord],
        ignored: &[BatchId],
    ) -> Vec<MessageRecord> {
        let mut own = Vec::new();
        for row in found {
            let batch = row.chunk.queue.batch();
            match self
                .members
                .iter()
                .position(|member| Some(member.id) == batch)
            {
                Some(member) if member == self.own => own.push(row.clone()),
                Some(member) if !ignored.contains(&self.members[member].id) => {
                    self.add(member, std::slice::from_ref(row));
                }
                _ => {}
            }
        }
        own.retain(is_in_audiences);
        own
    }

    /// Returns the message that counts for each row of the batch, which may be the row itself. It
    /// has the clicks and purchases of all messages of the row.
    #[boxed]
    pub async fn best_of(&self, rows: &[MessageRecord]) -> Result<Vec<MessageRecord>, StoreError> {
        let mut best = rows.to_vec();
        let held = |(at, row)| Some((at, self.holder(row)?.message));
        let (places, ids): (Vec<usize>, Vec<_>) = rows.iter().enumerate().filter_map(held).unzip();
        for (at, found) in places.into_iter().zip(self.queries.messages(&ids).await?) {
            // A copy that was cancelled has repaired nothing.
            let is_lost = rows[at].state.is_lost();
            if let Some(message) =
                found.filter(|copy| !(is_lost && copy.state.status == Status::Cancelled))
            {
                best[at] = message;
            }
        }
        for (row, best) in rows.iter().zip(&mut best) {
            self.add_conversions(row, best);
        }
        Ok(best)
    }

    pub(crate) fn batch(&self) -> &BatchRecord {
        &self.members[self.own]
    }

    /// Returns the members that are neither the batch nor its ancestors.
    pub(crate) fn other_attempts(&self) -> impl Iterator<Item = &BatchRecord> {
        let members = self.members.iter();
        members.filter(|member| member.id != self.batch().id && !self.is_ancestor(member))
    }

    /// Whether a member is an attempt that has numbered the rows in another way than the batch.
    pub(crate) fn is_follow_up(&self, member: &BatchRecord) -> bool {
        !self.is_ancestor(member) && self.list_of(member) != self.list_of(self.batch())
    }

    /// Returns the other member that has sent a row, is going to, or has tried it last.
    pub(crate) fn holding(&self, row: &MessageRecord) -> Option<&BatchRecord> {
        let holder = match row.state.status {
            // A copy that still waits has taken an unknown row, although it ranks below it.
            Status::Unknown => self
                .best_other(row)
                .filter(|other| other.standing == Standing::Waiting),
            _ => None,
        };
        Some(&self.members[holder.or_else(|| self.holder(row))?.member as usize])
    }

    pub(super) fn is_ancestor(&self, member: &BatchRecord) -> bool {
        self.relatives.ancestors.contains(&member.id)
    }

    /// Returns the position of the member in which the rows of a member got their numbers.
    fn list_of(&self, record: &BatchRecord) -> usize {
        let position = |id| self.members.iter().position(|member| member.id == id);
        let mut list = position(record.id).unwrap_or(self.own);
        while let Some(source) = self.members[list]
            .retry_of
            .and_then(|of| position(of.batch))
        {
            list = source;
        }
        list
    }

    fn holder(&self, row: &MessageRecord) -> Option<Holder> {
        let own = Holder {
            standing: Standing::of(&row.state),
            member: self.own as u32,
            message: row.id(),
        };
        self.best_other(row).filter(|best| *best > own)
    }

    fn best_other(&self, row: &MessageRecord) -> Option<Holder> {
        if self.best.is_empty() {
            return None;
        }
        let holders = keys_of(row).filter_map(|key| self.best.get(&key));
        holders.max().copied()
    }

    fn add_conversions(&self, row: &MessageRecord, best: &mut MessageRecord) {
        let mut messages = vec![(row.id(), row.state.results)];
        if !self.conversions.is_empty() {
            let others = keys_of(row).filter_map(|key| self.conversions.get(&key));
            messages.extend(others.flatten().copied());
        }
        // A message can stand for the row in several ways.
        messages.sort_unstable_by_key(|(id, _)| *id);
        messages.dedup_by_key(|(id, _)| *id);
        for (id, results) in messages {
            if id != best.id() {
                best.state.results.add_conversions(results);
            }
        }
    }

    fn add(&mut self, member: usize, rows: &[MessageRecord]) {
        let id = self.members[member].id;
        let (list, own_list) = (
            self.list_of(&self.members[member]),
            self.list_of(self.batch()),
        );
        // In a batch that keeps duplicates, each row of a person is a message of its own.
        let skips_duplicates = [list, own_list]
            .iter()
            .all(|&list| self.members[list].duplicates == Duplicates::Skip);
        for row in rows {
            let mut standing = Standing::of(&row.state);
            if !standing.is_free() {
                // After a restore, rows of a draft may have been sent.
                self.given_back.remove(&id);
            } else if self.members[member].life().started_at.is_none() {
                standing = Standing::GivenBack;
            }
            let holder = Holder {
                standing,
                member: member as u32,
                message: row.id(),
            };
            let mut offer = |key| {
                let best = self.best.entry(key).or_insert(holder);
                *best = holder.max(*best);
                if row.state.results.has_conversions() {
                    let messages = self.conversions.entry(key).or_default();
                    messages.push((row.id(), row.state.results));
                }
            };
            if list == own_list {
                offer(numbered(row));
                continue;
            }
            offer(RowKey::Original(row.original()));
            if member > own_list && (skips_duplicates || row.message().copy_of.is_none()) {
                offer(RowKey::Person(person(row)));
            }
        }
    }
}

impl RowPages<'_> {
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<MessageRecord>>, StoreError> {
        let Some(request) = self.request.take() else {
            return Ok(None);
        };
        let page = self.queries.list(request.clone()).await?;
        self.request = page.next.map(|next| ListRequest {
            before: Some(next),
            ..request
        });
        Ok(Some(page.messages))
    }
}

/// Whether an audience or an exclusion can take a row. If a no had come first in its list, the row
/// that it has stopped would not exist.
pub(crate) fn is_in_audiences(row: &MessageRecord) -> bool {
    !row.message().is_lost() && row.state.failure != Some(Failure::of(Reason::NoConsent))
}

fn keys_of(row: &MessageRecord) -> impl Iterator<Item = RowKey> {
    let keys = [numbered(row), RowKey::Original(row.original())];
    let of_person = Standing::of(&row.state)
        .is_free()
        .then(|| RowKey::Person(person(row)));
    keys.into_iter().chain(of_person)
}

fn numbered(row: &MessageRecord) -> RowKey {
    RowKey::Numbered(row_of(row), person(row))
}

fn person(row: &MessageRecord) -> u64 {
    row.message().recipient.duplicate_key().stable_hash()
}
