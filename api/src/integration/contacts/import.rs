//! Route that adds all people of a list as contacts.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::batch::{NewRow, RowErrors};
use zajil_actors::directory::NewContact;

use super::MAX_WORDS;
use crate::auth::{Authorized, ContactsGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::send_common;
use crate::integration::upload::import::Imported;
use crate::integration::upload::list_options;
use crate::integration::upload::rows::RowReader;
use crate::integration::upload::source::ListSource;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

/// The first of these that has a text is the name of a contact.
const NAME_COLUMNS: [&str; 6] = ["name", "full name", "الاسم", "اسم", "nombre", "nome"];

/// Adds all people of a list as contacts.
///
/// The list is read like that of a batch, and may have 64 MiB. The columns `name`, `label` and
/// `group_id` are used, and others are ignored. A phone number that has a contact keeps it
/// unchanged, so an interrupted import can be repeated.
#[utoipa::path(
    post, path = "/import", operation_id = "import_contacts", tag = "Contacts",
    params(
        ("group_id" = Option<i64>, Query, description = "Group of the rows that name none"),
        ("recipient_column" = Option<String>, Query, description = "Column with the phone numbers. Default: the only one with a usual name"),
        ("worksheet" = Option<String>, Query, description = "Name of the worksheet, if several have phone numbers"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of phone numbers without a country code. Default: the account's country"),
        ("hidden_rows" = Option<String>, Query, format = "HiddenRows", description = "What happens to hidden and filtered rows of a workbook. Default: skip")
    ),
    request_body(content(
        (String = "application/x-ndjson", example = "{\"recipient\": \"+966505550101\", \"variables\": {\"name\": \"Sara\"}}"),
        (String = "text/csv", example = "phone,name\n+966505550101,Sara"),
        (String = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")
    ), description = "Rows as JSON objects (one per line), as CSV with a header row, or as a workbook (.xlsx, .xls, .ods)"),
    responses((status = 201, body = Data<Imported>, description = "The contacts are stored."))
)]
pub(crate) async fn import_contacts(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult {
    let country = send_common::default_country(&api, &caller).await?;
    let (group, country, options) = validate::query(url.uri(), |form| {
        let group = form.optional("group_id", field::whole(i64::MIN, i64::MAX));
        (
            group,
            send_common::country(form, country),
            list_options(form, false),
        )
    })?;
    let mut list = ListSource::open(&api, request, options).await?;
    let mut imported = Imported::default();
    let mut reader = RowReader::new(country, None);
    while let Some(block) = list.next_block().await? {
        let read = |row| imported.read(row, &mut reader, |row| contact(&row, group));
        let contacts: Vec<_> = block.into_iter().filter_map(read).collect();
        let count = contacts.len() as u64;
        api.engine
            .directory()
            .spread_contacts(caller.account)
            .await?;
        let added = api
            .engine
            .directory()
            .create_contacts(caller.account, contacts);
        let added = added.await? as u64;
        imported.added += added;
        imported.existing += count - added;
    }
    imported.hidden = list.hidden();
    caller
        .audit(
            &api,
            "contact.imported",
            format!("{} contacts", imported.added),
            None,
        )
        .await;
    envelope::data(imported)
        .status(StatusCode::CREATED)
        .message("Contacts imported")
        .warnings(list.warnings())
        .answer()
}

fn contact(row: &NewRow, default_group: Option<i64>) -> Result<NewContact, RowErrors> {
    let refuse = |name: &str, rule: &str| {
        let sentence = format!("The {name} field {rule}.");
        vec![(name.to_owned(), vec![sentence])]
    };
    let cell = |name: &str| {
        let is_named = |(column, _): &&(String, String)| column.trim().eq_ignore_ascii_case(name);
        let text = row
            .variables
            .iter()
            .find(is_named)
            .map(|(_, text)| text.trim());
        match text.filter(|text| !text.is_empty()) {
            Some(text) if text.chars().count() > MAX_WORDS => Err(refuse(
                name,
                &format!("must not have more than {MAX_WORDS} characters"),
            )),
            text => Ok(text.map(str::to_owned)),
        }
    };
    let no_phone = || {
        refuse(
            "recipient",
            "must be a phone number: a contact has no user id",
        )
    };
    let group = cell("group_id")?.map(|text| text.parse()).transpose();
    let group = group.map_err(|_| refuse("group_id", "must be a whole number"))?;
    Ok(NewContact {
        phone: row.recipient.phone().ok_or_else(no_phone)?,
        name: NAME_COLUMNS
            .into_iter()
            .find_map(|it| cell(it).transpose())
            .transpose()?,
        label: cell("label")?,
        group_id: group.or(default_group),
    })
}
