//! Route that downloads contacts as CSV, in the columns that an import reads.

use futures_util::stream;
use zajil_actors::contacts::Selection;
use zajil_actors::reading::contacts::EXPORT_COLUMNS;
use zajil_contract::contacts::ExportContacts;
use zajil_contract::route::File;
use zajil_model::contacts::column::are_same;
use zajil_model::contacts::column::consent::ANSWERS_COLUMN;
use zajil_model::contacts::{Contact, ContactGroup, group_column};
use zajil_model::id::ContactId;
use zajil_model::reports::download_name::download_name;

use super::{choice, columns};
use crate::call::{Call, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::edge::response::{StreamError, streamed};
use crate::lists::csv_text::{CsvText, broken};

struct Export {
    selection: Selection,
    columns: Vec<String>,
    /// Whether the last column has the answers about consent.
    has_answers: bool,
    groups: Vec<ContactGroup>,
    before: Option<ContactId>,
    csv: CsvText,
}

pub(super) async fn export_contacts(call: &Call<ExportContacts>) -> Answer<Reply<File>> {
    let query = &call.query;
    let (search, only) = (query.search.as_deref(), query.only.as_ref());
    let choice = choice(search, query.group_id, only, query.date_order);
    let mut selection = call.contacts().select(call.account, choice);
    columns::check_conditions(call, only).await?;
    selection.check_dates().await?;
    let names = call.contacts().column_names(call.account).await?;
    let export = Export {
        selection,
        has_answers: names.has_answers,
        columns: names.into_names(),
        groups: call.contacts().groups(call.account).await?,
        before: None,
        csv: CsvText::for_excel(call, call.account, call.query.format).await?,
    };
    let group = export
        .groups
        .iter()
        .find(|group| Some(group.id) == query.group_id);
    let group = group.map_or("", |group| group.name.as_str());
    let file_name = download_name(&[group, "contacts"], call.now(), "csv");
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
    let response = streamed("text/csv; charset=utf-8", Some(&file_name), parts);
    Ok(Reply::unchecked(response))
}

impl Export {
    /// Returns whether more contacts may follow.
    async fn write_next(&mut self) -> Result<bool, StreamError> {
        if self.before.is_none() {
            self.csv.write(
                EXPORT_COLUMNS
                    .into_iter()
                    .chain(self.columns.iter().map(String::as_str))
                    .chain(self.has_answers.then_some(ANSWERS_COLUMN)),
            )?;
        }
        let read = self.selection.take(self.before).await;
        let (contacts, next) =
            read.map_err(|error| broken(ApiError::from(error).body(None).message))?;
        self.before = next;
        for contact in contacts {
            self.write(&contact)?;
        }
        Ok(next.is_some())
    }

    fn write(&mut self, contact: &Contact) -> Result<(), StreamError> {
        let groups = group_column::cell(contact.groups(), &self.groups);
        let phone = contact.phone.to_string();
        let own = [
            phone.as_str(),
            contact.cell("name"),
            contact.cell("label"),
            groups.as_str(),
        ];
        let mut others = vec![""; self.columns.len()];
        for (name, text) in contact.columns.iter() {
            let exact = self.columns.iter().position(|own| own == name);
            let similar = || self.columns.iter().position(|own| are_same(own, name));
            if let Some(place) = exact.or_else(similar) {
                others[place] = text;
            }
        }
        let answers = self.has_answers.then(|| contact.answers.to_string());
        self.csv
            .write(own.into_iter().chain(others).chain(answers.as_deref()))
    }
}
