//! Creates, changes and deletes contacts.

use std::collections::BTreeSet;

use zajil_actors_runtime::rows::{MAX_UPDATE_ATTEMPTS, read_all};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::phone::Phone;
use zajil_storage::DiskPressure;
use zajil_tasks::boxed;

use super::columns::take_fields;
use super::index::bucket;
use super::partitions::Placement;
use super::portions::Portions;
use super::write::{Edit, Written};
use super::{check, other_notation, phone_row};
use crate::directory::{
    Contact, ContactChange, Directory, DirectoryError, NewContact, already_taken,
};

/// Returns a contact as it is to be stored, or `None` to delete it.
type Change<'a> = &'a (dyn Fn(Contact) -> Result<Option<Contact>, DirectoryError> + Sync);

#[derive(Default)]
pub(super) struct Changed {
    pub(super) count: u64,
    /// One of the contacts that exist afterwards, whether or not it has changed.
    pub(super) contact: Option<Contact>,
}

impl Directory {
    /// Creates a contact. Its phone number is unique in the account.
    ///
    /// # Errors
    /// `Field` if a text or a column is over a limit, or the phone number exists already.
    #[boxed]
    pub async fn create_contact(
        &self,
        account: AccountId,
        mut new: NewContact,
    ) -> Result<Contact, DirectoryError> {
        let [name, label] = take_fields(&mut new.columns);
        (new.name, new.label) = (name.unwrap_or(new.name), label.unwrap_or(new.label));
        self.admit_change(account, &mut new.columns).await?;
        let id = self.inner.ids.allocate().await?;
        let mut contact = new.without_columns(id, self.now());
        contact.set_columns(&new.columns)?;
        check(&contact)?;
        self.refuse_other_notation(account, id, new.phone).await?;
        self.note_columns_of(account, id, &new.columns).await?;
        let row = Placement::read(self.store(), account).await?.new_row(id);
        let edits = [Edit::create(row, contact.clone())];
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            if is_stored(self.write_contacts(account, &edits, Vec::new()).await?)? {
                self.note_columns_of(account, id, &new.columns).await?;
                return Ok(contact);
            }
        }
        Err(DirectoryError::Busy)
    }

    /// Changes the given fields and columns of a contact.
    ///
    /// # Errors
    /// `NotFound` if the account has no such contact. `Field` if a text or a column is over a limit,
    /// or the new phone number exists already.
    #[boxed]
    pub async fn update_contact(
        &self,
        account: AccountId,
        id: ContactId,
        mut change: ContactChange,
    ) -> Result<Contact, DirectoryError> {
        // A contact keeps its number, even if an earlier version has stored both notations.
        if let Some(phone) = change.phone
            && phone_row(account, phone).get(self.store()).await? != Some(id)
        {
            self.refuse_other_notation(account, id, phone).await?;
        }
        let [name, label] = take_fields(&mut change.columns);
        (change.name, change.label) = (name.or(change.name), label.or(change.label));
        self.admit_change(account, &mut change.columns).await?;
        self.note_columns_of(account, id, &change.columns).await?;
        let apply = |contact| change.apply(contact).map(Some);
        let changed = self.change_contacts(account, vec![id], change.group_id.flatten(), &apply);
        let contact = changed.await?.contact;
        self.note_columns_of(account, id, &change.columns).await?;
        contact.ok_or(DirectoryError::NotFound("contact"))
    }

    /// # Errors
    /// `NotFound` if the account has no such contact.
    #[boxed]
    pub async fn delete_contact(
        &self,
        account: AccountId,
        id: ContactId,
    ) -> Result<(), DirectoryError> {
        match self.delete_contacts(account, vec![id]).await? {
            0 => Err(DirectoryError::NotFound("contact")),
            _ => Ok(()),
        }
    }

    /// Returns how many of the contacts existed. After an error, some of them may be deleted.
    #[boxed]
    pub async fn delete_contacts(
        &self,
        account: AccountId,
        ids: Vec<ContactId>,
    ) -> Result<u64, DirectoryError> {
        if ids.len() > 1 {
            // A deletion takes space at first, and the reserve of the disk is for opt-outs.
            let pressure = self.store().disk_pressure();
            pressure.refuse_from(DiskPressure::Reserve)?;
        }
        let deleted = self.change_contacts(account, ids, None, &|_| Ok(None));
        Ok(deleted.await?.count)
    }

    /// Removes a column from the contacts, and returns how many of them had it. After an error,
    /// some of them may have lost it.
    #[boxed]
    pub async fn delete_column(
        &self,
        account: AccountId,
        ids: Vec<ContactId>,
        column: &str,
    ) -> Result<u64, DirectoryError> {
        let pressure = self.store().disk_pressure();
        pressure.refuse_from(DiskPressure::Reserve)?;
        let mut change = ContactChange::default();
        change.columns.push(column, "");
        let apply = |contact| change.apply(contact).map(Some);
        Ok(self
            .change_contacts(account, ids, None, &apply)
            .await?
            .count)
    }

    /// Changes those of the contacts that exist, and corrects their entries in `checked_group`.
    pub(super) async fn change_contacts(
        &self,
        account: AccountId,
        mut ids: Vec<ContactId>,
        checked_group: Option<i64>,
        change: Change<'_>,
    ) -> Result<Changed, DirectoryError> {
        ids.sort_unstable();
        ids.dedup();
        let lanes = Portions::lanes(self.store(), ids, |id| bucket(*id).into());
        let change_lane = |lane| self.change_lane(account, lane, checked_group, change);
        let lanes = read_all(lanes.into_iter().map(change_lane)).await?;
        Ok(Changed {
            count: lanes.iter().map(|lane| lane.count).sum(),
            contact: lanes.into_iter().find_map(|lane| lane.contact),
        })
    }

    async fn change_lane(
        &self,
        account: AccountId,
        mut lane: Portions<ContactId>,
        checked_group: Option<i64>,
        change: Change<'_>,
    ) -> Result<Changed, DirectoryError> {
        let (mut changed, mut groups) = (Changed::default(), BTreeSet::from_iter(checked_group));
        while let Some(ids) = lane.current() {
            let mut edits = Vec::with_capacity(ids.len());
            for &mut id in ids {
                let mut edit = Edit::read(self.store(), account, id).await?;
                if let Some(contact) = edit.after.take() {
                    edit.after = change(contact)?;
                    edit.checked_groups.extend(&groups);
                    edits.push(edit);
                }
            }
            self.note_answers_of(account, &edits).await?;
            let is_stored = is_stored(self.write_contacts(account, &edits, Vec::new()).await?)?;
            for edit in edits {
                if is_stored {
                    changed.count += u64::from(edit.after != edit.before);
                    changed.contact = edit.after;
                } else if edit.after.is_some() {
                    groups.extend(edit.changed_groups());
                }
            }
            lane.advance(is_stored)?;
        }
        Ok(changed)
    }

    /// Fails if another contact than `id` has the other notation of a Mexican or Brazilian number.
    async fn refuse_other_notation(
        &self,
        account: AccountId,
        id: ContactId,
        phone: Phone,
    ) -> Result<(), DirectoryError> {
        let Some(other) = other_notation(phone) else {
            return Ok(());
        };
        match phone_row(account, other).get(self.store()).await? {
            Some(owner) if owner != id => Err(already_taken("phone_number")),
            _ => Ok(()),
        }
    }
}

impl ContactChange {
    fn apply(&self, mut contact: Contact) -> Result<Contact, DirectoryError> {
        if let Some(phone) = self.phone {
            contact.phone = phone;
        }
        if let Some(name) = &self.name {
            contact.name.clone_from(name);
        }
        if let Some(label) = &self.label {
            contact.set_label(label.as_deref());
        }
        if let Some(group) = self.group_id {
            contact.replace_first_group(group);
        }
        contact.set_columns(&self.columns)?;
        check(&contact)?;
        Ok(contact)
    }
}

fn is_stored(written: Written) -> Result<bool, DirectoryError> {
    match written {
        Written::All => Ok(true),
        Written::PhoneTaken => Err(already_taken("phone_number")),
        Written::Outdated | Written::TooLarge => Ok(false),
    }
}
