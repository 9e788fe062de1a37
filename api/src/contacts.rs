//! Routes that list, create, change and delete the contacts of an account.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory::{self, ContactFilter};
use zajil_contract::contacts::{
    Contact, ContactChange, CreateContact, DeleteContact, GetContact, ListContacts, MAX_WORDS,
    NewContact, ReplaceContact, UpdateContact,
};
use zajil_contract::page::Paged;
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::field;
use zajil_model::id::ContactId;
use zajil_model::phone::Country;

use crate::accounts::country::default_country;
use crate::auth::Authorized;
use crate::auth::Caller;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::page::{self, PageQuery};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;

mod groups;
mod import;
mod members;
mod row;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_contacts);
    router.serve(create_contact);
    router.serve(get_contact);
    router.serve(replace_contact);
    router.serve(update_contact);
    router.serve(delete_contact);
    router.serve(groups::list_contact_groups);
    router.serve(groups::create_contact_group);
    router.serve(groups::name_contact_group);
    router.serve(groups::delete_contact_group);
    router.serve(members::add_to_contact_group);
    router.serve(members::remove_from_contact_group);
    router.serve(members::clear_contact_group);
    router.serve(import::import_contacts);
    router.serve(import::preview_contact_import);
}

pub(crate) fn show_contact(contact: directory::Contact) -> Contact {
    Contact {
        id: contact.id.get(),
        phone_number: contact.phone.to_string(),
        group_ids: contact.groups().collect(),
        name: contact.name,
        label: contact.label,
        group_id: contact.group_id,
        created_at: ApiTime(contact.created_at),
    }
}

/// Parses the phone number. Returns `None` if it is not valid.
fn check_new_contact(
    body: NewContact,
    country: Option<Country>,
    report: &mut ValidationReport,
) -> Option<directory::NewContact> {
    let phone = field::read_phone(&body.phone_number.0, body.country.or(country));
    Some(directory::NewContact {
        phone: report.check("phone_number", phone)?,
        name: body.name.map(|name| name.0),
        label: body.label.map(|label| label.0),
        group_id: body.group_id,
    })
}

/// Parses the phone number. Reports an error if it is not valid.
fn check_contact_change(
    body: ContactChange,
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
    }
}

async fn list_contacts(
    State(api): State<ApiState>,
    caller: Authorized<ListContacts>,
    url: RequestUrl,
) -> HandlerResult<Paged<Contact>> {
    let parse = |key: &str| key.parse::<ContactId>().ok();
    let ((query, before), filter) = validate::query(url.uri(), |form| {
        let search = form.optional("search", field::text(1, MAX_WORDS));
        let group_id = form.optional("group_id", field::whole(i64::MIN, i64::MAX));
        (
            PageQuery::read_keyed(form, parse),
            ContactFilter { search, group_id },
        )
    })?;
    // One more than a page tells whether there is a next one.
    let mut request = query.request();
    request.limit += 1;
    let directory = api.engine.directory();
    let mut page = directory
        .contacts(caller.account, &filter, before, request)
        .await?;
    let has_more = page.items.len() > query.per_page;
    page.items.truncate(query.per_page);
    let next = page
        .items
        .last()
        .filter(|_| has_more)
        .map(|last| last.id.to_string());
    let contacts = page.items.into_iter().map(show_contact).collect();
    page::answer_keyed(&url, query, (contacts, page.total), next)
}

async fn create_contact(
    State(api): State<ApiState>,
    caller: Authorized<CreateContact>,
    request: Request,
) -> HandlerResult<Contact> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let country = default_country(&api, &caller).await?;
    let (body, mut report) = request.parse::<NewContact>()?;
    let new = check_new_contact(body, country, &mut report);
    let warnings = report.into_warnings()?;
    let new = new.ok_or(ApiError::INTERNAL)?;
    request
        .run_once(&api, &caller, async {
            let contact = api
                .engine
                .directory()
                .create_contact(caller.account, new)
                .await?;
            envelope::data(show_contact(contact))
                .status(StatusCode::CREATED)
                .message("Contact created successfully")
                .warnings(warnings)
                .answer()
        })
        .await
}

async fn get_contact(
    State(api): State<ApiState>,
    caller: Authorized<GetContact>,
    PathParam(id): PathParam,
) -> HandlerResult<Contact> {
    let id: ContactId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let contact = api.engine.directory().contact(caller.account, id).await?;
    envelope::data(show_contact(contact.ok_or(ApiError::NOT_FOUND)?)).answer()
}

async fn replace_contact(
    State(api): State<ApiState>,
    caller: Authorized<ReplaceContact>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<Contact> {
    change(&api, &caller, &id, request).await
}

async fn update_contact(
    State(api): State<ApiState>,
    caller: Authorized<UpdateContact>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<Contact> {
    change(&api, &caller, &id, request).await
}

async fn change(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    request: Request,
) -> HandlerResult<Contact> {
    let id: ContactId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let request = WriteRequest::json(api, request, MAX_BODY).await?;
    let country = default_country(api, caller).await?;
    let (body, mut report) = request.parse::<ContactChange>()?;
    let change = check_contact_change(body, country, &mut report);
    let warnings = report.into_warnings()?;
    let contact = api
        .engine
        .directory()
        .update_contact(caller.account, id, change)
        .await?;
    envelope::data(show_contact(contact))
        .message("Contact updated successfully")
        .warnings(warnings)
        .answer()
}

async fn delete_contact(
    State(api): State<ApiState>,
    caller: Authorized<DeleteContact>,
    PathParam(id): PathParam,
) -> HandlerResult<Nothing> {
    let id: ContactId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    api.engine
        .directory()
        .delete_contact(caller.account, id)
        .await?;
    envelope::message_only("Contact deleted successfully").answer()
}
