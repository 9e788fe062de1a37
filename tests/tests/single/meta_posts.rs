//! Builds callbacks as Meta writes them, for scenarios that must know every byte of one.

use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_SECRET, WABA_ID, display_number, phone_number_id};
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::{CloudScenario, post_signed_webhook};

pub(crate) const SARA: &str = "966501234567";
pub(crate) const OMAR: &str = "966509876543";

pub(crate) fn now() -> String {
    (wall_micros() / 1_000_000).to_string()
}

/// Returns a change about the `place`th number.
pub(crate) fn change(place: u32, field: &str, mut value: Value) -> Value {
    value["messaging_product"] = json!("whatsapp");
    value["metadata"] = json!({
        "display_phone_number": display_number(place), "phone_number_id": phone_number_id(place),
    });
    json!({ "field": field, "value": value })
}

pub(crate) fn callback_of(changes: &[Value]) -> Value {
    let entry = json!({ "id": WABA_ID, "changes": changes });
    json!({ "object": "whatsapp_business_account", "entry": [entry] })
}

/// Returns a callback with one change about the first number.
pub(crate) fn callback(field: &str, value: Value) -> Value {
    callback_of(&[change(0, field, value)])
}

/// Returns a text that a person writes now.
pub(crate) fn text(id: &str, from: &str, body: &str) -> Value {
    json!({ "id": id, "from": from, "timestamp": now(), "type": "text", "text": { "body": body } })
}

/// Returns a callback with one inbound message.
pub(crate) fn inbound(message: &Value) -> Value {
    callback("messages", json!({ "messages": [message] }))
}

/// Returns a callback with a text that staff write to Sara in the WhatsApp Business app.
pub(crate) fn echo(body: &str) -> Value {
    let mut echo = text("wamid.echo", &display_number(0), body);
    echo["to"] = json!(SARA);
    callback("smb_message_echoes", json!({ "message_echoes": [echo] }))
}

/// Returns a callback about a call from Sara.
pub(crate) fn call(event: &str) -> Value {
    let call = json!({
        "id": "wacid.1", "from": SARA, "to": display_number(0), "event": event,
        "direction": "USER_INITIATED", "timestamp": now(),
    });
    callback("calls", json!({ "calls": [call] }))
}

/// Returns a callback about a message of another program, which fails because Omar wants no
/// marketing.
pub(crate) fn foreign_failure() -> Value {
    let status = json!({
        "id": "wamid.foreign", "status": "failed", "timestamp": now(), "recipient_id": OMAR,
        "biz_opaque_callback_data": "of another program", "errors": [{ "code": 131_050 }],
    });
    callback("messages", json!({ "statuses": [status] }))
}

/// Posts a callback twice, as Meta does when it misses the response.
pub(crate) async fn post_twice(scenario: &CloudScenario, callback: &Value) {
    for _ in 0..2 {
        let response = post_signed_webhook(&scenario.node, APP_SECRET, &callback.to_string()).await;
        response.expect_status(200);
    }
}
