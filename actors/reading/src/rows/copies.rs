//! Reads the rows of an audience, which are copies of contacts and of the rows of earlier batches.

use zajil_lists::RowContent;
use zajil_model::contacts::Contact;

use crate::UploadRow;
use crate::rows::{RowReader, cells};

impl RowReader {
    /// Applies the filter to a contact before it becomes a row, for which [`Self::check_copy`] does
    /// the rest. `columns` are those of all contacts.
    pub fn takes_contact(&mut self, contact: &Contact, columns: &[String]) -> bool {
        if !std::mem::replace(&mut self.has_contacts, true) {
            let header = RowContent {
                variables: Vec::from_iter(columns.iter().map(|name| (name.clone(), String::new()))),
                ..RowContent::default()
            };
            self.columns
                .adopt(&header, self.wording.as_ref(), &mut self.only);
        }
        let is_in_filter = self.only.takes(contact.cells());
        if !is_in_filter {
            self.tally.survey.count(contact.cells(), &self.only);
            self.tally.count_not_in_filter();
        }
        is_in_filter
    }

    /// Checks a row of an audience, whose recipient is read already. Its consent may have been enough
    /// for a service message, but not be for marketing.
    pub fn check_copy(&mut self, copy: &mut UploadRow) {
        let Ok(row) = &mut copy.row else { return };
        let mut content = RowContent {
            variables: std::mem::take(&mut row.variables),
            ..RowContent::default()
        };
        self.columns
            .adopt(&content, self.wording.as_ref(), &mut self.only);
        if let Some(problem) = self.judge(&content, Some(&row.recipient), &mut copy.source) {
            (content.recipient, content.client_ref) =
                (row.recipient.to_string(), row.client_ref.take());
            (copy.source.fields, copy.source.cells) = cells(content);
            copy.row = Err(vec![problem]);
        } else {
            self.count_empty_values(&content);
            row.variables = content.variables;
        }
    }
}
