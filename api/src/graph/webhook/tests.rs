//! Tests of inbound messages in Meta's format, and of the replacement of ids.

use zajil_actors::inbound::InboundRecord;
use zajil_actors::inbound::changes::StoredChange;

use super::*;

/// Converts message 7, which has these fields and refers to message 5.
fn converted(mut message: Value) -> Value {
    message["channel_id"] = json!("A");
    message["reply_to"] = json!("B");
    message["at"] = json!(0);
    message["sender"] = json!({ "phone": 966_501_234_567_u64, "user": "100000000000001@lid" });
    let record = json!({
        "id": 7, "instance": 1, "received_at": 0, "message": message, "reply_to": 5,
    });
    let record: InboundRecord = serde_json::from_value(record).unwrap();
    let mut value = inbound::value(&record.message);
    let replacements = Replacements {
        change: None,
        inbound: Some(&record),
        public_url: None,
    };
    replacements.apply(&mut value);
    value
}

#[test]
fn messages_of_linked_phones_get_the_types_of_meta() {
    let (tap, target) = (json!({ "id": "y", "title": "Yes" }), "wamid.zajil.5");
    let edited = json!({ "type": "text", "text": { "body": "Hi" } });
    let file = json!({ "id": "keys", "mime_type": "image/png" });
    for (stored, kind, content) in [
        (
            json!({ "kind": "poll", "text": "Tea?" }),
            "text",
            json!({ "body": "Tea?" }),
        ),
        (
            json!({ "kind": "reaction" }),
            "reaction",
            json!({ "message_id": target }),
        ),
        (
            json!({ "kind": "delete" }),
            "revoke",
            json!({ "original_message_id": target }),
        ),
        (
            json!({ "kind": "edit", "text": "Hi" }),
            "edit",
            json!({ "original_message_id": target, "message": edited }),
        ),
        (
            json!({ "kind": "button", "selected": tap }),
            "button",
            json!({ "payload": "y", "text": "Yes" }),
        ),
        (
            json!({ "kind": "interactive", "selected": tap }),
            "interactive",
            json!({ "type": "button_reply", "button_reply": tap }),
        ),
        (
            json!({ "kind": "location", "text": "24.5,-46.25\nShop" }),
            "location",
            json!({ "latitude": 24.5, "longitude": -46.25, "name": "Shop" }),
        ),
        (
            json!({ "kind": "location", "text": "NaN,1" }),
            "unsupported",
            json!({ "type": "location" }),
        ),
        (
            json!({ "kind": "image", "media": file }),
            "image",
            json!({ "id": "7", "mime_type": "image/png", "sha256": "" }),
        ),
        (
            json!({ "kind": "system", "text": "Off." }),
            "system",
            json!({ "type": "notice", "body": "Off." }),
        ),
        (
            json!({ "kind": "call" }),
            "unsupported",
            json!({ "type": "call" }),
        ),
    ] {
        let value = converted(stored);

        let message = &value["messages"][0];
        assert_eq!((&message["type"], &message[kind]), (&json!(kind), &content));
        assert_eq!(message.to_string().matches(target).count(), 1, "{message}");
        let writer = json!({ "wa_id": "966501234567", "user_id": "", "profile": { "name": "" } });
        assert_eq!(value["contacts"], json!([writer]));
    }
}

#[test]
fn object_of_meta_changes_only_in_ids_and_url() {
    let object = |[id, quoted, file]: [&str; 3]| {
        json!({
            "id": id, "type": "audio", "context": { "id": quoted, "forwarded": true }, "new": null,
            "audio": { "id": file, "mime_type": "audio/ogg", "voice": true },
        })
    };
    let mut original = object(["A", "B", "C"]);
    original["audio"]["url"] = json!("https://files.example/C");

    let value = converted(json!({
        "kind": "audio", "channel_object": original.to_string(),
        "media": { "id": "C", "mime_type": "audio/ogg" },
    }));

    assert_eq!(
        value["messages"][0],
        object(["wamid.zajil.7", "wamid.zajil.5", "7"])
    );
}

/// Returns a body as it is posted, if its change names message 5 and belongs to this message 7.
fn relayed(mut body: Value, mut message: Value) -> Value {
    message["channel_id"] = json!("A");
    message["at"] = json!(0);
    message["sender"] = json!({ "phone": 966_501_234_567_u64 });
    let record = json!({ "id": 7, "instance": 1, "received_at": 0, "message": message });
    let record: InboundRecord = serde_json::from_value(record).unwrap();
    let change = json!({ "body": "", "ids": { "B": 5 }, "people": [], "received_at": 0 });
    let change: StoredChange = serde_json::from_value(change).unwrap();
    let replacements = Replacements {
        change: Some(&change),
        inbound: Some(&record),
        public_url: Some("https://zajil.example"),
    };
    replacements.apply(&mut body);
    body
}

#[test]
fn only_known_ids_in_fields_for_ids_are_replaced() {
    let body = |own: &str, known: &str| {
        json!({ "id": own, "edit": { "original_message_id": known }, "text": { "body": "B" },
            "new": [{ "message_id": known }, { "message_id": "C" }] })
    };

    let posted = relayed(body("A", "B"), json!({ "kind": "edit" }));

    assert_eq!(posted, body("wamid.zajil.7", "wamid.zajil.5"));
}

#[test]
fn echo_keeps_its_id_but_gets_our_file() {
    let body = |file: &str, url: &str| {
        let image = json!({ "id": file, "mime_type": "image/png", "url": url });
        json!({ "id": "A", "image": image })
    };
    let media = json!({ "id": "C", "mime_type": "image/png" });
    let echo = json!({ "kind": "image", "origin": "echo", "media": media });

    let posted = relayed(body("C", "https://files.example/C"), echo);

    assert_eq!(posted, body("7", "https://zajil.example/graph/7/content"));
}

#[test]
fn only_callback_data_of_zajil_is_removed() {
    let posted = |data: &str| {
        relayed(
            json!({ "biz_opaque_callback_data": data }),
            json!({ "kind": "text" }),
        )
    };

    assert_eq!(posted("3EB0A1B2C3D4E5F6071829"), json!({}));
    assert_eq!(
        posted("order 17"),
        json!({ "biz_opaque_callback_data": "order 17" })
    );
}
