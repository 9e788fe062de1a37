//! Reads the latest messages of an account, without knowing its instances.

use zajil_actors_runtime::rows::read_all;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use super::tables::{self, ALL_INSTANCES, MESSAGES, SLOTS, Slot, WITHOUT_TAPS, slot_at, slot_of};
use super::{InboundRecord, without_taps};

/// Slots that are read at the same time. Most have one message, but each may have all. So the
/// first read of each takes only its share, and a busy slot is read further if that is needed.
const CONCURRENT_SLOTS: usize = 8;

/// Which messages of a slot are read.
#[derive(Clone, Copy, Debug)]
enum Source {
    All,
    WithoutTaps,
}

/// Returns at most `limit` messages from the minute of `from` on, newest first.
#[boxed]
pub async fn since(
    store: &dyn RowStore,
    account: AccountId,
    from: Timestamp,
    before: Option<MessageId>,
    limit: usize,
) -> Result<Vec<InboundRecord>, StoreError> {
    Source::All.since(store, account, from, before, limit).await
}

/// Like [`since`], but leaves out button taps.
#[boxed]
pub async fn since_without_taps(
    store: &dyn RowStore,
    account: AccountId,
    from: Timestamp,
    before: Option<MessageId>,
    limit: usize,
) -> Result<Vec<InboundRecord>, StoreError> {
    let source = Source::WithoutTaps;
    source.since(store, account, from, before, limit).await
}

impl Source {
    async fn since(
        self,
        store: &dyn RowStore,
        account: AccountId,
        from: Timestamp,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<InboundRecord>, StoreError> {
        let list = match self {
            Self::All => ALL_INSTANCES,
            Self::WithoutTaps => WITHOUT_TAPS,
        };
        let mut records = Vec::new();
        let days = tables::days(store, account, Some(from.day())).await?;
        for day in days.into_iter().rev() {
            let slots = SLOTS
                .scan((account, day, list))
                .after(slot_at(from).checked_sub(1));
            let mut slots = slots.entries(store).await?;
            slots.retain(|(slot, ())| before.is_none_or(|id| *slot <= slot_of(id)));
            for group in slots.rchunks(CONCURRENT_SLOTS) {
                let (share, mut reads) =
                    ((limit - records.len()).div_ceil(group.len()), Vec::new());
                for (slot, ()) in group.iter().rev() {
                    reads.push(self.of_slot(store, (account, *slot), before, share));
                }
                for found in read_all(reads).await? {
                    let last = found.last().filter(|_| found.len() >= share);
                    let last = last.map(|record| record.id);
                    records.extend(found);
                    if let Some(id) = last.filter(|_| records.len() < limit) {
                        let (partition, missing) = ((account, slot_of(id)), limit - records.len());
                        records.extend(self.of_slot(store, partition, last, missing).await?);
                    }
                    if records.len() >= limit {
                        records.truncate(limit);
                        return Ok(records);
                    }
                }
            }
        }
        Ok(records)
    }

    /// Returns the newest messages of a slot: at least `wanted`, unless the slot has fewer.
    async fn of_slot(
        self,
        store: &dyn RowStore,
        partition: (AccountId, Slot),
        before: Option<MessageId>,
        wanted: usize,
    ) -> Result<Vec<InboundRecord>, StoreError> {
        let scan = MESSAGES.scan(partition).reversed().after(before);
        match self {
            Self::All => scan.page(store, wanted).await,
            Self::WithoutTaps => without_taps::of_slot(store, partition, before, wanted).await,
        }
    }
}
