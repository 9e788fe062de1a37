//! Inbound messages and windows in formats 1 and 2. They stay where they are until retention
//! deletes them.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, Personal, RowGroup, SCAN_ROWS, TypedRow, TypedTable,
};
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::people::address::Address;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{DiskPressure, RowStore, RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::tables::{DAYS, day_of};
use super::{InboundQuery, InboundRecord, by_person};
use crate::directory::Account;

/// Number of days after today that are searched for messages. Their ids are ahead if a clock was.
const DAYS_AHEAD: i32 = 31;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Conversation {
    /// By the channel's clock.
    last_inbound_at: Timestamp,
}

pub const MESSAGES: TypedTable<(AccountId, Day), MessageId, InboundRecord> = TypedTable::new(
    Table::Inbound,
    "inbound message",
    Kept::With(&DAYS.declaration),
    Personal::Yes(Export::Includes, OnErasure::Deleted),
);

pub const CONVERSATIONS: TypedTable<(InstanceId, Address), (), Conversation> = TypedTable::new(
    Table::Conversations,
    "conversation",
    Kept::With(&DAYS.declaration),
    Personal::Yes(Export::HasTheOriginal, OnErasure::Deleted),
);

/// Accounts for which [`index_earlier`] has finished.
pub const INDEXED: TypedTable<AccountId, (), ()> = TypedTable::plain(
    Table::Inbound,
    "mark of indexed messages",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("earlier");

pub(super) fn message_row(account: AccountId, id: MessageId) -> TypedRow<InboundRecord> {
    MESSAGES.row((account, day_of(id)), id)
}

pub(super) fn deletions(
    account: AccountId,
    record: &InboundRecord,
) -> impl Iterator<Item = RowWrite> {
    let windows = conversation_rows(record).map(|row| row.delete());
    windows.chain([message_row(account, record.id).delete()])
}

fn conversation_rows(record: &InboundRecord) -> impl Iterator<Item = TypedRow<Conversation>> {
    let addresses = record.message.sender.addresses();
    addresses.map(|person| CONVERSATIONS.row((record.instance, person), ()))
}

pub(super) async fn last_written(
    store: &dyn RowStore,
    instance: InstanceId,
    person: &Address,
) -> Result<Option<Timestamp>, StoreError> {
    let mut last = None;
    for spelling in person.opt_out_spellings() {
        let row = CONVERSATIONS.row((instance, spelling), ());
        last = last.max(row.get(store).await?.map(|found| found.last_inbound_at));
    }
    Ok(last)
}

/// Returns at most `limit` messages of a day with ids below `before`, newest first.
pub(super) async fn list(
    store: &dyn RowStore,
    query: InboundQuery<'_>,
    day: Day,
    before: Option<MessageId>,
    limit: usize,
) -> Result<Vec<InboundRecord>, StoreError> {
    let mut scan = MESSAGES.scan((query.account, day)).reversed().after(before);
    let (mut records, mut page) = (Vec::new(), limit.min(SCAN_ROWS));
    while records.len() < limit
        && let Some(rows) = scan.next(store, page).await?
    {
        for row in rows {
            let record = row.value()?;
            if records.len() < limit && query.instances.contains(&record.instance) {
                records.push(record);
            }
        }
        page = SCAN_ROWS;
    }
    Ok(records)
}

/// Adds the earlier messages of an account to the list of days and the index by person. It can be
/// repeated, and then does nothing.
#[boxed]
pub async fn index_earlier(
    store: &dyn RowStore,
    account: &Account,
    today: Day,
) -> Result<(), StoreError> {
    let (created, account) = (account.created_at.day(), account.id);
    if INDEXED.row(account, ()).get_bytes(store).await?.is_some() {
        return Ok(());
    }
    for day in (created.0 - 1..=today.0 + DAYS_AHEAD).map(Day) {
        let (mut scan, mut page) = (MESSAGES.scan((account, day)), 1);
        while let Some(rows) = scan.next(store, page).await? {
            let mut group = RowGroup::default();
            group.rows.push(DAYS.row(account, day).put(&()));
            // A damaged message cannot be shown either.
            for record in rows.iter().filter_map(|row| row.value().ok()) {
                by_person::add(&mut group, account, &record);
            }
            store.disk_pressure().refuse_from(DiskPressure::Exhausted)?;
            group.write(store).await?;
            page = SCAN_ROWS;
        }
    }
    INDEXED.row(account, ()).set(store, &()).await
}

/// Deletes the messages of a day, and the windows that no later message has renewed.
pub(super) async fn delete_day(
    store: &dyn RowStore,
    account: AccountId,
    day: Day,
) -> Result<(), StoreError> {
    let mut scan = MESSAGES.scan((account, day));
    while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
        let records: Vec<_> = rows.iter().filter_map(|row| row.value().ok()).collect();
        let windows: Vec<_> = records.iter().flat_map(conversation_rows).collect();
        let mut deletions = Vec::new();
        for row in windows {
            let found = row.get_if_intact(store).await?;
            if found.is_some_and(|found| found.last_inbound_at.day() <= day) {
                deletions.push(row.delete());
            }
        }
        store.write(deletions).await?;
    }
    scan.delete_partition(store).await
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let message = MessageId::new(1 << 52).unwrap();
        let day = day_of(message).0.to_be_bytes();
        let (key, sort) = (message_row(id(1), message).key, [0, 16, 0, 0, 0, 0, 0, 0]);
        assert_key(&key, Table::Inbound, &[ONE, &day], &[&sort]);
        let person = (id(1), "+966501234567".parse().unwrap());
        let digits = 966_501_234_567_u64.to_be_bytes();
        let key = CONVERSATIONS.row(person, ()).key;
        assert_key(&key, Table::Conversations, &[ONE, &digits], &[]);
        let key = INDEXED.row(id(1), ()).key;
        assert_key(&key, Table::Inbound, &[b"earlier", ONE], &[]);
    }
}
