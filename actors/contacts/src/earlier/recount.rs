//! Corrects once what earlier versions have left wrong: the counts, the index of groups, the rows of
//! phone numbers and the names of columns.
//!
//! Versions up to 0.3 write no index, and in a database, versions up to 0.7 may have taken back a
//! part of a write. The contacts are the truth. The first pass reads them, counts them, adds what is
//! missing, and unites contacts that have the same phone number. The second pass removes the entries
//! that their contact does not confirm, and counts the others. Each step is a turn of the writer, so
//! contacts can change in between.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use zajil_actors_limits::opt_outs::OptOutList;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable};
use zajil_model::contacts::recount::{GroupBucket, Recount, count_part};
use zajil_model::contacts::{Change, Contact};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::people::phone::Phone;
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use crate::Contacts;
use crate::restore::unite;
use crate::rows::index::{ENTRY, MEMBERS, SIZE_PARTITIONS, SIZES, bucket, entry_row, size_row};
use crate::rows::{partitions, phone_owners, phone_row, read};
use crate::writer::{AccountRows, Job, Step};

/// Until this mark or the end of an account's recount, readers do not use the index of groups.
pub const ALL_INDEXED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of indexed groups",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("indexed_groups");

/// Version 0.8 has stored this after its own recount.
pub const ALL_RECOUNTED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of recounted contacts",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("recounted_contacts");

pub const RECOUNT: TypedTable<AccountId, (), Recount> = TypedTable::new(
    Table::Meta,
    "progress of the recount of contacts",
    Kept::Forever("each account has one small row"),
    Personal::No,
)
.prefixed("recounting_contacts");

/// Versions 0.4 to 0.7 note here how far they have indexed the groups of 0.3.
pub const INDEXING: TypedTable<AccountId, (), Vec<u8>> = TypedTable::plain(
    Table::Meta,
    "progress of the index of groups",
    Kept::Forever("each account has one small row"),
    Personal::No,
)
.prefixed("indexing_groups");

/// Buckets that one step checks at most. Each takes a few requests, one after the other.
const STEP_BUCKETS: usize = 16;

/// Memberships after which a step of the first pass ends, so that other changes wait only briefly.
const STEP_MEMBERSHIPS: usize = 2 * SCAN_ROWS;

impl Contacts {
    /// Continues where the last call has ended. `on_account` gets the number of finished accounts.
    /// An account with a damaged row is left out, and its groups are read without the index.
    ///
    /// # Errors
    /// An account has failed. The others are done all the same.
    #[boxed]
    pub async fn recount(
        &self,
        accounts: &[AccountId],
        on_account: &(dyn Fn(usize) + Sync),
    ) -> Result<(), EngineError> {
        let (mut result, mut are_all_whole) = (Ok(()), true);
        for (done, account) in accounts.iter().enumerate() {
            on_account(done);
            match self.recount_account(*account).await {
                Err(EngineError::Store(error @ StoreError::Corrupt { .. })) => {
                    tracing::error!(%account, %error, "cannot count the contacts of an account");
                    are_all_whole = false;
                }
                counted => result = result.and(counted),
            }
        }
        result?;
        if are_all_whole {
            ALL_INDEXED.row((), ()).set(self.store(), &()).await?;
        }
        Ok(())
    }

    pub(crate) async fn are_groups_indexed(&self, account: AccountId) -> Result<bool, StoreError> {
        let (store, recount) = (self.store(), RECOUNT.row(account, ()));
        Ok(ALL_INDEXED.row((), ()).get(store).await?.is_some()
            || recount.get_if_intact(store).await? == Some(Recount::Done))
    }

    /// Works out one turn of the recount, on the writer.
    #[boxed]
    pub(crate) async fn recount_step(&self, account: AccountId) -> Result<Step, StoreError> {
        self.store().disk_pressure().require_none()?;
        let mut own = AccountRows::read_with(self.store(), account, true, false).await?;
        let (mut recount, mut step) = (
            own.recount.take().unwrap_or(Recount::BEGIN),
            Step::default(),
        );
        self.count_contacts(&mut own, &mut recount, &mut step)
            .await?;
        if !step.changes.is_empty() {
            step.has_more = true;
            return Ok(step);
        }
        self.count_members(account, &mut recount, &mut step.writes)
            .await?;
        step.has_more = recount != Recount::Done;
        own.recount = Some(recount);
        step.writes.extend(own.into_writes(None));
        Ok(step)
    }

