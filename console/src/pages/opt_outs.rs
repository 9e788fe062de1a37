//! People who must get no messages, or no marketing.

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;

use super::people::Person;
use crate::failure::Outcome;
use crate::form::encoded;
use crate::view::paging::Page;
use crate::visit::Visit;

const LIST: &str = "/console/opt-outs";

#[derive(Deserialize)]
pub(crate) struct OptOut {
    pub(crate) phone_number: String,
    pub(crate) scope: String,
    pub(crate) source: String,
    #[serde(default)]
    pub(crate) reason: String,
    pub(crate) created_at: Timestamp,
}

#[derive(Template)]
#[template(path = "contacts/opt_outs.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<OptOut>,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let page = match v.form.optional("search") {
        None => v.list("/suppressions", &[]).await?,
        Some(address) => {
            let person: Option<Person> = v
                .find(&format!("/people/{}?per_page=1", encoded(address)))
                .await?;
            Page {
                data: person.map(|it| it.opt_outs).unwrap_or_default(),
                next_cursor: String::new(),
            }
        }
    };
    v.render(&ListPage { v, page })
}

pub(crate) async fn create(v: &Visit) -> Outcome {
    v.done(
        &v.post(
            "/suppressions",
            v.form.object(&["phone_number", "scope", "reason"]),
        )
        .await?,
        "create",
        LIST,
    )
}

pub(crate) async fn import(v: &Visit) -> Outcome {
    super::contacts::import_list(v, "/suppressions/import", LIST).await
}

pub(crate) async fn delete(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&format!("/suppressions/{}", v.id)).await?,
        "delete",
        LIST,
    )
}
