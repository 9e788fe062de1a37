//! Contacts and their groups, and the import of a list.

use askama::Template;
use serde::Deserialize;
use serde_json::Value;

use crate::api::Named;
use crate::failure::{Failure, Outcome};
use crate::view::counts::Count;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::view::trouble::{RefusedRow, refusals};
use crate::visit::Visit;

const LIST: &str = "/console/contacts";

#[derive(Deserialize)]
struct Contact {
    id: u64,
    #[serde(default)]
    name: String,
    phone_number: String,
    #[serde(default)]
    label: String,
    #[serde(default)]
    group_id: u64,
}

#[derive(Deserialize)]
struct Imported {
    added: Count,
    existing: Count,
    refused: Count,
    first_refusals: Vec<RefusedRow>,
}

#[derive(Template)]
#[template(path = "contacts/list.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<Contact>,
    groups: Vec<Named>,
}

#[derive(Template)]
#[template(path = "contacts/edit.html")]
struct ContactPage<'a> {
    v: &'a Visit,
    contact: Contact,
    groups: Vec<Named>,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let (page, groups) = (
        v.list("/contacts", &["search", "group_id"]).await?,
        v.get("/contact-groups").await?,
    );
    v.render(&ListPage { v, page, groups })
}

pub(crate) async fn form(v: &Visit) -> Outcome {
    let contact: Contact = v.get(&format!("/contacts/{}", v.id)).await?;
    let mut groups: Vec<Named> = v.get("/contact-groups").await?;
    // A group needs no name. Without an option for it, saving would take the contact out of it.
    if contact.group_id > 0 && contact.group(&groups).is_empty() {
        groups.push(Named {
            id: contact.group_id,
            name: contact.group_id.to_string(),
        });
    }
    v.render(&ContactPage { v, contact, groups })
}

pub(crate) async fn create(v: &Visit) -> Outcome {
    v.done(&v.post("/contacts", entered(v)).await?, "create", LIST)
}

pub(crate) async fn change(v: &Visit) -> Outcome {
    v.done(
        &v.patch(&format!("/contacts/{}", v.id), entered(v)).await?,
        "change",
        LIST,
    )
}

pub(crate) async fn delete(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&format!("/contacts/{}", v.id)).await?,
        "delete",
        LIST,
    )
}

pub(crate) async fn create_group(v: &Visit) -> Outcome {
    v.done(
        &v.post("/contact-groups", v.form.object(&["name"])).await?,
        "create",
        LIST,
    )
}

pub(crate) async fn import(v: &Visit) -> Outcome {
    import_list(v, "/contacts/import", LIST).await
}

pub(super) async fn import_list(v: &Visit, route: &str, next: &str) -> Outcome {
    let file = v
        .form
        .take_file()
        .ok_or_else(|| Failure::field("file", v.t("Choose a file.")))?;
    let path = format!(
        "{route}?{}",
        v.form
            .query(&["group_id", "scope", "country", "recipient_column"])
    );
    let reply = v.upload(&path, v.form.list_type(), file).await?;
    let rows: Imported = reply.read()?;
    let counts = [
        v.with("Added: {}", rows.added),
        v.with("There already: {}", rows.existing),
        v.with("Refused: {}", rows.refused),
    ];
    Notice::new(v, &reply, "import", next)
        .lines(counts)
        .lines(refusals(v, &rows.first_refusals))
        .answer()
}

impl Contact {
    fn group<'a>(&self, groups: &'a [Named]) -> &'a str {
        groups
            .iter()
            .find(|it| it.id == self.group_id)
            .map_or("", |it| &it.name)
    }
}

fn entered(v: &Visit) -> Value {
    let mut body = Value::from_iter(
        ["name", "phone_number", "label"].map(|name| (name, v.form.optional(name))),
    );
    body["group_id"] = v.form.number("group_id");
    body
}
