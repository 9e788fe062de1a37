//! The groups of contacts, with their sizes.

use askama::Template;
use zajil_contract::contacts::{
    ContactGroup, ContactGroupName, CreateContactGroup, DeleteContactGroup, ListContactGroups,
    NameContactGroup,
};

use crate::failure::{Failure, Outcome};
use crate::view::counts::Quantity;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

const LIST: &str = "/console/contacts/groups";

#[derive(Template)]
#[template(path = "contacts/groups.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<ContactGroup>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let mut all = visit.get(ListContactGroups::call()).await?;
    let search = visit.form.text("search").trim().to_lowercase();
    all.retain(|group| group.name.to_lowercase().contains(&search));
    // Each row has two dialogs.
    let page = visit.page_of(all, ROWS / 2);
    visit.render(&ListPage { visit, page })
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let name = ContactGroupName::fields().name(visit.form.optional("name"));
    let call = CreateContactGroup::call(name);
    visit.submit(call, "create", LIST).await
}

pub(crate) async fn rename(visit: &Visit) -> Outcome {
    let name = ContactGroupName::fields().name(visit.form.optional("name"));
    let call = NameContactGroup::call(chosen(visit)?, name);
    visit.submit(call, "change", LIST).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteContactGroup::call(chosen(visit)?).clear(true);
    visit.submit(call, "delete", LIST).await
}

/// The id is a field and not in the path, because it may be negative.
fn chosen(visit: &Visit) -> Result<i64, Failure> {
    let id = visit.form.number("group_id").as_i64();
    id.ok_or_else(Failure::not_found)
}
