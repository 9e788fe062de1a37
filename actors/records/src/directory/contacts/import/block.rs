//! Stores a block of imported rows, while others may create, change and delete the same contacts.

use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::StoreError;

use super::{ImportOptions, ImportRow, Merged};
use crate::directory::contacts::check;
use crate::directory::contacts::index::bucket;
use crate::directory::contacts::partitions::Placement;
use crate::directory::contacts::portions::Portions;
use crate::directory::contacts::write::{Edit, Written};
use crate::directory::{Directory, DirectoryError};

/// In a database, the number of a new contact is taken a few writes before the contact is there.
const CREATION_PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Block<'a> {
    pub(super) directory: &'a Directory,
    pub(super) account: AccountId,
    pub(super) options: ImportOptions,
    pub(super) placement: Placement,
}

pub(super) struct Row {
    pub(super) new: ImportRow,
    /// The contact that has the row's number, as far as that is known.
    pub(super) id: Option<ContactId>,
    pub(super) merged: Option<Merged>,
}

impl Row {
    pub(super) const fn new(new: ImportRow) -> Self {
        Self {
            new,
            id: None,
            merged: None,
        }
    }

    /// Rows that could conflict take turns: those of one bucket, and those of one new person.
    pub(super) fn lane(&self) -> u64 {
        let person = self.new.contact.phone.duplicate_key().digits();
        self.id.map_or(person, |id| bucket(id).into())
    }
}

impl Block<'_> {
    pub(super) async fn look_up(&self, row: &mut Row) -> Result<(), StoreError> {
        row.id = self
            .directory
            .contact_id(self.account, row.new.contact.phone)
            .await?;
        Ok(())
    }

    /// The rows must have been [looked up](Self::look_up).
    pub(super) async fn store(&self, mut lane: Portions<&mut Row>) -> Result<(), DirectoryError> {
        let mut is_first = true;
        while let Some(rows) = lane.current() {
            for row in &mut *rows {
                // An earlier portion may have created the contact.
                if row.id.is_none() && !is_first {
                    self.look_up(row).await?;
                }
            }
            let is_stored = self.try_store(rows).await?;
            if !is_stored {
                rows.iter_mut().for_each(|row| row.id = None);
            }
            lane.advance(is_stored)?;
            is_first = false;
        }
        Ok(())
    }

    async fn try_store(&self, rows: &mut [&mut Row]) -> Result<bool, DirectoryError> {
        let is_at_once = self.directory.store().writes_partitions_at_once();
        let (mut edits, mut places) = (Vec::with_capacity(rows.len()), FxHashMap::default());
        let mut has_new_marks = false;
        for row in rows {
            let person = row.new.contact.phone.duplicate_key();
            if row.id.is_none() && !row.new.creates && !places.contains_key(&(person, None)) {
                row.merged = None;
                continue;
            }
            // An earlier version may have stored a contact for each notation of one number.
            let place = *places.entry((person, row.id)).or_insert(edits.len());
            let is_new = place == edits.len() && row.id.is_none();
            if place == edits.len() {
                edits.push(self.edit_of(row).await?);
            }
            let edit = &mut edits[place];
            let contact = edit.after.as_mut();
            let Some(contact) = contact.filter(|found| found.phone.duplicate_key() == person)
            else {
                tokio::time::sleep(CREATION_PAUSE).await;
                return Ok(false);
            };
            let had_marks = contact.answers.has_marks();
            row.merged = Some(self.options.merge(&row.new, contact, is_new));
            has_new_marks |= !had_marks && contact.answers.has_marks();
            row.id = Some(edit.id);
            check(contact)?;
            edit.checked_groups
                .extend(row.new.contact.group_id.filter(|_| !is_at_once));
        }
        // Other answers are noted for the whole block. Whether a mark is kept shows only now.
        if has_new_marks {
            self.directory.note_answers(self.account).await?;
        }
        let written = self
            .directory
            .write_contacts(self.account, &edits, Vec::new());
        Ok(written.await? == Written::All)
    }

    async fn edit_of(&self, row: &Row) -> Result<Edit, StoreError> {
        if let Some(id) = row.id {
            return Edit::read(self.directory.store(), self.account, id).await;
        }
        let id = self.directory.inner.ids.allocate().await?;
        let contact = row.new.contact.without_columns(id, self.directory.now());
        Ok(Edit::create(self.placement.new_row(id), contact))
    }
}
