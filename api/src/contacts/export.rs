//! Route that downloads contacts as CSV, in the columns that an import reads.

use futures_util::stream;
use zajil_actors::directory::{Contact, ContactFilter, ContactGroup};
use zajil_contract::batches::ForExcel;
use zajil_contract::contacts::ExportContacts;
use zajil_contract::route::File;
use zajil_model::id::{AccountId, ContactId};

use super::group_column;
use crate::call::{Call, Reply};
use crate::error::Answer;
use crate::lists::csv_text::{CsvText, broken};
use crate::response::{StreamError, streamed};
use crate::state::ApiState;

const COLUMNS: [&str; 4] = ["phone", "name", "label", group_column::NAME];

struct Export {
    api: ApiState,
    account: AccountId,
    filter: ContactFilter,
    groups: Vec<ContactGroup>,
    before: Option<ContactId>,
    csv: CsvText,
}

pub(super) async fn export_contacts(call: &Call<ExportContacts>) -> Answer<Reply<File>> {
    let export = Export {
        api: call.api.clone(),
        account: call.account,
        filter: ContactFilter {
            search: call.query.search.as_deref().map(str::to_owned),
            group_id: call.query.group_id,
        },
        groups: call.directory().contact_groups(call.account).await?,
        before: None,
        csv: CsvText::new(Some(ForExcel)),
    };
    call.changed(
        "contacts.csv",
        call.query.group_id.map(|id| format!("group {id}")),
    );
    let parts = stream::try_unfold(Some(export), |rest| async move {
        let Some(mut export) = rest else {
            return Ok::<_, StreamError>(None);
        };
        let has_more = export.write_next().await?;
        Ok(Some((export.csv.take()?, has_more.then_some(export))))
    });
    let response = streamed("text/csv; charset=utf-8", Some("contacts.csv"), parts);
    Ok(Reply::unchecked(response))
}

impl Export {
    /// Returns whether more contacts may follow.
    async fn write_next(&mut self) -> Result<bool, StreamError> {
        if self.before.is_none() {
            self.csv.write(COLUMNS)?;
        }
        let directory = self.api.directory();
        let read = directory.next_contacts(self.account, &self.filter, self.before);
        let (contacts, next) = read.await.map_err(broken)?;
        self.before = next;
        for contact in contacts {
            self.write(contact)?;
        }
        Ok(next.is_some())
    }

    fn write(&mut self, contact: Contact) -> Result<(), StreamError> {
        let groups = group_column::cell(contact.groups(), &self.groups);
        self.csv.write([
            contact.phone.to_string(),
            contact.name.unwrap_or_default(),
            contact.label.unwrap_or_default(),
            groups,
        ])
    }
}
