//! Responses about contacts.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::quoted;
use zajil_model::problem::{self, Problem};

use super::ContactColumns;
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
    /// The columns beside `name` and `label` in which the contact has a text.
    #[serde(default)]
    #[schema(value_type = std::collections::BTreeMap<String, String>)]
    pub columns: ContactColumns,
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

/// What an import of contacts did about groups, names and columns.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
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
    /// The columns of the list that contacts keep beside `name` and `label`, at most 200.
    #[serde(default)]
    pub columns: Vec<String>,
    /// Rows that changed the label or other columns of an existing contact.
    #[serde(default)]
    pub updated: u64,
    /// Rows that are imported without some columns, because those exceed a limit.
    #[serde(default)]
    pub over_limit: u64,
    /// The first of those columns.
    #[serde(default)]
    pub dropped_columns: Vec<String>,
    /// Columns in which a cell is not stored, because it has an error such as `#N/A`.
    #[serde(default)]
    pub faulty_columns: Vec<String>,
}

impl ImportedContacts {
    pub fn include(&mut self, other: Self) {
        self.joined += other.joined;
        self.not_joined += other.not_joined;
        self.other_group += other.other_group;
        self.renamed += other.renamed;
        self.not_renamed += other.not_renamed;
        self.declined += other.declined;
        self.agreed_again += other.agreed_again;
        self.updated += other.updated;
        self.over_limit += other.over_limit;
        for (names, mut more) in [
            (&mut self.columns, other.columns),
            (&mut self.dropped_columns, other.dropped_columns),
            (&mut self.faulty_columns, other.faulty_columns),
        ] {
            more.retain(|name| !names.contains(name));
            names.append(&mut more);
            names.truncate(MAX_COLUMNS);
        }
    }

    pub fn warnings(&self) -> impl Iterator<Item = Problem> + use<> {
        let warning = |rows: u64, problem: fn(u64) -> Problem| (rows > 0).then(|| problem(rows));
        let warnings = [
            warning(self.not_joined, problem::rows_not_grouped),
            warning(self.other_group, problem::rows_with_own_group),
            warning(self.not_renamed, problem::names_kept),
            warning(self.declined, problem::contacts_declined),
            warning(self.agreed_again, problem::contacts_agreed_again),
            (self.over_limit > 0).then(|| {
                problem::contact_columns_dropped(self.over_limit, quoted(&self.dropped_columns))
            }),
            (!self.faulty_columns.is_empty())
                .then(|| problem::contact_cells_faulty(quoted(&self.faulty_columns))),
        ];
        warnings.into_iter().flatten()
    }
}
