//! The places of an account as version 0.4 stores them: a hash table whose rows are pages of a few
//! people each.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::marketing_cap::Place;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use crate::marketing_cap::people::Person;
use crate::rows::{
    Age, Export, FromBytes, Kept, OnErasure, Personal, Sweeper, ToBytes, TypedTable, read_all,
};

/// Partitions for phone numbers, of 65,536 pages each.
const PARTITIONS: u16 = 16;

/// The partition for people whose number was not known.
const USER_IDS: u16 = PARTITIONS;

pub(crate) const PAGES: TypedTable<(AccountId, u16), u16, Page> = TypedTable::plain(
    Table::People,
    "page of the marketing cap",
    Kept::For(Age::StatedInRow, Sweeper::EachAccount(super::delete_pages)),
    Personal::Yes(
        Export::Omits("limits store only whom you wrote to and when"),
        OnErasure::Stays("the cap still protects the person"),
    ),
)
.prefixed("places");

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::marketing_cap) struct PageId(u16, u16);

/// The pages that a group has read.
#[derive(Debug, Default)]
pub(in crate::marketing_cap) struct Pages {
    pages: BTreeMap<PageId, Page>,
    changed: BTreeSet<PageId>,
}

#[derive(Debug, Default)]
pub(crate) struct Page(Vec<Place>);

impl PageId {
    pub(in crate::marketing_cap) fn of(address: &Address, hash: u64) -> Self {
        let of_numbers = (hash >> 16) as u16 % PARTITIONS;
        Self(
            address.phone().map_or(USER_IDS, |_| of_numbers),
            hash as u16,
        )
    }

    pub(in crate::marketing_cap) const fn has_user_ids(self) -> bool {
        self.0 == USER_IDS
    }
}

impl Pages {
    pub(in crate::marketing_cap) async fn read(
        store: &dyn RowStore,
        account: AccountId,
        wanted: BTreeSet<PageId>,
    ) -> Result<Self, StoreError> {
        let (wanted, mut reads) = (Vec::from_iter(wanted), Vec::new());
        for ids in wanted.chunk_by(|one, next| one.0 == next.0) {
            let (partition, numbers) = (ids[0].0, ids.iter().map(|id| id.1).collect());
            let read = PAGES.scan((account, partition)).at(store, numbers);
            reads.push(async move { read.await.map(|found| (partition, found)) });
        }
        let mut pages = BTreeMap::new();
        for (partition, found) in read_all(reads).await? {
            pages.extend(
                found
                    .into_iter()
                    .map(|(number, page)| (PageId(partition, number), page)),
            );
        }
        Ok(Self {
            pages,
            changed: BTreeSet::new(),
        })
    }

    pub(in crate::marketing_cap) fn places_of<'a>(
        &'a self,
        person: &'a Person,
    ) -> impl Iterator<Item = &'a Place> {
        person.keys().iter().flat_map(|(id, hash)| {
            let places = self.pages.get(id).into_iter().flat_map(|page| &page.0);
            places.filter(|place| place.person == *hash)
        })
    }

    pub(super) fn add(&mut self, person: &Person, message: MessageId, use_by: Timestamp) {
        if let Some(&(id, person)) = person.keys().first() {
            self.pages.entry(id).or_default().0.push(Place {
                person,
                message,
                use_by,
            });
            self.changed.insert(id);
        }
    }

    pub(super) fn remove(
        &mut self,
        ids: impl IntoIterator<Item = PageId>,
        selects: impl Fn(&Place) -> bool,
    ) {
        for id in ids {
            if let Some(page) = self.pages.get_mut(&id)
                && page.0.extract_if(.., |place| selects(place)).count() > 0
            {
                self.changed.insert(id);
            }
        }
    }

    pub(super) fn into_writes(self, account: AccountId) -> Vec<RowWrite> {
        let write = |id: &PageId| {
            let (row, page) = (PAGES.row((account, id.0), id.1), &self.pages[id]);
            if page.0.is_empty() {
                row.delete()
            } else {
                row.put(page)
            }
        };
        self.changed.iter().map(write).collect()
    }
}

pub(super) async fn exist(store: &dyn RowStore, account: AccountId) -> Result<bool, StoreError> {
    let reads = (0..=USER_IDS).map(|partition| has_pages(store, account, partition));
    Ok(read_all(reads).await?.contains(&true))
}

pub(in crate::marketing_cap) async fn has_user_ids(
    store: &dyn RowStore,
    account: AccountId,
) -> Result<bool, StoreError> {
    has_pages(store, account, USER_IDS).await
}

pub(super) async fn delete_all(store: &dyn RowStore, account: AccountId) -> Result<(), StoreError> {
    for partition in 0..=USER_IDS {
        PAGES.delete_partition(store, (account, partition)).await?;
    }
    Ok(())
}

async fn has_pages(
    store: &dyn RowStore,
    account: AccountId,
    partition: u16,
) -> Result<bool, StoreError> {
    let first = PAGES.scan((account, partition)).next(store, 1).await?;
    Ok(first.is_some())
}

impl ToBytes for Page {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.reserve(size_of_val(&self.0[..]));
        for place in &self.0 {
            (place.person, place.message, place.use_by).write_to(bytes);
        }
    }
}

impl FromBytes for Page {
    fn split_from(mut bytes: &[u8]) -> Option<(Self, &[u8])> {
        let mut places = Vec::with_capacity(bytes.len() / size_of::<Place>() + 1);
        while let Some(((person, (message, use_by)), rest)) = FromBytes::split_from(bytes) {
            places.push(Place {
                person,
                message,
                use_by,
            });
            bytes = rest;
        }
        Some((Self(places), bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let person = Person::of(&["MX.1", "+5215512340000"].map(|text| text.parse().unwrap()));
        let mut pages = Pages::default();
        pages.add(&person, id(2), Timestamp::from_micros(3));

        let row = pages.into_writes(id(1)).remove(0);

        let hash = 0xe033_32be_07e9_d777_u64.to_be_bytes();
        assert_key(
            &row.key,
            Table::People,
            &[b"places", ONE, &[0, hash[5] % 16]],
            &[&hash[6..]],
        );
        assert_eq!(row.value.unwrap(), [&hash[..], TWO, THREE].concat());
    }
}
