//! Imports rows as contacts, or tells what that would do. An import can be repeated.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors_runtime::rows::read_all;
use zajil_model::column::consent::{Answer, Answers};
use zajil_model::column::{Admission, ColumnChanges};
use zajil_model::id::AccountId;
use zajil_model::phone::Phone;
use zajil_tasks::boxed;

use super::partitions::Placement;
use super::portions::Portions;
use crate::directory::{Contact, Directory, DirectoryError, NewContact};

mod block;
mod merge;

use block::{Block, Row};
use merge::Merged;

/// Memory in which a preview remembers people, to recognise their further rows: about 100,000
/// people with ten columns.
const MAX_PREVIEWED_BYTES: usize = 40 << 20;

/// Approximate memory for a remembered person, without their columns.
const PREVIEWED_CONTACT_BYTES: usize = 200;

/// Number of dropped columns that a warning can name and still be read.
const MAX_DROPPED_NAMES: usize = 20;

#[derive(Clone, Copy, Debug, Default)]
pub struct ImportOptions {
    pub updates_names: bool,
}

#[derive(Clone, Debug)]
pub struct ImportRow {
    pub contact: NewContact,
    pub answers: Answers,
    /// False for a row that the import leaves out, and that only brings its no to an existing contact.
    pub creates: bool,
}

/// What one row did.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportOutcome {
    pub is_new: bool,
    /// Why the contact's answers allowed no marketing before the row, if they did not.
    pub obstacle_before: Option<Answer>,
    pub obstacle: Option<Answer>,
    /// Whether the row has emptied a cell whose stop mark stays in force.
    pub has_kept_mark: bool,
    pub has_joined: bool,
    pub cannot_join: bool,
    pub has_other_name: bool,
    /// The label counts as a column here, but the name does not.
    pub has_changed_columns: bool,
    /// Some texts were left out because they were over a limit.
    pub has_dropped_columns: bool,
}

#[derive(Debug)]
pub struct ContactImport<'a> {
    directory: &'a Directory,
    account: AccountId,
    options: ImportOptions,
    dropped_columns: Vec<String>,
    changes: ColumnChanges,
    /// Contacts as they would be, by [`Phone::duplicate_key`].
    previewed: BTreeMap<Phone, Contact>,
    previewed_bytes: usize,
    previewed_columns: BTreeSet<String>,
}

impl From<NewContact> for ImportRow {
    fn from(contact: NewContact) -> Self {
        Self {
            contact,
            answers: Answers::default(),
            creates: true,
        }
    }
}

impl Directory {
    pub fn import_contacts(&self, account: AccountId, options: ImportOptions) -> ContactImport<'_> {
        ContactImport {
            directory: self,
            account,
            options,
            dropped_columns: Vec::new(),
            changes: ColumnChanges::default(),
            previewed: BTreeMap::new(),
            previewed_bytes: 0,
            previewed_columns: BTreeSet::new(),
        }
    }
}

