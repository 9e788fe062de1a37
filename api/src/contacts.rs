//! Routes that list, create, change and delete the contacts of an account.

use zajil_actors::contacts::{Choice, ContactFilter};
use zajil_contract::contacts::{
    Contact, ContactChange, ContactColumns, CreateContact, DeleteContact, GetContact, ListContacts,
    NewContact, ReplaceContact, UpdateContact,
};
use zajil_contract::lists::Conditions;
use zajil_contract::page::Paged;
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::field;
use zajil_model::contacts;
use zajil_model::contacts::column::consent::{AskedColumns, StoredConsent};
use zajil_model::contacts::column::{Columns, DateOrder};
use zajil_model::id::ContactId;
use zajil_model::people::phone::Country;
use zajil_model::problem;

use crate::accounts::country::default_country;
use crate::call::page;
use crate::call::router::Router;
use crate::call::{Call, Context, Reply};
use crate::edge::error::{Answer, ApiError};

mod column_deletion;
mod columns;
mod export;
mod groups;
mod import;
mod matching;
mod members;
mod noes;
mod scan;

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

pub(crate) fn show_contact(contact: contacts::Contact) -> Contact {
    let owned = |(name, text): (&str, &str)| (name.to_owned(), text.to_owned());
    Contact {
        id: contact.id.get(),
        phone_number: contact.phone.to_string(),
        group_ids: contact.groups().collect(),
        columns: ContactColumns(contact.columns.iter().map(owned).collect()),
        consent: contact.answers.iter().map(Into::into).collect(),
        stops_without_opt_out: stops_without_opt_out(&contact),
        name: contact.name,
        label: contact.label,
        group_id: contact.group_id,
        created_at: ApiTime(contact.created_at),
    }
}

/// A declared column needs no reading here, because a later import would obey it again.
fn stops_without_opt_out(contact: &contacts::Contact) -> bool {
    StoredConsent::of_contact(contact, &AskedColumns::default()).stops_without_opt_out(contact)
}

fn choice<'a>(
    search: Option<&'a str>,
    group: Option<i64>,
    only: Option<&'a Conditions>,
    date_order: Option<DateOrder>,
) -> Choice<'a> {
    Choice {
        search,
        group,
        only: only.map_or(&[], |only| &only.0),
        date_order,
    }
}

/// Parses the phone number. Returns `None` if it is not valid.
fn check_new_contact(
    body: NewContact,
    columns: Columns,
    country: Option<Country>,
    report: &mut ValidationReport,
) -> Option<contacts::NewContact> {
    let phone = field::read_phone(&body.phone_number.0, body.country.or(country));
    Some(contacts::NewContact {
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
) -> contacts::ContactChange {
    let country = body.country.or(country);
    let phone = body
        .phone_number
        .and_then(|written| report.check("phone_number", field::read_phone(&written.0, country)));
    contacts::ContactChange {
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
    let (contacts, only) = (call.contacts(), call.query.only.as_ref());
    columns::check_conditions(call, only).await?;
    let mut only = crate::lists::filter(only, call.query.date_order);
    let mut page = if only.is_empty() {
        contacts
            .page(call.account, &filter, query.last_key, request)
            .await?
    } else {
        contacts
            .search(call.account, &filter, &mut only, query.last_key, request)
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
    let new = check_new_contact(body, columns, country, &mut report);
    call.validate(report)?;
    let new = new.ok_or(ApiError::INTERNAL)?;
    call.run_once(async {
        let contact = call.contacts().create(call.account, new).await?;
        Ok(show_contact(contact))
    })
    .await
}

async fn get_contact(call: &Call<GetContact>) -> Answer<Contact> {
    let contact = call.contacts().get(call.account, call.id).await?;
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
    let change = check_contact_change(body, columns, country, &mut report);
    call.validate(report)?;
    if let Some(group) = change.group_id
        && let Some(before) = call.contacts().get(call.account, id).await?
    {
        call.warn(before.warning_of_other_groups(group));
    }
    let contact = call.contacts().update(call.account, id, change).await?;

    Ok(show_contact(contact))
}

async fn delete_contact(call: &Call<DeleteContact>) -> Answer<Nothing> {
    let contact = call.contacts().get(call.account, call.id).await?;
    call.contacts().delete(call.account, call.id).await?;
    let is_forgotten = contact.as_ref().is_some_and(stops_without_opt_out);
    call.warn(is_forgotten.then(|| problem::stops_forgotten(1)));
    Ok(())
}
