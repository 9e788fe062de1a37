//! Names of contact groups. A group needs no name: it is a number that contacts have.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::problem;
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use crate::directory::{Directory, DirectoryError, already_taken};

/// Maximum number of named groups of an account. They share a row, which keeps their names unique.
const MAX_GROUPS: usize = 1_000;

/// Ordered by name.
pub const GROUPS: TypedTable<AccountId, (), Vec<ContactGroup>> = TypedTable::new(
    Table::Meta,
    "contact groups",
    Kept::Forever("each account has one row"),
    Personal::No,
)
.prefixed("groups");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContactGroup {
    pub id: i64,
    pub name: String,
}

impl Directory {
    #[boxed]
    pub async fn contact_groups(
        &self,
        account: AccountId,
    ) -> Result<Vec<ContactGroup>, StoreError> {
        Ok(GROUPS
            .row(account, ())
            .get(self.store())
            .await?
            .unwrap_or_default())
    }

    /// Names or renames a group. Without an id, it gets a new one.
    ///
    /// # Errors
    /// `Field` if another group has the name, or the account has too many.
    #[boxed]
    pub async fn name_contact_group(
        &self,
        account: AccountId,
        id: Option<i64>,
        name: String,
    ) -> Result<ContactGroup, DirectoryError> {
        let id = match id {
            Some(id) => id,
            None => self
                .inner
                .ids
                .allocate::<ContactId>()
                .await?
                .get()
                .cast_signed(),
        };
        let named = ContactGroup { id, name };
        let add = |groups: &mut Vec<ContactGroup>| {
            groups.retain(|group| group.id != id);
            if groups.len() >= MAX_GROUPS {
                return Err(problem::too_many_group_names(MAX_GROUPS).at("name").into());
            }
            let at = groups.binary_search_by_key(&named.name.to_lowercase(), |group| {
                group.name.to_lowercase()
            });
            groups.insert(
                at.err().ok_or_else(|| already_taken("name"))?,
                named.clone(),
            );
            Ok(())
        };
        GROUPS
            .row(account, ())
            .update_default(self.store(), add)
            .await?;
        Ok(named)
    }

    /// # Errors
    /// `NotFound` if the group has no name.
    #[boxed]
    pub async fn delete_group_name(
        &self,
        account: AccountId,
        id: i64,
    ) -> Result<(), DirectoryError> {
        let remove = |groups: &mut Vec<ContactGroup>| {
            let at = groups.iter().position(|group| group.id == id);
            groups.remove(at.ok_or(DirectoryError::NotFound("group"))?);
            Ok(())
        };
        GROUPS
            .row(account, ())
            .update_default(self.store(), remove)
            .await?;
        Ok(())
    }
}
