//! Decides which copy of a row may be sent, shortly before it would leave.
//!
//! The owner of the original's shard decides, in groups and through its log. So two attempts cannot
//! both win, on whichever nodes they run, and the load follows the numbers of the first batch
//! instead of gathering on the shard of the account.
//!
//! A copy never gives its place back. The next copy reads the stored states of the earlier ones, so
//! no crash can lose a place that has become free.
//!
//! The rows of reminders with the same message compete in the same way, but in a table of their
//! own. Otherwise a reminder of last week would keep a row of this week from being retried.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use zajil_actors_records::batch_parts::StoredBatches;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::group_queues::{GroupQueues, Request};
use zajil_actors_runtime::rows::{
    Age, ExpiringTable, FromBytes, KnownPeriods, Personal, RowGroup, ToBytes, read_all,
};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::attempts::{Tolerance, hold_row};
use zajil_model::id::{MessageId, Shard};
use zajil_model::time::Day;
use zajil_storage::{Entry, StoreError, Table};
use zajil_tasks::boxed;

/// The copies that were allowed to be sent, by their original. The rows have only ids of messages.
pub const HOLDERS: ExpiringTable<MessageId, CopyIds> =
    ExpiringTable::new(Table::People, "holders", 30, Age::Retention, Personal::No);

/// The rows of reminders that were allowed to be sent, by each row with which they compete.
pub const REMINDED: ExpiringTable<MessageId, CopyIds> =
    ExpiringTable::new(Table::People, "reminded", 30, Age::Retention, Personal::No);

/// Time by which a row outlives the retention of its original. The original can be copied for up to
/// a week longer, and the batch of the copy ends within 37 days.
const OUTLIVES_ORIGINAL: Duration = Duration::from_secs(45 * 86_400);

/// Originals with consecutive ids that share a partition, so that a group needs few requests.
const NEIGHBOURS: u64 = 16_384;

/// Maximum number of rows in one log record. They take less than 200 kB.
const RECORD_ROWS: usize = 1_000;

#[derive(Clone, Debug)]
pub struct Holders {
    node: Arc<NodeContext>,
    batches: Arc<dyn StoredBatches>,
    queues: Arc<GroupQueues<Lane, Request<HoldRows, Vec<MessageId>>>>,
    periods: Arc<KnownPeriods>,
}

/// The requests that are decided together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Lane {
    shard: Shard,
    of_reminders: bool,
}

/// The message ids of the copies of one original row, oldest first.
#[derive(Debug, Default)]
pub struct CopyIds(Vec<MessageId>);

owner_request!(
    /// Asks the owner of a shard whether copies of its messages may be sent.
    pub struct HoldRows {
        lane: Lane,
        /// Each copy with its original.
        copies: Vec<(MessageId, MessageId)>,
        /// One for each copy.
        tolerances: Vec<Tolerance>,
    }

    /// Returns the copies that must not be sent.
    #[number(281)]
    #[retry(Always)]
    #[traffic(BySize)]
    async fn execute(self, holders: &Holders) -> Result<Vec<MessageId>, EngineError> {
        let (lane, size, owner) = (self.lane, self.copies.len(), holders.clone());
        let store = move |group| owner.clone().store_group(lane, group);
        holders
            .queues
            .submit(&holders.node.tasks, lane, size, self, store)
            .await
    }
);

impl Holders {
    pub fn new(node: Arc<NodeContext>, batches: Arc<dyn StoredBatches>) -> Self {
        Self {
            node,
            batches,
            queues: Arc::default(),
            periods: Arc::default(),
        }
    }

    /// Returns for each copy whether it may be sent.
    #[boxed]
    pub async fn take(&self, copies: &[MessageId]) -> Result<Vec<bool>, EngineError> {
        let (mut originals, mut denied) = (self.batches.originals(copies).await?, BTreeSet::new());
        loop {
            let mut by_lane = BTreeMap::<_, Vec<_>>::new();
            for (&copy, left) in copies.iter().zip(&mut originals) {
                if !denied.contains(&copy)
                    && let Some((original, tolerance)) = left.pop_first()
                {
                    let lane = Lane {
                        shard: original.issuing_shard(),
                        of_reminders: tolerance.sent_until.is_some(),
                    };
                    by_lane
                        .entry(lane)
                        .or_default()
                        .push(((copy, original), tolerance));
                }
            }
            if by_lane.is_empty() {
                return Ok(copies.iter().map(|id| !denied.contains(id)).collect());
            }
            let asked = read_all(by_lane.into_iter().map(|(lane, rows)| async move {
                let (copies, tolerances) = rows.into_iter().unzip();
                let request = HoldRows {
                    lane,
                    copies,
                    tolerances,
                };
                self.node
                    .shard_router
                    .execute(lane.shard, request, self)
                    .await?
            }));
            denied.extend(asked.await?.into_iter().flatten());
        }
    }

