//! Phone number, user id and last opt-in of each person who writes to an account.
//!
//! A person has one row for the phone number and one for the user id, and each row contains the
//! other address. The rows are written without compare-and-set: the owner of an instance applies
//! the events of this instance one after the other, and a person rarely writes to two instances at
//! the same moment.

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::suppression::OptOutScope;
use zajil_model::time::Timestamp;
use zajil_storage::{StoreError, Table};

use super::OptOutList;
use crate::rows::TypedTable;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Person {
    /// The user id in the row of the phone number, and the phone number in the row of the user id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    other: Option<Address>,
    /// When the person last opted in to all messages, by the channel's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    all_since: Option<Timestamp>,
    /// When the person last opted in to marketing messages only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    marketing_since: Option<Timestamp>,
}

const PEOPLE: TypedTable<(AccountId, Address), (), Person> =
    TypedTable::new(Table::People, "person");

impl OptOutList {
    async fn person(&self, account: AccountId, address: &Address) -> Result<Person, StoreError> {
        let row = PEOPLE.row((account, address.clone()), ());
        Ok(row.get(self.store()).await?.unwrap_or_default())
    }

    async fn put_person(
        &self,
        account: AccountId,
        address: &Address,
        person: &Person,
    ) -> Result<(), StoreError> {
        let row = PEOPLE.row((account, address.clone()), ());
        row.set(self.store(), person).await
    }

    /// Returns the user id of the person with this phone number, or the reverse, if it is known.
    pub(super) async fn other_address(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Option<Address>, StoreError> {
        for spelling in address.opt_out_spellings() {
            let Some(other) = self.person(account, &spelling).await?.other else {
                continue;
            };
            // The phone number may belong to another person by now. In that case, the row of
            // `other` does not refer back to it.
            if self.person(account, &other).await?.other == Some(spelling) {
                return Ok(Some(other));
            }
        }
        Ok(None)
    }

    /// Whether it is known that both addresses belong to one person.
    pub(super) async fn are_linked(
        &self,
        account: AccountId,
        phone: &Address,
        user: &Address,
    ) -> Result<bool, StoreError> {
        Ok(self.person(account, user).await?.other.as_ref() == Some(phone))
    }

    /// Stores that both addresses belong to one person.
    pub(super) async fn link(
        &self,
        account: AccountId,
        phone: &Address,
        user: &Address,
    ) -> Result<(), StoreError> {
        // Write the row of the user id last. `are_linked` reads only this row, so it returns true
        // only after both rows are stored.
        for (address, other) in [(phone, user), (user, phone)] {
            let mut person = self.person(account, address).await?;
            person.other = Some(other.clone());
            self.put_person(account, address, &person).await?;
        }
        Ok(())
    }

    /// Stores that a person opted in at this time.
    pub(super) async fn opt_in(
        &self,
        account: AccountId,
        addresses: &[Address],
        scope: OptOutScope,
        at: Timestamp,
    ) -> Result<(), StoreError> {
        for address in addresses {
            let mut person = self.person(account, address).await?;
            let since = match scope {
                OptOutScope::All => &mut person.all_since,
                OptOutScope::Marketing => &mut person.marketing_since,
            };
            *since = (*since).max(Some(at));
            self.put_person(account, address, &person).await?;
        }
        Ok(())
    }

    /// Whether a person has opted in again after `at`, the time of an opt-out.
    pub(super) async fn has_opted_in_after(
        &self,
        account: AccountId,
        addresses: &[Address],
        scope: OptOutScope,
        at: Timestamp,
    ) -> Result<bool, StoreError> {
        for address in addresses {
            let person = self.person(account, address).await?;
            let since = match scope {
                OptOutScope::All => person.all_since,
                OptOutScope::Marketing => person.all_since.max(person.marketing_since),
            };
            if since > Some(at) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let person = PEOPLE.row((id(1), "+966501234567".parse().unwrap()), ());
        let digits = 966_501_234_567_u64.to_be_bytes();
        assert_key(&person.key, Table::People, &[ONE, &digits], &[]);
    }
}
