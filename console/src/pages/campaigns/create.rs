//! A new campaign. Its steps are one page, so that the browser keeps the file. The last step shows a
//! draft, which sends nothing until it is started.

use askama::Template;
use axum::body::Body;
use serde_json::{Value, json};

use super::detail::Campaign;
use crate::api::Named;
use crate::api::Reply;
use crate::failure::{Failure, Outcome};
use crate::pages::composer::{Composer, parameter};
use crate::pages::numbers::NumberChoice;
use crate::pages::rules::{self, Rules};
use crate::visit::Visit;

/// At the rate of a new simulated number, enough to watch the bar fill.
const SAMPLE_ROWS: usize = 100;

#[derive(Template)]
#[template(path = "campaigns/new.html")]
struct NewPage<'a> {
    v: &'a Visit,
    composer: Composer,
    groups: Vec<Named>,
    rules: Rules,
}

#[derive(Template)]
#[template(path = "campaigns/drafted.html")]
struct Drafted<'a> {
    v: &'a Visit,
    campaign: Campaign,
    warnings: Vec<String>,
}

pub(crate) async fn form(v: &Visit) -> Outcome {
    let composer = Composer::read(v, None).await?;
    let (groups, rules) = (v.get("/contact-groups").await?, v.get("/account").await?);
    v.render(&NewPage {
        v,
        composer,
        groups,
        rules,
    })
}

pub(crate) async fn draft(v: &Visit) -> Outcome {
    let composer = Composer::submitted(v).await?;
    let file = v.form.take_file();
    if file.is_none() && !v.form.has("group_id") {
        return Err(Failure::field("file", v.t("Choose a file.")));
    }
    if let Some(name) = composer
        .variables()
        .into_iter()
        .find(|name| parameter(v, name).is_none())
    {
        return Err(Failure::field(
            &format!("parameters.{name}"),
            v.t("Choose a column, or write a text."),
        ));
    }
    let mut body = with_message(v, &composer, rules::entered(v));
    body["account_rules"] = false.into();
    body["end_at"] = v.entered_time("end_at").into();
    discard(v, &v.form.number("replaces")).await?;
    let reply = create(v, body, file).await?;
    v.render(&Drafted {
        v,
        campaign: reply.read()?,
        warnings: reply.warnings,
    })
}

/// Makes a draft for invented people. Their numbers may exist, so only a simulator may take it.
pub(crate) async fn sample(v: &Visit) -> Outcome {
    let number = v.form.text("instance");
    if NumberChoice::transport_of(v, number).await? != "simulator" {
        return Err(Failure::field(
            "instance",
            v.t("A sample needs a simulated number."),
        ));
    }
    let names = [v.t("Sara"), v.t("Omar")]
        .into_iter()
        .cycle()
        .take(SAMPLE_ROWS);
    // These numbers are reserved for fiction.
    let rows = names
        .enumerate()
        .map(|(row, name)| format!("+120255501{row:02},{name}\n"));
    let list = format!("phone,name\n{}", String::from_iter(rows));
    let body = json!({
        "name": v.t("Sample campaign"),
        "instance": number,
        "content": v.t("Hello {{name}}, everything is *20% off* this week."),
        "account_rules": false,
    });
    let reply = create(v, body, Some(list.into())).await?;
    v.redirect(&format!("/console/campaigns/{}", reply.data["id"]))
}

/// Adds the first two steps to the body of a new batch. A variable without a value becomes `⟦name⟧`,
/// so that a list can be previewed before its columns are chosen.
pub(super) fn with_message(v: &Visit, composer: &Composer, mut body: Value) -> Value {
    for name in ["name", "country", "recipient_column"] {
        body[name] = v.form.optional(name).into();
    }
    body["instances"] = [vec![&*composer.numbers.chosen], v.form.list("instances")]
        .concat()
        .into();
    body["media"] = composer
        .file
        .as_ref()
        .map(|file| json!({ "media_id": file.id }))
        .into();
    let value = |name| {
        (
            name,
            parameter(v, name).unwrap_or_else(|| format!("⟦{name}⟧")),
        )
    };
    let parameters = Value::from_iter(composer.variables().into_iter().map(value));
    match &composer.template {
        Some(it) => {
            body["channel_template"] = json!({
                "name": it.name,
                "language": it.language,
                "parameters": parameters,
                "replace_line_breaks": true,
            });
        }
        None => body["content"] = v.form.optional("content").into(),
    }
    body
}

/// Creates, fills and seals a draft. If the form is repeated, each step finds its work done.
async fn create(v: &Visit, body: Value, file: Option<Body>) -> Result<Reply, Failure> {
    let created = v.post("/batches", body).await?;
    let id = &created.data["id"];
    if v.get::<Campaign>(&format!("/batches/{id}")).await?.sealed {
        return v.post(&format!("/batches/{id}/seal"), json!({})).await;
    }
    let filled = match file {
        Some(file) => {
            let path = format!(
                "/batches/{id}/recipients?from_row=0&{}",
                v.form.query(&["worksheet"])
            );
            v.upload(&path, v.form.list_type(), file).await
        }
        None => {
            v.post(
                &format!("/batches/{id}/audience"),
                json!({ "group_id": v.form.number("group_id") }),
            )
            .await
        }
    };
    if filled
        .as_ref()
        .is_err_and(|failure| failure.error_code == "validation")
    {
        discard(v, id).await?;
    }
    let warnings = [created.warnings, filled?.warnings].concat();
    Ok(Reply {
        warnings,
        ..v.post(&format!("/batches/{id}/seal"), json!({})).await?
    })
}

/// Cancels a draft of this form, unless somebody has started or scheduled it.
async fn discard(v: &Visit, id: &Value) -> Result<(), Failure> {
    let Some(id) = id.as_u64() else { return Ok(()) };
    let earlier: Campaign = v.get(&format!("/batches/{id}")).await?;
    if earlier.state == "draft" && earlier.start_at.is_none() {
        v.post(&format!("/batches/{id}/cancel"), json!({})).await?;
    }
    Ok(())
}
