//! Tables of inbound messages, and those that tell which of their partitions exist.
//!
//! A message is filed under the time of its id, which may be ahead of the clock. So readers follow
//! these tables instead of the calendar: days, then the slots of a day, then the messages.

use zajil_actors_runtime::rows::{
    Age, Export, Kept, OnErasure, Personal, SCAN_ROWS, Scan, Sweeper, TypedRow, TypedTable,
};
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{RowStore, StoreError, Table};

use super::InboundRecord;

/// Length of a slot, the time whose messages share a partition: 60,000 rows at 1,000 a second.
const SLOT_SECONDS: i64 = 60;

/// Number of a slot, counted from 1970.
pub(super) type Slot = u64;

/// In [`SLOTS`], stands for all instances of the account. No instance has this id.
pub(super) const ALL_INSTANCES: u64 = 0;

/// In [`SLOTS`], stands for the account's messages that are not button taps. No id is this large.
pub(super) const WITHOUT_TAPS: u64 = u64::MAX;

pub const MESSAGES: TypedTable<(AccountId, Slot), MessageId, InboundRecord> = TypedTable::new(
    Table::Inbound,
    "inbound message",
    Kept::With(&DAYS.declaration),
    Personal::Yes(Export::Includes, OnErasure::Deleted),
)
.prefixed("messages");

/// Ids of the messages of one instance.
pub const BY_INSTANCE: TypedTable<(InstanceId, Slot), MessageId, ()> = TypedTable::plain(
    Table::Inbound,
    "inbound id",
    Kept::With(&DAYS.declaration),
    Personal::No,
)
.prefixed("instance");

/// Slots with messages, by the number of an instance, [`ALL_INSTANCES`] or [`WITHOUT_TAPS`].
pub const SLOTS: TypedTable<(AccountId, Day, u64), Slot, ()> = TypedTable::plain(
    Table::Inbound,
    "slot of inbound messages",
    Kept::With(&DAYS.declaration),
    Personal::No,
)
.prefixed("slots");

/// Number of messages of each instance.
pub const COUNTS: TypedTable<(AccountId, Day), InstanceId, u64> = TypedTable::plain(
    Table::Inbound,
    "count of inbound messages",
    Kept::With(&DAYS.declaration),
    Personal::No,
)
.prefixed("counts");

/// Days with messages.
pub const DAYS: TypedTable<AccountId, Day, ()> = TypedTable::plain(
    Table::Inbound,
    "day of inbound messages",
    Kept::For(
        Age::Retention,
        Sweeper::EachAccount(super::retention::delete_old_days),
    ),
    Personal::No,
)
.prefixed("days");

/// Messages that need no answer.
pub const DISMISSED: TypedTable<(AccountId, Day), MessageId, ()> = TypedTable::plain(
    Table::Inbound,
    "dismissed reply",
    Kept::With(&DAYS.declaration),
    Personal::No,
)
.prefixed("dismissed");

pub fn dismissal_row(account: AccountId, id: MessageId) -> TypedRow<()> {
    DISMISSED.row((account, day_of(id)), id)
}

pub(super) fn day_of(id: MessageId) -> Day {
    id.tick().time().day()
}

pub(super) fn slot_of(id: MessageId) -> Slot {
    slot_at(id.tick().time())
}

pub(super) fn slot_at(time: Timestamp) -> Slot {
    (time.as_seconds() / SLOT_SECONDS).unsigned_abs()
}

pub(super) fn message_row(account: AccountId, id: MessageId) -> TypedRow<InboundRecord> {
    MESSAGES.row((account, slot_of(id)), id)
}

/// Returns the days with messages from `first` on, oldest first.
pub(super) async fn days(
    store: &dyn RowStore,
    account: AccountId,
    first: Option<Day>,
) -> Result<Vec<Day>, StoreError> {
    let before = first.filter(|day| day.0 > 0).map(|day| Day(day.0 - 1));
    let rows = DAYS.scan(account).after(before).entries(store).await?;
    Ok(rows.into_iter().map(|(day, ())| day).collect())
}

/// Returns the number of messages of each instance that has some on a day.
pub(super) async fn counts(
    store: &dyn RowStore,
    account: AccountId,
    day: Day,
) -> Result<Vec<(InstanceId, u64)>, StoreError> {
    COUNTS.scan((account, day)).entries(store).await
}

/// The slots of a day, newest first. Any number of them may have no listed message, because of
/// erasures or echoes.
pub(super) struct NewestSlots {
    scan: Scan<Slot, ()>,
    read: std::vec::IntoIter<Slot>,
    /// Zero after the last read.
    page: usize,
}

impl NewestSlots {
    /// Begins with the slot of `before`, which may have none of the `wanted` messages.
    pub(super) fn new(
        key: (AccountId, Day, u64),
        before: Option<MessageId>,
        wanted: usize,
    ) -> Self {
        let above = before.map(|id| slot_of(id) + 1);
        Self {
            scan: SLOTS.scan(key).reversed().after(above),
            read: Vec::new().into_iter(),
            page: SCAN_ROWS.min(wanted + 1),
        }
    }

    pub(super) async fn next(&mut self, store: &dyn RowStore) -> Result<Option<Slot>, StoreError> {
        if self.read.len() == 0 && self.page > 0 {
            let rows = self.scan.next(store, self.page).await?.unwrap_or_default();
            if rows.len() < self.page {
                self.page = 0;
            }
            self.read = Vec::from_iter(rows.iter().filter_map(|row| row.sort())).into_iter();
        }
        Ok(self.read.next())
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let (table, day) = (Table::Inbound, [0, 0, 0, 2]);
        let slot = (1_767_225_600_u64 / 60).to_be_bytes();
        let message = message_row(id(1), id(3)).key;
        assert_key(&message, table, &[b"messages", ONE, &slot], &[THREE]);
        let of_instance = BY_INSTANCE.row((id(1), 2), id(3)).key;
        assert_key(&of_instance, table, &[b"instance", ONE, TWO], &[THREE]);
        let slots = SLOTS.row((id(1), Day(2), 3), 2).key;
        assert_key(&slots, table, &[b"slots", ONE, &day, THREE], &[TWO]);
        let dismissed = DISMISSED.row((id(1), Day(2)), id(3)).key;
        assert_key(&dismissed, table, &[b"dismissed", ONE, &day], &[THREE]);
        let counts = COUNTS.row((id(1), Day(2)), id(3)).key;
        assert_key(&counts, table, &[b"counts", ONE, &day], &[THREE]);
        assert_key(
            &DAYS.row(id(1), Day(2)).key,
            table,
            &[b"days", ONE],
            &[&day],
        );
    }
}
