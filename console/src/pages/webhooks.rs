//! Webhooks with their deliveries: add, test, repair and resend.

use askama::Template;
use zajil_client::Client;
use zajil_contract::route::{Call, Route};
use zajil_contract::webhooks::{
    CreateWebhook, DeleteWebhook, GetWebhook, ListWebhookDeliveries, ListWebhooks, NewWebhook,
    ReceiverAnswer, ResendWebhookEvents, RotateWebhookSecret, ShownDelivery, ShownEndpoint,
    TestWebhook, UpdateWebhook, WebhookChange, WebhookResend, WebhookTest,
};
use zajil_contract::words::{DisabledReason, EventType, StatusEvents, WebhookFormat};

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "webhooks/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<ShownEndpoint>,
}

#[derive(Template)]
#[template(path = "webhooks/show.html")]
struct WebhookPage<'a> {
    visit: &'a Visit,
    webhook: ShownEndpoint,
    page: Page<ShownDelivery>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let page = visit.list(ListWebhooks::call()).await?;
    visit.render(&ListPage { visit, page })
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let webhook = visit.get(GetWebhook::call(&visit.id)).await?;
    let page = visit.list(ListWebhookDeliveries::call(&visit.id)).await?;
    visit.render(&WebhookPage {
        visit,
        webhook,
        page,
    })
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let webhook = NewWebhook::fields()
        .format(visit.form.optional("format"))
        .url(visit.form.optional("url"))
        .statuses(visit.form.optional("statuses"))
        .skip_batch_statuses(visit.form.has("skip_batch_statuses"))
        .all_changes(visit.form.has("all_changes"))
        .verify_token(visit.form.optional("verify_token"));
    show_secret(visit, CreateWebhook::call(webhook), "create").await
}

pub(crate) async fn rotate(visit: &Visit) -> Outcome {
    show_secret(visit, RotateWebhookSecret::call(&visit.id), "change").await
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let change = WebhookChange::fields()
        .url(visit.form.optional("url"))
        .statuses(visit.form.optional("statuses"))
        .skip_batch_statuses(visit.form.has("skip_batch_statuses"))
        .all_changes(visit.form.has("all_changes"))
        .verify_token(visit.form.optional("verify_token"))
        .enabled(visit.form.has("enabled"));
    let call = UpdateWebhook::call(&visit.id, change);
    visit.submit(call, "change", &page(visit)).await
}

pub(crate) async fn test(visit: &Visit) -> Outcome {
    let call = TestWebhook::call(&visit.id, WebhookTest::fields());
    let reply = visit.api().call(call).await?;
    let done = if reply.data.accepted {
        "test_passed"
    } else {
        "test_failed"
    };
    Notice::new(visit, &reply, done, &page(visit))
        .lines([summary(visit, &reply.data)])
        .answer()
}

pub(crate) async fn resend(visit: &Visit) -> Outcome {
    let events = WebhookResend::fields()
        .delivery_id(visit.form.optional("delivery_id"))
        .since(visit.entered_time("since"));
    let call = ResendWebhookEvents::call(&visit.id, events);
    visit.submit(call, "resend", &page(visit)).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteWebhook::call(&visit.id);
    visit.submit(call, "delete", "/console/webhooks").await
}

/// A webhook that somebody has switched off is as they want it.
pub(super) fn needs_attention(webhook: &ShownEndpoint) -> bool {
    let is_working = webhook.enabled && webhook.failing_since.is_none();
    !is_working && webhook.disabled_reason != Some(DisabledReason::Requested)
}

/// A code of the list `webhook`.
const fn state(webhook: &ShownEndpoint) -> &'static str {
    match (webhook.enabled, webhook.failing_since) {
        (false, _) => "disabled",
        (true, Some(_)) => "failing",
        (true, None) => "working",
    }
}

fn summary(visit: &Visit, answer: &ReceiverAnswer) -> String {
    match answer.status {
        Some(status) => format!("HTTP {status}"),
        None => String::from_iter(answer.cause.iter().map(|cause| visit.say(cause))),
    }
}

fn page(visit: &Visit) -> String {
    format!("/console/webhooks/{}", visit.id)
}

async fn show_secret<R: Route<Data = ShownEndpoint>>(
    visit: &Visit,
    call: Call<R>,
    done: &str,
) -> Outcome {
    let reply = visit.api().call(call).await?;
    let next = format!("/console/webhooks/{}", reply.data.id);
    let secret = reply.data.secret.or_empty();
    Notice::new(visit, &reply, done, &next)
        .secret(visit.translate("Signing secret"), secret)
        .answer()
}
