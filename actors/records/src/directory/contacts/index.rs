//! The index of groups: the ids of their contacts, and their sizes.
//!
//! A contact, its entries and their sizes change in one write. The contact is the truth, so readers
//! check each entry against it. A size counts entries, not contacts: version 0.3 changes neither
//! entries nor sizes, so these two always agree.

use std::collections::BTreeMap;

use zajil_actors_runtime::rows::{Kept, Personal, TypedTable, bucket_of, read_all};
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::generations::{BUCKETS, Generations};
use super::newest_first::NewestFirst;

/// Partitions for the sizes of an account. With 1,000 groups in 50 million contacts, each has 56,000
/// rows.
pub(super) const SIZE_PARTITIONS: u16 = 16;

/// The value is [`ENTRY`].
pub const MEMBERS: TypedTable<(AccountId, i64, u16), ContactId, u16> = TypedTable::plain(
    Table::Contacts,
    "member of a group",
    Kept::Until("the contact leaves the group or is deleted"),
    Personal::No,
)
.prefixed("members");

/// Not empty, so that a condition in the database cannot take it for a missing value.
const ENTRY: u16 = 1;

/// Numbers of entries by group and bucket. They also tell which buckets were ever used.
pub const SIZES: TypedTable<(AccountId, u16), (i64, u16), u64> = TypedTable::plain(
    Table::Contacts,
    "size of a group",
    Kept::Forever("the rows also tell which buckets were ever used"),
    Personal::No,
)
.prefixed("sizes");

/// The entries of one group.
#[derive(Clone, Copy)]
pub(super) struct GroupIndex<'a> {
    pub(super) store: &'a dyn RowStore,
    pub(super) account: AccountId,
    pub(super) group: i64,
}

/// What a write makes of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    /// Like `Present`, for a contact that nobody else can know yet. That saves two reads.
    New,
    Present,
    Absent,
}

/// Changes in different buckets never conflict over a size. Each bucket belongs to one part of the
/// count of contacts, so the lock of that part also covers the bucket.
pub(super) const fn bucket(id: ContactId) -> u16 {
    (id.tick().0 % BUCKETS as u64) as u16
}

fn stored_bucket(generations: &Generations, id: ContactId) -> u16 {
    generations.of(Some(id)) * BUCKETS + bucket(id)
}

impl<'a> GroupIndex<'a> {
    pub(super) async fn size(self) -> Result<u64, StoreError> {
        Ok(self.buckets().await?.iter().map(|(_, size)| size).sum())
    }

    /// Reads the entries below `before`. `expected` is the number to read at once.
    pub(super) async fn entries(
        self,
        before: Option<ContactId>,
        expected: usize,
    ) -> Result<NewestFirst<'a, u16>, StoreError> {
        let last = self.generations().await?.of(before);
        let (buckets, mut scans) = (self.buckets().await?, Vec::new());
        let page = expected / buckets.len().clamp(1, usize::from(BUCKETS));
        for (bucket, _) in buckets
            .into_iter()
            .filter(|(bucket, _)| bucket / BUCKETS <= last)
        {
            scans.push((
                bucket / BUCKETS,
                MEMBERS.scan((self.account, self.group, bucket)),
                page,
            ));
        }
        Ok(NewestFirst::new(self.store, scans, before))
    }

    pub(super) async fn has(self, id: ContactId) -> Result<bool, StoreError> {
        let bucket = stored_bucket(&self.generations().await?, id);
        let row = MEMBERS.row((self.account, self.group, bucket), id);
        Ok(row.get_bytes(self.store).await?.is_some())
    }

    /// Returns the writes that add or remove contacts. They include entries that are right already,
    /// so that they conflict with every other change of these.
    pub(super) async fn set(
        self,
        entries: &[(ContactId, Entry)],
    ) -> Result<Vec<RowWrite>, StoreError> {
        let generations = &self.generations().await?;
        let write = |(id, entry)| async move {
            let bucket = stored_bucket(generations, id);
            let row = MEMBERS.row((self.account, self.group, bucket), id);
            if entry == Entry::New {
                return Ok((row.put(&ENTRY), bucket, 1));
            }
            let (version, is_member) = (row.get_bytes(self.store).await?, entry == Entry::Present);
            let growth = i64::from(is_member) - i64::from(version.is_some());
            let write = if is_member {
                row.replace(version, &ENTRY)
            } else {
                row.delete_version(version)
            };
            Ok::<_, StoreError>((write, bucket, growth))
        };
        let (mut writes, mut growths) = (Vec::new(), BTreeMap::<u16, i64>::new());
        for (write, bucket, growth) in read_all(entries.iter().copied().map(write)).await? {
            writes.push(write);
            *growths.entry(bucket).or_default() += growth;
        }
        growths.retain(|_, growth| *growth != 0);
        for (bucket, growth) in growths {
            let row = SIZES.row(self.size_partition(), (self.group, bucket));
            let (size, version) = row.get_with_version(self.store).await?;
            writes.push(row.replace(version, &size.unwrap_or(0).saturating_add_signed(growth)));
        }
        Ok(writes)
    }

    async fn generations(self) -> Result<Generations, StoreError> {
        Generations::read(self.store, self.account).await
    }

    async fn buckets(self) -> Result<Vec<(u16, u64)>, StoreError> {
        let scan = SIZES.scan(self.size_partition());
        scan.of_first(self.store, self.group, None, usize::MAX, |_| true)
            .await
    }

    const fn size_partition(self) -> (AccountId, u16) {
        (
            self.account,
            bucket_of(self.group.cast_unsigned(), SIZE_PARTITIONS),
        )
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};
    use zajil_storage_engines::MemoryStore;

    use super::*;

    #[tokio::test]
    async fn stored_keys_stay_the_same() {
        let (store, contact) = (MemoryStore::new(), 200_u64 << 10);
        let index = GroupIndex {
            store: &store,
            account: id(1),
            group: 2,
        };

        let rows = index.set(&[(id(contact), Entry::Present)]).await.unwrap();

        let (bucket, contact) = ([0, 72], contact.to_be_bytes());
        assert_key(
            &rows[0].key,
            Table::Contacts,
            &[b"members", ONE, TWO, &bucket],
            &[&contact],
        );
        assert_key(
            &rows[1].key,
            Table::Contacts,
            &[b"sizes", ONE, &[0, 3]],
            &[TWO, &bucket],
        );
    }
}
