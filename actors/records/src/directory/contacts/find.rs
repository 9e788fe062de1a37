//! Finds contacts by their ids and phone numbers.

use std::collections::BTreeSet;

use rustc_hash::FxHashSet;
use zajil_actors_runtime::rows::read_all;
use zajil_model::address::Address;
use zajil_model::id::{AccountId, ContactId};
use zajil_model::phone::Phone;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::members::DENSE;
use super::{SEARCH_ROWS, other_notation, partitions, phone_row};
use crate::directory::{Contact, Directory, DirectoryError};

impl Directory {
    #[boxed]
    pub async fn contact(
        &self,
        account: AccountId,
        id: ContactId,
    ) -> Result<Option<Contact>, DirectoryError> {
        Ok(partitions::get(self.store(), account, id).await?)
    }

    #[boxed]
    pub async fn contacts_by_id(
        &self,
        account: AccountId,
        ids: &[ContactId],
    ) -> Result<Vec<Option<Contact>>, DirectoryError> {
        let find = |id| self.contact(account, id);
        read_all(ids.iter().copied().map(find)).await
    }

    #[boxed]
    pub async fn contacts_by_phone(
        &self,
        account: AccountId,
        phones: Vec<Phone>,
    ) -> Result<Vec<Option<Contact>>, DirectoryError> {
        let find = |phone| async move {
            match self.contact_id(account, phone).await? {
                Some(id) => self.contact(account, id).await,
                None => Ok(None),
            }
        };
        read_all(phones.into_iter().map(find)).await
    }

    /// Returns the contacts of a person, in every notation of their numbers.
    #[boxed]
    pub async fn contacts_of(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<Vec<Contact>, DirectoryError> {
        let spellings = person.iter().flat_map(Address::opt_out_spellings);
        let phones: BTreeSet<Phone> = spellings.filter_map(|address| address.phone()).collect();
        let mut found = Vec::new();
        for phone in phones {
            if let Some(id) = phone_row(account, phone).get(self.store()).await? {
                found.extend(self.contact(account, id).await?);
            }
        }
        Ok(found)
    }

    /// Returns those of the numbers that no contact has. For a large share of the contacts, one
    /// pass over all of them replaces a request for each number.
    #[boxed]
    pub async fn phones_without_contact(
        &self,
        account: AccountId,
        mut phones: FxHashSet<Phone>,
    ) -> Result<FxHashSet<Phone>, StoreError> {
        if phones.is_empty() {
            return Ok(phones);
        }
        if phones.len() as u64 * DENSE < self.contact_count(account).await? {
            for page in Vec::from_iter(phones.clone()).chunks(SEARCH_ROWS) {
                let find = |phone| self.contact_id(account, phone);
                let ids = read_all(page.iter().copied().map(find)).await?;
                for (phone, _) in page.iter().zip(ids).filter(|(_, id)| id.is_some()) {
                    phones.remove(phone);
                }
            }
        } else {
            let mut all = partitions::all(self.store(), account, None, SEARCH_ROWS).await?;
            while let Some((_, contact)) = all.next().await? {
                phones.remove(&contact.phone);
            }
        }
        Ok(phones)
    }

    /// Finds a Mexican or Brazilian number in both notations.
    pub(super) async fn contact_id(
        &self,
        account: AccountId,
        phone: Phone,
    ) -> Result<Option<ContactId>, StoreError> {
        let id = phone_row(account, phone).get(self.store()).await?;
        match other_notation(phone) {
            Some(other) if id.is_none() => phone_row(account, other).get(self.store()).await,
            _ => Ok(id),
        }
    }
}
