//! Contacts, and the rules by which they change.
//!
//! An account's contacts have one writer. It reads what some [`Change`]s need into a [`Block`],
//! applies them there, and stores the result in one step.

use serde::{Deserialize, Serialize};

use crate::contacts::column::consent::Answers;
use crate::contacts::column::{Columns, are_same};
use crate::id::ContactId;
use crate::people::phone::Phone;
use crate::people::search::Search;
use crate::problem::{self, Problem};
use crate::time::Timestamp;

mod block;
mod change;
pub mod column;
mod edit;
pub mod group_column;
mod groups;
pub mod import;
pub mod recount;

pub use block::{Block, BlockLimits, Edit, MarkPlan, NewIds};
pub use change::{Action, Change, Done};
pub use groups::{ContactGroup, Membership};

const NAME: &str = "name";
const LABEL: &str = "label";

/// The columns that every account has.
pub const STANDARD: [&str; 2] = [NAME, LABEL];

/// Maximum length of a name or label, in characters.
const MAX_TEXT: usize = 255;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    pub id: ContactId,
    /// Unique in its account.
    pub phone: Phone,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Free text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// The columns besides the name and the label.
    #[serde(default, skip_serializing_if = "Columns::is_empty")]
    pub columns: Columns,
    /// What imports have said about consent.
    #[serde(default, skip_serializing_if = "Answers::is_empty")]
    pub answers: Answers,
    /// The marks in force, each with the latest import that had begun when it was given. They are not
    /// judged: they only keep that import and earlier ones from ending a mark.
    #[serde(default, skip_serializing_if = "Answers::is_empty")]
    pub imported_marks: Answers,
    /// The first of its [groups](Self::groups).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_id: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_groups: Vec<i64>,
    pub created_at: Timestamp,
    /// When its phone number was last changed. Versions before 0.8 do not note that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renumbered_at: Option<Timestamp>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewContact {
    /// Unique in the account.
    pub phone: Phone,
    /// At most 255 characters.
    pub name: Option<String>,
    /// Free text of at most 255 characters.
    pub label: Option<String>,
    /// In an import, an empty text removes the column from an existing contact.
    pub columns: Columns,
    /// Integer tag that the client chooses.
    pub group_id: Option<i64>,
}

/// Changes to a contact. `None` keeps a field, `Some(None)` clears it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ContactChange {
    pub phone: Option<Phone>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub name: Option<Option<String>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub label: Option<Option<String>>,
    /// An empty text removes a column. Columns that are not named stay as they are.
    pub columns: Columns,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub group_id: Option<Option<i64>>,
}

impl Contact {
    /// Returns a contact that has nothing but its number.
    pub fn blank(id: ContactId, phone: Phone, created_at: Timestamp) -> Self {
        Self {
            id,
            phone,
            name: None,
            label: None,
            columns: Columns::default(),
            answers: Answers::default(),
            imported_marks: Answers::default(),
            group_id: None,
            further_groups: Vec::new(),
            created_at,
            renumbered_at: None,
        }
    }

    /// An erasure of the phone number before this time does not concern the contact, and neither
    /// does a move away from it.
    pub fn has_phone_since(&self) -> Timestamp {
        self.renumbered_at.unwrap_or(self.created_at)
    }

    /// Returns the filled columns, beginning with the name and the label.
    pub fn cells(&self) -> impl Iterator<Item = (&str, &str)> + Clone {
        let name = self.name.as_deref().map(|text| (NAME, text));
        let label = self.label.as_deref().map(|text| (LABEL, text));
        name.into_iter().chain(label).chain(self.columns.iter())
    }

    /// Returns an empty text if the contact lacks the column.
    pub fn cell(&self, column: &str) -> &str {
        let text = match column {
            _ if are_same(column, NAME) => self.name.as_deref(),
            _ if are_same(column, LABEL) => self.label.as_deref(),
            _ => self.columns.get(column),
        };
        text.unwrap_or_default()
    }

    /// Searches the phone number, the name and the label.
    pub fn is_found(&self, search: &Search) -> bool {
        let mut texts = [&self.name, &self.label].into_iter().flatten();
        search.is_in_phone(self.phone) || texts.any(|text| search.is_in_text(text))
    }
}

impl NewContact {
    /// Returns a contact without a name, a label or a group.
    pub const fn with_columns(phone: Phone, columns: Columns) -> Self {
        Self {
            phone,
            name: None,
            label: None,
            columns,
            group_id: None,
        }
    }

    fn without_columns(&self, id: ContactId, created_at: Timestamp) -> Contact {
        Contact {
            name: self.name.clone(),
            label: self.label.clone(),
            group_id: self.group_id,
            ..Contact::blank(id, self.phone, created_at)
        }
    }

    fn check(&self) -> Result<(), Problem> {
        check_texts(self.name.as_deref(), self.label.as_deref())
    }
}

/// Returns a phone number, and then its other notation if it is a Mexican or Brazilian one. A person
/// has one contact, whichever notation a list uses.
pub fn notations(phone: Phone) -> impl Iterator<Item = Phone> {
    let is_other =
        move |other: &Phone| *other != phone && other.duplicate_key() == phone.duplicate_key();
    std::iter::once(phone).chain(phone.notations().find(is_other))
}

fn check_texts(name: Option<&str>, label: Option<&str>) -> Result<(), Problem> {
    for (field, text) in [(NAME, name), (LABEL, label)] {
        if text.is_some_and(|text| text.len() > MAX_TEXT && text.chars().count() > MAX_TEXT) {
            return Err(problem::too_long(MAX_TEXT).in_field(field));
        }
    }
    Ok(())
}

/// Reads a field that is present, so that an empty value differs from a missing one.
fn given<'de, D: serde::Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}
