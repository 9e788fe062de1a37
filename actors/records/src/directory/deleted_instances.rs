//! The stored record of a deleted instance. With it, the messages of the instance can still be found
//! and counted, and a STOP in reply to one of them still becomes an opt-out.
//!
//! Nothing that sends may find its instance through these functions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use zajil_actors_runtime::rows::{
    Age, Kept, Personal, SCAN_ROWS, Sweep, Sweeper, Swept, TypedTable,
};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::{FormerRoutes, Instance};
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use super::instances::INSTANCES;
use super::{Directory, DirectoryError, stored_instances};

/// The row stays: lists and totals still cover the number's messages, events in Meta's format need
/// its ids, and the next pairing of its phone needs to know that the phone was in use. Only the
/// former routes in it expire, which have its last secrets.
pub const DELETED: TypedTable<AccountId, InstanceId, Instance> = TypedTable::new(
    Table::Instances,
    "deleted instance",
    Kept::For(Age::StatedInRow, Sweeper::EachAccount(end_expired_routes)),
    Personal::No,
)
.prefixed("deleted\0");

impl Directory {
    #[boxed]
    pub async fn deleted_instance(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Option<Arc<Instance>>, StoreError> {
        let stored = DELETED.row(account, id).get_if_intact(self.store()).await?;
        Ok(stored.map(marked).map(Arc::new))
    }

    /// Like [`instance_of`](Self::instance_of), but also finds a deleted instance.
    #[boxed]
    pub async fn instance_ever(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Option<Arc<Instance>>, DirectoryError> {
        match self.instance_of(account, id).await? {
            Some(present) => Ok(Some(present)),
            None => Ok(self.deleted_instance(account, id).await?),
        }
    }

    /// Returns the present instances of an account, and then the deleted ones.
    #[boxed]
    pub async fn instances_ever(&self, account: AccountId) -> Result<Vec<Instance>, StoreError> {
        let mut all = stored_instances(self.store(), account).await?;
        // An instance that is deleted between the two reads is in both.
        let present = BTreeSet::from_iter(all.iter().map(|instance| instance.id));
        let mut deleted = self.all_deleted(account).await?;
        deleted.retain(|instance| !present.contains(&instance.id));
        all.extend(deleted.into_iter().map(marked));
        Ok(all)
    }

    /// Returns for each present or deleted instance whether it is simulated. One with a damaged row
    /// counts as real, because its messages must still be counted.
    #[boxed]
    pub async fn simulated_ever(
        &self,
        account: AccountId,
    ) -> Result<BTreeMap<InstanceId, bool>, StoreError> {
        let mut found = BTreeMap::new();
        for mut scan in [INSTANCES.scan(account), DELETED.scan(account)] {
            while let Some(rows) = scan.next(self.store(), SCAN_ROWS).await? {
                for row in &rows {
                    let is_simulated = row.value().is_ok_and(|instance| instance.is_simulated());
                    found.extend(row.sort().map(|id| (id, is_simulated)));
                }
            }
        }
        Ok(found)
    }

    /// Like [`instance`](Self::instance), followed by the deleted instances with that id or name.
    #[boxed]
    pub async fn instances_ever_named(
        &self,
        account: AccountId,
        id_or_name: &str,
    ) -> Result<Vec<Arc<Instance>>, DirectoryError> {
        if let Ok(id) = id_or_name.parse::<InstanceId>() {
            return Ok(Vec::from_iter(self.instance_ever(account, id).await?));
        }
        let present = self.instance(account, id_or_name).await?;
        let present_id = present.as_ref().map(|instance| instance.id);
        let mut deleted = self.all_deleted(account).await?;
        deleted.retain(|instance| instance.name == id_or_name && Some(instance.id) != present_id);
        let deleted = deleted.into_iter().map(marked).map(Arc::new);
        Ok(present.into_iter().chain(deleted).collect())
    }

    /// Deletes the routes of a deleted instance, and the secrets that verified their callbacks.
    #[boxed]
    pub async fn end_routes(&self, account: AccountId, id: InstanceId) -> Result<(), StoreError> {
        let stored = self.deleted_instance(account, id).await?;
        let Some(before) = stored.filter(|stored| !stored.former_routes.is_empty()) else {
            return Ok(());
        };
        let after = Instance {
            former_routes: FormerRoutes::default(),
            ..Instance::clone(&before)
        };
        let mut writes = self.replace_routes(&before, &after);
        writes.push(DELETED.row(account, id).put(&after));
        self.store().write(writes).await.map(drop)
    }

    /// Leaves out damaged rows. Nobody can remove them, so an error would never end.
    async fn all_deleted(&self, account: AccountId) -> Result<Vec<Instance>, StoreError> {
        let (mut scan, mut deleted) = (DELETED.scan(account), Vec::new());
        while let Some(rows) = scan.next(self.store(), SCAN_ROWS).await? {
            for row in &rows {
                match row.value() {
                    Ok(instance) => deleted.push(instance),
                    Err(error) => tracing::warn!(%account, %error, "a deleted number is left out"),
                }
            }
            if rows.len() < SCAN_ROWS {
                break;
            }
        }
        Ok(deleted)
    }
}

fn end_expired_routes(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    let directory = sweep.feature::<Directory>();
    Box::pin(async move {
        for instance in directory.all_deleted(account).await? {
            let routes = &instance.former_routes;
            if !routes.is_empty() && !routes.any_heard_at(sweep.now) {
                directory.end_routes(account, instance.id).await?;
            }
        }
        Ok(())
    })
}

fn marked(mut instance: Instance) -> Instance {
    instance.is_deleted = true;
    instance
}
