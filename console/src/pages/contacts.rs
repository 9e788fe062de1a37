//! Contacts, and the groups that each is in.

pub(crate) mod column_list;
pub(crate) mod columns;
pub(crate) mod groups;
mod matches;
pub(crate) mod selection;
mod stops;

use askama::Template;
use zajil_client::Client;
use zajil_contract::contacts::{
    AddToContactGroup, Contact, ContactAnswer, ContactChange, ContactGroup, ContactSelection,
    CreateContact, DeleteContact, ExportContacts, GetContact, ListContactGroups, NewContact,
    RemoveFromContactGroup, UpdateContact,
};

use crate::failure::{Failure, Outcome};
use crate::form::Form;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::field::Field;
use crate::view::filter::{Filter, FilterEditor};
use crate::visit::Visit;
use matches::{Matches, Tally};

/// So many columns fit into the table beside the name, the phone number, the groups and the label.
const SHOWN_COLUMNS: usize = 3;

const LIST: &str = "/console/contacts";

#[derive(Template)]
#[template(path = "contacts/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    filter: Filter,
    names: Vec<String>,
    found: Matches,
    /// Why the filter cannot be applied.
    problem: Option<Failure>,
    groups: Vec<ContactGroup>,
}

#[derive(Template)]
#[template(path = "contacts/edit.html")]
struct ContactPage<'a> {
    visit: &'a Visit,
    contact: Contact,
    cells: Vec<(Field, String)>,
    groups: Vec<ContactGroup>,
}

pub(crate) async fn list(request: &Visit) -> Outcome {
    // The links of the page must not pass the tally on.
    let query = request.form.encoded_without(&["tally"]);
    let visit = &request.with_form(Form::parse(query.as_bytes()));
    let filter = Filter::read(&visit.form);
    let (found, problem) = match Box::pin(Matches::read(visit, &filter, Tally::of(request))).await {
        Err(failure) if failure.status == http::StatusCode::UNPROCESSABLE_ENTITY => {
            (Matches::default(), Some(failure))
        }
        found => (found?, None),
    };
    let names = columns::names(visit).await?;
    let groups = visit.get(ListContactGroups::call()).await?;
    visit.render(&ListPage {
        visit,
        filter,
        names,
        found,
        problem,
        groups,
    })
}

/// Downloads the contacts that match the filters of the list.
pub(crate) async fn export(visit: &Visit) -> Outcome {
    let filter = Filter::read(&visit.form);
    filter.check(visit)?;
    let call = ExportContacts::call()
        .only(filter.only())
        .date_order(visit.form.optional("date_order"))
        .search(visit.form.optional("search"))
        .group_id(visit.form.optional("group_id"))
        .format("excel_local");
    visit.api().download(call).await
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let contact = visit.get(GetContact::call(&visit.id)).await?;
    let groups = visit.get(ListContactGroups::call()).await?;
    let cells = columns::fields(&contact, &columns::names(visit).await?);
    visit.render(&ContactPage {
        visit,
        contact,
        cells,
        groups,
    })
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let contact = NewContact::fields()
        .name(visit.form.optional("name"))
        .phone_number(visit.form.optional("phone_number"))
        .label(visit.form.optional("label"))
        .group_id(visit.form.number("group_id"));
    visit
        .submit(CreateContact::call(contact), "create", LIST)
        .await
}

/// An empty field is sent as `null`, which clears it.
pub(crate) async fn change(visit: &Visit) -> Outcome {
    let cells = Some(columns::edited(visit)?).filter(|cells| !cells.0.is_empty());
    let change = ContactChange::fields()
        .given(cells, |change, cells| change.columns(cells))
        .name(visit.form.optional("name"))
        .phone_number(visit.form.optional("phone_number"))
        .label(visit.form.optional("label"));
    let (api, form) = (visit.api(), &visit.form);
    let contact = api.get(UpdateContact::call(&visit.id, change)).await?;
    let selection = ContactSelection::fields().contact_ids([contact.id]);
    // A group that the contact has joined since the form was opened stays.
    let (shown, kept) = (form.list("shown"), form.list("kept"));
    for group in contact.group_ids {
        let id = group.to_string();
        if shown.contains(&&*id) && !kept.contains(&&*id) {
            api.get(RemoveFromContactGroup::call(id, selection.clone()))
                .await?;
        }
    }
    if let Some(id) = form.number("group_id").as_i64() {
        api.get(AddToContactGroup::call(id, selection)).await?;
    }
    visit.redirect(&format!("{LIST}?done=change"))
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    // The dialog has shown the only warning of this call.
    visit.get(DeleteContact::call(&visit.id)).await?;
    visit.redirect(&format!("{LIST}?done=delete"))
}

impl ContactPage<'_> {
    fn question(&self, answer: &ContactAnswer) -> String {
        match answer.question.split_once(':') {
            Some(("question" | "assumed", column)) => column.to_owned(),
            Some((_, column)) => self.visit.translate_with("Earlier value in “{}”", column),
            None => self
                .visit
                .word("consent_question", &answer.question)
                .to_owned(),
        }
    }
}

impl ListPage<'_> {
    /// A script adds the values, so that counting them does not delay the page.
    fn editor(&self) -> FilterEditor<'_> {
        FilterEditor {
            visit: self.visit,
            filter: &self.filter,
            columns: &self.names,
            summaries: &[],
            is_partial: true,
            failure: self.problem.as_ref(),
        }
    }

    /// The columns of the filter come first.
    fn shown_columns(&self) -> Vec<&String> {
        let mut all = Vec::from_iter(self.names.iter().skip(columns::BUILT_IN));
        all.sort_by_key(|name| !self.filter.has_column(name));
        all.truncate(SHOWN_COLUMNS);
        all
    }
}

fn group_names(contact: &Contact, groups: &[ContactGroup]) -> String {
    Vec::from_iter(contact.group_ids.iter().map(|id| group_name(id, groups))).join(", ")
}

/// A group that a program has made may have only its id.
pub(super) fn group_name(id: &i64, groups: &[ContactGroup]) -> String {
    let named = groups.iter().find(|group| group.id == *id);
    named.map_or_else(|| id.to_string(), |group| group.name.clone())
}
