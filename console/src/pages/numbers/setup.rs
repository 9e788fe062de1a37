//! Adding, checking and repairing a number. Secrets go to the API, and are never shown again.

use askama::Template;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::Reply;
use crate::failure::Outcome;
use crate::pages::rules::entered_rate;
use crate::visit::Visit;

const SETTINGS: [&str; 4] = ["phone_number_id", "waba_id", "app_id", "pairing"];
const SECRETS: [&str; 3] = ["access_token", "app_secret", "verify_token"];

#[derive(Deserialize)]
struct Checks {
    checks: Vec<Check>,
}

#[derive(Deserialize)]
struct Check {
    name: String,
    ok: bool,
    message: String,
    #[serde(default)]
    remedy: String,
}

#[derive(Template)]
#[template(path = "numbers/new.html")]
struct NewPage<'a> {
    v: &'a Visit,
    transport: &'a str,
}

#[derive(Template)]
#[template(path = "numbers/checklist.html")]
struct Checklist<'a> {
    v: &'a Visit,
    checks: Vec<Check>,
}

pub(crate) async fn form(v: &Visit) -> Outcome {
    v.render(&NewPage {
        v,
        transport: v.form.optional("transport").unwrap_or("cloud"),
    })
}

pub(crate) async fn create(v: &Visit) -> Outcome {
    let mut body = v.form.object(&["instance_name", "transport"]);
    body["transport_settings"] = v.form.object(&SETTINGS);
    body["secrets"] = v.form.object(&SECRETS);
    lead_to_checklist(v, &v.post("/instances", body).await?, "create").await
}

async fn lead_to_checklist(v: &Visit, reply: &Reply, done: &str) -> Outcome {
    // So that the first campaign finds them. If this fails, the checklist says why.
    v.post(
        "/channel-templates/sync",
        json!({ "instance": reply.data["id"] }),
    )
    .await
    .ok();
    v.done(
        reply,
        done,
        &format!("/console/numbers/{}?check=1", reply.data["id"]),
    )
}

pub(crate) async fn check(v: &Visit) -> Outcome {
    let Checks { checks } = v
        .post(&format!("/instances/{}/check", v.id), json!({}))
        .await?
        .read()?;
    v.render(&Checklist { v, checks })
}

pub(crate) async fn replace_secrets(v: &Visit) -> Outcome {
    let reply = v
        .patch(
            &format!("/instances/{}", v.id),
            json!({ "secrets": v.form.object(&SECRETS) }),
        )
        .await?;
    lead_to_checklist(v, &reply, "change").await
}

/// The API replaces all options at once.
pub(crate) async fn replace_ids(v: &Visit) -> Outcome {
    let path = format!("/instances/{}", v.id);
    let mut settings = v.get::<Value>(&path).await?["transport_settings"].take();
    for name in SETTINGS {
        if let Some(id) = v.form.optional(name) {
            settings[name] = id.into();
        }
    }
    let reply = v
        .patch(&path, json!({ "transport_settings": settings }))
        .await?;
    lead_to_checklist(v, &reply, "change").await
}

/// Parts of the pacing that the form does not have stay as they are.
pub(crate) async fn change(v: &Visit) -> Outcome {
    let path = format!("/instances/{}", v.id);
    let mut pacing: Value = v.get(&format!("{path}/pacing")).await?;
    let rate = Value::from(entered_rate(v));
    if rate["count"].as_f64() != pacing["rate"]["count"].as_f64()
        || rate["per"] != pacing["rate"]["per"]
    {
        pacing["rate"] = rate;
        pacing["burst"] = Value::Null;
        pacing["follows_channel"] = false.into();
    }
    pacing["daily_cap"] = v.form.number("daily_cap");
    let body = json!({ "instance_name": v.form.text("instance_name"), "pacing": pacing });
    v.done(
        &v.patch(&path, body).await?,
        "change",
        &format!("/console/numbers/{}", v.id),
    )
}

/// The page states the risk of a ban beside the code, so the API's warning needs no notice.
pub(crate) async fn pair(v: &Visit) -> Outcome {
    v.post(&format!("/instances/{}/pairing", v.id), json!({}))
        .await?;
    v.redirect(&format!("/console/numbers/{}", v.id))
}
