//! Changes a contact in one write with the rows that follow from it.

use std::collections::BTreeSet;

use zajil_actors_runtime::rows::MAX_UPDATE_ATTEMPTS;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::WriteResult;
use zajil_tasks::boxed;

use super::{PHONES, check, partitions, phone_row};
use crate::directory::{Contact, ContactChange, Directory, DirectoryError, already_taken};

impl Directory {
    /// Changes the given fields of a contact.
    ///
    /// # Errors
    /// `NotFound` if the account has no such contact, `Field` if the new phone number exists
    /// already.
    #[boxed]
    pub async fn update_contact(
        &self,
        account: AccountId,
        id: ContactId,
        change: ContactChange,
    ) -> Result<Contact, DirectoryError> {
        // A contact keeps its number, even if an earlier version has stored both notations.
        if let Some(phone) = change.phone
            && phone_row(account, phone).get(self.store()).await? != Some(id)
        {
            self.refuse_other_notation(account, id, phone).await?;
        }
        let apply = |contact: &mut Contact| {
            change.apply(contact);
            Ok(contact.clone())
        };
        let changed = self.change_contact(account, id, change.group_id.flatten(), apply);
        changed.await?.ok_or(DirectoryError::NotFound("contact"))
    }

    /// Returns the result of `change`, or `None` if there is no such contact.
    ///
    /// The entry in `named_group` is corrected even if the contact stays as it is. A database cannot
    /// take back half a write on which another one has built, so its repetition completes it.
    pub(super) async fn change_contact<T>(
        &self,
        account: AccountId,
        id: ContactId,
        named_group: Option<i64>,
        change: impl Fn(&mut Contact) -> Result<T, DirectoryError>,
    ) -> Result<Option<T>, DirectoryError> {
        let mut groups = BTreeSet::new();
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let (row, version) = partitions::find(self.store(), account, id).await?;
            let Some(before) = row.decode(&version)? else {
                return Ok(None);
            };
            let mut after = before.clone();
            let result = change(&mut after)?;
            check(&after)?;
            groups.extend(before.groups().filter(|group| !after.is_in(*group)));
            groups.extend(after.groups().filter(|group| !before.is_in(*group)));
            if let Some(group) = named_group.filter(|group| !groups.contains(group))
                && self.group_index(account, group).has(id).await? != after.is_in(group)
            {
                groups.insert(group);
            }
            if after == before && groups.is_empty() {
                return Ok(Some(result));
            }
            let mut writes = vec![row.replace(version, &after)];
            if after.phone != before.phone {
                writes.push(phone_row(account, before.phone).delete());
                writes.push(phone_row(account, after.phone).insert(&id));
            }
            for &group in &groups {
                writes.extend(
                    self.group_index(account, group)
                        .set(&[id], after.is_in(group))
                        .await?,
                );
            }
            match self.store().write(writes).await? {
                WriteResult::Applied => return Ok(Some(result)),
                WriteResult::Conflict { key, .. } if PHONES.matches(&key) => {
                    return Err(already_taken("phone_number"));
                }
                WriteResult::Conflict { .. } => {}
            }
        }
        Err(DirectoryError::Busy)
    }
}

impl ContactChange {
    fn apply(&self, contact: &mut Contact) {
        if let Some(phone) = self.phone {
            contact.phone = phone;
        }
        if let Some(name) = &self.name {
            contact.name.clone_from(name);
        }
        if let Some(label) = &self.label {
            contact.label.clone_from(label);
        }
        if let Some(group) = self.group_id {
            contact.replace_first_group(group);
        }
    }
}
