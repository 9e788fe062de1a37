//! Rows that store a group of new messages of one instance.

use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::rows::RowGroup;
use zajil_model::id::{AccountId, Epoch, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::time::Day;
use zajil_storage::{RowStore, RowWrite, StoreError};
use zajil_tasks::boxed;

use super::tables::{
    ALL_INSTANCES, BY_INSTANCE, COUNTS, DAYS, SLOTS, Slot, day_of, message_row, slot_of,
};
use super::{InboundRecord, by_person, votes, window, without_taps};

/// Twice the numbers of the largest sender, in less than a megabyte.
const MAX_KNOWN: usize = 10_000;

/// What this node has stored, so that a single reply reads no count, and its rows fit into one
/// request to a database.
#[derive(Debug)]
pub struct KnownInbound {
    /// Only the owner of an instance changes its count, so it holds for the whole epoch.
    counts: Cache<(InstanceId, Epoch, Day), u64>,
    /// The last slot that is listed for each account.
    slots: Cache<AccountId, Slot>,
    /// The same for the messages that are not taps.
    slots_without_taps: Cache<AccountId, Slot>,
}

impl Default for KnownInbound {
    fn default() -> Self {
        Self {
            counts: Cache::new(MAX_KNOWN),
            slots: Cache::new(MAX_KNOWN),
            slots_without_taps: Cache::new(MAX_KNOWN),
        }
    }
}

#[derive(Debug)]
pub struct NewMessages<'a> {
    pub instance: &'a Instance,
    pub epoch: Epoch,
    /// With ids that were issued together, and so are of one day.
    pub records: &'a [InboundRecord],
    pub known: &'a KnownInbound,
}

impl NewMessages<'_> {
    /// Adds all rows of the messages. Returns the count of their day, for [`Self::on_stored`].
    #[boxed]
    pub async fn add_to(
        &self,
        group: &mut RowGroup,
        store: &dyn RowStore,
    ) -> Result<u64, StoreError> {
        let Some(day) = self.records.first().map(|record| day_of(record.id)) else {
            return Ok(0);
        };
        let (account, key) = (self.instance.account, (self.instance.id, self.epoch, day));
        for record in self.records {
            by_person::add(group, account, record);
            votes::add(group, record);
            window::add(group, record);
        }
        let row = COUNTS.row((account, day), self.instance.id);
        let before = match self.known.counts.get(&key) {
            Some(count) => count,
            None => row.get(store).await?.unwrap_or_default(),
        };
        // Even an append that fails may change it.
        self.known.counts.forget(&key);
        let is_listed = |record: &&InboundRecord| record.message.origin.is_listed();
        let count = before + self.records.iter().filter(is_listed).count() as u64;
        group.rows.push(row.put(&count));
        self.add_messages(&mut group.rows, day);
        let listed = self.known.slots_without_taps.get(&account);
        group
            .rows
            .extend(without_taps::rows(account, self.records, listed));
        Ok(count)
    }

    pub fn on_stored(&self, count: u64) {
        if let Some(last) = self.records.last() {
            let key = (self.instance.id, self.epoch, day_of(last.id));
            self.known.counts.insert_written(key, count);
            self.known
                .slots
                .insert_written(self.instance.account, slot_of(last.id));
        }
        if let Some(last) = self.records.iter().rfind(|record| !record.message.is_tap()) {
            let slots = &self.known.slots_without_taps;
            slots.insert_written(self.instance.account, slot_of(last.id));
        }
    }

    fn add_messages(&self, rows: &mut Vec<RowWrite>, day: Day) {
        let (account, instance) = (self.instance.account, self.instance.id);
        let mut last_slot = None;
        for record in self.records {
            let slot = slot_of(record.id);
            rows.push(message_row(account, record.id).put(record));
            if record.message.origin.is_listed() {
                rows.push(BY_INSTANCE.row((instance, slot), record.id).put(&()));
            }
            if last_slot.replace(slot) != Some(slot) {
                let put = |of| SLOTS.row((account, day, of), slot).put(&());
                rows.push(put(instance.get()));
                if self.known.slots.get(&account) != Some(slot) {
                    rows.extend([put(ALL_INSTANCES), DAYS.row(account, day).put(&())]);
                }
            }
        }
    }
}