    async fn store_group(
        self,
        Lane {
            shard,
            of_reminders,
        }: Lane,
        group: Vec<HoldRows>,
    ) -> Result<Vec<Vec<MessageId>>, EngineError> {
        let table = if of_reminders { &REMINDED } else { &HOLDERS };
        // Get the epoch before the reads. The append succeeds only in this epoch, so no other owner
        // can have allowed a copy in between.
        let epoch = self.node.open_epoch(shard).await?;
        let copies = group.iter().flat_map(|request| &request.copies);
        let originals = BTreeSet::from_iter(copies.map(|(_, original)| *original));
        let mut ids = Vec::from_iter(originals);
        let mut holders = self.read(table, &ids).await?;
        ids.extend(holders.values().flat_map(|copies| &copies.0));
        let records = self.node.queries.messages(&ids).await?;
        let states: FxHashMap<_, _> = records
            .into_iter()
            .flatten()
            .map(|record| (record.id(), record.state))
            .collect();
        let (mut changed, mut results) = (RowGroup::default(), Vec::new());
        for request in group {
            let mut denied = Vec::new();
            let copies = request.copies.into_iter().zip(request.tolerances);
            for ((copy, original), tolerance) in copies {
                let held = holders.entry(original).or_default();
                let is_new = !held.0.contains(&copy);
                if !hold_row(copy, original, tolerance, &mut held.0, |id| {
                    states.get(&id).copied()
                }) {
                    denied.push(copy);
                } else if is_new {
                    let (day, hash) = partition_of(original);
                    changed.put(table, day, hash, original, held);
                }
            }
            results.push(denied);
        }
        let rows = changed.prepare(&*self.node.store, &self.periods).await?;
        let entries = Entry::of_rows(rows, RECORD_ROWS);
        if !entries.is_empty() {
            self.node.append(shard, epoch, entries).await?;
        }
        Ok(results)
    }

    /// Reads the holders of originals, which must be sorted.
    async fn read(
        &self,
        table: &ExpiringTable<MessageId, CopyIds>,
        originals: &[MessageId],
    ) -> Result<FxHashMap<MessageId, CopyIds>, StoreError> {
        let mut reads = Vec::new();
        for ids in originals.chunk_by(|one, next| partition_of(*one) == partition_of(*next)) {
            let (day, hash) = partition_of(ids[0]);
            reads.push(table.scan(day, hash).at(&*self.node.store, ids.to_vec()));
        }
        Ok(read_all(reads).await?.into_iter().flatten().collect())
    }
}

/// Returns the day and the hash under which the holders of an original are stored.
fn partition_of(original: MessageId) -> (Day, u64) {
    let (tick, shard) = (original.tick(), original.issuing_shard());
    let hash = tick.0 / NEIGHBOURS + u64::from(shard.number());
    ((tick.time() + OUTLIVES_ORIGINAL).day(), hash)
}

impl ToBytes for CopyIds {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.0.iter().for_each(|id| id.write_to(bytes));
    }
}

impl FromBytes for CopyIds {
    fn split_from(mut bytes: &[u8]) -> Option<(Self, &[u8])> {
        let mut ids = Vec::new();
        while let Some((id, rest)) = MessageId::split_from(bytes) {
            ids.push(id);
            bytes = rest;
        }
        Some((Self(ids), bytes))
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let (day, hash) = partition_of(id(1));

        let row = HOLDERS.row(day, hash, id(1));
        let row = row.put(&CopyIds(vec![id(2), id(3)]));

        // Ids begin on day 20,454, and the hash 1 has the bucket 2,531.
        let (period, bucket) = (20_490_i32.to_be_bytes(), 2_531_u16.to_be_bytes());
        let partition: [&[u8]; 3] = [b"holders", &period, &bucket];
        assert_key(&row.key, Table::People, &partition, &[ONE]);
        assert_eq!(row.value.unwrap(), [TWO, THREE].concat());
        let partition: [&[u8]; 3] = [b"reminded", &period, &bucket];
        let key = REMINDED.row(day, hash, id(1)).key;
        assert_key(&key, Table::People, &partition, &[ONE]);
    }
}
