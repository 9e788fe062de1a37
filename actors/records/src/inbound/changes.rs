//! The changes in Meta's callbacks, as Meta posted them. They are stored only for webhooks in
//! Meta's format, which relay them.
//!
//! The statuses of Zajil's own messages have [a table of their own](super::status_bodies). Only those
//! that are older than that table are here.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{
    Age, ExpiringTable, Export, FromBytes as _, OnErasure, PersonKey, Personal, RowGroup, TypedRow,
    decode, encode,
};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{RowKey, RowStore, StoreError, Table};
use zajil_tasks::boxed;

use super::tables::day_of;

/// The stored changes, partitioned by the day of their message and a hash.
pub const CHANGES: ExpiringTable<ChangeKey, Vec<u8>> = ExpiringTable::new(
    Table::Inbound,
    "changes",
    1,
    Age::Retention,
    Personal::Yes(Export::Includes, OnErasure::Deleted),
);

/// The changes that name an address.
pub const BY_PERSON: ExpiringTable<((AccountId, PersonKey), ChangeKey), ()> = ExpiringTable::new(
    Table::Inbound,
    "named",
    7,
    Age::Retention,
    Personal::Yes(Export::Includes, OnErasure::Deleted),
);

/// The id under which a change is stored, and the number of its status. See [`key`].
pub type ChangeKey = (MessageId, u16);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredChange {
    /// The JSON of a whole post that has only this change.
    pub body: Box<str>,
    /// Zajil's ids of the messages that the body names, by Meta's ids.
    pub ids: BTreeMap<Box<str>, MessageId>,
    /// For a status: what the sender of the message wanted as `biz_opaque_callback_data`.
    pub client_ref: Option<Box<str>>,
    pub people: Vec<Address>,
    pub received_at: Timestamp,
    /// Lets the deletion of the account find a change that names no person. Not stored for
    /// statuses, which are found through their messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<AccountId>,
}

/// A status is stored under the id of its message and that status. An inbound message or an echo
/// has its own id, and any other change gets one.
pub fn key(id: MessageId, status: Option<Status>) -> ChangeKey {
    (id, status.map_or(u16::MAX, |status| status as u16))
}

pub fn put(group: &mut RowGroup, account: AccountId, key: ChangeKey, change: &StoredChange) {
    let day = day_of(key.0);
    let change = StoredChange {
        account: Some(account),
        ..change.clone()
    };
    group.put(&CHANGES, day, key.0.get(), key, &encode(&change));
    for person in change.people.iter().map(PersonKey::of) {
        let hash = account.get() ^ person.hash();
        group.put(&BY_PERSON, day, hash, ((account, person), key), &());
    }
}

/// A damaged change counts as missing.
#[boxed]
pub async fn find(
    store: &dyn RowStore,
    key: ChangeKey,
) -> Result<Option<StoredChange>, StoreError> {
    let bytes = row(key).get(store).await?;
    Ok(bytes.and_then(|bytes| decode("change", &bytes).ok()))
}

/// Returns the changes that name any of these addresses.
#[boxed]
pub async fn of_person(
    store: &dyn RowStore,
    account: AccountId,
    addresses: &[Address],
) -> Result<BTreeSet<ChangeKey>, StoreError> {
    let mut keys = BTreeSet::new();
    for week in BY_PERSON.periods(store).await? {
        for address in addresses {
            let person = PersonKey::of(address);
            let scan = BY_PERSON.scan(week, account.get() ^ person.hash());
            let rows = scan.of_first(store, (account, person), None, usize::MAX, |()| true);
            keys.extend(rows.await?.into_iter().map(|(key, ())| key));
        }
    }
    Ok(keys)
}

/// Deletes a change, and its entries in the index under these addresses.
#[boxed]
pub async fn delete(
    store: &dyn RowStore,
    account: AccountId,
    key: ChangeKey,
    people: &[Address],
) -> Result<(), StoreError> {
    store.write(vec![row(key).delete()]).await?;
    // Last, because an interrupted erasure finds the change through these rows.
    let mut entries = Vec::new();
    for address in BTreeSet::from_iter(people.iter().map(Address::opt_out_key)) {
        let person = PersonKey::of(&address);
        let hash = account.get() ^ person.hash();
        entries.push(
            BY_PERSON
                .row(day_of(key.0), hash, ((account, person), key))
                .delete(),
        );
    }
    store.write(entries).await.map(drop)
}

/// Returns the key of the change that a row lists, if that row is an entry of [`BY_PERSON`].
pub fn listed_by(entry: &RowKey) -> Option<RowKey> {
    const KEY_BYTES: usize = size_of::<u64>() + size_of::<u16>();
    if !BY_PERSON.declaration.has_key(entry) {
        return None;
    }
    let key = ChangeKey::from_bytes(entry.sort.last_chunk::<KEY_BYTES>()?)?;
    Some(row(key).key)
}

fn row(key: ChangeKey) -> TypedRow<Vec<u8>> {
    CHANGES.row(day_of(key.0), key.0.get(), key)
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, assert_key, id};
    use zajil_model::time::Day;

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let change = CHANGES.row(Day(9), 1, key(id(3), Some(Status::Read))).key;
        let partition: [&[u8]; 3] = [b"changes", &[0, 0, 0, 9], &[9, 227]];
        assert_key(&change, Table::Inbound, &partition, &[THREE, &[0, 5]]);
        let person = PersonKey::of(&"+966501234567".parse().unwrap());
        let entry = BY_PERSON
            .row(Day(9), 1, ((id(1), person), key(id(3), None)))
            .key;
        let partition: [&[u8]; 3] = [b"named", &[0, 0, 0, 7], &[9, 227]];
        let sort = [ONE, b"+966501234567\0", THREE, &[255, 255]];
        assert_key(&entry, Table::Inbound, &partition, &sort);
    }
}
