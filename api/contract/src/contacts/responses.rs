//! Responses about contacts.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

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
    /// Your own number for a group of contacts.
    pub group_id: Option<i64>,
    /// Time at which the contact was created.
    pub created_at: ApiTime,
}

/// A group of contacts that has a name.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ContactGroup {
    /// The `group_id` of its contacts.
    pub id: i64,
    /// Unique in the account.
    pub name: String,
}
