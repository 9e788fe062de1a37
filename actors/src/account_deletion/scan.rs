//! Finds the rows of deleted accounts in one page of the store, and deletes them.

use std::collections::{BTreeMap, BTreeSet};

use zajil_model::id::{AccountId, MessageId, Shard};
use zajil_storage::transfer::partitions;
use zajil_storage::{Condition, DiskPressure, Row, RowWrite, StoreError, Table};

use super::AccountDeletion;
use super::close::FORMER_IDS;
use super::owner::Reference;
use crate::contacts::rows::is_of_writer;
use crate::inbound::changes;
use crate::rows::{entry_of, read_all};
use crate::runtime::duties::DutyError;

/// Messages in one read. Each may keep another chunk of the log in memory.
const MESSAGES_AT_ONCE: usize = 100;

/// The accounts that a scan deletes.
#[derive(Debug, Default)]
pub(super) struct Owners {
    /// By their own ids and their [`FORMER_IDS`].
    by_id: BTreeMap<u64, AccountId>,
    /// The shards of their instances. A message of another shard need not be read.
    shards: BTreeSet<Shard>,
}

impl AccountDeletion {
    pub(super) async fn owners(&self, accounts: Vec<AccountId>) -> Result<Owners, StoreError> {
        let mut owners = Owners::default();
        for account in accounts {
            owners.by_id.insert(account.get(), account);
            for (id, ()) in FORMER_IDS.scan(account).entries(&*self.node.store).await? {
                owners.by_id.insert(id, account);
            }
            let instances = self.directory.simulated_ever(account).await?;
            owners.shards.extend(instances.keys().map(|id| id.shard()));
        }
        Ok(owners)
    }

    /// Deletes those of the rows that belong to the owners. Returns the accounts that had any.
    pub(super) async fn delete_owned(
        &self,
        rows: Vec<Row>,
        owners: &Owners,
    ) -> Result<BTreeSet<AccountId>, DutyError> {
        let references = Vec::from_iter(rows.iter().map(|row| self.reference_in(row)));
        let senders = self.senders(&references, owners).await?;
        let (mut found, mut listed, mut deletions) = (BTreeSet::new(), Vec::new(), Vec::new());
        let mut of_contacts = BTreeMap::<_, Vec<_>>::new();
        for (row, reference) in rows.into_iter().zip(references) {
            let id = reference.and_then(|reference| match reference {
                Reference::Id(id) => Some(id),
                Reference::Message(id) => senders.get(&id).map(|account| account.get()),
            });
            if let Some(account) = id.and_then(|id| owners.by_id.get(&id)) {
                found.insert(*account);
                listed.extend(changes::listed_by(&row.key).map(RowWrite::delete));
                if is_of_writer(&row.key) {
                    of_contacts.entry(*account).or_default().push(row.key);
                } else {
                    deletions.push(deletion_of(row));
                }
            }
        }
        // A change of version 0.6 names no account, so it must go before its entry in the index.
        self.write(listed).await?;
        self.write(deletions).await?;
        for (account, keys) in of_contacts {
            self.contacts.delete_rows(account, keys).await?;
        }
        Ok(found)
    }

    fn reference_in(&self, row: &Row) -> Option<Reference> {
        let (table, owner) = entry_of(&self.tables, &row.key)?;
        owner.reference_in(table, row)
    }

    /// Returns the accounts of those referenced messages that the owners may have sent. If a message
    /// is damaged or past its retention, its rows are left to expire.
    async fn senders(
        &self,
        references: &[Option<Reference>],
        owners: &Owners,
    ) -> Result<BTreeMap<MessageId, AccountId>, StoreError> {
        let ids = BTreeSet::from_iter(references.iter().filter_map(|reference| match reference {
            Some(Reference::Message(id)) if owners.shards.contains(&id.issuing_shard()) => {
                Some(*id)
            }
            _ => None,
        }));
        let (ids, mut senders) = (Vec::from_iter(ids), BTreeMap::new());
        let mut groups = Vec::from_iter(ids.chunks(MESSAGES_AT_ONCE));
        while let Some(group) = groups.pop() {
            match self.node.queries.messages(group).await {
                Ok(records) => {
                    let records = records.into_iter().flatten();
                    senders.extend(records.map(|record| (record.id(), record.chunk.account)));
                }
                Err(StoreError::Corrupt { .. }) if group.len() > 1 => {
                    groups.extend(group.chunks(1))
                }
                Err(StoreError::Corrupt { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(senders)
    }

    /// After a conflict, the next scan finds the rows again.
    async fn write(&self, deletions: Vec<RowWrite>) -> Result<(), StoreError> {
        let store = &*self.node.store;
        if deletions.is_empty() {
            return Ok(());
        }
        store.disk_pressure().refuse_from(DiskPressure::Reserve)?;
        if store.writes_partitions_at_once() {
            return store.write(deletions).await.map(drop);
        }
        // Conditional writes to one partition would obstruct each other, so they run in turn.
        let mut writes = Vec::new();
        for rows in deletions.chunk_by(is_same_partition) {
            let parts = partitions(rows.to_vec());
            writes.push(async move {
                for part in parts {
                    store.write(part).await?;
                }
                Ok::<_, StoreError>(())
            });
        }
        read_all(writes).await.map(drop)
    }
}

fn deletion_of(row: Row) -> RowWrite {
    // Another account may have taken the name since the row was read.
    let condition = match row.key.table {
        Table::UniqueNames => Condition::Is(row.value),
        _ => Condition::None,
    };
    RowWrite::delete(row.key).when(condition)
}

fn is_same_partition(one: &RowWrite, other: &RowWrite) -> bool {
    (one.key.table, &one.key.partition) == (other.key.table, &other.key.partition)
}
