//! HTTP routes under `/simulator` that control the Graph API simulator: inbound messages, account
//! events, faults and counters.
//!
//! The routes accept JSON and need no access token. Each has an example body here:
//!
//! ```text
//! POST /inbound      {"from": "+966501234567", "text": "Hello"}
//! POST /preferences  {"from": "+966501234567", "value": "stop"}
//! POST /template     {"name": "autumn_offer", "status": "PAUSED"}
//! PUT  /templates    {"count": 6000}
//! POST /account      {"restriction": "RESTRICTED_BIZ_INITIATED_MESSAGING", "for_s": 3600}
//! POST /event        {"field": "business_capability_update", "value": {}}
//! POST /forget       {"media_id": "900000000000001"}
//! POST /verify       {}
//! PUT  /setup        {"is_on_biz_app": true}
//! PUT  /faults       [{"fault": "answer_lost", "probability": 0.01}]
//! PUT  /script       {"limits": {"window": false}}
//! GET  /script
//! GET  /counts
//! ```
//!
//! `/verify` verifies the callback URL as Meta does, and `/counts` returns how many messages and
//! callbacks the simulator has handled. `setup.rs` has the fields of `/setup`, and `script.rs`
//! those of `/faults` and `/script`. The files in `control/` describe the other routes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::extract::{DefaultBodyLimit, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use bytes::Bytes;
use http::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::graph::{MAX_FILE, respond};
use crate::script::{GraphScript, Rule, check_rules};
use crate::setup::Setup;
use crate::simulator::Simulator;

mod events;
mod inbound;
mod media;
mod templates;

/// Maximum size of an inbound message: the largest file in base64, and its caption.
const MAX_INBOUND: usize = MAX_FILE / 3 * 4 + (64 << 10);

pub(crate) fn router() -> Router<Arc<Simulator>> {
    Router::new()
        .route(
            "/inbound",
            post(inbound::post).layer(DefaultBodyLimit::max(MAX_INBOUND)),
        )
        .route("/forget", post(media::forget))
        .route("/preferences", post(events::preferences))
        .route("/template", post(templates::change))
        .route("/templates", put(templates::resize))
        .route("/setup", put(put_setup))
        .route("/account", post(events::account))
        .route("/event", post(events::any))
        .route("/verify", post(verify))
        .route("/faults", put(put_faults))
        .route("/script", get(script).put(put_script))
        .route("/counts", get(counts))
}

/// Error response of a control request.
pub(crate) struct ControlError(String);

impl ControlError {
    fn new(message: &str) -> Self {
        Self(message.to_owned())
    }
}

impl<E: std::error::Error> From<E> for ControlError {
    fn from(error: E) -> Self {
        Self(error.to_string())
    }
}

impl IntoResponse for ControlError {
    fn into_response(self) -> Response {
        respond(StatusCode::BAD_REQUEST, &json!({"error": self.0}))
    }
}

type Answer = Result<Response, ControlError>;

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ControlError> {
    Ok(serde_json::from_slice(body)?)
}

fn ok(body: &Value) -> Answer {
    Ok(respond(StatusCode::OK, body))
}

async fn put_faults(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let faults: Vec<Rule> = parse(&body)?;
    check_rules(&faults)?;
    let mut script = simulator.script.write();
    Arc::make_mut(&mut *script).faults = faults;
    ok(&json!({"success": true}))
}

async fn put_script(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let text = str::from_utf8(&body)?;
    let script = GraphScript::parse(text)?;
    *simulator.script.write() = Arc::new(script);
    ok(&json!({"success": true}))
}

async fn put_setup(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let setup: Setup = parse(&body)?;
    simulator.callbacks.receivers.lock().lacks_messages = !setup.is_subscribed_to("messages");
    simulator.callbacks.set_serial(setup.posts_serially);
    *simulator.setup.write() = setup;
    ok(&json!({"success": true}))
}

async fn script(State(simulator): State<Arc<Simulator>>) -> Answer {
    let script = simulator.script.read().clone();
    ok(&serde_json::to_value(&*script)?)
}

/// Sends a challenge to the callback address, as Meta does when the address is configured.
async fn verify(State(simulator): State<Arc<Simulator>>) -> Answer {
    let callbacks = &simulator.callbacks;
    let app = callbacks.receivers.lock().app.clone();
    let app = app.ok_or_else(|| ControlError::new("no webhook address is configured"))?;
    callbacks.client.verify(&app, None).await?;
    ok(&json!({"success": true}))
}

async fn counts(State(simulator): State<Arc<Simulator>>) -> Answer {
    let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    let (sends, callbacks) = (&simulator.sends, &simulator.callbacks.counts);
    ok(&json!({
        "accepted": read(&sends.accepted),
        "refused": read(&sends.refused),
        "shown": read(&sends.shown),
        "answers_lost": read(&sends.answers_lost),
        "uploads": read(&sends.uploads),
        "template_reads": read(&sends.template_reads),
        "webhook_posts": read(&callbacks.posts),
        "webhook_posts_failed": read(&callbacks.failed_posts),
        "updates_delivered": read(&callbacks.delivered),
        "updates_waiting": simulator.callbacks.waiting(),
        "updates_without_receiver": read(&callbacks.without_receiver),
        "updates_dropped": read(&callbacks.dropped),
    }))
}
