//! API keys. A new one is shown once.

use askama::Template;
use zajil_client::Client;
use zajil_contract::keys::{CreateApiKey, GetMe, ListApiKeys, NewApiKey, RevokeApiKey, ShownKey};
use zajil_contract::route::{INTEGRATION, Route};
use zajil_contract::words::Permission;

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::notice::Notice;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

const LIST: &str = "/console/settings/keys";

#[derive(Template)]
#[template(path = "settings/keys.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<ShownKey>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let mut keys = visit.api().get(ListApiKeys::call()).await?;
    keys.sort_by_key(|key| !is_active(visit, key));
    let page = visit.page_of(keys, ROWS);
    visit.render(&ListPage { visit, page })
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
