//! Reads the latest messages of an account, without knowing its instances.

use zajil_actors_runtime::rows::read_all;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use super::InboundRecord;
use super::tables::{self, ALL_INSTANCES, MESSAGES, SLOTS, slot_at, slot_of};

/// Slots that are read at the same time. Most have one message, but each may have all.
const CONCURRENT_SLOTS: usize = 8;

/// Returns at most `limit` messages from the minute of `from` on, newest first.
#[boxed]
pub async fn since(
    store: &dyn RowStore,
    account: AccountId,
    from: Timestamp,
    before: Option<MessageId>,
    limit: usize,
) -> Result<Vec<InboundRecord>, StoreError> {
    let mut records = Vec::new();
    let days = tables::days(store, account, Some(from.day())).await?;
    for day in days.into_iter().rev() {
        let slots = SLOTS
            .scan((account, day, ALL_INSTANCES))
            .after(slot_at(from).checked_sub(1));
        let mut slots = slots.entries(store).await?;
        slots.retain(|(slot, ())| before.is_none_or(|id| *slot <= slot_of(id)));
        for group in slots.rchunks(CONCURRENT_SLOTS) {
            let (missing, mut reads) = (limit - records.len(), Vec::new());
            for (slot, ()) in group.iter().rev() {
                reads.push(
                    MESSAGES
                        .scan((account, *slot))
                        .reversed()
                        .after(before)
                        .page(store, missing),
                );
            }
            records.extend(read_all(reads).await?.into_iter().flatten().take(missing));
            if records.len() == limit {
                return Ok(records);
            }
        }
    }
    Ok(records)
}
