//! Finds contacts by their ids and phone numbers, and counts them.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use zajil_model::contacts::recount::COUNT_PARTS;
use zajil_model::contacts::{Contact, notations};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use crate::Contacts;
use crate::rows::{COUNTS, partitions, phone_owners};

impl Contacts {
    #[boxed]
    pub async fn get(
        &self,
        account: AccountId,
        id: ContactId,
    ) -> Result<Option<Contact>, StoreError> {
        Ok(self.by_id(account, &[id]).await?.pop().flatten())
    }

    #[boxed]
    pub async fn by_id(
        &self,
        account: AccountId,
        ids: &[ContactId],
    ) -> Result<Vec<Option<Contact>>, StoreError> {
        partitions::get(self.store(), account, ids).await
    }

    /// Finds a Mexican or Brazilian number in both notations.
    #[boxed]
    pub async fn by_phone(
        &self,
        account: AccountId,
        phones: Vec<Phone>,
    ) -> Result<Vec<Option<Contact>>, StoreError> {
        let all = Vec::from_iter(phones.iter().copied().flat_map(notations));
        let found = self.with_phones(account, &all).await?;
        let found = FxHashMap::from_iter(found.iter().map(|contact| (contact.phone, contact)));
        let contact = |phone| notations(phone).find_map(|phone| found.get(&phone).copied());
        Ok(phones
            .into_iter()
            .map(|phone| contact(phone).cloned())
            .collect())
    }

    /// Returns the contacts of a person, in every notation of their numbers.
    #[boxed]
    pub async fn of_person(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<Vec<Contact>, StoreError> {
        self.with_phones(account, &phones_of(person)).await
    }

    #[boxed]
    pub async fn count(&self, account: AccountId) -> Result<u64, StoreError> {
        let rows = COUNTS.scan(account).next(self.store(), COUNT_PARTS).await?;
        let counts = rows.iter().flatten().filter_map(|row| row.value().ok());
        Ok(counts.sum())
    }

    /// Returns the contacts that have one of these numbers in exactly this notation.
    async fn with_phones(
        &self,
        account: AccountId,
        phones: &[Phone],
    ) -> Result<Vec<Contact>, StoreError> {
        let owners = phone_owners(self.store(), account, phones).await?;
        let named = phones.iter().zip(owners);
        let (phones, ids): (Vec<&Phone>, Vec<_>) =
            named.filter_map(|(phone, id)| Some((phone, id?))).unzip();
        let contacts = self.by_id(account, &ids).await?.into_iter().zip(phones);
        let confirmed = contacts.map(|(contact, phone)| contact.filter(|own| own.phone == *phone));
        Ok(confirmed.flatten().collect())
    }
}

/// Returns the phone numbers of a person in every notation.
pub(crate) fn phones_of(person: &[Address]) -> Vec<Phone> {
    let spellings = person.iter().flat_map(Address::opt_out_spellings);
    let phones: BTreeSet<Phone> = spellings.filter_map(|address| address.phone()).collect();
    Vec::from_iter(phones)
}
