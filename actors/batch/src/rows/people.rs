//! The people of rows, and those who have a row already.

use rustc_hash::FxHashSet;
use zajil_actors_reading::UploadRow;
use zajil_model::id::AccountId;
use zajil_model::message::Message;
use zajil_model::people::address::Address;
use zajil_storage::StoreError;

use super::declined::DeclinedPeople;
use super::notes::hashes;
use crate::Batches;

/// An address, and the one that stands for its person.
#[derive(Debug)]
pub(crate) struct Person {
    written: Address,
    known_as: Address,
}

/// Has both addresses of each person, because a channel may link them during an upload. They are
/// nearly always the same.
#[derive(Debug, Default)]
pub(crate) struct PersonSet(FxHashSet<Address>);

/// What a batch has taken so far, as far as it needs that to judge further rows.
#[derive(Debug, Default)]
pub(crate) struct TakenRows {
    /// Filled if the batch skips all further rows of a person.
    pub(crate) people: PersonSet,
    /// Filled if the batch skips only identical messages. A million take about 36 MB.
    messages: FxHashSet<(u64, u64)>,
    pub(crate) declined: DeclinedPeople,
}

impl Person {
    /// Returns the number by which a check knows the person. It takes less memory than an address.
    pub(crate) fn key(&self) -> u64 {
        self.known_as.stable_hash()
    }

    /// Like an opt-out, a no also covers the notations that only probably belong to the person.
    pub(crate) fn consent_keys(&self) -> [u64; 2] {
        [&self.written, &self.known_as].map(|address| address.consent_key().stable_hash())
    }

    /// Also returns the key that the person had before their address was linked to another.
    pub(crate) fn keys(&self) -> impl Iterator<Item = u64> {
        let unlinked = (self.written != self.known_as).then(|| self.written.stable_hash());
        std::iter::once(self.key()).chain(unlinked)
    }
}

impl PersonSet {
    pub(crate) fn contains(&self, person: &Person) -> bool {
        self.0.contains(&person.known_as)
            || (person.written != person.known_as && self.0.contains(&person.written))
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn add(&mut self, people: impl IntoIterator<Item = Person>) {
        for person in people {
            if person.written != person.known_as {
                self.0.insert(person.written);
            }
            self.0.insert(person.known_as);
        }
    }
}

impl TakenRows {
    /// Returns `false` if the person of a message has the same message already.
    pub(crate) fn add_message(&mut self, message: &Message) -> bool {
        self.messages.insert(hashes(message))
    }
}

impl Batches {
    pub(crate) async fn people(
        &self,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<Person>, StoreError> {
        let known = self.0.ports.identity.people(account, addresses).await?;
        let person = |(address, known_as): (&Address, Address)| Person {
            written: address.duplicate_key(),
            known_as,
        };
        Ok(addresses.iter().zip(known).map(person).collect())
    }

    /// Returns a person for each row that could be parsed.
    pub(crate) async fn people_of(
        &self,
        account: AccountId,
        rows: &[UploadRow],
    ) -> Result<Vec<Person>, StoreError> {
        let parsed = rows.iter().flat_map(|row| &row.row);
        let addresses: Vec<_> = parsed.map(|row| row.recipient.clone()).collect();
        self.people(account, &addresses).await
    }
}
