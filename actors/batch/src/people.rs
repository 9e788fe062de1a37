//! The people whose rows an upload skips: those who have a row already, and those whom the batch
//! excludes.

use rustc_hash::FxHashSet;
use zajil_model::batch::audience::MAX_EXCLUDED;
use zajil_model::id::AccountId;
use zajil_model::message::Message;
use zajil_model::message::lifecycle::Status;
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_storage::StoreError;
use zajil_tasks::AbortOnDrop;

use crate::Batches;
use crate::declined::DeclinedPeople;
use crate::row_notes::hashes;
use crate::types::BatchError;
use zajil_actors_reading::UploadRow;
use zajil_model::batch::BatchRecord;

/// An address, and the one that stands for its person.
#[derive(Debug)]
pub(super) struct Person {
    written: Address,
    known_as: Address,
}

/// Has both addresses of each person, because a channel may link them during an upload. They are
/// nearly always the same.
#[derive(Debug, Default)]
pub(super) struct PersonSet(FxHashSet<Address>);

/// What a batch has taken so far, as far as it needs that to judge further rows.
#[derive(Debug, Default)]
pub(super) struct TakenRows {
    /// Filled if the batch skips all further rows of a person.
    pub(super) people: PersonSet,
    /// Filled if the batch skips only identical messages. A million take about 36 MB.
    messages: FxHashSet<(u64, u64)>,
    pub(super) declined: DeclinedPeople,
}

/// Reading the excluded people may take longer than a request between nodes. So a task does it,
/// for which the next request waits again.
#[derive(Debug, Default)]
pub(super) struct Excluded {
    reading: Option<AbortOnDrop<Result<PersonSet, BatchError>>>,
    is_read: bool,
    pub(super) people: PersonSet,
}

impl Person {
    /// Returns the number by which a check knows the person. It takes less memory than an address.
    pub(super) fn key(&self) -> u64 {
        self.known_as.stable_hash()
    }

    /// Like an opt-out, a no also covers the notations that only probably belong to the person.
    pub(super) fn consent_keys(&self) -> [u64; 2] {
        [&self.written, &self.known_as].map(|address| address.consent_key().stable_hash())
    }

    /// Also returns the key that the person had before their address was linked to another.
    pub(super) fn keys(&self) -> impl Iterator<Item = u64> {
        let unlinked = (self.written != self.known_as).then(|| self.written.stable_hash());
        std::iter::once(self.key()).chain(unlinked)
    }
}

impl PersonSet {
    pub(super) fn contains(&self, person: &Person) -> bool {
        self.0.contains(&person.known_as)
            || (person.written != person.known_as && self.0.contains(&person.written))
    }

    pub(super) fn add(&mut self, people: impl IntoIterator<Item = Person>) {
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
    pub(super) fn add_message(&mut self, message: &Message) -> bool {
        self.messages.insert(hashes(message))
    }
}

impl Excluded {
    /// Can be cancelled without losing work.
    pub(super) async fn read(
        &mut self,
        batches: &Batches,
        record: &BatchRecord,
    ) -> Result<(), BatchError> {
        if self.is_read || (record.exclude.is_empty() && record.earlier_draft().is_none()) {
            return Ok(());
        }
        let reading = self.reading.get_or_insert_with(|| {
            let (reader, record) = (batches.clone(), record.clone());
            let read = async move { reader.excluded_people(&record).await };
            AbortOnDrop::new(batches.0.ports.tracker.spawn(read))
        });
        let read = reading.await;
        self.reading = None;
        self.people = read.map_err(|_| StoreError::Closed)??;
        self.is_read = true;
        Ok(())
    }
}

impl Batches {
    pub(super) async fn people(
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
    pub(super) async fn people_of(
        &self,
        account: AccountId,
        rows: &[UploadRow],
    ) -> Result<Vec<Person>, StoreError> {
        let parsed = rows.iter().flat_map(|row| &row.row);
        let addresses: Vec<_> = parsed.map(|row| row.recipient.clone()).collect();
        self.people(account, &addresses).await
    }

    /// Returns the members of an audience whose rows were cancelled before the draft was edited.
    async fn cancelled_people(&self, record: &BatchRecord) -> Result<PersonSet, BatchError> {
        let (mut people, mut next) = (PersonSet::default(), record.earlier_draft());
        while let Some(id) = next {
            let mut draft = self.record(record.account, id).await?;
            next = draft.earlier_draft();
            // The rows of a deleted number were not cancelled because of their people.
            let deleted = self.deleted_senders(&draft).await?;
            draft.senders.retain(|sender| !deleted.contains(sender));
            let mut pages = self.row_pages(&draft, Some(Status::Cancelled));
            while let Some(mut rows) = pages.next().await? {
                // Version 0.5 has also cancelled all other rows, when the draft ended.
                rows.retain(|row| {
                    draft.life().ended_at.is_none() || row.state.ended_at <= draft.life().ended_at
                });
                let members = rows
                    .iter()
                    .map(|row| row.message())
                    .filter(|row| row.copied_from.is_some());
                let members = Vec::from_iter(members.map(|row| row.recipient.clone()));
                people.add(self.people(record.account, &members).await?);
            }
        }
        Ok(people)
    }

    pub(super) async fn excluded_people(
        &self,
        record: &BatchRecord,
    ) -> Result<PersonSet, BatchError> {
        let mut reader = self
            .read_audience(record.account, &record.exclude)
            .for_batch(record)
            .for_exclusion();
        let mut people = Box::pin(self.cancelled_people(record)).await?;
        while let Some(rows) = reader.next_block().await? {
            people.add(self.people_of(record.account, &rows).await?);
            if people.0.len() > MAX_EXCLUDED {
                return Err(problem::too_many_excluded(MAX_EXCLUDED)
                    .at("exclude")
                    .into());
            }
        }
        if let Some(batch) = reader.gaps.deleted.keys().next() {
            return Err(problem::excluded_rows_gone(batch).at("exclude").into());
        }
        Ok(people)
    }
}
