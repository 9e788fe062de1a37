//! The answers about consent that contacts keep, and the columns that imports have asked about.

use zajil_model::address::Address;
use zajil_model::column::Columns;
use zajil_model::column::consent::AskedColumns;
use zajil_model::id::AccountId;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::columns::{LABEL, NAMES};
use super::write::Edit;
use crate::directory::{Contact, Directory, DirectoryError};

impl Contact {
    /// Keeps the stop marks in step with the columns, after `change` was merged into `before`.
    /// Returns whether a mark stays in force although its cell is now empty.
    pub(super) fn follow_columns(&mut self, before: &Columns, change: &Columns) -> bool {
        let has_kept =
            self.columns != *before && self.answers.keep_emptied_marks(before, &self.columns);
        if self.answers.has_marks() {
            for (name, text) in change.iter() {
                if self.columns.get(name) == Some(text) {
                    self.answers.forget_mark(name);
                }
            }
        }
        has_kept
    }

    /// A label is judged like a column.
    pub(super) fn set_label(&mut self, label: Option<&str>) {
        match (label, self.label.take()) {
            (Some(_), _) if self.answers.has_marks() => self.answers.forget_mark(LABEL),
            (None, Some(emptied)) => {
                let mut cell = std::iter::once((LABEL, emptied.as_str()));
                self.answers = self.answers.with_marks_of(&mut cell);
            }
            _ => {}
        }
        self.label = label.map(str::to_owned);
    }
}

impl Directory {
    #[boxed]
    pub async fn asked_columns(&self, account: AccountId) -> Result<AskedColumns, StoreError> {
        let names = NAMES.row(account, ()).get(self.store()).await?;
        Ok(names.unwrap_or_default().asked)
    }

    #[boxed]
    pub async fn note_asked_columns(
        &self,
        account: AccountId,
        asked: &AskedColumns,
    ) -> Result<(), StoreError> {
        if asked.is_empty() {
            return Ok(());
        }
        self.change_names(account, &|names| names.asked.include(asked))
            .await
    }

    /// Removes every stored no from the contacts of a person, if one of them is an opt-out. A no to SMS
    /// goes too, because it would otherwise take the place of the lifted no.
    #[boxed]
    pub async fn lift_answers(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<(), DirectoryError> {
        let contacts = self.contacts_of(account, person).await?.into_iter();
        let refusing = contacts.filter(|contact| !contact.answers.opt_outs().is_empty());
        let asked = self.asked_columns(account).await?;
        let lift = |mut contact: Contact| {
            let before = contact.answers.clone();
            contact.answers.lift_all();
            contact
                .answers
                .remove_lifted_cells(&before, &mut contact.columns);
            asked.remove_refusals(&mut contact.columns);
            Ok(Some(contact))
        };
        let ids = refusing.map(|contact| contact.id).collect();
        self.change_contacts(account, ids, None, &lift).await?;
        Ok(())
    }

    /// Gives exports and audiences their column of answers. Call it before an answer is stored.
    pub(super) async fn note_answers(&self, account: AccountId) -> Result<(), StoreError> {
        self.change_names(account, &|names| names.has_answers = true)
            .await
    }

    /// Calls [`Self::note_answers`] if an edit gives a contact its first answer.
    pub(super) async fn note_answers_of(
        &self,
        account: AccountId,
        edits: &[Edit],
    ) -> Result<(), StoreError> {
        let has_answers =
            |contact: &Option<Contact>| contact.iter().any(|own| !own.answers.is_empty());
        if edits
            .iter()
            .any(|edit| has_answers(&edit.after) && !has_answers(&edit.before))
        {
            self.note_answers(account).await?;
        }
        Ok(())
    }
}
