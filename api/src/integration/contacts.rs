//! Routes that list, create, change and delete the contacts of an account.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory::{self, ContactFilter};
use zajil_model::id::ContactId;
use zajil_model::phone::Country;

use super::send_common;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, ContactsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::page::{self, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::request_body;
use crate::validate::values::{Text, WrittenAddress};
use crate::validate::{self, ValidationReport, field};

pub(crate) mod groups;
pub(crate) mod import;

/// Maximum length of a name or label.
const MAX_WORDS: usize = 255;

/// A name or label, which may be empty.
type Words = Text<0, MAX_WORDS>;

/// A contact.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Contact {
    /// Id of the contact.
    id: u64,
    /// Phone number in E.164 format.
    phone_number: String,
    /// Name of the person.
    name: Option<String>,
    /// Free-text label.
    label: Option<String>,
    /// Your own number for a group of contacts.
    group_id: Option<i64>,
    /// Time at which the contact was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

impl From<directory::Contact> for Contact {
    fn from(contact: directory::Contact) -> Self {
        Self {
            id: contact.id.get(),
            phone_number: contact.phone.to_string(),
            name: contact.name,
            label: contact.label,
            group_id: contact.group_id,
            created_at: ApiTime(contact.created_at),
        }
    }
}

request_body! {
    /// A contact to create.
    #[derive(ToSchema)]
    #[schema(example = json!({ "phone_number": "+966501234567", "name": "John Doe", "group_id": 5 }))]
    pub(crate) struct NewContact {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Phone number. Unique in the account.
        #[schema(value_type = String, example = "+966501234567")]
        phone_number: WrittenAddress,
        /// Name of the person.
        #[schema(value_type = Option<String>)]
        name: Option<Words>,
        /// Free-text label.
        #[schema(value_type = Option<String>)]
        label: Option<Words>,
        /// Your own number for a group of contacts.
        group_id: Option<i64>,
    }
}

impl NewContact {
    /// Parses the phone number. Returns `None` if it is not valid.
    fn check(
        self,
        country: Option<Country>,
        report: &mut ValidationReport,
    ) -> Option<directory::NewContact> {
        let phone = field::read_phone(&self.phone_number.0, self.country.or(country));
        Some(directory::NewContact {
            phone: report.check("phone_number", phone)?,
            name: self.name.map(|name| name.0),
            label: self.label.map(|label| label.0),
            group_id: self.group_id,
        })
    }
}

request_body! {
    /// Fields of a contact to change. `null` clears `name`, `label` or `group_id`.
    #[derive(ToSchema)]
    #[schema(example = json!({ "name": "Jane Doe", "label": null }))]
    pub(crate) struct ContactChange {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Phone number. Unique in the account.
        #[schema(value_type = Option<String>)]
        phone_number: Option<WrittenAddress>,
        /// Name of the person.
        #[schema(value_type = Option<String>)]
        name: Option<Option<Words>>,
        /// Free-text label.
        #[schema(value_type = Option<String>)]
        label: Option<Option<Words>>,
        /// Your own number for a group of contacts.
        #[schema(value_type = Option<i64>)]
        group_id: Option<Option<i64>>,
    }
}

impl ContactChange {
    /// Parses the phone number. Reports an error if it is not valid.
    fn check(
        self,
        country: Option<Country>,
        report: &mut ValidationReport,
    ) -> directory::ContactChange {
        let country = self.country.or(country);
        let phone = self.phone_number.and_then(|written| {
            report.check("phone_number", field::read_phone(&written.0, country))
        });
        directory::ContactChange {
            phone,
            name: self.name.map(|name| name.map(|name| name.0)),
            label: self.label.map(|label| label.map(|label| label.0)),
            group_id: self.group_id,
        }
    }
}

/// Lists contacts, newest first.
#[utoipa::path(
    get, path = "", operation_id = "list_contacts", tag = "Contacts",
    params(
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
        ("search" = Option<String>, Query, description = "Only contacts with this text in their name, phone number or label"),
        ("group_id" = Option<i64>, Query, description = "Only contacts with this group_id"),
    ),
    responses((status = 200, body = Data<Paged<Contact>>, description = "A page of contacts."))
)]
pub(crate) async fn list_contacts(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    url: RequestUrl,
) -> HandlerResult {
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
    let contacts = page.items.into_iter().map(Contact::from).collect();
    page::answer_keyed(&url, query, (contacts, page.total), next)
}

