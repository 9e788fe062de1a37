//! The list of numbers, the commands for one, and the choice of one in other forms.

pub(crate) mod detail;
pub(crate) mod setup;

use askama::Template;
use serde::Deserialize;
use serde_json::Value;

use crate::failure::{Failure, Outcome};
use crate::form::encoded;
use crate::view::counts::{Count, Statuses};
use crate::view::field::Field;
use crate::view::paging::Page;
use crate::visit::Visit;

#[derive(Deserialize)]
struct NumberRow {
    id: u64,
    instance_name: String,
    #[serde(default)]
    phone_number: String,
    transport: String,
    connection_status: String,
    problems: Vec<String>,
    warning_kinds: Vec<String>,
    quality: Option<String>,
    today: Statuses,
    waiting: Count,
}

/// The first numbers of the account, and the one that the form names.
pub(crate) struct NumberChoice {
    page: Page<NumberRow>,
    /// Empty if the account has no number.
    pub(crate) chosen: String,
    pub(crate) transport: String,
}

#[derive(Template)]
#[template(path = "numbers/list.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<NumberRow>,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let page = v
        .list("/overview/instances", &["search", "attention"])
        .await?;
    v.render(&ListPage { v, page })
}

pub(crate) async fn command(v: &Visit) -> Outcome {
    let body = Value::from_iter(
        v.form
            .optional("pin")
            .map(|pin| ("pin", crate::form::latin_digits(pin))),
    );
    let reply = v
        .post(&format!("/instances/{}/{}", v.id, v.action()), body)
        .await?;
    v.done(&reply, "change", &format!("/console/numbers/{}", v.id))
}

pub(crate) async fn delete(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&format!("/instances/{}", v.id)).await?,
        "delete",
        "/console/numbers",
    )
}

impl NumberChoice {
    /// Proposes a number of the Cloud API, if there is one.
    pub(crate) async fn read(v: &Visit) -> Result<Self, Failure> {
        let page: Page<NumberRow> = v.get("/overview/instances").await?;
        let usual = page
            .data
            .iter()
            .min_by_key(|it| it.transport != "cloud")
            .map(|it| &*it.instance_name);
        let chosen = v
            .form
            .optional("instance")
            .or(usual)
            .unwrap_or_default()
            .to_owned();
        let transport = match page.data.iter().find(|it| it.instance_name == chosen) {
            Some(row) => row.transport.clone(),
            None => Self::transport_of(v, &chosen).await?,
        };
        Ok(Self {
            page,
            chosen,
            transport,
        })
    }

    /// Empty if there is no such number.
    pub(crate) async fn transport_of(v: &Visit, name: &str) -> Result<String, Failure> {
        let number: Option<Value> = v.find(&format!("/instances/{}", encoded(name))).await?;
        Ok(crate::view::preview::text(
            &number.unwrap_or_default()["transport"],
        ))
    }

    pub(crate) fn field(&self, v: &Visit) -> Field {
        self.offer(
            v,
            Field::new("instance", v.t("Number"))
                .value(&self.chosen)
                .required(),
        )
    }

    pub(crate) fn filter(&self, v: &Visit) -> Field {
        self.offer(
            v,
            Field::new("instance", v.t("Number"))
                .kept(v)
                .option("", v.t("All")),
        )
    }

    pub(crate) fn label(&self, v: &Visit, name: &str) -> String {
        let is_simulated = self
            .page
            .data
            .iter()
            .any(|it| it.instance_name == name && it.transport == "simulator");
        if is_simulated {
            v.with("{} (simulated)", name)
        } else {
            name.to_owned()
        }
    }

    /// With more numbers than a page has, the name is typed.
    fn offer(&self, v: &Visit, field: Field) -> Field {
        if !self.page.next_cursor.is_empty() {
            return field.kind("text");
        }
        self.page.data.iter().fold(field, |field, it| {
            field.option(&it.instance_name, self.label(v, &it.instance_name))
        })
    }
}