    async fn recount_account(&self, account: AccountId) -> Result<(), EngineError> {
        while self.submit(account, Job::Recount).await?.has_more {}
        Ok(())
    }

    async fn count_contacts(
        &self,
        own: &mut AccountRows,
        recount: &mut Recount,
        step: &mut Step,
    ) -> Result<(), StoreError> {
        let Recount::Contacts { last, counts } = recount else {
            return Ok(());
        };
        let mut all = partitions::all(self.store(), own.account, *last, SCAN_ROWS).await?;
        let page = all.take(SCAN_ROWS).await?;
        if page.is_empty() {
            own.counts = *counts;
            *recount = Recount::Members {
                partition: 0,
                bucket: None,
                counted: None,
            };
        } else {
            let (room, mut rest, mut read) = (self.limits().block.rows / 2, &page[..], 0);
            let mut named = FxHashMap::default();
            while !rest.is_empty() && step.writes.len() < room && read < STEP_MEMBERSHIPS {
                let (before, mut count) = (read, 0);
                while count < rest.len() && count + (read - before) < room {
                    read += rest[count].1.groups().count();
                    count += 1;
                }
                let some;
                (some, rest) = rest.split_at(count);
                let columns = some.iter().map(|(id, contact)| (*id, &contact.columns));
                own.names.note_contacts(&Vec::from_iter(columns));
                for (id, contact) in some {
                    own.names.has_answers |= !contact.answers.is_empty();
                    counts[count_part(*id)] += 1;
                    *last = Some(*id);
                }
                step.writes.extend(self.missing_entries(own, some).await?);
                self.check_phones(own.account, some, step, &mut named)
                    .await?;
            }
        }
        Ok(())
    }

    /// The second pass finds a bucket only by its size, so that must exist, too.
    async fn missing_entries(
        &self,
        own: &AccountRows,
        contacts: &[(ContactId, Contact)],
    ) -> Result<Vec<RowWrite>, StoreError> {
        let (mut entries, mut buckets) = (Vec::new(), BTreeSet::new());
        for (id, contact) in contacts {
            for group in contact.groups() {
                let place = (group, bucket(&own.generations, *id));
                entries.push(entry_row(own.account, place, *id));
                buckets.insert(place);
            }
        }
        let sizes = buckets.iter().map(|place| size_row(own.account, *place));
        let mut entries = read(self.store(), entries).await?;
        let mut sizes = read(self.store(), sizes.collect()).await?;
        entries.retain(|entry| entry.version.is_none());
        sizes.retain(|size| size.version.is_none());
        let entries = entries.iter().map(|entry| entry.row.put(&ENTRY));
        let sizes = sizes.iter().map(|size| size.row.put(&0));
        Ok(entries.chain(sizes).collect())
    }

    /// Adds the missing rows of phone numbers to a step, or the changes that remove a contact.
    /// `named` has the contacts that get their row in this step.
    async fn check_phones(
        &self,
        account: AccountId,
        contacts: &[(ContactId, Contact)],
        step: &mut Step,
        named: &mut FxHashMap<Phone, ContactId>,
    ) -> Result<(), StoreError> {
        let phones = Vec::from_iter(contacts.iter().map(|(_, contact)| contact.phone));
        let owners = phone_owners(self.store(), account, &phones).await?;
        for ((id, contact), owner) in contacts.iter().zip(owners) {
            let other = match named.get(&contact.phone).copied().or(owner) {
                Some(owner) if owner == *id => continue,
                Some(owner) => self.get(account, owner).await?,
                None => None,
            };
            if self.was_missed_by_erasure(account, contact).await? {
                tracing::warn!(%account, %id, "deleting a contact that an erasure has missed");
                step.changes.push(replace(contact.clone(), None));
            } else if let Some(other) = other.filter(|other| other.phone == contact.phone) {
                // A third contact with this number has its turn when the step is repeated.
                if step.changes.iter().any(|change| change.ids() == [other.id]) {
                    continue;
                }
                tracing::warn!(
                    %account, kept = %other.id, deleted = %id,
                    "uniting two contacts that have the same phone number"
                );
                step.changes.extend(union(other, contact.clone()));
            } else {
                named.insert(contact.phone, *id);
                step.writes.push(phone_row(account, contact.phone).put(id));
            }
        }
        Ok(())
    }