impl ContactImport<'_> {
    /// Returns an outcome for each row. After an error, some rows may be stored.
    #[boxed]
    pub async fn store(
        &mut self,
        mut rows: Vec<ImportRow>,
    ) -> Result<Vec<ImportOutcome>, DirectoryError> {
        let (directory, account) = (self.directory, self.account);
        directory.store().disk_pressure().require_none()?;
        directory.spread_contacts(account).await?;
        let (admission, refused) = self.admit(&mut rows).await?;
        let mut used = Vec::from_iter(admission.used.iter().map(|(name, _)| (&**name, None)));
        directory.note_columns(account, &used).await?;
        let has_answers = |row: &ImportRow| !row.answers.without_marks().is_empty();
        if rows.iter().any(has_answers) {
            directory.note_answers(account).await?;
        }
        let mut rows = Vec::from_iter(rows.into_iter().map(Row::new));
        let stored = self.store_rows(&mut rows).await;
        for ((_, holder), (_, row)) in used.iter_mut().zip(&admission.used) {
            *holder = rows[*row].id;
        }
        let noted = directory.note_columns(account, &used).await;
        stored?;
        noted?;
        let outcomes = rows.into_iter().zip(refused);
        Ok(outcomes
            .map(|(row, refused)| self.outcome(row.new.contact.phone, row.merged, refused))
            .collect())
    }

    /// Like [`store`](Self::store), but changes no contact.
    #[boxed]
    pub async fn preview(
        &mut self,
        mut rows: Vec<ImportRow>,
    ) -> Result<Vec<ImportOutcome>, DirectoryError> {
        let (directory, account) = (self.directory, self.account);
        let (admission, refused) = self.admit(&mut rows).await?;
        self.previewed_columns
            .extend(admission.used.into_iter().map(|(name, _)| name));
        let phones = rows.iter().map(|row| row.contact.phone).collect();
        let stored = directory.contacts_by_phone(account, phones).await?;
        if self.previewed_bytes >= MAX_PREVIEWED_BYTES {
            (self.previewed, self.previewed_bytes) = (BTreeMap::new(), 0);
        }
        let (unused_id, mut outcomes) = (directory.inner.ids.allocate().await?, Vec::new());
        let bytes = |contact: &Contact| PREVIEWED_CONTACT_BYTES + contact.columns.stored_bytes();
        for ((row, stored), refused) in rows.into_iter().zip(stored).zip(refused) {
            let (phone, key) = (row.contact.phone, row.contact.phone.duplicate_key());
            let previewed = self.previewed.remove(&key);
            self.previewed_bytes -= previewed.as_ref().map_or(0, bytes);
            let known = previewed.or(stored);
            let is_new = known.is_none();
            if is_new && !row.creates {
                outcomes.push(self.outcome(phone, None, refused));
                continue;
            }
            let mut contact =
                known.unwrap_or_else(|| row.contact.without_columns(unused_id, directory.now()));
            let merged = self.options.merge(&row, &mut contact, is_new);
            outcomes.push(self.outcome(phone, Some(merged), refused));
            self.previewed_bytes += bytes(&contact);
            self.previewed.insert(key, contact);
        }
        Ok(outcomes)
    }

    /// Returns the first columns that some row has lost because of a limit.
    pub fn dropped_columns(&self) -> &[String] {
        &self.dropped_columns
    }

    /// Returns what the rows so far have done to stored values.
    pub const fn changes(&self) -> &ColumnChanges {
        &self.changes
    }

    /// Also returns for each row the names of the columns that the account refuses.
    async fn admit(
        &self,
        rows: &mut [ImportRow],
    ) -> Result<(Admission, Vec<Vec<String>>), DirectoryError> {
        let columns = Vec::from_iter(rows.iter().map(|row| &row.contact.columns));
        let previewed = Vec::from_iter(self.previewed_columns.iter().map(|name| (&**name, None)));
        let admission = self
            .directory
            .admit_columns(self.account, &columns, &previewed)
            .await?;
        let refused = rows
            .iter_mut()
            .map(|row| admission.apply(&mut row.contact.columns))
            .collect();
        Ok((admission, refused))
    }

    async fn store_rows(&self, rows: &mut [Row]) -> Result<(), DirectoryError> {
        let (directory, account) = (self.directory, self.account);
        let block = Block {
            directory,
            account,
            options: self.options,
            placement: Placement::read(directory.store(), account).await?,
        };
        read_all(rows.iter_mut().map(|row| block.look_up(row))).await?;
        let lanes = Portions::lanes(directory.store(), Vec::from_iter(rows), |row| row.lane());
        read_all(lanes.into_iter().map(|lane| block.store(lane))).await?;
        Ok(())
    }

    /// `merged` is `None` for a row that has found no contact, and may not create one.
    fn outcome(
        &mut self,
        phone: Phone,
        merged: Option<Merged>,
        refused: Vec<String>,
    ) -> ImportOutcome {
        let Some(Merged {
            mut outcome,
            left_out,
            changes,
        }) = merged
        else {
            return ImportOutcome::default();
        };
        self.changes.add(phone, outcome.is_new, &changes);
        let dropped = &mut self.dropped_columns;
        for name in refused.into_iter().chain(left_out) {
            outcome.has_dropped_columns = true;
            if dropped.len() < MAX_DROPPED_NAMES && !dropped.contains(&name) {
                dropped.push(name);
            }
        }
        outcome
    }
}
