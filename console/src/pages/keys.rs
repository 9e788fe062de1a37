//! API keys. A new one is shown once.

use askama::Template;
use zajil_client::Client;
use zajil_contract::accounts::GetAccount;
use zajil_contract::keys::{
    ApiKeyChange, CreateApiKey, GetMe, ListApiKeys, NewApiKey, RevokeApiKey, ShownKey, UpdateApiKey,
};
use zajil_contract::route::{INTEGRATION, Route};
use zajil_contract::words::Permission;

use crate::failure::{Failure, Outcome};
use crate::view::OrEmpty;
use crate::view::notice::Notice;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

const LIST: &str = "/console/settings/keys";

/// What the form proposes for a new key: enough to send messages and to read their statuses.
const USUAL_PERMISSIONS: &[Permission] = &[Permission::SendMessage, Permission::ReadMessages];
const USUAL_QUOTA: u64 = 1_000;

#[derive(Template)]
#[template(path = "settings/keys.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<ShownKey>,
    fields: KeyFields<'a>,
}

#[derive(Template)]
#[template(path = "settings/key.html")]
struct KeyPage<'a> {
    visit: &'a Visit,
    shown: &'a ShownKey,
    fields: KeyFields<'a>,
}

#[derive(Template)]
#[template(path = "settings/key_fields.html")]
struct KeyFields<'a> {
    visit: &'a Visit,
    name: &'a str,
    permissions: &'a [Permission],
    quota: u64,
    max_quota: Option<u64>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let mut keys = visit.get(ListApiKeys::call()).await?;
    keys.sort_by_key(|key| !is_active(visit, key));
    let page = visit.page_of(keys, ROWS);
    let fields = KeyFields::read(visit, None).await?;
    visit.render(&ListPage {
        visit,
        page,
        fields,
    })
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let keys = visit.get(ListApiKeys::call()).await?;
    let found = keys.iter().find(|key| key.id.to_string() == visit.id);
    let shown = found.ok_or_else(Failure::not_found)?;
    let fields = KeyFields::read(visit, Some(shown)).await?;
    visit.render(&KeyPage {
        visit,
        shown,
        fields,
    })
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let change = ApiKeyChange::fields()
        .name(visit.form.text("name"))
        .permissions(visit.form.list("permissions"))
        .rate_limit(visit.form.number("rate_limit"));
    let call = UpdateApiKey::call(&visit.id, change);
    visit.submit(call, "change", LIST).await
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let new_key = NewApiKey::fields()
        .name(visit.form.text("name"))
        .permissions(visit.form.list("permissions"))
        .rate_limit(visit.form.number("rate_limit"));
    let reply = visit.api().call(CreateApiKey::call(new_key)).await?;
    let key = reply.data.key.or_empty();
    let url = [&visit.origin(), INTEGRATION, GetMe::INFO.path].concat();
    let curl = format!("curl {url} -H 'X-API-Key: {key}'");
    Notice::new(visit, &reply, "create", LIST)
        .secret(visit.translate("API key"), key)
        .secret(visit.translate("Example request"), &curl)
        .answer()
}

pub(crate) async fn revoke(visit: &Visit) -> Outcome {
    let call = RevokeApiKey::call(&visit.id);
    visit.submit(call, "change", LIST).await
}

impl<'a> KeyFields<'a> {
    /// Without a key, returns the fields of a new one.
    async fn read(visit: &'a Visit, key: Option<&'a ShownKey>) -> Result<Self, Failure> {
        let max_quota = visit.get(GetAccount::call()).await?.max_rate_limit;
        let quota = key.map_or(USUAL_QUOTA, |key| key.rate_limit);
        Ok(Self {
            visit,
            name: key.map_or("", |key| &key.name),
            permissions: key.map_or(USUAL_PERMISSIONS, |key| &key.permissions),
            quota: quota.min(max_quota.unwrap_or(quota)),
            max_quota,
        })
    }

    fn grants(&self, code: &str) -> bool {
        self.permissions
            .iter()
            .any(|permission| permission.as_str() == code)
    }
}

fn is_active(visit: &Visit, key: &ShownKey) -> bool {
    key.revoked_at.is_none() && key.expires_at.is_none_or(|end| end > visit.now())
}

/// A code of the list `access`.
fn state(visit: &Visit, key: &ShownKey) -> &'static str {
    match key.revoked_at {
        Some(_) => "revoked",
        None if is_active(visit, key) => "active",
        None => "expired",
    }
}
