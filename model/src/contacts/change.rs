//! The changes that the writer of an account's contacts takes, and what each has to read.

use serde::{Deserialize, Serialize};

use super::import::{ImportOptions, ImportRow, RowOutcome};
use super::{Contact, ContactChange, ContactGroup, Membership, NewContact};
use crate::contacts::column::consent::{AskedColumns, ImportNumber};
use crate::id::ContactId;
use crate::people::address::Address;
use crate::people::phone::Phone;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    Create(NewContact),
    Update(ContactId, ContactChange),
    Import(ImportOptions, Vec<ImportRow>),
    /// Skips the contacts that do not exist.
    Each(Action, Vec<ContactId>),
    /// Adds, changes or deletes a contact. Changes nothing if the contact is no longer as `before`,
    /// or if another contact has its new phone number.
    Replace {
        before: Option<Box<Contact>>,
        after: Option<Box<Contact>>,
    },
    /// Ends the lasting marks of the person with these addresses.
    EndMarks(Vec<Address>),
    /// Forgets those of the phone numbers whose contact an earlier version has failed to store.
    FreePhones(Vec<Phone>),
    /// Names or renames a group. Without an id, it gets a new one.
    NameGroup(Option<i64>, String),
    /// Finds the group with a name, and creates it if there is none.
    EnsureGroup(String),
    DeleteGroupName(i64),
    /// Changes nothing if the names of the groups are no longer as `before`.
    ReplaceGroups {
        before: Vec<ContactGroup>,
        after: Vec<ContactGroup>,
    },
    NoteAsked(AskedColumns),
}

/// What happens to each of many contacts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Action {
    Group(Membership, i64),
    Delete,
    DeleteColumn(String),
    LiftAnswers,
    /// Enters the lasting marks that an earlier version has stored only in the contact.
    EnterMarks,
}

/// The result of a [`Change`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Done {
    /// The number of contacts that have changed. A replacement counts as 1 if it has applied.
    pub changed: u64,
    /// The contact that was created or updated.
    pub contact: Option<Contact>,
    /// The group that was named or found.
    pub group: Option<ContactGroup>,
    /// The import that has begun.
    pub import: ImportNumber,
    /// One outcome for each imported row, apart from those in `rest`.
    pub rows: Vec<RowOutcome>,
    /// The part of the change for which the block had no room.
    pub rest: Option<Change>,
}

impl Change {
    /// Returns the number of rows or contacts in a change of many, and 1 for any other.
    pub const fn items(&self) -> usize {
        match self {
            Self::Import(_, rows) => rows.len(),
            Self::Each(_, ids) => ids.len(),
            _ => 1,
        }
    }

    /// Keeps the first `count` items, and returns a change with the others if there are any.
    pub fn split_off(&mut self, count: usize) -> Option<Self> {
        match self {
            Self::Import(options, rows) if rows.len() > count => {
                Some(Self::Import(*options, rows.split_off(count)))
            }
            Self::Each(action, ids) if ids.len() > count => {
                Some(Self::Each(action.clone(), ids.split_off(count)))
            }
            _ => None,
        }
    }

    /// Returns the phone numbers whose contacts the block must know.
    pub fn phones(&self) -> Vec<Phone> {
        match self {
            Self::Create(new) => vec![new.phone],
            Self::Update(_, change) => Vec::from_iter(change.phone),
            Self::Import(_, rows) => rows.iter().map(|row| row.contact.phone).collect(),
            Self::Replace { after, .. } => after.iter().map(|new| new.phone).collect(),
            Self::EndMarks(person) => person.iter().filter_map(Address::phone).collect(),
            Self::FreePhones(phones) => phones.clone(),
            _ => Vec::new(),
        }
    }

    /// Returns the ids of the contacts that the block must know.
    pub fn ids(&self) -> Vec<ContactId> {
        match self {
            Self::Update(id, _) => vec![*id],
            Self::Each(_, ids) => ids.clone(),
            Self::Replace { before, after } => {
                Vec::from_iter(before.as_ref().or(after.as_ref()).map(|contact| contact.id))
            }
            _ => Vec::new(),
        }
    }

    /// Whether a contact may give up its phone number. The block must then know who has that number,
    /// because an interrupted write of an earlier version may have left two contacts with it.
    pub const fn may_free_phones(&self) -> bool {
        match self {
            Self::Update(_, change) => change.phone.is_some(),
            Self::Each(Action::Delete, _) | Self::Replace { .. } => true,
            _ => false,
        }
    }

    /// Whether the block must know the entered marks of the people whom the change names.
    pub const fn needs_marks(&self) -> bool {
        !matches!(self, Self::Each(Action::Group(..), _))
    }

    /// Whether the block must know the names of the account's columns.
    pub const fn needs_column_names(&self) -> bool {
        !(self.needs_group_names()
            || matches!(
                self,
                Self::Each(Action::Group(..) | Action::Delete, _) | Self::FreePhones(_)
            ))
    }

    pub const fn needs_group_names(&self) -> bool {
        matches!(
            self,
            Self::NameGroup(..)
                | Self::EnsureGroup(_)
                | Self::DeleteGroupName(_)
                | Self::ReplaceGroups { .. }
        )
    }
}
