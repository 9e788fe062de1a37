//! Rows that store a group of new messages of one instance.

use zajil_model::id::Epoch;
use zajil_model::instance::Instance;
use zajil_model::time::Day;
use zajil_storage::{RowStore, RowWrite, StoreError};

use super::tables::{ALL_INSTANCES, BY_INSTANCE, COUNTS, DAYS, SLOTS};
use super::tables::{day_of, message_row, slot_of};
use super::{InboundRecord, by_person, votes, window};
use crate::rows::RowGroup;

/// Number of messages that an instance got on a day. Only its owner changes it, so the owner need
/// not read it again in the same epoch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DayCount {
    epoch: Epoch,
    day: Day,
    count: u64,
}

#[derive(Debug)]
pub(crate) struct NewMessages<'a> {
    pub(crate) instance: &'a Instance,
    pub(crate) epoch: Epoch,
    /// With ids that were issued together, and so are of one day.
    pub(crate) records: &'a [InboundRecord],
}

impl NewMessages<'_> {
    /// Adds all rows of the messages. `known` is what the last call returned, if its rows were
    /// stored.
    pub(crate) async fn add_to(
        &self,
        group: &mut RowGroup,
        store: &dyn RowStore,
        known: Option<DayCount>,
    ) -> Result<Option<DayCount>, StoreError> {
        let Some(day) = self.records.first().map(|record| day_of(record.id)) else {
            return Ok(known);
        };
        let (account, epoch) = (self.instance.account, self.epoch);
        group.rows.push(DAYS.row(account, day).put(&()));
        for record in self.records {
            by_person::add(group, account, record);
            votes::add(group, record);
            window::add(group, record);
        }
        let row = COUNTS.row((account, day), self.instance.id);
        let before = match known.filter(|known| (known.epoch, known.day) == (epoch, day)) {
            Some(known) => known.count,
            None => row.get(store).await?.unwrap_or_default(),
        };
        let count = before + self.records.len() as u64;
        group.rows.push(row.put(&count));
        self.add_messages(&mut group.rows, day);
        Ok(Some(DayCount { epoch, day, count }))
    }

    fn add_messages(&self, rows: &mut Vec<RowWrite>, day: Day) {
        let (account, instance) = (self.instance.account, self.instance.id);
        let mut last_slot = None;
        for record in self.records {
            let slot = slot_of(record.id);
            rows.push(message_row(account, record.id).put(record));
            rows.push(BY_INSTANCE.row((instance, slot), record.id).put(&()));
            if last_slot.replace(slot) != Some(slot) {
                let put = |of| SLOTS.row((account, day, of), slot).put(&());
                rows.extend([ALL_INSTANCES, instance.get()].map(put));
            }
        }
    }
}
