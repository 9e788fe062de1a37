//! Contacts, and the groups that each is in.

pub(crate) mod groups;
pub(crate) mod selection;

use askama::Template;
use zajil_client::Client;
use zajil_contract::contacts::{
    AddToContactGroup, Contact, ContactChange, ContactGroup, ContactSelection, CreateContact,
    DeleteContact, ExportContacts, GetContact, ListContactGroups, ListContacts, NewContact,
    RemoveFromContactGroup, UpdateContact,
};
use zajil_contract::page::Paged;
use zajil_contract::route::Call;

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::paging::ROWS;
use crate::visit::Visit;

const LIST: &str = "/console/contacts";

#[derive(Template)]
#[template(path = "contacts/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Paged<Contact>,
    groups: Vec<ContactGroup>,
}

#[derive(Template)]
#[template(path = "contacts/edit.html")]
struct ContactPage<'a> {
    visit: &'a Visit,
    contact: Contact,
    groups: Vec<ContactGroup>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let call = matching(visit).cursor(visit.form.optional("cursor"));
    let page = visit.api().get(call.per_page(ROWS)).await?;
    let groups = visit.api().get(ListContactGroups::call()).await?;
    visit.render(&ListPage {
        visit,
        page,
        groups,
    })
}

/// Downloads the contacts that match the filters of the list.
pub(crate) async fn export(visit: &Visit) -> Outcome {
    let call = ExportContacts::call()
        .search(visit.form.optional("search"))
        .group_id(visit.form.optional("group_id"));
    visit.api().download(call).await
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let contact = visit.api().get(GetContact::call(&visit.id)).await?;
    let groups = visit.api().get(ListContactGroups::call()).await?;
    visit.render(&ContactPage {
        visit,
        contact,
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
    let change = ContactChange::fields()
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
    let call = DeleteContact::call(&visit.id);
    visit.submit(call, "delete", LIST).await
}

fn matching(visit: &Visit) -> Call<ListContacts> {
    ListContacts::call()
        .search(visit.form.optional("search"))
        .group_id(visit.form.optional("group_id"))
}

fn group_names(contact: &Contact, groups: &[ContactGroup]) -> String {
    Vec::from_iter(contact.group_ids.iter().map(|id| group_name(id, groups))).join(", ")
}

/// A group that a program has made may have only its id.
pub(super) fn group_name(id: &i64, groups: &[ContactGroup]) -> String {
    let named = groups.iter().find(|group| group.id == *id);
    named.map_or_else(|| id.to_string(), |group| group.name.clone())
}
