//! Responses about contacts.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::contacts::column::consent::{Answer, Reply};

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
    /// What imports have said about the person's consent. Opt-outs are not listed here.
    #[serde(default)]
    pub consent: Vec<ContactAnswer>,
    /// True if an answer that only the contact keeps, such as a no to SMS or "never asked", stops
    /// marketing. Deleting the contact would forget that. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stops_without_opt_out: bool,
    /// Time at which the contact was created.
    pub created_at: ApiTime,
}

/// An answer about consent that a contact has stored.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ContactAnswer {
    /// `whatsapp`, `sms`, `messages` (no channel is named) or `status`, or their forms for marketing:
    /// `whatsapp_marketing`, `sms_marketing`, `marketing`, `marketing_status` and `email_marketing`.
    /// `assumed:NAME` is a column such as `Want offers?`, unless an import has given `NAME=*`.
    /// `question:NAME` is a column that an import has declared. `unrecorded` is an imported no whose
    /// column was not stored. `column:NAME` is a stop mark, such as `Blocked`, that holds
    /// until the column gets another text. `tag:NAME` is the same for a tag such as `No SMS`, which
    /// stays with the contact.
    pub question: String,
    /// `yes`, `no` or `unclear`, which also stands for "never asked".
    pub answer: String,
}

/// A group of contacts that has a name.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ContactGroup {
    /// Its contacts have it among their `group_ids`.
    pub id: i64,
    /// Unique in the account.
    pub name: String,
    /// Number of its contacts. Null while they are still being counted after an upgrade.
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

impl From<&Answer> for ContactAnswer {
    fn from(answer: &Answer) -> Self {
        Self {
            question: answer.subject(),
            answer: match answer.reply {
                Reply::NoObjection => Reply::Yes,
                Reply::NeverAsked => Reply::Unclear,
                reply => reply,
            }
            .label()
            .to_owned(),
        }
    }
}
