//! Turns the members of a group into rows. Like the rows of an export, each has all columns of the
//! account's contacts, with an empty cell where the contact has no value.

use std::vec;

use zajil_actors_contacts::ContactScan;
use zajil_actors_reading::{BLOCK_BYTES, BLOCK_ROWS, NewRow, UploadRow};
use zajil_model::batch::audience::SourceKind;
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::consent::{ANSWERS_COLUMN, AskedColumns};
use zajil_model::contacts::column::{ColumnNames, are_same};
use zajil_model::id::AccountId;
use zajil_storage::StoreError;

use super::copied;
use crate::Batches;

/// Decides whether a contact is in the filter. It also gets the names of all columns.
pub type ContactTest<'a> = dyn FnMut(&Contact, &[String]) -> bool + Send + 'a;

/// Without columns, it makes rows that have only a recipient.
#[derive(Debug, Default)]
pub(crate) struct ContactHeader {
    pub(crate) names: Vec<String>,
    pub(crate) asked: AskedColumns,
    /// Columns for which the batch has a default value, which an empty cell would override.
    with_default: Vec<String>,
    /// Whether every row gets the column with the answers about consent, so that all have the same.
    has_answers: bool,
}

#[derive(Debug)]
pub(super) struct GroupSource<'a> {
    members: ContactScan<'a>,
    header: ContactHeader,
    ahead: vec::IntoIter<Contact>,
    /// The id of the last contact that has become a row.
    pub(super) last_read: u64,
}

impl Batches {
    pub(crate) async fn contact_header(
        &self,
        account: AccountId,
        defaults: &[(String, String)],
    ) -> Result<ContactHeader, StoreError> {
        let names = self.0.ports.contacts.column_names(account).await?;
        Ok(ContactHeader::new(names, defaults))
    }
}

impl ContactHeader {
    pub(crate) fn new(names: ColumnNames, defaults: &[(String, String)]) -> Self {
        let (has_answers, asked, columns) =
            (names.has_answers, names.asked.clone(), names.into_names());
        let has_default =
            |column: &&String| defaults.iter().any(|(name, _)| are_same(name, column));
        Self {
            has_answers,
            asked,
            with_default: columns.iter().filter(has_default).cloned().collect(),
            names: ["name", "label"]
                .map(str::to_owned)
                .into_iter()
                .chain(columns)
                .collect(),
        }
    }

    pub(crate) fn row(&self, contact: &Contact) -> NewRow {
        let mut variables =
            Vec::from_iter(self.names.iter().map(|name| (name.clone(), String::new())));
        for (name, text) in contact.cells().take_while(|_| !self.names.is_empty()) {
            let exact = self.names.iter().position(|known| known == name);
            match exact.or_else(|| self.names.iter().position(|known| are_same(known, name))) {
                Some(place) => text.clone_into(&mut variables[place].1),
                None => variables.push((name.to_owned(), text.to_owned())),
            }
        }
        variables.retain(|(name, text)| !text.is_empty() || !self.with_default.contains(name));
        if self.has_answers || !(contact.answers.is_empty() || self.names.is_empty()) {
            variables.push((ANSWERS_COLUMN.to_owned(), contact.answers.to_string()));
        }
        NewRow {
            recipient: contact.phone.into(),
            variables,
            content: None,
            client_ref: None,
        }
    }
}

impl<'a> GroupSource<'a> {
    pub(super) fn new(members: ContactScan<'a>, header: ContactHeader) -> Self {
        Self {
            members,
            header,
            ahead: vec::IntoIter::default(),
            last_read: 0,
        }
    }

    /// Ends with a [blank row](UploadRow::blank) for each contact that is not in the filter.
    pub(super) async fn next_block(
        &mut self,
        takes: &mut ContactTest<'_>,
    ) -> Result<Vec<UploadRow>, StoreError> {
        if self.ahead.as_slice().is_empty() {
            self.ahead = self.members.next_page(BLOCK_ROWS).await?.into_iter();
        }
        let (mut block, mut bytes, mut read) = (Vec::with_capacity(self.ahead.len()), 0, 0);
        while bytes < BLOCK_BYTES
            && let Some(contact) = self.ahead.next()
        {
            (read, self.last_read) = (read + 1, contact.id.get());
            if takes(&contact, &self.header.names) {
                let row = self.header.row(&contact);
                let sizes = row
                    .variables
                    .iter()
                    .map(|cell| size_of_val(cell) + cell.0.len() + cell.1.len());
                bytes += sizes.sum::<usize>();
                let since = contact.has_phone_since();
                block.push(copied(row, since, Some(SourceKind::Group)));
            }
        }
        block.resize_with(read, UploadRow::blank);
        Ok(block)
    }
}
