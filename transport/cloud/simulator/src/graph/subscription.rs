//! Graph API route `/{waba}/subscribed_apps`: turns the callbacks of a business account on and off,
//! and sets the callback address for messages. `/{app}/subscriptions` shows those of the app.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use http::{HeaderMap, StatusCode, Uri};
use serde_json::{Value, json};

use super::{ApiError, Target, WhatsAppAccount, is_app, respond};
use crate::credentials::APP_ID;
use crate::simulator::Simulator;

/// Fields that an app shows if it has subscribed to all.
const ALL_FIELDS: [&str; 11] = [
    "messages",
    "user_preferences",
    "message_template_status_update",
    "message_template_components_update",
    "template_category_update",
    "account_update",
    "phone_number_quality_update",
    "business_capability_update",
    "account_alerts",
    "security",
    "message_template_quality_update",
];

pub(super) async fn of_app(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    if target.id != APP_ID || !is_app(&headers) {
        return Err(ApiError::with_details(
            190,
            "The token of this app is required",
        ));
    }
    let fields = simulator.setup.read().webhook_fields.clone();
    let fields = fields.unwrap_or_else(|| ALL_FIELDS.map(str::to_owned).into());
    let fields: Vec<Value> = fields.iter().map(|name| json!({"name": name})).collect();
    let url = simulator.callbacks.receivers.lock().app.clone();
    let subscription = url.map(|url| {
        json!({
            "object": "whatsapp_business_account", "callback_url": url.to_string(),
            "active": true, "fields": fields,
        })
    });
    Ok(respond(
        StatusCode::OK,
        &json!({"data": subscription.as_slice()}),
    ))
}

/// Returns the field `webhook_configuration` of a number.
pub(super) fn of_number(simulator: &Simulator) -> Value {
    let (receivers, mut urls) = (simulator.callbacks.receivers.lock(), json!({}));
    for (name, uri) in [
        ("application", &receivers.app),
        ("whatsapp_business_account", &receivers.messages),
    ] {
        if let Some(uri) = uri {
            urls[name] = json!(uri.to_string());
        }
    }
    urls
}

pub(super) async fn list(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
) -> Result<Response, ApiError> {
    simulator.check_readable(&target.id)?;
    simulator.check_call_limit()?;
    let whatsapp_account = simulator.whatsapp_account(&target.id);
    let receivers = simulator.callbacks.receivers.lock();
    let mut app = json!({"whatsapp_business_api_data": {"id": APP_ID, "name": "Zajil simulator"}});
    if let Some(uri) = &receivers.messages {
        app["override_callback_uri"] = json!(uri.to_string());
    }
    let is_listed = match whatsapp_account {
        Some(kind) => kind == WhatsAppAccount::SeemsSubscribed,
        None => receivers.subscribed,
    };
    let data: Vec<Value> = is_listed.then_some(app).into_iter().collect();
    Ok(respond(StatusCode::OK, &json!({"data": data})))
}

pub(super) async fn subscribe(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
    body: Bytes,
) -> Result<Response, ApiError> {
    if simulator.whatsapp_account(&target.id) == Some(WhatsAppAccount::SeemsSubscribed) {
        return Ok(respond(StatusCode::OK, &json!({"success": true})));
    }
    simulator.check_messaging_account(&target.id)?;
    // The body is empty if the request sets no separate address for messages.
    let request: Value = serde_json::from_slice(&body).unwrap_or_default();
    let messages = match request["override_callback_uri"].as_str() {
        None => None,
        Some(uri) => Some(verified(&simulator, uri, request["verify_token"].as_str()).await?),
    };
    let mut receivers = simulator.callbacks.receivers.lock();
    receivers.subscribed = true;
    receivers.messages = messages;
    Ok(respond(StatusCode::OK, &json!({"success": true})))
}

async fn verified(simulator: &Simulator, uri: &str, token: Option<&str>) -> Result<Uri, ApiError> {
    let wrong = |details: &str| ApiError::with_details(100, details);
    if uri.len() > 200 {
        return Err(wrong(
            "'override_callback_uri' must be at most 200 characters",
        ));
    }
    let uri: Uri = uri
        .parse()
        .map_err(|_| wrong("'override_callback_uri' is not a URL"))?;
    let token = token.ok_or_else(|| wrong("'verify_token' is required"))?;
    let verified = simulator.callbacks.client.verify(&uri, Some(token)).await;
    verified.map_err(|error| ApiError::with_details(2200, error.to_string()))?;
    Ok(uri)
}

pub(super) async fn unsubscribe(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
) -> Result<Response, ApiError> {
    simulator.check_messaging_account(&target.id)?;
    let mut receivers = simulator.callbacks.receivers.lock();
    receivers.subscribed = false;
    receivers.messages = None;
    Ok(respond(StatusCode::OK, &json!({"success": true})))
}
