//! Responses about contacts.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::problem::{self, Problem};

use crate::time::ApiTime;

/// A contact.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Contact {
    /// Id of the contact.
    pub id: u64,
    /// Phone number in E.164 format.
    pub phone_number: String,
    /// Name of the person.
    pub name: Option<String>,
    /// Free-text label.
    pub label: Option<String>,
    /// The first of `group_ids`.
    pub group_id: Option<i64>,
    /// All groups of the contact.
    #[serde(default)]
    pub group_ids: Vec<i64>,
    /// Time at which the contact was created.
    pub created_at: ApiTime,
}

/// A group of contacts that has a name.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ContactGroup {
    /// Its contacts have it among their `group_ids`.
    pub id: i64,
    /// Unique in the account.
    pub name: String,
    /// Number of its contacts. Null in a large account until an upgrade from 0.3 has counted them.
    pub size: Option<u64>,
}

/// Result of adding contacts to a group, or of removing them.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MembersChanged {
    /// Contacts that joined or left the group.
    pub changed: u64,
    /// The given ids and phone numbers that no contact has.
    pub not_found: Vec<String>,
    /// Number of contacts that the group has now, like `size` of a group.
    pub size: Option<u64>,
}

/// What an import of contacts did about groups and names.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ImportedContacts {
    /// Rows that put an existing contact into a group.
    pub joined: u64,
    /// Rows whose contact cannot be in a further group.
    pub not_joined: u64,
    /// Rows that name another group than the parameter `group_id`, and follow their own.
    pub other_group: u64,
    /// Rows that changed the name of an existing contact.
    pub renamed: u64,
    /// Rows that would have changed a name with `update_names`.
    pub not_renamed: u64,
    /// Rows that say no. Their people get no marketing until a later import says yes.
    #[serde(default)]
    pub declined: u64,
    /// People whose yes lifts the no of an earlier import.
    #[serde(default)]
    pub agreed_again: u64,
}

impl ImportedContacts {
    pub const fn include(&mut self, other: Self) {
        self.joined += other.joined;
        self.not_joined += other.not_joined;
        self.other_group += other.other_group;
        self.renamed += other.renamed;
        self.not_renamed += other.not_renamed;
        self.declined += other.declined;
        self.agreed_again += other.agreed_again;
    }

    pub fn warnings(self) -> impl Iterator<Item = Problem> {
        let warning = |rows: u64, problem: fn(u64) -> Problem| (rows > 0).then(|| problem(rows));
        let warnings = [
            warning(self.not_joined, problem::rows_not_grouped),
            warning(self.other_group, problem::rows_with_own_group),
            warning(self.not_renamed, problem::names_kept),
            warning(self.declined, problem::contacts_declined),
            warning(self.agreed_again, problem::contacts_agreed_again),
        ];
        warnings.into_iter().flatten()
    }
}
