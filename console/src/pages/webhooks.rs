//! Webhooks with their deliveries: add, test, repair and resend.

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use crate::api::Reply;
use crate::failure::Outcome;
use crate::view::counts::Count;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::visit::Visit;

#[derive(Deserialize)]
pub(crate) struct Webhook {
    pub(crate) id: u64,
    pub(crate) url: String,
    pub(crate) enabled: bool,
    pub(crate) statuses: String,
    #[serde(default)]
    pub(crate) disabled_reason: String,
    pub(crate) failing_since: Option<Timestamp>,
    pub(crate) last_failure: Option<Attempt>,
    pub(crate) next_attempt_at: Option<Timestamp>,
    #[serde(default)]
    pub(crate) undelivered: Count,
}

#[derive(Deserialize)]
pub(crate) struct Attempt {
    pub(crate) accepted: bool,
    pub(crate) status: Option<u16>,
    #[serde(default)]
    pub(crate) error: String,
    pub(crate) at: Option<Timestamp>,
}

#[derive(Deserialize)]
struct Delivery {
    id: String,
    event: String,
    result: String,
    message_id: Option<u64>,
    attempts: Vec<Attempt>,
}

#[derive(Template)]
#[template(path = "webhooks/list.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<Webhook>,
}

#[derive(Template)]
#[template(path = "webhooks/show.html")]
struct WebhookPage<'a> {
    v: &'a Visit,
    webhook: Webhook,
    page: Page<Delivery>,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let page = v.list("/webhooks", &[]).await?;
    v.render(&ListPage { v, page })
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let (webhook, page) = (
        v.get(&route(v, "")).await?,
        v.list(&route(v, "/deliveries"), &[]).await?,
    );
    v.render(&WebhookPage { v, webhook, page })
}

pub(crate) async fn create(v: &Visit) -> Outcome {
    show_secret(
        v,
        &v.post("/webhooks", v.form.object(&["url", "statuses"]))
            .await?,
        "create",
    )
}

pub(crate) async fn rotate(v: &Visit) -> Outcome {
    show_secret(
        v,
        &v.post(&route(v, "/rotate-secret"), json!({})).await?,
        "change",
    )
}

pub(crate) async fn change(v: &Visit) -> Outcome {
    let mut body = v.form.object(&["url", "statuses"]);
    body["enabled"] = v.form.has("enabled").into();
    v.done(&v.patch(&route(v, ""), body).await?, "change", &page(v))
}

pub(crate) async fn test(v: &Visit) -> Outcome {
    let reply = v.post(&route(v, "/test"), json!({})).await?;
    let attempt: Attempt = reply.read()?;
    let done = if attempt.accepted {
        "test_passed"
    } else {
        "test_failed"
    };
    Notice::new(v, &reply, done, &page(v))
        .lines([attempt.answer()])
        .answer()
}

pub(crate) async fn resend(v: &Visit) -> Outcome {
    let body =
        json!({ "delivery_id": v.form.optional("delivery_id"), "since": v.entered_time("since") });
    v.done(
        &v.post(&route(v, "/resend"), body).await?,
        "resend",
        &page(v),
    )
}

pub(crate) async fn delete(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&route(v, "")).await?,
        "delete",
        "/console/webhooks",
    )
}

impl Webhook {
    pub(crate) fn needs_attention(&self) -> bool {
        self.state() != "working" && self.disabled_reason != "requested"
    }

    /// A code of the list `webhook`.
    fn state(&self) -> &'static str {
        match (self.enabled, self.failing_since) {
            (false, _) => "disabled",
            (true, Some(_)) => "failing",
            (true, None) => "working",
        }
    }
}

impl Attempt {
    fn answer(&self) -> String {
        self.status
            .map_or_else(|| self.error.clone(), |status| format!("HTTP {status}"))
    }
}

fn route(v: &Visit, end: &str) -> String {
    format!("/webhooks/{}{end}", v.id)
}

fn page(v: &Visit) -> String {
    format!("/console/webhooks/{}", v.id)
}

fn show_secret(v: &Visit, reply: &Reply, done: &str) -> Outcome {
    let next = format!("/console/webhooks/{}", reply.data["id"]);
    Notice::new(v, reply, done, &next)
        .secret(
            v.t("Signing secret"),
            reply.data["secret"].as_str().unwrap_or_default(),
        )
        .answer()
}
