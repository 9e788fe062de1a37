//! Writes contacts together with their phone numbers, their counts and their entries in groups.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors_runtime::rows::{TypedRow, Version};
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, RowWrite, StoreError, WriteResult};

use super::index::Entry;
use super::{COUNTS, PHONES, other_notation, part_of, partitions, phone_row};
use crate::directory::{Contact, Directory};

/// Maximum size of a write with several contacts. Messages wait behind it in the log.
const MAX_WRITE_BYTES: usize = 1 << 20;

/// One contact before and after a write. `None` means that it does not exist.
pub(super) struct Edit {
    pub(super) id: ContactId,
    pub(super) before: Option<Contact>,
    pub(super) after: Option<Contact>,
    /// Groups whose entries are corrected even if the contact stays as it is. A database cannot take
    /// back half a write on which another one has built, so the repetition must complete it.
    pub(super) checked_groups: Vec<i64>,
    pub(super) row: TypedRow<Contact>,
    version: Version,
    has_new_id: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Written {
    All,
    PhoneTaken,
    /// Another write was faster.
    Outdated,
    TooLarge,
}

/// The changes that follow from some edits.
#[derive(Default)]
struct Plan {
    writes: Vec<RowWrite>,
    entries: BTreeMap<i64, Vec<(ContactId, Entry)>>,
    /// By the part of the count. Every part that is listed is locked during the write.
    growths: BTreeMap<u64, i64>,
}

impl Edit {
    /// Returns an edit that changes nothing yet.
    pub(super) async fn read(
        store: &dyn RowStore,
        account: AccountId,
        id: ContactId,
    ) -> Result<Self, StoreError> {
        let (row, version) = partitions::find(store, account, id).await?;
        let before = row.decode(&version)?;
        Ok(Self {
            id,
            after: before.clone(),
            before,
            checked_groups: Vec::new(),
            row,
            version,
            has_new_id: false,
        })
    }

    /// Adds a contact whose id has never been stored.
    pub(super) const fn create(row: TypedRow<Contact>, contact: Contact) -> Self {
        Self {
            id: contact.id,
            before: None,
            after: Some(contact),
            checked_groups: Vec::new(),
            row,
            version: None,
            has_new_id: true,
        }
    }

    /// Returns the groups that the contact joins or leaves.
    pub(super) fn changed_groups(&self) -> BTreeSet<i64> {
        let was_in = |group| self.before.iter().any(|contact| contact.is_in(group));
        let both = self.before.iter().chain(&self.after);
        both.flat_map(Contact::groups)
            .filter(|group| was_in(*group) != self.is_in(*group))
            .collect()
    }

    fn is_in(&self, group: i64) -> bool {
        self.after.iter().any(|contact| contact.is_in(group))
    }
}

impl Directory {
    /// Stores the edits of different contacts in one write with `writes`, or stores nothing.
    pub(super) async fn write_contacts(
        &self,
        account: AccountId,
        edits: &[Edit],
        writes: Vec<RowWrite>,
    ) -> Result<Written, StoreError> {
        let store = self.store();
        let mut plan = Plan {
            writes,
            ..Plan::default()
        };
        for edit in edits {
            let mut groups = edit.changed_groups();
            for &group in &edit.checked_groups {
                if !groups.contains(&group)
                    && self.group_index(account, group).has(edit.id).await? != edit.is_in(group)
                {
                    groups.insert(group);
                }
            }
            if edit.after != edit.before || !groups.is_empty() {
                plan.add_contact(account, edit);
                plan.add_entries(edit, groups, store.writes_partitions_at_once());
            }
        }
        if plan.writes.is_empty() {
            return Ok(Written::All);
        }
        let (mut writes, mut locks) = (plan.writes, Vec::new());
        for (part, growth) in plan.growths {
            locks.push(self.inner.contacts.counting(account, part).await);
            if growth != 0 {
                let row = COUNTS.row(account, part);
                let version = row.get_bytes(store).await?;
                let count = row.decode(&version).unwrap_or(None).unwrap_or(0);
                writes.push(row.replace(version, &count.saturating_add_signed(growth)));
            }
        }
        for (group, entries) in plan.entries {
            writes.extend(self.group_index(account, group).set(&entries).await?);
        }
        if edits.len() > 1 && writes.iter().map(size_of_write).sum::<usize>() > MAX_WRITE_BYTES {
            return Ok(Written::TooLarge);
        }
        Ok(match store.write(writes).await? {
            WriteResult::Applied => Written::All,
            WriteResult::Conflict { key, .. } if PHONES.matches(&key) => Written::PhoneTaken,
            WriteResult::Conflict { .. } => Written::Outdated,
        })
    }
}

impl Plan {
    fn add_contact(&mut self, account: AccountId, edit: &Edit) {
        let writes = &mut self.writes;
        writes.push(match &edit.after {
            Some(contact) if edit.has_new_id => edit.row.put(contact),
            Some(contact) => edit.row.replace(edit.version.clone(), contact),
            None => edit.row.delete_version(edit.version.clone()),
        });
        let [old, new] = [&edit.before, &edit.after].map(|contact| Some(contact.as_ref()?.phone));
        if old != new {
            writes.extend(old.map(|phone| phone_row(account, phone).delete()));
            writes.extend(new.map(|phone| phone_row(account, phone).insert(&edit.id)));
        }
        if let Some(other) = new.filter(|_| edit.has_new_id).and_then(other_notation) {
            // This changes nothing, but fails if the other notation has been taken meanwhile.
            writes.push(phone_row(account, other).delete_version(None));
        }
        let growth = i64::from(new.is_some()) - i64::from(old.is_some());
        if growth != 0 {
            *self.growths.entry(part_of(edit.id)).or_default() += growth;
        }
    }

    fn add_entries(&mut self, edit: &Edit, groups: BTreeSet<i64>, is_at_once: bool) {
        for group in groups {
            let entry = match edit.is_in(group) {
                true if edit.has_new_id && is_at_once => Entry::New,
                true => Entry::Present,
                false => Entry::Absent,
            };
            self.entries
                .entry(group)
                .or_default()
                .push((edit.id, entry));
            if is_at_once {
                // A large write changes all sizes of a group. Without the lock, it would conflict
                // with every other change of that group.
                self.growths.entry(part_of(edit.id)).or_default();
            }
        }
    }
}

fn size_of_write(write: &RowWrite) -> usize {
    write.key.partition.len() + write.key.sort.len() + write.value.as_ref().map_or(0, Vec::len)
}
