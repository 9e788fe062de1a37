//! Ends everything that acts for a deleted account, and notes the ids that its rows can have.
//!
//! Every step can be repeated. The steps skip damaged rows, which the scan deletes by their keys.

use std::collections::BTreeSet;
use std::sync::Arc;

use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::{DesiredSession, Instance};
use zajil_storage::{StoreError, Table};
use zajil_tasks::{boxed, join_some_at_a_time};

use super::AccountDeletion;
use crate::batch::definition::store::BATCHES;
use crate::directory::DirectoryError;
use crate::directory::access::keys::KEYS;
use crate::directory::access::users::USERS;
use crate::rows::{FromBytes as _, Kept, Personal, Scan, ToBytes, TypedTable};
use crate::runtime::duties::DutyError;
use crate::webhooks::record::ENDPOINTS;

/// Rows in one read or write. The largest, which are batches, have some kilobytes.
const PAGE_ROWS: usize = 200;

/// A database deletes the instances of an account one after the other. A few at a time only hide
/// the seconds that a linked phone may take to answer.
const INSTANCES_AT_ONCE: usize = 4;

/// The ids of the users, keys, endpoints, instances and batches that a deleted account had.
pub(crate) const FORMER_IDS: TypedTable<AccountId, u64, ()> = TypedTable::plain(
    Table::Checkpoints,
    "id of a deleted account",
    Kept::Forever("a carry-over may bring back rows that have only such an id"),
    Personal::No,
)
.prefixed("former ids");

impl AccountDeletion {
    /// Removes the users and the webhooks of a deleted account, and revokes its keys.
    #[boxed]
    pub(crate) async fn end_access(&self, account: AccountId) -> Result<(), DirectoryError> {
        for user in self.note_and_read(account, USERS.scan(account)).await? {
            self.directory.remove_user(account, user.id).await?;
        }
        for key in self.note_and_read(account, KEYS.scan(account)).await? {
            self.directory.revoke_key(account, key.id).await?;
        }
        for endpoint in self.note_and_read(account, ENDPOINTS.scan(account)).await? {
            self.webhooks.delete(account, endpoint.id).await?;
        }
        Ok(())
    }

    /// After a success, nothing sends or receives for the account, and all its ids are noted.
    #[boxed]
    pub(super) async fn close(&self, account: AccountId) -> Result<(), DutyError> {
        self.end_access(account).await?;
        // The numbers become free even if the owner of a batch does not respond.
        let cancelled = self.batches.cancel_all(account).await;
        self.end_instances(account).await?;
        cancelled?;
        Ok(self.note_batches(account).await?)
    }

    async fn end_instances(&self, account: AccountId) -> Result<(), DutyError> {
        let ids = Vec::from_iter(self.directory.simulated_ever(account).await?.into_keys());
        let numbers = ids.iter().map(|id| id.get()).collect();
        self.note_ids(account, numbers).await?;
        let ends = Vec::from_iter(ids.into_iter().map(|id| self.end_instance(account, id)));
        let ended = join_some_at_a_time(ends, INSTANCES_AT_ONCE).await;
        ended.into_iter().collect()
    }

    #[boxed]
    async fn end_instance(&self, account: AccountId, id: InstanceId) -> Result<(), DutyError> {
        let instance = match self.directory.instance_ever(account, id).await {
            Ok(Some(instance)) => instance,
            Ok(None) | Err(DirectoryError::Store(StoreError::Corrupt { .. })) => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        let barrier = if instance.is_deleted {
            // A crash or a restore may have left its waiting messages, or the keys of its phone.
            let stopped = Arc::new(Instance {
                wanted: DesiredSession::Disconnected,
                ..Instance::clone(&instance)
            });
            self.instances.remove_instance(&stopped).await?
        } else {
            self.instances.delete_instance(account, id).await?.barrier
        };
        self.directory.end_routes(account, id).await?;
        if !barrier.is_confirmed() {
            return Err(DutyError(format!(
                "number {id} of the deleted account {account} has not confirmed that it has stopped"
            )));
        }
        Ok(())
    }

    async fn note_batches(&self, account: AccountId) -> Result<(), StoreError> {
        let mut scan = BATCHES.scan(account);
        while let Some(rows) = scan.next(&*self.node.store, PAGE_ROWS).await? {
            let mut ids = BTreeSet::new();
            for row in rows {
                ids.extend(row.sort().map(|id| id.get()));
                // An instance that a version before 0.4 has deleted is known only from its batches.
                let senders = row.value().map(|batch| batch.senders).unwrap_or_default();
                ids.extend(senders.iter().map(|sender| sender.instance.get()));
            }
            self.note_ids(account, Vec::from_iter(ids)).await?;
        }
        Ok(())
    }

    /// Notes the sort keys of a small partition, which are ids, and returns its intact values.
    async fn note_and_read<S: ToBytes, V>(
        &self,
        account: AccountId,
        mut scan: Scan<S, V>,
    ) -> Result<Vec<V>, StoreError> {
        let (mut ids, mut values) = (Vec::new(), Vec::new());
        while let Some(rows) = scan.next(&*self.node.store, PAGE_ROWS).await? {
            for row in rows {
                ids.extend(u64::from_bytes(&row.raw.key.sort));
                values.extend(row.value().ok());
            }
        }
        self.note_ids(account, ids).await?;
        Ok(values)
    }

    async fn note_ids(&self, account: AccountId, ids: Vec<u64>) -> Result<(), StoreError> {
        for page in ids.chunks(PAGE_ROWS) {
            let rows = Vec::from_iter(page.iter().map(|id| FORMER_IDS.row(account, *id).put(&())));
            self.node.store.write(rows).await?;
        }
        Ok(())
    }
}
