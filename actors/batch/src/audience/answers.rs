//! Gives the rows of an earlier batch to contacts the values and the consent that those have now.

use zajil_actors_reading::{NewRow, UploadRow};
use zajil_model::batch::audience::SourceKind;
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::consent::ANSWERS_COLUMN;
use zajil_model::id::AccountId;

use super::BatchSource;
use crate::Batches;
use crate::types::BatchError;

impl BatchSource<'_> {
    /// If the earlier batch is itself a follow-up of a batch to contacts, its rows have the column of
    /// answers.
    pub(super) async fn follow_contacts(
        &self,
        batches: &Batches,
        account: AccountId,
        block: &mut [UploadRow],
    ) -> Result<(), BatchError> {
        let (mut phones, mut rows) = (Vec::new(), Vec::new());
        for UploadRow { row, source } in block {
            let is_of_contact = source.copied_from.is_some_and(SourceKind::is_contact);
            let header = self.header.as_ref().filter(|_| is_of_contact);
            if let Ok(row) = row
                && let Some(phone) = row.recipient.phone()
                && (self.is_to_contacts
                    || header.is_some()
                    || row.variables.iter().any(|cell| cell.0 == ANSWERS_COLUMN))
            {
                phones.push(phone);
                rows.push((row, header));
            }
        }
        let contacts = batches.0.ports.contacts.by_phone(account, phones).await?;
        for ((row, header), contact) in rows.into_iter().zip(contacts) {
            if let Some((header, contact)) = header.zip(contact.as_ref()) {
                row.variables = header.row(contact).variables;
            }
            set_answers(row, contact.as_ref());
        }
        Ok(())
    }
}

/// The row of a deleted contact keeps the answers that it has.
fn set_answers(row: &mut NewRow, contact: Option<&Contact>) {
    let answers = contact.map(|own| own.answers.with_marks_of(&mut own.cells()).to_string());
    let cell = row
        .variables
        .iter_mut()
        .find(|cell| cell.0 == ANSWERS_COLUMN);
    match (cell, answers) {
        (Some((_, text)), Some(answers)) => *text = answers,
        (Some(_), None) => {}
        (None, answers) => {
            let cell = (ANSWERS_COLUMN.to_owned(), answers.unwrap_or_default());
            row.variables.push(cell);
        }
    }
}
