//! The columns of a contact as the cells of a row, and the stored [names](ColumnNames) of columns.
//!
//! A writer notes its names twice. The note before the write covers a crash. The note after the
//! write covers a search that has removed a name in between, or has passed the written contact.

use zajil_actors_runtime::rows::{Kept, Personal, TypedTable, read_all};
use zajil_model::column::{Admission, ColumnNames, Columns, are_same};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::problem;
use zajil_model::search::Search;
use zajil_storage::{DiskPressure, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use super::partitions;
use crate::directory::{Contact, Directory, DirectoryError};

pub const NAMES: TypedTable<AccountId, (), ColumnNames> = TypedTable::new(
    Table::Meta,
    "names of the columns of contacts",
    Kept::Forever("each account has one row"),
    Personal::No,
)
.prefixed("column_names");

pub(super) const NAME: &str = "name";
pub(super) const LABEL: &str = "label";

/// Contacts that a reader of the names searches for holders. A page of the console may be waiting.
pub const READER_SEARCH_ROWS: u64 = 8_000;

/// Contacts that a complete search reads between two notes of its position.
const STEP_ROWS: u64 = 100_000;

impl Contact {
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

    pub(super) fn set_columns(&mut self, change: &Columns) -> Result<(), DirectoryError> {
        let before = self.columns.clone();
        let Some(column) = self.columns.merge(change).into_iter().next() else {
            self.follow_columns(&before, change);
            return Ok(());
        };
        let problem = problem::column_does_not_fit(column, Columns::MAX_BYTES);
        Err(problem.at("columns").into())
    }
}

/// Takes the name and the label out of a change, because a contact stores them as fields.
pub(super) fn take_fields(change: &mut Columns) -> [Option<Option<String>>; 2] {
    [NAME, LABEL].map(|field| {
        let text = change.get(field)?.to_owned();
        let others = change.iter().filter(|(name, _)| !are_same(name, field));
        *change = others.collect();
        Some(Some(text).filter(|text| !text.is_empty()))
    })
}

impl Directory {
    /// Returns the names of the account's columns in the order of their first use, without `name`
    /// and `label`. A large account may list an unused name until the next retention sweep.
    #[boxed]
    pub async fn contact_columns(&self, account: AccountId) -> Result<Vec<String>, StoreError> {
        Ok(self.contact_column_names(account).await?.into_names())
    }

    /// Like [`Self::contact_columns`], with what else the account knows about its columns.
    #[boxed]
    pub async fn contact_column_names(
        &self,
        account: AccountId,
    ) -> Result<ColumnNames, StoreError> {
        self.search_holders(account, READER_SEARCH_ROWS).await
    }

    /// Removes the names that no contact has. An interrupted call is continued by the next one.
    #[boxed]
    pub async fn forget_unused_columns(&self, account: AccountId) -> Result<(), StoreError> {
        let mut steps = 0;
        // Writers can restart the search, so it is limited to the steps of one pass.
        while self
            .search_holders(account, STEP_ROWS)
            .await?
            .lacks_holders()
            && steps <= self.contact_count(account).await? / STEP_ROWS
        {
            steps += 1;
        }
        Ok(())
    }

    /// `previewed` has names that count although they are not stored.
    pub(super) async fn admit_columns(
        &self,
        account: AccountId,
        rows: &[&Columns],
        previewed: &[(&str, Option<ContactId>)],
    ) -> Result<Admission, StoreError> {
        if rows.iter().all(|row| row.is_empty()) {
            return Ok(Admission::default());
        }
        let admit = |names: Option<ColumnNames>| {
            let mut names = names.unwrap_or_default();
            names.note(previewed);
            names.admit(rows)
        };
        let row = NAMES.row(account, ());
        let admission = admit(row.get(self.store()).await?);
        if !admission.lacks_room {
            return Ok(admission);
        }
        self.forget_unused_columns(account).await?;
        Ok(admit(row.get(self.store()).await?))
    }

    /// Gives the change of one contact the account's spellings, or refuses it.
    pub(super) async fn admit_change(
        &self,
        account: AccountId,
        change: &mut Columns,
    ) -> Result<(), DirectoryError> {
        let admission = self.admit_columns(account, &[&*change], &[]).await?;
        let Some(column) = admission.apply(change).into_iter().next() else {
            return Ok(());
        };
        let problem = problem::column_name_not_added(column, Columns::MAX_NAMES, Columns::MAX_NAME);
        Err(problem.at("columns").into())
    }

    pub(super) async fn note_columns_of(
        &self,
        account: AccountId,
        id: ContactId,
        columns: &Columns,
    ) -> Result<(), StoreError> {
        let used = columns.iter().filter(|(_, text)| !text.is_empty());
        let used = Vec::from_iter(used.map(|(name, _)| (name, Some(id))));
        self.note_columns(account, &used).await
    }

    pub(super) async fn note_columns(
        &self,
        account: AccountId,
        used: &[(&str, Option<ContactId>)],
    ) -> Result<(), StoreError> {
        if used.is_empty() {
            return Ok(());
        }
        self.change_names(account, &|names| names.note(used)).await
    }

    /// Writes only if something changes.
    pub(super) async fn change_names(
        &self,
        account: AccountId,
        change: &(dyn Fn(&mut ColumnNames) + Sync),
    ) -> Result<(), StoreError> {
        let (store, row) = (self.store(), NAMES.row(account, ()));
        // Each concurrent request that adds a name can cause one conflict.
        for _ in 0..Columns::MAX_NAMES {
            let (stored, version) = row.get_with_version(store).await?;
            let mut names = stored.clone().unwrap_or_default();
            change(&mut names);
            if stored.as_ref() == Some(&names)
                || store.write(vec![row.replace(version, &names)]).await? == WriteResult::Applied
            {
                return Ok(());
            }
        }
        Err(StoreError::Overloaded)
    }

    /// Checks the holders, and reads up to `limit` contacts to replace those that are lost.
    async fn search_holders(
        &self,
        account: AccountId,
        limit: u64,
    ) -> Result<ColumnNames, StoreError> {
        let (store, row) = (self.store(), NAMES.row(account, ()));
        let (stored, version) = row.get_with_version(store).await?;
        let mut names = stored.unwrap_or_default();
        let read = |id| partitions::get(store, account, id);
        let holders = read_all(names.holders().into_iter().map(read)).await?;
        let holders = holders.into_iter().flatten();
        names.check_holders(&holders.map(|holder| (holder.id, holder.columns)).collect());
        if !names.lacks_holders() || store.disk_pressure() > DiskPressure::None {
            return Ok(names);
        }
        // Writers must know of the search before it reads the first contact.
        let begin = row.replace(version.clone(), &names);
        let begun = begin.value.clone();
        if begun != version && store.write(vec![begin]).await? != WriteResult::Applied {
            return Ok(names);
        }
        let mut scan = self
            .scan_contacts(account, None, names.searched_to())
            .await?;
        let mut searched = names.clone();
        while searched.lacks_holders() && scan.rows_read() < limit {
            let page = scan.next().await?.unwrap_or_default();
            let page = page.iter().map(|contact| (contact.id, &contact.columns));
            searched.search(&Vec::from_iter(page));
        }
        Ok(
            match store.write(vec![row.replace(begun, &searched)]).await? {
                WriteResult::Applied => searched,
                WriteResult::Conflict { .. } => names,
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = NAMES.row(id(1), ()).key;
        assert_key(&key, Table::Meta, &[b"column_names", ONE], &[]);
    }
}
