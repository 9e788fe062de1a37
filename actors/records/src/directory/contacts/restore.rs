//! Merges the contacts and groups of two stores after a restore, and stores the results.

use std::collections::BTreeSet;

use zajil_actors_runtime::rows::{FromBytes as _, Versions, carry, encode};
use zajil_model::column::Columns;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowKey, RowWrite, StoreError};
use zajil_tasks::boxed;

use super::groups::{ContactGroup, GROUPS};
use super::partitions::{FIRST, FURTHER, Placement};
use super::write::{Edit, Written};
use crate::directory::{Contact, Directory, NewContact};

/// Returns whose row this is, if it is that of a contact.
pub fn contact_of(key: &RowKey) -> Option<(AccountId, ContactId)> {
    if !FIRST.declaration.has_key(key) && !FURTHER.declaration.has_key(key) {
        return None;
    }
    AccountId::from_bytes(key.partition.get(..size_of::<u64>())?)
        .zip(ContactId::from_bytes(&key.sort))
}

/// Merges [by field](carry::by_field), and counts each column and each membership as a field.
pub fn merge(
    base: Option<&Contact>,
    ours: Option<&Contact>,
    theirs: Option<&Contact>,
) -> Option<Contact> {
    let bytes = [base, ours, theirs].map(|contact| contact.map(encode));
    let merged = carry::by_field(Versions {
        base: bytes[0].as_deref(),
        ours: bytes[1].as_deref(),
        theirs: bytes[2].as_deref(),
    })?;
    let mut merged = FIRST.decode(&merged).ok().or_else(|| ours.cloned())?;
    if let (Some(base), Some(ours), Some(theirs)) = (base, ours, theirs) {
        merged.columns.clone_from(&ours.columns);
        merged.columns.merge_since(&base.columns, &theirs.columns);
        if ours.answers != base.answers && theirs.answers != base.answers {
            // Nobody knows which of the two is newer, so a no of either counts.
            merged.answers.clone_from(&ours.answers);
            merged.answers.include(&theirs.answers);
        }
        let mut seen = BTreeSet::new();
        let mut groups = Vec::from_iter(
            [&merged, ours, theirs]
                .into_iter()
                .flat_map(Contact::groups),
        );
        groups.retain(|&group| {
            seen.insert(group) && (!base.is_in(group) || (ours.is_in(group) && theirs.is_in(group)))
        });
        let mut groups = groups.into_iter();
        (merged.group_id, merged.further_groups) = (groups.next(), groups.collect());
    }
    Some(merged)
}

/// Makes one contact of two that the stores have created for one person. It has all their groups.
pub fn unite(ours: &Contact, theirs: &Contact) -> Option<Contact> {
    let blank = NewContact {
        phone: theirs.phone,
        name: None,
        label: None,
        columns: Columns::default(),
        group_id: None,
    };
    let blank = blank.without_columns(theirs.id, theirs.created_at);
    merge(Some(&blank), Some(ours), Some(theirs))
}

/// Merges the names group by group. If each store has given one name to another group, both groups
/// stay, because batches refer to them. The name of the old store then gets its id appended.
pub fn merge_group_names(row: Versions<'_>) -> Option<Vec<u8>> {
    let read = |bytes: Option<&[u8]>| GROUPS.decode(bytes?).ok();
    let [base, mut merged, theirs] =
        [row.base, row.ours, row.theirs].map(|bytes| read(bytes).unwrap_or_default());
    let find = |all: &[ContactGroup], id| all.iter().find(|group| group.id == id).cloned();
    let mut taken = theirs.clone();
    taken.retain(|group| !base.contains(group) && find(&merged, group.id) == find(&base, group.id));
    merged.retain(|group| !base.contains(group) || theirs.contains(group));
    for mut group in taken {
        let name = group.name.to_lowercase();
        if merged.iter().any(|other| other.name.to_lowercase() == name) {
            group.name = format!("{} ({})", group.name, group.id);
        }
        merged.push(group);
    }
    merged.sort_by_cached_key(|group| group.name.to_lowercase());
    Some(encode(&merged))
}

impl Directory {
    /// Adds, changes or deletes a contact in one write with its indexes and with `writes`. Returns
    /// `false` if the contact is no longer as `before`, or if another one has its new phone number.
    #[boxed]
    pub async fn replace_contact(
        &self,
        account: AccountId,
        before: Option<&Contact>,
        after: Option<&Contact>,
        writes: Vec<RowWrite>,
    ) -> Result<bool, StoreError> {
        let Some(&Contact { id, .. }) = before.or(after) else {
            return Ok(true);
        };
        let mut edit = Edit::read(self.store(), account, id).await?;
        if edit.before.as_ref() != before {
            return Ok(false);
        }
        if before.is_none() {
            edit.row = Placement::read(self.store(), account).await?.new_row(id);
        }
        edit.after = after.cloned();
        let no_columns = Columns::default();
        let columns = after.map_or(&no_columns, |contact| &contact.columns);
        self.note_columns_of(account, id, columns).await?;
        let edits = [edit];
        self.note_answers_of(account, &edits).await?;
        let written = self.write_contacts(account, &edits, writes).await?;
        self.note_columns_of(account, id, columns).await?;
        Ok(written == Written::All)
    }
}
