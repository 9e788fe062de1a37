//! Contacts and their groups, and the import of a list.

use askama::Template;
use zajil_client::Client;
use zajil_contract::contacts::{
    Contact, ContactChange, ContactGroup, ContactGroupName, CreateContact, CreateContactGroup,
    DeleteContact, GetContact, ImportContacts, ListContactGroups, ListContacts, NewContact,
    UpdateContact,
};
use zajil_contract::lists::Imported;
use zajil_contract::route::{Call, Route};

use crate::failure::{Failure, Outcome};
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::view::trouble::refusals;
use crate::visit::Visit;

const LIST: &str = "/console/contacts";

#[derive(Template)]
#[template(path = "contacts/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<Contact>,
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
    let call = ListContacts::call()
        .search(visit.form.optional("search"))
        .group_id(visit.form.optional("group_id"));
    let page = visit.list(call).await?;
    let groups = visit.api().get(ListContactGroups::call()).await?;
    visit.render(&ListPage {
        visit,
        page,
        groups,
    })
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let contact = visit.api().get(GetContact::call(&visit.id)).await?;
    let mut groups = visit.api().get(ListContactGroups::call()).await?;
    // A group needs no name. Without an option for it, saving would take the contact out of it.
    if let Some(id) = contact.group_id
        && groups.iter().all(|group| group.id != id)
    {
        let name = id.to_string();
        groups.push(ContactGroup {
            id,
            name,
            size: None,
        });
    }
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
        .label(visit.form.optional("label"))
        .group_id(visit.form.number("group_id"));
    let call = UpdateContact::call(&visit.id, change);
    visit.submit(call, "change", LIST).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteContact::call(&visit.id);
    visit.submit(call, "delete", LIST).await
}

pub(crate) async fn create_group(visit: &Visit) -> Outcome {
    let group = ContactGroupName::fields().name(visit.form.optional("name"));
    let call = CreateContactGroup::call(group);
    visit.submit(call, "create", LIST).await
}

pub(crate) async fn import(visit: &Visit) -> Outcome {
    let call = ImportContacts::call()
        .group_id(visit.form.optional("group_id"))
        .country(visit.form.optional("country"))
        .recipient_column(visit.form.optional("recipient_column"));
    import_list(visit, call, LIST).await
}

pub(super) async fn import_list<R: Route<Data = Imported>>(
    visit: &Visit,
    call: Call<R>,
    next: &str,
) -> Outcome {
    let Some(file) = visit.form.take_file() else {
        return Err(Failure::field("file", visit.translate("Choose a file.")));
    };
    let content_type = visit.form.list_type();
    let reply = visit.api().upload(call, content_type, file).await?;
    let rows = &reply.data;
    let counts = [
        visit.translate_with("Added: {}", rows.added.grouped()),
        visit.translate_with("There already: {}", rows.existing.grouped()),
        visit.translate_with("Refused: {}", rows.refused.grouped()),
    ];
    Notice::new(visit, &reply, "import", next)
        .unconfirmed(&rows.missing)
        .lines(counts)
        .lines(refusals(visit, &rows.first_refusals))
        .answer()
}

fn group_names(contact: &Contact, groups: &[ContactGroup]) -> String {
    let own = groups
        .iter()
        .filter(|group| contact.group_ids.contains(&group.id));
    own.map(|group| &*group.name).collect::<Vec<_>>().join(", ")
}
