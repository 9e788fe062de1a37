//! First account, user, API key and instance, which a node creates in an empty store.

use std::collections::BTreeSet;
use std::sync::Arc;

use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::id::AccountId;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::OnAmbiguous;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_storage::{Table, WriteResult};
use zajil_tasks::boxed;
use zajil_transport::{DEFAULT_RATE, Secrets};

use super::accounts::{ACCOUNTS, account_rows};
use super::instances::put_instance;
use super::records::{Account, DEFAULT_RATE_LIMIT, Permission, User};
use super::requests::{Bootstrap, NewInstance, NewKey};
use super::{Directory, DirectoryError, Role, secret};
use crate::directory::access::keys::{key_rows, make_key};
use crate::directory::access::users::user_rows;

/// Only one node can insert this row, so only one creates a first account.
pub const FIRST_START: TypedTable<(), (), AccountId> = TypedTable::new(
    Table::Meta,
    "first start",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("first start");

const INSTANCE_NAME: &str = "my-instance";

/// Email address with which the first user signs in. It only serves as a login name.
const EMAIL: &str = "admin@localhost";

/// Length of the first user's password: more than 100 random bits.
const PASSWORD_LENGTH: usize = 20;

impl Directory {
    /// Creates the first account, user, key and instance in memory only, so that the caller can
    /// write their secrets to a file before the store contains them. Returns `None` if the store
    /// already has an account.
    #[boxed]
    pub async fn plan_bootstrap(&self) -> Result<Option<Bootstrap>, DirectoryError> {
        if ACCOUNTS.scan(()).next(self.store(), 1).await?.is_none() {
            let password = secret::random_text(PASSWORD_LENGTH)?;
            let hash = self.hash_password(&password).await?;
            self.generate_bootstrap(password, hash).await.map(Some)
        } else {
            Ok(None)
        }
    }

    /// Like [`Self::plan_bootstrap`], for an empty store and a password that is already hashed.
    #[cfg(feature = "test-util")]
    #[boxed]
    pub async fn plan_bootstrap_with(
        &self,
        password: String,
        hash: String,
    ) -> Result<Bootstrap, DirectoryError> {
        self.generate_bootstrap(password, hash).await
    }

    /// Stores the planned rows, completely or not at all. Returns `false` if another node was
    /// faster and has already stored a first account.
    #[boxed]
    pub async fn apply_bootstrap(&self, planned: &Bootstrap) -> Result<bool, DirectoryError> {
        let mut writes = vec![FIRST_START.row((), ()).insert(&planned.account.id)];
        writes.extend(account_rows(&planned.account));
        writes.extend(user_rows(&planned.user));
        writes.extend(key_rows(&planned.key));
        writes.extend(put_instance(&planned.instance));
        match self.store().write(writes).await? {
            WriteResult::Applied => {
                self.inner.instances.count.on_created();
                self.cache_instance(&planned.instance);
                Ok(true)
            }
            WriteResult::Conflict { .. } => Ok(false),
        }
    }

    async fn generate_bootstrap(
        &self,
        password: String,
        password_hash: String,
    ) -> Result<Bootstrap, DirectoryError> {
        let now = self.now();
        let ids = &self.inner.ids;
        let account = Account {
            id: ids.allocate().await?,
            name: "default".to_owned(),
            created_at: now,
            on_ambiguous: OnAmbiguous::default(),
            stop_words: Vec::new(),
            ambiguous_words_stop: OptOutScope::Marketing,
            has_chosen_ambiguous_scope: false,
            sends_while_undecided: false,
            opt_out_confirmation: None,
            country: None,
            suspended: false,
            max_rate_limit: None,
            max_instances: None,
            max_daily_cap: None,
            deleted_at: None,
        };
        let user = User {
            id: ids.allocate().await?,
            account: account.id,
            email: EMAIL.to_owned(),
            name: "Administrator".to_owned(),
            password_hash,
            role: Role::Admin,
            disabled: false,
            operator: false,
            generation: 0,
            clients: Vec::new(),
            subject: None,
            has_claimed_role: false,
            manages_accounts: false,
            has_managed_accounts: false,
            created_at: now,
        };
        let new_key = NewKey {
            user: Some(user.id),
            name: "first key".to_owned(),
            permissions: BTreeSet::from(Permission::ALL),
            rate_limit: DEFAULT_RATE_LIMIT,
            expires_at: None,
            allowed_ips: Vec::new(),
            allowed_instances: BTreeSet::new(),
        };
        let (key, key_text) = make_key(ids.allocate().await?, account.id, new_key, now)?;
        let new_instance = NewInstance {
            name: INSTANCE_NAME.to_owned(),
            transport: TransportKind::SIMULATOR,
            settings: TransportSettings::default(),
            secrets: Secrets::default(),
            pace: PaceSpec::per_second(DEFAULT_RATE),
            queue_while_disconnected: false,
        };
        let instance = new_instance.into_instance(ids.allocate().await?, account.id, now);
        Ok(Bootstrap {
            account,
            user,
            password,
            key: Arc::new(key),
            key_text,
            instance: Arc::new(instance),
        })
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::assert_key;

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let marker = FIRST_START.row((), ()).key;
        assert_key(&marker, Table::Meta, &[b"first start"], &[]);
    }
}
