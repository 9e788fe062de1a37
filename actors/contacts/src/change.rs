//! Creates, changes and deletes contacts.

use zajil_model::contacts::{Action, Change, Contact, ContactChange, Done, NewContact};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_storage::{DiskPressure, RowKey};
use zajil_tasks::boxed;

use crate::find::phones_of;
use crate::rows::phone_owners;
use crate::writer::{Job, Key};
use crate::{ContactError, Contacts};

impl Contacts {
    /// Creates a contact. Its phone number is unique in the account.
    ///
    /// # Errors
    /// `Refused` if a text or a column is over a limit, or the phone number exists already.
    #[boxed]
    pub async fn create(
        &self,
        account: AccountId,
        new: NewContact,
    ) -> Result<Contact, ContactError> {
        self.make_room(account, &[&new.columns]).await?;
        let done = self.change(account, Change::Create(new)).await?;
        Ok(done.contact.ok_or(problem::internal())?)
    }

    /// Changes the given fields and columns of a contact.
    ///
    /// # Errors
    /// `Refused` if the account has no such contact, a text or a column is over a limit, or the new
    /// phone number exists already.
    #[boxed]
    pub async fn update(
        &self,
        account: AccountId,
        id: ContactId,
        change: ContactChange,
    ) -> Result<Contact, ContactError> {
        self.make_room(account, &[&change.columns]).await?;
        let done = self.change(account, Change::Update(id, change)).await?;
        Ok(done.contact.ok_or(problem::internal())?)
    }

    /// # Errors
    /// `Refused` if the account has no such contact.
    #[boxed]
    pub async fn delete(&self, account: AccountId, id: ContactId) -> Result<(), ContactError> {
        match self.change_each(account, Action::Delete, vec![id]).await? {
            0 => Err(problem::not_found().into()),
            _ => Ok(()),
        }
    }

    /// Removes every stored no from the contacts of a person, if one of them is an opt-out.
    #[boxed]
    pub async fn lift_answers(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<(), ContactError> {
        let contacts = self.of_person(account, person).await?.into_iter();
        let refusing = contacts.filter(|contact| !contact.answers.opt_outs().is_empty());
        let ids = refusing.map(|contact| contact.id).collect();
        self.change_each(account, Action::LiftAnswers, ids).await?;
        Ok(())
    }

    /// Ends the lasting marks of a person, also in the cells of their contacts. Returns whether they
    /// had any.
    #[boxed]
    pub async fn end_marks(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<bool, ContactError> {
        let change = Change::EndMarks(person.to_vec());
        Ok(self.change(account, change).await?.changed > 0)
    }

    /// Deletes the phone numbers of a person that an earlier version has stored without a contact.
    #[boxed]
    pub async fn free_phones(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<(), ContactError> {
        let phones = phones_of(person);
        let named = phone_owners(self.store(), account, &phones).await?;
        if named.iter().flatten().count() > self.of_person(account, person).await?.len() {
            self.change(account, Change::FreePhones(phones)).await?;
        }
        Ok(())
    }

    /// Returns the number of contacts that have changed. Deleted ones are skipped. After an error,
    /// some contacts may have changed.
    #[boxed]
    pub async fn change_each(
        &self,
        account: AccountId,
        action: Action,
        mut ids: Vec<ContactId>,
    ) -> Result<u64, ContactError> {
        ids.sort_unstable();
        ids.dedup();
        let pressure = self.store().disk_pressure();
        match action {
            Action::Group(..) => pressure.require_none()?,
            // A deletion takes space at first. The reserve of the disk is for opt-outs and erasures.
            Action::Delete if ids.len() <= 1 => {}
            Action::Delete | Action::DeleteColumn(_) => {
                pressure.refuse_from(DiskPressure::Reserve)?;
            }
            Action::LiftAnswers | Action::EnterMarks => {}
        }
        Ok(self
            .change(account, Change::Each(action, ids))
            .await?
            .changed)
    }

    /// Deletes [rows of the writer](crate::rows::is_of_writer) by their keys, for a deleted account.
    #[boxed]
    pub async fn delete_rows(
        &self,
        account: AccountId,
        keys: Vec<RowKey>,
    ) -> Result<(), ContactError> {
        let pressure = self.store().disk_pressure();
        pressure.refuse_from(DiskPressure::Reserve)?;
        let mut keys = keys.into_iter().map(Key::from).peekable();
        while keys.peek().is_some() {
            let some = keys.by_ref().take(self.limits().items).collect();
            self.submit(account, Job::DeleteRows(some)).await?;
        }
        Ok(())
    }

    /// Lets the writer carry out a whole change, one block after the other.
    pub(crate) async fn change(
        &self,
        account: AccountId,
        change: Change,
    ) -> Result<Done, ContactError> {
        // The next part comes last.
        let (mut parts, mut all) = (vec![change], Done::default());
        while let Some(mut part) = parts.pop().filter(|part| part.items() > 0) {
            parts.extend(part.split_off(self.limits().items));
            let done = self.submit(account, Job::Change(part, None)).await?.done?;
            parts.extend(done.rest);
            all.changed += done.changed;
            all.rows.extend(done.rows);
            (all.contact, all.group) = (done.contact, done.group);
        }
        Ok(all)
    }
}
