//! Imports rows as contacts, or tells what that would do. Each row is one write, and can be repeated.

use std::collections::BTreeMap;
use std::time::Duration;

use zajil_actors_runtime::rows::{MAX_UPDATE_ATTEMPTS, read_all};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::phone::Phone;
use zajil_tasks::boxed;

use super::index::by_bucket;
use crate::directory::{Contact, Directory, DirectoryError, NewContact, already_taken};

/// People that a preview remembers, to recognise their further rows: about 20 MB.
const MAX_PREVIEWED: usize = 100_000;

/// In a database, the number of a new contact is taken a few writes before the contact is there.
const CREATION_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, Default)]
pub struct ImportOptions {
    pub updates_names: bool,
}

/// What one row did. All but `is_new` concern a contact that existed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportOutcome {
    pub is_new: bool,
    pub has_joined: bool,
    pub cannot_join: bool,
    pub has_other_name: bool,
}

#[derive(Debug)]
pub struct ContactImport<'a> {
    directory: &'a Directory,
    account: AccountId,
    options: ImportOptions,
    /// Contacts as they would be, by [`Phone::duplicate_key`].
    previewed: BTreeMap<Phone, Contact>,
}

impl Directory {
    pub const fn import_contacts(
        &self,
        account: AccountId,
        options: ImportOptions,
    ) -> ContactImport<'_> {
        ContactImport {
            directory: self,
            account,
            options,
            previewed: BTreeMap::new(),
        }
    }
}

impl ContactImport<'_> {
    /// Returns an outcome for each row, in any order. After an error, some rows may be stored.
    #[boxed]
    pub async fn store(&self, rows: Vec<NewContact>) -> Result<Vec<ImportOutcome>, DirectoryError> {
        self.directory.store().disk_pressure().require_none()?;
        self.directory.spread_contacts(self.account).await?;
        let find = |phone| self.directory.contact_id(self.account, phone);
        let ids = read_all(phones(&rows).into_iter().map(find)).await?;
        // Rows that could conflict take turns: those of one bucket, and those of one new person.
        let (mut known, mut turns, mut places) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (row, id) in rows.into_iter().zip(ids) {
            if let Some(id) = id {
                known.push((id, row));
                continue;
            }
            let place = *places.entry(row.phone.duplicate_key()).or_insert_with(|| {
                turns.push(Vec::new());
                turns.len() - 1
            });
            turns[place].push((None, row));
        }
        for bucket in by_bucket(known, |(id, _)| *id) {
            turns.push(
                bucket
                    .into_iter()
                    .map(|(id, row)| (Some(id), row))
                    .collect(),
            );
        }
        let store_all = |rows: Vec<(Option<ContactId>, NewContact)>| async move {
            let mut outcomes = Vec::new();
            for (id, row) in rows {
                outcomes.push(self.store_row(id, &row).await?);
            }
            Ok::<_, DirectoryError>(outcomes)
        };
        Ok(read_all(turns.into_iter().map(store_all)).await?.concat())
    }

    /// Like [`store`](Self::store), but changes no contact.
    #[boxed]
    pub async fn preview(
        &mut self,
        rows: Vec<NewContact>,
    ) -> Result<Vec<ImportOutcome>, DirectoryError> {
        let (directory, account) = (self.directory, self.account);
        let stored = directory.contacts_by_phone(account, phones(&rows)).await?;
        if self.previewed.len() >= MAX_PREVIEWED {
            self.previewed.clear();
        }
        let (unused_id, mut outcomes) = (directory.inner.ids.allocate().await?, Vec::new());
        for (row, stored) in rows.into_iter().zip(stored) {
            let key = row.phone.duplicate_key();
            let (outcome, contact) = match self.previewed.remove(&key).or(stored) {
                Some(mut contact) => (self.options.merge(&row, &mut contact), contact),
                None => (
                    ImportOutcome::new_contact(),
                    row.into_contact(unused_id, directory.now()),
                ),
            };
            self.previewed.insert(key, contact);
            outcomes.push(outcome);
        }
        Ok(outcomes)
    }

    /// Others may create or delete the contact at the same time.
    async fn store_row(
        &self,
        mut id: Option<ContactId>,
        row: &NewContact,
    ) -> Result<ImportOutcome, DirectoryError> {
        let (directory, account) = (self.directory, self.account);
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            if let Some(id) = id {
                let merge = |contact: &mut Contact| Ok(self.options.merge(row, contact));
                match directory
                    .change_contact(account, id, row.group_id, merge)
                    .await?
                {
                    Some(outcome) => return Ok(outcome),
                    None => tokio::time::sleep(CREATION_PAUSE).await,
                }
            } else {
                match directory.create_contact(account, row.clone()).await {
                    Err(error) if error == already_taken("phone_number") => {}
                    created => return created.map(|_| ImportOutcome::new_contact()),
                }
            }
            id = directory.contact_id(account, row.phone).await?;
        }
        Err(DirectoryError::Busy)
    }
}

impl ImportOptions {
    /// A contact keeps its label, and its number as it was first written.
    fn merge(self, row: &NewContact, contact: &mut Contact) -> ImportOutcome {
        let has_other_name = row.name.is_some() && row.name != contact.name;
        if has_other_name && self.updates_names {
            contact.name.clone_from(&row.name);
        }
        let wanted = row.group_id.filter(|group| !contact.is_in(*group));
        let has_joined = wanted.is_some_and(|group| contact.join(group).is_ok());
        ImportOutcome {
            is_new: false,
            has_joined,
            cannot_join: wanted.is_some() && !has_joined,
            has_other_name,
        }
    }
}

impl ImportOutcome {
    fn new_contact() -> Self {
        Self {
            is_new: true,
            ..Self::default()
        }
    }
}

fn phones(rows: &[NewContact]) -> Vec<Phone> {
    rows.iter().map(|row| row.phone).collect()
}
