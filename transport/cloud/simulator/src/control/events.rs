//! Control routes that simulate callback events: marketing opt-outs and account restrictions.

use std::sync::Arc;

use axum::extract::State;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use zajil_model::time::Timestamp;

use super::inbound::{receiver, sender};
use super::{Answer, ok, parse};
use crate::callbacks::{Update, contact, envelope};
use crate::simulator::Simulator;

#[derive(Clone, Copy, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
enum Preference {
    Stop,
    Resume,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Preferences {
    from: Option<String>,
    user_id: Option<String>,
    to: Option<String>,
    value: Preference,
}

/// Simulates a person who opts out of marketing messages, or in again.
pub(super) async fn preferences(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let request: Preferences = parse(&body)?;
    let number = receiver(&simulator, request.to.as_deref())?;
    let person = sender(request.from.as_deref(), request.user_id.as_deref())?;
    let mut preference = json!({
        "user_id": person.user_id,
        "category": "marketing_messages",
        "value": request.value,
        "timestamp": simulator.clock.now().as_seconds(),
    });
    if let Some(phone) = &person.phone {
        preference["wa_id"] = json!(phone);
    }
    let mut value = envelope(number);
    value["contacts"] = json!([contact(&person)]);
    value["user_preferences"] = json!([preference]);
    simulator.notify("user_preferences", value);
    ok(&json!({"success": true}))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Restriction {
    restriction: String,
    for_s: u32,
    /// Whether `health_status` shows the restriction, and messages are refused with error 368.
    #[serde(default)]
    enforced: bool,
}

/// Simulates that Meta restricts the account for some time. A time of 0 reverses an enforced
/// restriction without a callback.
pub(super) async fn account(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let request: Restriction = parse(&body)?;
    let until = simulator.clock.now().as_seconds() + i64::from(request.for_s);
    if request.enforced {
        let (kind, end) = (request.restriction.clone(), Timestamp::from_seconds(until));
        simulator.restrictions.write().insert(kind, end);
        if request.for_s == 0 {
            return ok(&json!({"success": true}));
        }
    }
    let restriction = json!({"restriction_type": request.restriction, "expiration": until});
    let value = json!({"event": "ACCOUNT_RESTRICTION", "restriction_info": [restriction]});
    simulator.notify("account_update", value);
    ok(&json!({"success": true}))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Event {
    field: String,
    value: Value,
}

/// Sends a callback with any field and value.
pub(super) async fn any(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let event: Event = parse(&body)?;
    simulator.notify(&event.field, event.value);
    ok(&json!({"success": true}))
}

impl Simulator {
    /// Sends a callback, if the app has subscribed to its field.
    pub(crate) fn notify(&self, field: &str, value: Value) {
        if self.setup.read().is_subscribed_to(field) {
            self.callbacks
                .push(self.clock.mono(), Update::event(field, value));
        }
    }
}
