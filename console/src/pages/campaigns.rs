//! The list of campaigns, and the commands for one.

pub(crate) mod create;
pub(crate) mod detail;
pub(crate) mod recipients;

use askama::Template;
use axum::body::Body;
use futures_util::{StreamExt, stream};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use super::rules;
use crate::failure::{Failure, Outcome};
use crate::view::counts::Statuses;
use crate::view::paging::Page;
use crate::visit::Visit;

#[derive(Deserialize)]
pub(crate) struct CampaignRow {
    pub(crate) id: u64,
    pub(crate) name: String,
    pub(crate) state: String,
    pub(crate) created_at: Timestamp,
    pub(crate) start_at: Option<Timestamp>,
    pub(crate) by_status: Statuses,
    pub(crate) pause: Option<Pause>,
}

#[derive(Deserialize)]
pub(crate) struct Pause {
    pub(crate) rule: Option<String>,
    pub(crate) reason: Option<String>,
    #[serde(default)]
    pub(crate) message: String,
}

#[derive(Template)]
#[template(path = "campaigns/list.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<CampaignRow>,
}

#[derive(Template)]
#[template(path = "campaigns/tested.html")]
struct Tested<'a> {
    v: &'a Visit,
    messages: Vec<TestMessage>,
}

#[derive(Deserialize)]
struct TestMessage {
    message_id: u64,
    recipient: String,
}

/// To the API, a campaign that waits for its start time is a draft.
fn shown_state(state: &str, start_at: Option<Timestamp>) -> &str {
    if state == "draft" && start_at.is_some() {
        "scheduled"
    } else {
        state
    }
}

impl CampaignRow {
    pub(crate) fn shown_state(&self) -> &str {
        shown_state(&self.state, self.start_at)
    }

    pub(crate) fn has_paused_itself(&self) -> bool {
        self.pause
            .as_ref()
            .is_some_and(|pause| pause.rule.is_some())
    }
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let page = v.list("/overview/batches", &["state"]).await?;
    v.render(&ListPage { v, page })
}

/// Excel reads a file as UTF-8 only after a byte order mark.
pub(crate) async fn download(v: &Visit) -> Outcome {
    let mut file = v
        .download(&format!("/batches/{}/{}", v.id, v.action()))
        .await?;
    file.headers_mut().remove("content-length");
    let mark = stream::iter([Ok("\u{feff}".into())]);
    Ok(file.map(|rows| Body::from_stream(mark.chain(rows.into_data_stream()))))
}

/// A retry leads to the draft that it has made.
pub(crate) async fn command(v: &Visit) -> Outcome {
    let reply = v
        .post(&format!("/batches/{}/{}", v.id, v.action()), json!({}))
        .await?;
    v.done(
        &reply,
        v.action(),
        &format!("/console/campaigns/{}", reply.data["id"]),
    )
}

/// A draft gets its start time only here, because it then sends without a further question.
pub(crate) async fn start(v: &Visit) -> Outcome {
    let Some(at) = v.entered_time("start_at") else {
        return command(v).await;
    };
    if at.parse().is_ok_and(|at: Timestamp| at <= v.now()) {
        return Err(Failure::field("start_at", v.t("This time has passed.")));
    }
    set_start(v, Some(at)).await
}

pub(crate) async fn unschedule(v: &Visit) -> Outcome {
    set_start(v, None).await
}

async fn set_start(v: &Visit, at: Option<String>) -> Outcome {
    let reply = v
        .patch(&format!("/batches/{}", v.id), json!({ "start_at": at }))
        .await?;
    v.done(&reply, "change", &format!("/console/campaigns/{}", v.id))
}

pub(crate) async fn change(v: &Visit) -> Outcome {
    let mut body = rules::entered(v);
    body["name"] = v.form.text("name").into();
    body["end_at"] = v.entered_time("end_at").into();
    let reply = v.patch(&format!("/batches/{}", v.id), body).await?;
    v.done(&reply, "change", &format!("/console/campaigns/{}", v.id))
}

pub(crate) async fn test(v: &Visit) -> Outcome {
    let body = json!({ "recipients": v.form.list("recipients") });
    let messages = v
        .post(&format!("/batches/{}/test", v.id), body)
        .await?
        .read()?;
    v.render(&Tested { v, messages })
}
