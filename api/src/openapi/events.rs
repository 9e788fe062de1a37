//! Adds the events of webhooks to the OpenAPI document, with the schemas of the types that make them.

use serde_json::{Map, Value, json};
use utoipa::PartialSchema;
use zajil_actors::webhooks::EventFormat;
use zajil_model::time::Timestamp;
use zajil_model::webhook::EventKind;

use super::ORIGIN;
use crate::ApiEventFormat;
use crate::event_format::data::{
    BatchData, DisabledData, GapData, InstanceData, OptOutData, ReceivedData, StatusData, TestData,
};

/// 2026-08-21, so that the document is always the same.
const EXAMPLE_TIME: Timestamp = Timestamp::from_seconds(1_787_306_400);

pub(super) fn add(document: &mut Value) {
    let format = ApiEventFormat::new(ORIGIN.to_owned());
    for kind in EventKind::ALL {
        let (name, data, required) = group(kind);
        let mut fields = Map::new();
        let cursor = "Value of `after` for `GET /messages/changes`, to read the later events.";
        fields.insert(
            "cursor".to_owned(),
            json!({ "type": ["string", "null"], "description": cursor }),
        );
        collect_fields(&data, document, &mut fields);
        let kinds = EventKind::ALL
            .into_iter()
            .filter(|it| group(*it).0 == name)
            .map(EventKind::label);
        let about = &data["description"];
        document["components"]["schemas"][name] = json!({
            "type": "object",
            "description": about,
            "required": ["type", "timestamp", "data"],
            "properties": {
                "type": { "type": "string", "enum": Vec::from_iter(kinds), "description": "Type of the event." },
                "timestamp": { "type": "string", "format": "date-time", "description": "Time of the event." },
                "data": { "type": "object", "required": required, "properties": fields, "description": about },
            },
        });
        let example: Value =
            serde_json::from_slice(&format.example(kind, EXAMPLE_TIME)).expect("a body is JSON");
        let schema = json!({ "$ref": format!("#/components/schemas/{name}") });
        document["webhooks"][kind.label()]["post"] = json!({
            "summary": about,
            "requestBody": { "content": { "application/json": { "schema": schema, "example": example } } },
            "responses": { "200": { "description": "Any 2xx status confirms the event." } },
        });
    }
}

/// Returns the name of an event's schema, that of its data, and the fields that it always has: also
/// if the message is no longer stored, or the person is erased.
fn group(kind: EventKind) -> (&'static str, Value, &'static [&'static str]) {
    use EventKind as Kind;
    let (name, schema, required): (_, _, &[&str]) = match kind {
        Kind::MessageReceived => ("ReceivedEvent", ReceivedData::schema(), &["id"]),
        Kind::InstanceConnected
        | Kind::InstanceDisconnected
        | Kind::InstanceRestricted
        | Kind::InstanceWarned => ("InstanceEvent", InstanceData::schema(), &["instance"]),
        Kind::BatchStarted | Kind::BatchProgress | Kind::BatchFinished => (
            "BatchEvent",
            BatchData::schema(),
            &["batch_id", "state", "taken"],
        ),
        Kind::RecipientOptedOut => ("OptOutEvent", OptOutData::schema(), &["recipient", "scope"]),
        Kind::EndpointDisabled => (
            "EndpointDisabledEvent",
            DisabledData::schema(),
            &["id", "url", "reason"],
        ),
        Kind::EndpointGap => ("EndpointGapEvent", GapData::schema(), &["since", "until"]),
        Kind::EndpointTest => ("EndpointTestEvent", TestData::schema(), &["message"]),
        _ => (
            "StatusEvent",
            StatusData::schema(),
            &["message_id", "status"],
        ),
    };
    (name, json!(schema), required)
}

/// Adds the fields of a schema, and of those that are flattened into it.
fn collect_fields(schema: &Value, document: &Value, fields: &mut Map<String, Value>) {
    let linked = schema["$ref"]
        .as_str()
        .and_then(|link| document.pointer(&link[1..]));
    let parts = ["allOf", "oneOf"]
        .into_iter()
        .filter_map(|key| schema[key].as_array());
    for part in parts.flatten().chain(linked) {
        collect_fields(part, document, fields);
    }
    fields.extend(
        schema["properties"]
            .as_object()
            .cloned()
            .unwrap_or_default(),
    );
}
