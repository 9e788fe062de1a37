//! Handler of `POST /{phone}/messages`: checks the message, records it in the ledger file,
//! responds, and schedules its statuses.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use http::{HeaderMap, StatusCode, Uri};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

pub(crate) use message::{Message, Status};
pub(crate) use person::Person;

use crate::graph::{ApiError, Target, authorize, respond};
use crate::ledger::LedgerLine;
use crate::script::Fault;
use crate::simulator::Simulator;
use accept::Accepted;

mod accept;
mod content;
mod faults;
mod message;
mod person;
mod template;

/// The fault `StatusFirst` delays a response until the callback about its message was accepted, but
/// at most for this time.
const STATUS_FIRST_TIMEOUT: Duration = Duration::from_secs(5);

/// When this token is cancelled, the connection of the request closes without a response.
#[derive(Clone, Debug)]
pub(crate) struct Disconnect(pub(crate) CancellationToken);

pub(crate) async fn post(
    State(simulator): State<Arc<Simulator>>,
    Extension(disconnect): Extension<Disconnect>,
    Path(target): Path<Target>,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, ApiError> {
    let authorized = authorize(&headers);
    let written: Value = serde_json::from_slice(&body)
        .map_err(|error| ApiError::with_details(100, format!("not JSON: {error}")))?;
    let recorded = simulator
        .script
        .read()
        .record_bodies
        .then(|| written.clone());
    let request = content::decoded(written);
    if request.get("status").is_some() {
        authorized?;
        return mark_read(&simulator, &target.id, &request);
    }
    let is_marketing_api = uri.path().ends_with("/marketing_messages");
    let accepted = authorized
        .and_then(|()| accept::accept(&simulator, &target.id, &request, is_marketing_api));
    let line = ledger_line(&simulator, &target.id, &request, recorded, &accepted);
    simulator.record(&line)?;
    let accepted = accepted?;
    accepted.schedule(&simulator);
    answer(&simulator, &disconnect, &accepted).await;
    Ok(respond(StatusCode::OK, &accepted.response(&request)))
}

/// Waits until the response is due. Never returns if the response is to be lost.
async fn answer(simulator: &Simulator, disconnect: &Disconnect, accepted: &Accepted) {
    if accepted.faults.has(Fault::AnswerLost) {
        simulator.sends.answers_lost.fetch_add(1, Ordering::Relaxed);
        disconnect.0.cancel();
        std::future::pending::<()>().await;
    }
    if let Some(token) = &accepted.message.reported
        && tokio::time::timeout(STATUS_FIRST_TIMEOUT, token.cancelled())
            .await
            .is_err()
    {
        tracing::warn!(
            "sent a response before its status: no receiver accepted the webhook in time"
        );
    }
    if let Some(wait) = accepted.faults.answer_after() {
        tokio::time::sleep(wait).await;
    }
}

/// Responds to a read mark, with or without a typing indicator.
fn mark_read(simulator: &Simulator, id: &str, request: &Value) -> Result<Response, ApiError> {
    simulator.number(id)?;
    let of_message = request["message_id"].as_str();
    if request["status"] != "read" || !of_message.is_some_and(|id| id.starts_with("wamid.")) {
        let details = "'status' must be 'read' and 'message_id' the id of a message";
        return Err(ApiError::with_details(131_009, details));
    }
    Ok(respond(StatusCode::OK, &json!({"success": true})))
}

/// `recorded` is the body as it was written, if the script asks for bodies.
fn ledger_line(
    simulator: &Simulator,
    phone_number_id: &str,
    request: &Value,
    recorded: Option<Value>,
    accepted: &Result<Accepted, ApiError>,
) -> LedgerLine {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let accepted = accepted.as_ref();
    let named = || text(&request["to"]).or_else(|| text(&request["recipient"]));
    let kind = request["type"].as_str().unwrap_or("text");
    LedgerLine {
        id: text(&request["biz_opaque_callback_data"]),
        wamid: accepted
            .ok()
            .map(|accepted| accepted.message.wamid.to_string()),
        phone_number_id: phone_number_id.to_owned(),
        recipient: accept::recipient(request).map_or_else(
            |_| named().unwrap_or_default(),
            |accepted| accepted.address(),
        ),
        kind: kind.to_owned(),
        template: text(&request["template"]["name"]),
        media_id: accept::file(request).map(|(_, id)| id.to_owned()),
        received_at: simulator.clock.now(),
        accepted: accepted.is_ok(),
        code: accepted.err().map_or(0, |error| error.code),
        shown: accepted.is_ok_and(|accepted| accepted.faults.reaches()),
        billed: accepted
            .ok()
            .filter(|accepted| accepted.faults.reaches())
            .map(|accepted| accepted.message.category.to_owned()),
        body: recorded.into(),
    }
}