    /// An erasure finds contacts by the rows of their numbers, which this contact lacks.
    async fn was_missed_by_erasure(
        &self,
        account: AccountId,
        contact: &Contact,
    ) -> Result<bool, StoreError> {
        let (stored, person) = (
            OptOutList::new(self.0.node.store.clone()),
            contact.phone.into(),
        );
        let consent = stored.stored_consent(account, &person).await?;
        Ok(consent.erased_at() >= Some(contact.has_phone_since()))
    }

    async fn count_members(
        &self,
        account: AccountId,
        recount: &mut Recount,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StoreError> {
        let (mut room, mut buckets) = (self.limits().block.rows.min(SCAN_ROWS), 0);
        while room > 0
            && buckets < STEP_BUCKETS
            && let Recount::Members {
                partition,
                bucket,
                counted,
            } = recount
        {
            if counted.is_none() {
                let mut sizes = SIZES.scan((account, *partition)).after(*bucket);
                let next = sizes.next(self.store(), 1).await?.unwrap_or_default();
                *bucket = next.first().and_then(|row| row.sort());
            }
            match *bucket {
                Some(place) => {
                    let read = self.count_bucket(account, place, counted, room, writes);
                    (room, buckets) = (room - read.await?, buckets + 1);
                }
                None if *partition + 1 < SIZE_PARTITIONS => *partition += 1,
                None => *recount = Recount::Done,
            }
        }
        Ok(())
    }

    /// Checks up to `limit` further entries of a bucket, and returns their number. At the end of the
    /// bucket, corrects its size and clears `counted`.
    async fn count_bucket(
        &self,
        account: AccountId,
        place: GroupBucket,
        counted: &mut Option<(ContactId, u64)>,
        limit: usize,
        writes: &mut Vec<RowWrite>,
    ) -> Result<usize, StoreError> {
        let (after, mut count) = counted.map_or((None, 0), |(last, count)| (Some(last), count));
        let mut entries = MEMBERS.scan((account, place.0, place.1)).after(after);
        let rows = entries.next(self.store(), limit).await?.unwrap_or_default();
        let ids = Vec::from_iter(rows.iter().filter_map(|row| row.sort()));
        for (id, contact) in ids.iter().zip(self.by_id(account, &ids).await?) {
            if contact.is_some_and(|contact| contact.is_in(place.0)) {
                count += 1;
            } else {
                writes.push(entry_row(account, place, *id).delete());
            }
        }
        let last = ids.last().filter(|_| rows.len() == limit);
        *counted = last.map(|last| (*last, count));
        let size = size_row(account, place);
        if counted.is_none() && size.get_if_intact(self.store()).await? != Some(count) {
            writes.push(size.put(&count));
        }
        Ok(rows.len())
    }
}

/// Returns the changes that leave one contact of two. It has the groups, every no and every stop
/// mark of both.
fn union(kept: Contact, duplicate: Contact) -> [Change; 2] {
    let mut united = unite(&kept, &duplicate).unwrap_or_else(|| kept.clone());
    united.keep_marks_of(&kept);
    united.keep_marks_of(&duplicate);
    [replace(kept, Some(united)), replace(duplicate, None)]
}

fn replace(before: Contact, after: Option<Contact>) -> Change {
    Change::Replace {
        before: Some(Box::new(before)),
        after: after.map(Box::new),
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let marks = [ALL_INDEXED, ALL_RECOUNTED].map(|mark| mark.row((), ()).key);
        assert_key(&marks[0], Table::Meta, &[b"indexed_groups"], &[]);
        assert_key(&marks[1], Table::Meta, &[b"recounted_contacts"], &[]);
        let (indexing, recount) = (INDEXING.row(id(1), ()).key, RECOUNT.row(id(1), ()).key);
        assert_key(&indexing, Table::Meta, &[b"indexing_groups", ONE], &[]);
        assert_key(&recount, Table::Meta, &[b"recounting_contacts", ONE], &[]);
    }
}
