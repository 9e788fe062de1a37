//! Route that adds all people of a list as contacts.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::batch::{NewRow, RowErrors};
use zajil_actors::directory::NewContact;
use zajil_contract::contacts::{ImportContacts, MAX_WORDS};
use zajil_contract::lists::Imported;
use zajil_contract::validate::field;
use zajil_model::column::{are_same, is_among};

use crate::accounts::country::{self, default_country};
use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::lists::import::{Import, Subject};
use crate::lists::list_options;
use crate::lists::source::ListSource;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate;

/// The first of these that has a text is the name of a contact.
const NAME_COLUMNS: [&str; 6] = ["name", "full name", "الاسم", "اسم", "nombre", "nome"];

pub(super) async fn import_contacts(
    State(api): State<ApiState>,
    caller: Authorized<ImportContacts>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<Imported> {
    let country = default_country(&api, &caller).await?;
    let (group, country, options) = validate::query(url.uri(), |form| {
        let group = form.optional("group_id", field::whole(i64::MIN, i64::MAX));
        (
            group,
            country::country(form, country),
            list_options(form, false),
        )
    })?;
    let mut list = ListSource::open(&api, request, options).await?;
    let reads =
        |name: &str| is_among(name, &NAME_COLUMNS) || is_among(name, &["label", "group_id"]);
    let mut import = Import::new(Subject::Contacts, country, reads);
    while let Some(block) = list.next_block().await? {
        let read = |row| import.read(row, |row| contact(&row, group));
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
        import.result.added += added;
        import.result.existing += count - added;
    }
    let (imported, warnings) = import.finish(&list)?;
    caller
        .audit(&api, format!("{} contacts", imported.added), None)
        .await;
    envelope::data(imported)
        .status(StatusCode::CREATED)
        .message("Contacts imported")
        .warnings(warnings)
        .answer()
}

fn contact(row: &NewRow, default_group: Option<i64>) -> Result<NewContact, RowErrors> {
    let refuse = |name: &str, rule: &str| {
        let sentence = format!("The {name} field {rule}.");
        vec![(name.to_owned(), vec![sentence])]
    };
    let cell = |name: &str| {
        let is_named = |(column, _): &&(String, String)| are_same(column, name);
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
            .find_map(|column| cell(column).transpose())
            .transpose()?,
        label: cell("label")?,
        group_id: group.or(default_group),
    })
}
