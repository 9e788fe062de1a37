//! Settings of instances (WhatsApp numbers): creation, changes, deletion, look-up by id or name.

use std::sync::Arc;

use tokio::sync::MutexGuard;
use zajil_model::id::{AccountId, InstanceId, Shard};
use zajil_model::instance::{DesiredSession, Instance, SealedSecrets};
use zajil_storage::{Condition, RowKey, RowWrite, StoreError, Table, WriteResult};
use zajil_transport::{Secrets, SecretsError};

use super::instance_count::InstanceCount;
use super::requests::NewInstance;
use super::rows::{
    decode, decode_number, encode, encode_number, entity_row_key, load, unique_name_row_key,
};
use super::{Directory, DirectoryError, MAX_UPDATE_ATTEMPTS, check_length};
use crate::runtime::cache::Cache;
use crate::runtime::shard_locks::ShardLocks;

/// Maximum number of cached instances, of about 500 bytes each.
const CACHE_CAPACITY: usize = 200_000;

/// Maximum length of a name, in characters.
const MAX_NAME: usize = 100;

/// Kind of instance names in the table `UniqueNames`.
const UNIQUE_NAME_KIND: &str = "instance";

#[derive(Debug)]
pub(super) struct InstanceCache {
    by_id: Cache<InstanceId, Arc<Instance>>,
    by_name: Cache<(AccountId, Box<str>), InstanceId>,
    /// Locks for changes of instances, so that the cache changes in the same order as the store.
    update_locks: ShardLocks,
    pub(super) count: InstanceCount,
}

impl InstanceCache {
    pub(super) fn new() -> Self {
        Self {
            by_id: Cache::new(CACHE_CAPACITY),
            by_name: Cache::new(CACHE_CAPACITY),
            update_locks: ShardLocks::default(),
            count: InstanceCount::default(),
        }
    }

    /// Clears cached instances. Cached names can stay, because a look-up by name checks whether the
    /// instance still has this name.
    pub(super) fn forget_all(&self) {
        self.by_id.clear();
    }

    pub(super) fn forget_shard(&self, shard: Shard) {
        self.by_id.forget_where(|id| id.shard() == shard);
    }

    async fn lock_for_update(&self, id: InstanceId) -> MutexGuard<'_, ()> {
        self.update_locks.lock(id.shard()).await
    }
}

fn instance_row_key(account: AccountId, id: InstanceId) -> RowKey {
    entity_row_key(Table::Instances, account, id.get())
}

fn instance_account_row_key(id: InstanceId) -> RowKey {
    RowKey::new(Table::InstanceOwners, encode_number(id.get()), [])
}

fn name_row_key(account: AccountId, name: &str) -> RowKey {
    unique_name_row_key(UNIQUE_NAME_KIND, Some(account), name.as_bytes())
}

fn put_name(instance: &Instance) -> RowWrite {
    let row = name_row_key(instance.account, &instance.name);
    RowWrite::put(row, encode_number(instance.id.get()).to_vec()).when(Condition::Absent)
}

pub(super) fn put_instance(instance: &Instance) -> [RowWrite; 3] {
    let row = instance_row_key(instance.account, instance.id);
    let account_row = RowWrite::put(
        instance_account_row_key(instance.id),
        encode_number(instance.account.get()).to_vec(),
    );
    [
        put_name(instance),
        RowWrite::put(row, encode(instance)).when(Condition::Absent),
        account_row.when(Condition::Absent),
    ]
}

fn secrets_fault(error: &SecretsError) -> DirectoryError {
    DirectoryError::Field {
        field: "secrets",
        message: format!("The secrets cannot be stored: {error}."),
    }
}

/// Error for a phone number that another instance of the account uses.
fn number_taken() -> DirectoryError {
    DirectoryError::Field {
        field: "transport_settings",
        message: "The number is connected to another instance of this account.".to_owned(),
    }
}

/// Checks the syntax of an instance name. Does not check whether the name is already in use.
///
/// # Errors
/// `Field` if the name is invalid.
pub fn check_instance_name(name: &str) -> Result<(), DirectoryError> {
    check_length("instance_name", name, 1, MAX_NAME)?;
    let fault = if name.chars().all(|c| c.is_ascii_digit()) {
        "The instance name field must have at least one character that is not a digit."
    } else if name.chars().any(|c| c.is_control() || c == '/') || name.trim() != name {
        "The instance name field must not have slashes, control characters or spaces around it."
    } else {
        return Ok(());
    };
    Err(DirectoryError::Field {
        field: "instance_name",
        message: fault.to_owned(),
    })
}

