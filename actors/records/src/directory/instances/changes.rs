//! Creates, changes and deletes instances.

use std::sync::Arc;

use zajil_actors_runtime::rows::{Change, UpdateError};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_storage::{RowKey, WriteResult};
use zajil_tasks::boxed;
use zajil_transport::{Secrets, SecretsError};

use super::{
    ACCOUNTS, INSTANCES, NAMES, check_instance_name, name_row, put_instance, stored_instances,
};
use crate::directory::deleted_instances::DELETED;
use crate::directory::requests::NewInstance;
use crate::directory::{Directory, DirectoryError};

impl Directory {
    /// Creates an instance. Its name is unique in its account.
    ///
    /// # Errors
    /// `Field` if the name is invalid or taken, the number is taken, the account has reached its
    /// limit, or the secrets cannot be encrypted.
    #[boxed]
    pub async fn create_instance(
        &self,
        account: AccountId,
        new: NewInstance,
    ) -> Result<Arc<Instance>, DirectoryError> {
        check_instance_name(&new.name)?;
        let id: InstanceId = self.inner.ids.allocate().await?;
        let secrets = self.inner.channels.seal(id.get(), &new.secrets);
        let secrets = secrets.map_err(|error| secrets_fault(&error))?;
        let mut instance = new.into_instance(id, account, self.now());
        instance.secrets = secrets;
        let owner = self.undeleted_account(account).await?;
        if let Some(owner) = &owner {
            instance.held = owner.suspended;
            instance.pace.daily_cap = instance.pace.daily_cap_within(owner.max_daily_cap);
        }
        let instance = Arc::new(instance);
        match owner.and_then(|owner| owner.max_instances) {
            Some(max) => self.add_instance_within(&instance, max).await?,
            None => self.add_instance(&instance).await?,
        }
        Ok(instance)
    }

    pub(super) async fn add_instance(
        &self,
        instance: &Arc<Instance>,
    ) -> Result<(), DirectoryError> {
        let account = instance.account;
        if let Some(feeds) = &self.inner.feeds {
            feeds.add_shard(account, instance.id.shard()).await?;
        }
        let mut rows = Vec::from(put_instance(instance));
        rows.extend(self.put_routes(instance));
        match self.store().write(rows).await? {
            WriteResult::Applied => {
                self.inner.instances.count.on_created();
                self.cache_instance(instance);
                Ok(())
            }
            WriteResult::Conflict { key, .. } => Err(self.taken(account, &key).await),
        }
    }

    /// Applies `change` to the stored instance, and retries if another change was faster. The id,
    /// account and creation time stay the same.
    ///
    /// # Errors
    /// `NotFound` if the account has no such instance, `Field` if the new name is invalid, or if
    /// the name or number is taken.
    pub async fn update_instance(
        &self,
        account: AccountId,
        id: InstanceId,
        change: impl Fn(&mut Instance) + Send + Sync,
    ) -> Result<Arc<Instance>, DirectoryError> {
        self.update_instance_and_secrets(account, id, change, None)
            .await
    }

    /// Like [`update_instance`](Self::update_instance), and replaces the given secrets in the same
    /// write. The other secrets stay.
    ///
    /// # Errors
    /// As for [`update_instance`](Self::update_instance), or `Field` if this node cannot encrypt
    /// the secrets.
    pub async fn update_instance_and_secrets(
        &self,
        account: AccountId,
        id: InstanceId,
        change: impl Fn(&mut Instance) + Send + Sync,
        secrets: Option<Secrets>,
    ) -> Result<Arc<Instance>, DirectoryError> {
        let channels = &self.inner.channels;
        self.try_update_instance(account, id, |instance| {
            change(instance);
            let Some(newer) = secrets.clone() else {
                return Ok(());
            };
            // Secrets that cannot be decrypted are dropped, so the caller must then set all of them
            // again.
            let current = channels.secrets_of(instance).unwrap_or_default();
            let sealed = channels.seal(id.get(), &current.replaced_by(newer));
            instance.secrets = sealed.map_err(|error| secrets_fault(&error))?;
            Ok(())
        })
        .await
    }

    /// Error for a name or a phone number that another instance of the account uses.
    #[boxed]
    async fn taken(&self, account: AccountId, conflict: &RowKey) -> DirectoryError {
        if NAMES.matches(conflict) {
            return problem::taken("name").at("instance_name").into();
        }
        let instances = stored_instances(self.store(), account).await;
        let mut instances = instances.unwrap_or_default().into_iter();
        let has_number =
            |one: &Instance| self.number_row(one).is_some_and(|row| row.key == *conflict);
        let owner = instances.find(has_number);
        let in_use = owner.map_or_else(problem::number_in_use, |owner| {
            problem::number_connected_as(owner.name)
        });
        DirectoryError::Field(in_use.at("transport_settings"))
    }

    async fn try_update_instance(
        &self,
        account: AccountId,
        id: InstanceId,
        change: impl Fn(&mut Instance) -> Result<(), DirectoryError> + Send + Sync,
    ) -> Result<Arc<Instance>, DirectoryError> {
        let _update_lock = self.lock_instance(id).await;
        let put = |instance: &mut Instance| {
            let before = instance.clone();
            change(instance)?;
            (instance.id, instance.account, instance.created_at) = (id, account, before.created_at);
            let mut writes = self.move_routes(&before, instance);
            if instance.name != before.name {
                check_instance_name(&instance.name)?;
                writes.push(name_row(account, &before.name).delete());
                writes.push(name_row(account, &instance.name).insert(&id));
            }
            Ok(Change::Put(writes))
        };
        let (_, instance) = match INSTANCES.row(account, id).update(self.store(), put).await {
            Err(UpdateError::Conflict(key)) => return Err(self.taken(account, &key).await),
            updated => updated?,
        };
        let instance = Arc::new(instance);
        self.cache_instance(&instance);
        Ok(instance)
    }

    /// Deletes the rows of an instance. The engine stops its actor. Its routes take opt-outs until
    /// they expire.
    ///
    /// # Errors
    /// `NotFound` if the account has no such instance.
    #[boxed]
    pub async fn delete_instance(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Arc<Instance>, DirectoryError> {
        let _update_lock = self.lock_instance(id).await;
        let delete = |instance: &mut Instance| {
            let (deleted, mut writes) = self.retire_routes(instance);
            writes.extend([
                name_row(account, &instance.name).delete(),
                ACCOUNTS.row(id, ()).delete(),
                DELETED.row(account, id).put(&deleted),
            ]);
            Ok(Change::Delete(writes))
        };
        let row = INSTANCES.row(account, id);
        let (instance, _) = row.update(self.store(), delete).await?;
        self.inner.instances.count.on_deleted();
        self.forget_instance(&instance);
        Ok(Arc::new(instance))
    }
}

fn secrets_fault(error: &SecretsError) -> DirectoryError {
    DirectoryError::Field(problem::secrets_not_stored(error).at("secrets"))
}