/// Creates a contact.
///
/// Returns 422 if the phone number already exists in the account.
#[utoipa::path(
    post, path = "", operation_id = "create_contact", tag = "Contacts",
    request_body = NewContact,
    responses((status = 201, body = Data<Contact>, description = "The new contact."))
)]
pub(crate) async fn create_contact(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let country = send_common::default_country(&api, &caller).await?;
    let (body, mut report) = request.parse::<NewContact>()?;
    let new = body.check(country, &mut report);
    let warnings = report.into_warnings()?;
    let new = new.ok_or(ApiError::Internal)?;
    request
        .run_once(&api, &caller, async {
            let contact = api
                .engine
                .directory()
                .create_contact(caller.account, new)
                .await?;
            envelope::data(Contact::from(contact))
                .status(StatusCode::CREATED)
                .message("Contact created successfully")
                .warnings(warnings)
                .answer()
        })
        .await
}

/// Shows a contact.
#[utoipa::path(
    get, path = "/{id}", operation_id = "get_contact", tag = "Contacts",
    params(("id" = u64, Path, description = "The id of the contact")),
    responses((status = 200, body = Data<Contact>, description = "The contact."))
)]
pub(crate) async fn get_contact(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id: ContactId = id.parse().map_err(|_| ApiError::NotFound)?;
    let contact = api.engine.directory().contact(caller.account, id).await?;
    envelope::data(Contact::from(contact.ok_or(ApiError::NotFound)?)).answer()
}

/// Updates the given fields of a contact, exactly like PATCH.
///
/// Omitted fields keep their values.
#[utoipa::path(
    put, path = "/{id}", operation_id = "replace_contact", tag = "Contacts",
    params(("id" = u64, Path, description = "The id of the contact")),
    request_body = ContactChange,
    responses((status = 200, body = Data<Contact>, description = "The contact."))
)]
pub(crate) async fn replace_contact(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request).await
}

/// Updates the given fields of a contact.
///
/// `null` clears `name`, `label` or `group_id`.
#[utoipa::path(
    patch, path = "/{id}", operation_id = "update_contact", tag = "Contacts",
    params(("id" = u64, Path, description = "The id of the contact")),
    request_body = ContactChange,
    responses((status = 200, body = Data<Contact>, description = "The contact."))
)]
pub(crate) async fn update_contact(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    change(&api, &caller, &id, request).await
}

async fn change(
    api: &ApiState,
    caller: &Authorized<ContactsGrant>,
    id: &str,
    request: Request,
) -> HandlerResult {
    let id: ContactId = id.parse().map_err(|_| ApiError::NotFound)?;
    let request = WriteRequest::json(api, request, MAX_BODY).await?;
    let country = send_common::default_country(api, caller).await?;
    let (body, mut report) = request.parse::<ContactChange>()?;
    let change = body.check(country, &mut report);
    let warnings = report.into_warnings()?;
    let contact = api
        .engine
        .directory()
        .update_contact(caller.account, id, change)
        .await?;
    envelope::data(Contact::from(contact))
        .message("Contact updated successfully")
        .warnings(warnings)
        .answer()
}

/// Deletes a contact.
#[utoipa::path(
    delete, path = "/{id}", operation_id = "delete_contact", tag = "Contacts",
    params(("id" = u64, Path, description = "The id of the contact")),
    responses((status = 200, body = Done, description = "The contact is deleted."))
)]
pub(crate) async fn delete_contact(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id: ContactId = id.parse().map_err(|_| ApiError::NotFound)?;
    api.engine
        .directory()
        .delete_contact(caller.account, id)
        .await?;
    caller.audit(&api, "contact.deleted", id, None).await;
    envelope::message_only("Contact deleted successfully").answer()
}