impl Directory {
    /// Creates an instance. Its name is unique in its account.
    ///
    /// # Errors
    /// `Field` if the name is invalid or taken, the number is taken, or the secrets cannot be
    /// encrypted.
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
        let instance = Arc::new(instance);
        let mut rows = Vec::from(put_instance(&instance));
        rows.extend(self.put_routes(&instance));
        let name = name_row_key(account, &instance.name);
        match self.store().write(rows).await? {
            WriteResult::Applied => {
                self.inner.instances.count.on_created();
                self.cache_instance(&instance);
                Ok(instance)
            }
            WriteResult::Conflict { key, .. } if key == name => {
                Err(DirectoryError::taken("instance_name"))
            }
            WriteResult::Conflict { .. } => Err(number_taken()),
        }
    }

    /// Returns an instance by its id (only digits) or its name.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn instance(
        &self,
        account: AccountId,
        id_or_name: &str,
    ) -> Result<Option<Arc<Instance>>, DirectoryError> {
        let is_id = id_or_name.bytes().all(|byte| byte.is_ascii_digit());
        if !is_id && let Some(instance) = self.cached_by_name(account, id_or_name).await? {
            return Ok(Some(instance));
        }
        let id = if is_id {
            id_or_name.parse().ok()
        } else {
            self.instance_id_by_name(account, id_or_name).await?
        };
        match id {
            Some(id) => self.instance_of(account, id).await,
            None => Ok(None),
        }
    }

    /// Returns the instance with this name, if the name is cached. Returns `None` if the cached
    /// name is outdated because the instance was renamed.
    async fn cached_by_name(
        &self,
        account: AccountId,
        name: &str,
    ) -> Result<Option<Arc<Instance>>, DirectoryError> {
        let Some(id) = self
            .inner
            .instances
            .by_name
            .get(&(account, Box::from(name)))
        else {
            return Ok(None);
        };
        let instance = self.instance_of(account, id).await?;
        Ok(instance.filter(|instance| *instance.name == *name))
    }

    /// Returns an instance by its id, if it belongs to the account.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn instance_of(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Option<Arc<Instance>>, DirectoryError> {
        let cache = &self.inner.instances.by_id;
        if let Some(instance) = cache.get(&id) {
            return Ok(Some(instance).filter(|instance| instance.account == account));
        }
        let version = cache.version();
        let row = instance_row_key(account, id);
        let stored: Option<Instance> = load(self.store(), "instance", &row).await?;
        Ok(stored.map(|instance| {
            let instance = Arc::new(instance);
            cache.insert_read(version, id, Arc::clone(&instance));
            instance
        }))
    }

    /// Returns an instance of any account by its id.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn instance_by_id(
        &self,
        id: InstanceId,
    ) -> Result<Option<Arc<Instance>>, DirectoryError> {
        if let Some(instance) = self.inner.instances.by_id.get(&id) {
            return Ok(Some(instance));
        }
        let Some(row) = self.store().row(&instance_account_row_key(id)).await? else {
            return Ok(None);
        };
        let account = decode_number(&row.value)
            .and_then(AccountId::new)
            .ok_or_else(|| StoreError::Corrupt {
                what: "instance account",
                detail: "not an id".to_owned(),
            })?;
        self.instance_of(account, id).await
    }

    /// Returns the instances of an account with ids above `after`, in order of their ids.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn instances(
        &self,
        account: AccountId,
        after: Option<InstanceId>,
        limit: usize,
    ) -> Result<Vec<Arc<Instance>>, DirectoryError> {
        let partition = encode_number(account.get());
        let after = after.map(|id| encode_number(id.get()));
        let after = after.as_ref().map(<[u8; 8]>::as_slice);
        let rows = self
            .store()
            .rows(Table::Instances, &partition, after, limit, false)
            .await?;
        let decoded = rows
            .iter()
            .map(|row| decode("instance", &row.value).map(Arc::new));
        Ok(decoded.collect::<Result<_, StoreError>>()?)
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

    async fn try_update_instance(
        &self,
        account: AccountId,
        id: InstanceId,
        change: impl Fn(&mut Instance) -> Result<(), DirectoryError> + Send + Sync,
    ) -> Result<Arc<Instance>, DirectoryError> {
        let _update_lock = self.inner.instances.lock_for_update(id).await;
        let row = instance_row_key(account, id);
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let (stored, before) = self.stored_instance(&row).await?;
            let mut instance = before.clone();
            change(&mut instance)?;
            (instance.id, instance.account, instance.created_at) = (id, account, before.created_at);
            let put = RowWrite::put(row.clone(), encode(&instance));
            let mut writes = vec![put.when(Condition::Is(stored))];
            writes.extend(self.move_routes(&before, &instance));
            let renamed = instance.name != before.name;
            if renamed {
                check_instance_name(&instance.name)?;
                writes.push(RowWrite::delete(name_row_key(account, &before.name)));
                writes.push(put_name(&instance));
            }
            match self.store().write(writes).await? {
                WriteResult::Applied => {
                    let instance = Arc::new(instance);
                    if renamed {
                        self.inner
                            .instances
                            .by_name
                            .forget(&(account, before.name.into()));
                    }
                    self.cache_instance(&instance);
                    return Ok(instance);
                }
                WriteResult::Conflict { key, .. }
                    if key == name_row_key(account, &instance.name) =>
                {
                    return Err(DirectoryError::taken("instance_name"));
                }
                WriteResult::Conflict { key, .. } if key != row => {
                    return Err(number_taken());
                }
                WriteResult::Conflict { .. } => {}
            }
        }
        Err(DirectoryError::Busy)
    }

    /// Deletes the rows of an instance. The engine stops its actor.
    ///
    /// # Errors
    /// `NotFound` if the account has no such instance.
    pub async fn delete_instance(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Arc<Instance>, DirectoryError> {
        let _update_lock = self.inner.instances.lock_for_update(id).await;
        let row = instance_row_key(account, id);
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let (stored, instance) = self.stored_instance(&row).await?;
            let mut writes = vec![
                RowWrite::delete(row.clone()).when(Condition::Is(stored)),
                RowWrite::delete(name_row_key(account, &instance.name)),
                RowWrite::delete(instance_account_row_key(id)),
            ];
            writes.extend(self.delete_routes(&instance));
            if self.store().write(writes).await? == WriteResult::Applied {
                self.inner.instances.count.on_deleted();
                self.inner.instances.by_id.forget(&id);
                self.inner
                    .instances
                    .by_name
                    .forget(&(account, instance.name.clone().into()));
                return Ok(Arc::new(instance));
            }
        }
        Err(DirectoryError::Busy)
    }

    async fn stored_instance(&self, row: &RowKey) -> Result<(Vec<u8>, Instance), DirectoryError> {
        let stored = self
            .store()
            .row(row)
            .await?
            .ok_or(DirectoryError::NotFound("instance"))?;
        let instance = decode("instance", &stored.value)?;
        Ok((stored.value, instance))
    }

    async fn instance_id_by_name(
        &self,
        account: AccountId,
        name: &str,
    ) -> Result<Option<InstanceId>, DirectoryError> {
        if name.len() > MAX_NAME * 4 {
            return Ok(None);
        }
        let cache = &self.inner.instances.by_name;
        let key = (account, Box::from(name));
        let version = cache.version();
        let row = self.store().row(&name_row_key(account, name)).await?;
        let id = row
            .and_then(|row| decode_number(&row.value))
            .and_then(InstanceId::new);
        if let Some(id) = id {
            cache.insert_read(version, key, id);
        }
        Ok(id)
    }

    /// Locks an instance. Hold the lock from the read of its settings until they are applied.
    /// Otherwise, an older change could be applied after a newer one.
    pub(crate) async fn lock_instance(&self, id: InstanceId) -> MutexGuard<'_, ()> {
        self.inner.instances.lock_for_update(id).await
    }

    /// Reads the current settings after another node has changed an instance, because the settings
    /// in the notification may be outdated. If the instance was deleted, returns the settings from
    /// the notification, with the session set to `Disconnected`.
    ///
    /// # Errors
    /// An error of the store.
    pub(crate) async fn reload_instance(
        &self,
        changed: &Instance,
    ) -> Result<Arc<Instance>, DirectoryError> {
        let row = instance_row_key(changed.account, changed.id);
        let stored: Option<Instance> = load(self.store(), "instance", &row).await?;
        let Some(instance) = stored.map(Arc::new) else {
            return Ok(Arc::new(Instance {
                wanted: DesiredSession::Disconnected,
                ..changed.clone()
            }));
        };
        self.cache_instance(&instance);
        Ok(instance)
    }

    /// Removes an instance from the cache, because it was deleted or may have changed.
    pub fn forget_instance(&self, instance: &Instance) {
        let cache = &self.inner.instances;
        cache.by_id.forget(&instance.id);
        let name = (instance.account, Box::from(instance.name.as_str()));
        cache.by_name.forget(&name);
    }

    pub(super) fn cache_instance(&self, instance: &Arc<Instance>) {
        let cache = &self.inner.instances;
        cache
            .by_id
            .insert_written(instance.id, Arc::clone(instance));
        let name = (instance.account, Box::from(instance.name.as_str()));
        cache.by_name.insert_written(name, instance.id);
    }
}

impl NewInstance {
    pub(super) fn into_instance(
        self,
        id: InstanceId,
        account: AccountId,
        now: zajil_model::time::Timestamp,
    ) -> Instance {
        Instance {
            id,
            account,
            name: self.name,
            transport: self.transport,
            settings: self.settings,
            secrets: SealedSecrets::default(),
            pace: self.pace,
            queue_while_disconnected: self.queue_while_disconnected,
            paused: false,
            held: false,
            wanted: DesiredSession::Connected,
            phone: None,
            created_at: now,
        }
    }
}
