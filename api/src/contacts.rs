//! Routes that list, create, change and delete the contacts of an account.

use zajil_actors::directory::{self, ContactFilter};
use zajil_contract::contacts::{
    Contact, ContactChange, ContactColumns, CreateContact, DeleteContact, GetContact, ListContacts,
    NewContact, ReplaceContact, UpdateContact,
};
use zajil_contract::page::Paged;
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::field;
use zajil_model::column::Columns;
use zajil_model::id::ContactId;
use zajil_model::phone::Country;
use zajil_model::problem::{self, Problem};

use crate::accounts::country::default_country;
use crate::call::{Call, Context, Reply};
use crate::error::{Answer, ApiError};
use crate::page;
use crate::router::Router;

mod block;
mod cells;
mod column_deletion;
mod columns;
mod export;
mod group_column;
mod groups;
mod import;
mod layout;
mod matching;
mod members;
mod row;
mod scan;
mod selection;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(list_contacts)
        .serve(create_contact)
        .serve(get_contact)
        .serve(replace_contact)
        .serve(update_contact)
        .serve(delete_contact)
        .serve(groups::list_contact_groups)
        .serve(groups::create_contact_group)
        .serve(groups::name_contact_group)
        .serve(groups::delete_contact_group)
        .serve(members::add_to_contact_group)
        .serve(members::remove_from_contact_group)
        .serve(members::clear_contact_group)
        .serve(columns::list_contact_columns)
        .serve(column_deletion::delete_contact_column)
        .serve(scan::scan_contacts)
        .serve(matching::add_matching_contacts)
        .serve(matching::remove_matching_contacts)
        .serve(matching::delete_matching_contacts)
        .serve(export::export_contacts)
        .serve(import::import_contacts)
        .serve(import::preview_contact_import);
}

pub(crate) fn show_contact(contact: directory::Contact) -> Contact {
    let owned = |(name, text): (&str, &str)| (name.to_owned(), text.to_owned());
    Contact {
        id: contact.id.get(),
        phone_number: contact.phone.to_string(),
        group_ids: contact.groups().collect(),
        columns: ContactColumns(contact.columns.iter().map(owned).collect()),
        consent: contact.answers.iter().map(Into::into).collect(),
        name: contact.name,
        label: contact.label,
        group_id: contact.group_id,
        created_at: ApiTime(contact.created_at),
    }
}

/// Parses the phone number. Returns `None` if it is not valid.
fn check_new_contact(
    body: NewContact,
    columns: Columns,
    country: Option<Country>,
    report: &mut ValidationReport,
) -> Option<directory::NewContact> {
    let phone = field::read_phone(&body.phone_number.0, body.country.or(country));
    Some(directory::NewContact {
        phone: report.check("phone_number", phone)?,
        name: body.name.map(|name| name.0),
        label: body.label.map(|label| label.0),
        group_id: body.group_id,
        columns,
    })
}

/// Parses the phone number. Reports an error if it is not valid.
fn check_contact_change(
    body: ContactChange,
    columns: Columns,
    country: Option<Country>,
    report: &mut ValidationReport,
) -> directory::ContactChange {
    let country = body.country.or(country);
    let phone = body
        .phone_number
        .and_then(|written| report.check("phone_number", field::read_phone(&written.0, country)));
    directory::ContactChange {
        phone,
        name: body.name.map(|name| name.map(|name| name.0)),
        label: body.label.map(|label| label.map(|label| label.0)),
        group_id: body.group_id,
        columns,
    }
}

async fn list_contacts(call: &Call<ListContacts>) -> Answer<Paged<Contact>> {
    let query = &call.query.page;
    let filter = ContactFilter {
        search: call.query.search.as_deref().map(str::to_owned),
        group_id: call.query.group_id,
    };
    // One more than a page tells whether there is a next one.
    let mut request = page::request(query);
    request.limit += 1;
    let (directory, only) = (call.directory(), call.query.only.as_ref());
    columns::check_conditions(call, only).await?;
    let mut only = crate::lists::filter(only, call.query.date_order);
    let mut page = if only.is_empty() {
        directory
            .contacts(call.account, &filter, query.last_key, request)
            .await?
    } else {
        directory
            .search_contacts(call.account, &filter, &mut only, query.last_key, request)
            .await?
    };
    only.check()?;
    call.warn(only.final_warnings());
    let has_more = page.items.len() > query.per_page;
    page.items.truncate(query.per_page);
    let next = page
        .items
        .last()
        .filter(|_| has_more)
        .map(|last| last.id.to_string());
    let contacts = page.items.into_iter().map(show_contact).collect();
    Ok(page::of_keyed(
        &call.url(),
        query,
        contacts,
        page.total,
        next,
    ))
}

async fn create_contact(call: &Call<CreateContact>) -> Answer<Reply<Contact>> {
    let country = default_country(call).await?;
    let (mut body, mut report) = call.body_and_report()?;
    let columns = columns::check(body.columns.take())?;
    columns::check_declared(call, None, &columns).await?;
    let new = check_new_contact(body, columns, country, &mut report);
    call.validate(report)?;
    let new = new.ok_or(ApiError::INTERNAL)?;
    call.run_once(async {
        let contact = call.directory().create_contact(call.account, new).await?;
        Ok(show_contact(contact))
    })
    .await
}

async fn get_contact(call: &Call<GetContact>) -> Answer<Contact> {
    let contact = call.directory().contact(call.account, call.id).await?;
    Ok(show_contact(contact.ok_or(ApiError::NOT_FOUND)?))
}

async fn replace_contact(call: &Call<ReplaceContact>) -> Answer<Contact> {
    change(call, call.id, call.body_and_report()?).await
}

async fn update_contact(call: &Call<UpdateContact>) -> Answer<Contact> {
    change(call, call.id, call.body_and_report()?).await
}

async fn change(
    call: &Context,
    id: ContactId,
    (mut body, mut report): (ContactChange, ValidationReport),
) -> Answer<Contact> {
    let country = default_country(call).await?;

    let columns = columns::check(body.columns.take())?;
    columns::check_declared(call, Some(id), &columns).await?;
    let change = check_contact_change(body, columns, country, &mut report);
    call.validate(report)?;
    if let Some(group) = change.group_id {
        let before = call.directory().contact(call.account, id).await?;
        call.warn(before.and_then(|before| warning_of_other_groups(&before, group)));
    }
    let contact = call
        .directory()
        .update_contact(call.account, id, change)
        .await?;

    Ok(show_contact(contact))
}

/// The field `group_id` is from the time when a contact had only one group.
fn warning_of_other_groups(before: &directory::Contact, group: Option<i64>) -> Option<Problem> {
    let others = before.groups().filter(|id| Some(*id) != group);
    let others = Vec::from_iter(others.map(|id| id.to_string()));
    (others.len() > 1 && group != before.group_id).then(|| match group {
        Some(_) => problem::groups_kept(others[1..].join(", ")),
        None => problem::groups_left(others.join(", ")),
    })
}

async fn delete_contact(call: &Call<DeleteContact>) -> Answer<Nothing> {
    call.directory()
        .delete_contact(call.account, call.id)
        .await?;
    Ok(())
}
