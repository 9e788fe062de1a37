//! API keys. A new one is shown once.

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use crate::failure::Outcome;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::view::paging::ROWS;
use crate::visit::Visit;

const LIST: &str = "/console/settings/keys";

#[derive(Deserialize)]
struct Key {
    id: u64,
    name: String,
    last4: String,
    permissions: Vec<String>,
    last_used_at: Option<Timestamp>,
    expires_at: Option<Timestamp>,
    revoked_at: Option<Timestamp>,
}

#[derive(Template)]
#[template(path = "settings/keys.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<Key>,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let mut keys: Vec<Key> = v.get("/api-keys").await?;
    keys.sort_by_key(|key| key.state(v) != "active");
    v.render(&ListPage {
        v,
        page: v.page_of(keys, ROWS),
    })
}

pub(crate) async fn create(v: &Visit) -> Outcome {
    let body = json!({
        "name": v.form.text("name"),
        "permissions": v.form.list("permissions"),
        "rate_limit": v.form.number("rate_limit"),
    });
    let reply = v.post("/api-keys", body).await?;
    let key = reply.data["key"].as_str().unwrap_or_default();
    let curl = format!(
        "curl {}/integration/v1/me -H 'X-API-Key: {key}'",
        v.origin()
    );
    Notice::new(v, &reply, "create", LIST)
        .secret(v.t("API key"), key)
        .secret(v.t("Try it"), &curl)
        .answer()
}

pub(crate) async fn revoke(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&format!("/api-keys/{}", v.id)).await?,
        "change",
        LIST,
    )
}

impl Key {
    /// A code of the list `access`.
    fn state(&self, v: &Visit) -> &'static str {
        match (self.revoked_at, self.expires_at) {
            (Some(_), _) => "revoked",
            (None, Some(end)) if end <= v.now() => "expired",
            (None, _) => "active",
        }
    }
}
