//! Creation, changes, rotation and revocation of API keys.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::rows::{Change, Kept, Personal, TypedTable};
use zajil_model::id::{AccountId, KeyId, UserId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use crate::directory::Directory;
use crate::directory::records::{ApiKey, FormerHash, MAX_RATE_LIMIT, Permission};
use crate::directory::requests::{KeySecret, NewKey};
use crate::directory::{DirectoryError, check_length, secret};

mod authenticate;

pub(in crate::directory) use authenticate::KeyCache;

pub const KEYS: TypedTable<AccountId, KeyId, ApiKey> = TypedTable::new(
    Table::Keys,
    "key",
    Kept::Forever("a revoked key stays in the list of its account"),
    Personal::No,
);
pub const HASHES: TypedTable<[u8; 32], (), (AccountId, KeyId)> = TypedTable::plain(
    Table::KeyHashes,
    "key hash",
    Kept::Until("a change of the key ends this secret"),
    Personal::No,
);

/// Maximum length of a name, in characters.
const MAX_NAME: usize = 255;

/// Maximum number of allowed addresses of a key, and of allowed instances.
const MAX_LIMITED_TO: usize = 1_000;

/// Maximum number of keys of an account, including revoked ones, because one page lists all of
/// them.
const MAX_KEYS: usize = 10_000;

/// Maximum overlap of a rotation: 90 days.
const MAX_OVERLAP_S: u32 = 90 * 86_400;

/// `None` keeps a value.
#[derive(Clone, Debug, Default)]
pub struct KeyChange {
    pub name: Option<String>,
    pub permissions: Option<BTreeSet<Permission>>,
    pub rate_limit: Option<u64>,
}

fn put_hash(key: &ApiKey) -> RowWrite {
    HASHES.row(key.hash, ()).insert(&(key.account, key.id))
}

pub(in crate::directory) fn key_rows(key: &ApiKey) -> [RowWrite; 2] {
    [put_hash(key), KEYS.row(key.account, key.id).insert(key)]
}

pub(in crate::directory) fn make_key(
    id: KeyId,
    account: AccountId,
    new: NewKey,
    now: Timestamp,
) -> Result<(ApiKey, KeySecret), StoreError> {
    let text = secret::new_key()?;
    let (prefix, last4) = secret::display_parts(&text);
    let key = ApiKey {
        id,
        account,
        user: new.user,
        name: new.name,
        permissions: new.permissions,
        rate_limit: new.rate_limit,
        expires_at: new.expires_at,
        allowed_ips: new.allowed_ips,
        allowed_instances: new.allowed_instances,
        revoked_at: None,
        created_at: now,
        last_used_at: None,
        prefix,
        last4,
        hash: secret::hash(&text),
        former: None,
        rotated_by: [None; 2],
    };
    Ok((key, KeySecret(text)))
}

fn refuse(field: &str, rule: Problem) -> Result<(), DirectoryError> {
    Err(rule.in_field(field).into())
}

fn check_changeable(
    name: &str,
    permissions: &BTreeSet<Permission>,
    rate_limit: u64,
) -> Result<(), DirectoryError> {
    check_length("name", name, 1, MAX_NAME)?;
    if permissions.is_empty() {
        return refuse("permissions", problem::no_items());
    }
    if !(1..=MAX_RATE_LIMIT).contains(&rate_limit) {
        return refuse("rate_limit", problem::out_of_range(1, MAX_RATE_LIMIT));
    }
    Ok(())
}

fn check_new(new: &NewKey) -> Result<(), DirectoryError> {
    check_changeable(&new.name, &new.permissions, new.rate_limit)?;
    if new.allowed_ips.len() > MAX_LIMITED_TO {
        return refuse("allowed_ips", problem::too_many(MAX_LIMITED_TO));
    }
    if new.allowed_instances.len() > MAX_LIMITED_TO {
        return refuse("allowed_instances", problem::too_many(MAX_LIMITED_TO));
    }
    Ok(())
}

impl Directory {
    /// Creates a key. Its secret text is only returned here: the store has a hash of it.
    ///
    /// # Errors
    /// `Field` if a field is invalid.
    #[boxed]
    pub async fn create_key(
        &self,
        account: AccountId,
        new: NewKey,
    ) -> Result<(Arc<ApiKey>, KeySecret), DirectoryError> {
        check_new(&new)?;
        self.undeleted_account(account).await?;
        for instance in &new.allowed_instances {
            if self.instance_of(account, *instance).await?.is_none() {
                return Err(problem::allowed_instance_gone()
                    .at("allowed_instances")
                    .into());
            }
        }
        if self.keys(account).await?.len() >= MAX_KEYS {
            return Err(problem::account_full(MAX_KEYS, "keys").at("name").into());
        }
        let (key, text) = make_key(self.inner.ids.allocate().await?, account, new, self.now())?;
        match self.store().write(key_rows(&key).into()).await? {
            WriteResult::Applied => Ok((Arc::new(key), text)),
            WriteResult::Conflict { .. } => Err(DirectoryError::Busy),
        }
    }

    /// Returns the keys of an account, oldest first, including revoked ones.
    #[boxed]
    pub async fn keys(&self, account: AccountId) -> Result<Vec<ApiKey>, DirectoryError> {
        Ok(KEYS.scan(account).all(self.store()).await?)
    }

    /// Changes a key, but not its secret: at once on this node, and within 5 s on all others. Each
    /// request tells the quota's actor the limit, so the actor needs no notice.
    ///
    /// # Errors
    /// `NotFound` if the account has no such key or it is revoked, `Field` if a field is invalid.
    #[boxed]
    pub async fn update_key(
        &self,
        account: AccountId,
        id: KeyId,
        change: KeyChange,
    ) -> Result<ApiKey, DirectoryError> {
        let apply = |key: &mut ApiKey| {
            if key.revoked_at.is_some() {
                return Err(DirectoryError::NotFound("key"));
            }
            if let Some(name) = &change.name {
                key.name.clone_from(name);
            }
            if let Some(permissions) = &change.permissions {
                key.permissions.clone_from(permissions);
            }
            key.rate_limit = change.rate_limit.unwrap_or(key.rate_limit);
            check_changeable(&key.name, &key.permissions, key.rate_limit)?;
            Ok(Vec::new())
        };
        let (_, key) = self.change_key(account, id, apply).await?;
        self.inner.keys.forget(&key);
        Ok(key)
    }

    /// Revokes a key: at once on this node, and within 5 s on all others. Revoking it again changes
    /// nothing.
    ///
    /// # Errors
    /// `NotFound` if the account has no such key.
    #[boxed]
    pub async fn revoke_key(
        &self,
        account: AccountId,
        id: KeyId,
    ) -> Result<Arc<ApiKey>, DirectoryError> {
        let now = self.now();
        let (before, key) = self
            .change_key(account, id, |key| {
                key.revoked_at.get_or_insert(now);
                Ok(Vec::new())
            })
            .await?;
        self.inner.keys.forget(&before);
        Ok(Arc::new(key))
    }

    /// Gives a key a new secret text. The former text remains valid for `overlap_s` seconds. The
    /// key keeps its id and quota.
    ///
    /// # Errors
    /// `NotFound` if the account has no such key or it is revoked, `Field` for an overlap of more
    /// than 90 days.
    #[boxed]
    pub async fn rotate_key(
        &self,
        account: AccountId,
        id: KeyId,
        overlap_s: u32,
        user: Option<UserId>,
    ) -> Result<(Arc<ApiKey>, KeySecret), DirectoryError> {
        if overlap_s > MAX_OVERLAP_S {
            return Err(problem::too_high(MAX_OVERLAP_S)
                .in_field("overlap_s")
                .into());
        }
        let text = secret::new_key()?;
        let until = self.now() + Duration::from_secs(u64::from(overlap_s));
        let (before, key) = self
            .change_key(account, id, |key| {
                if key.revoked_at.is_some() {
                    return Err(DirectoryError::NotFound("key"));
                }
                let mut ended = Vec::from_iter(key.former.take().map(|former| former.hash));
                let hash = key.hash;
                if overlap_s == 0 {
                    // With a time, a clock that is behind or set back would still accept it.
                    ended.push(hash);
                } else {
                    key.former = Some(FormerHash { hash, until });
                }
                key.rotated_by = [user, key.rotated_by[0]];
                key.hash = secret::hash(&text);
                (key.prefix, key.last4) = secret::display_parts(&text);
                let mut writes = vec![put_hash(key)];
                writes.extend(ended.into_iter().map(|hash| HASHES.row(hash, ()).delete()));
                Ok(writes)
            })
            .await?;
        self.inner.keys.forget(&before);
        self.inner.keys.forget(&key);
        Ok((Arc::new(key), KeySecret(text)))
    }

    /// Changes a key, and retries if another change was faster. Returns the key before and after
    /// the change.
    async fn change_key(
        &self,
        account: AccountId,
        id: KeyId,
        change: impl Fn(&mut ApiKey) -> Result<Vec<RowWrite>, DirectoryError>,
    ) -> Result<(ApiKey, ApiKey), DirectoryError> {
        let put = move |key: &mut ApiKey| {
            let before = key.clone();
            let writes = change(key)?;
            if *key == before {
                return Ok(Change::Keep);
            }
            Ok(Change::Put(writes))
        };
        Ok(KEYS.row(account, id).update(self.store(), put).await?)
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&KEYS.row(id(1), id(2)).key, Table::Keys, &[ONE], &[TWO]);
        let hash = HASHES.row([7; 32], ()).key;
        assert_key(&hash, Table::KeyHashes, &[&[7; 32]], &[]);
    }
}
