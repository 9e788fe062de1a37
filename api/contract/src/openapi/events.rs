//! Adds the events of webhooks to the OpenAPI document, with the schemas of the types that make them.

use serde_json::{Map, Value, json};
use utoipa::ToSchema;
use zajil_model::webhooks::EventKind;

use super::Examples;
use crate::events::{
    BatchData, DisabledData, GapData, InstanceData, LiftedOptOutData, OptOutData, ReceivedData,
    StatusData, TestData,
};
use crate::opt_outs::PossibleOptOutData;

type Describe = fn(&mut Value) -> Value;

pub(super) fn add(document: &mut Value, examples: &dyn Examples) {
    for kind in EventKind::ALL {
        let (name, describe, required) = group(kind);
        let data = describe(document);
        let mut fields = Map::new();
        let cursor = "Value of `after` for `GET /messages/changes`, to read the later events.";
        fields.insert(
            "cursor".to_owned(),
            json!({ "type": ["string", "null"], "description": cursor }),
        );
        collect_fields(&data, document, &mut fields);
        let kinds = EventKind::ALL
            .into_iter()
            .filter(|kind| group(*kind).0 == name)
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
        let schema = json!({ "$ref": format!("#/components/schemas/{name}") });
        document["webhooks"][kind.label()]["post"] = json!({
            "summary": about,
            "requestBody": { "content": { "application/json": { "schema": schema, "example": examples.event(kind) } } },
            "responses": { "200": { "description": "Any 2xx status confirms the event." } },
        });
    }
}

/// Returns the name of an event's schema, that of its data, and the fields that it always has: also
/// if the message is no longer stored, or the person is erased.
fn group(kind: EventKind) -> (&'static str, Describe, &'static [&'static str]) {
    use EventKind as Kind;
    match kind {
        Kind::MessageReceived => ("ReceivedEvent", describe::<ReceivedData>, &["id"]),
        Kind::InstanceConnected
        | Kind::InstanceDisconnected
        | Kind::InstanceRestricted
        | Kind::TemplateChanged
        | Kind::InstanceWarned => ("InstanceEvent", describe::<InstanceData>, &["instance"]),
        Kind::BatchStarted | Kind::BatchProgress | Kind::BatchFinished | Kind::BatchNotStarted => (
            "BatchEvent",
            describe::<BatchData>,
            &["batch_id", "state", "taken"],
        ),
        Kind::RecipientOptedOut => (
            "OptOutEvent",
            describe::<OptOutData>,
            &["recipient", "scope"],
        ),
        Kind::RecipientOptOutLifted => (
            "OptOutLiftedEvent",
            describe::<LiftedOptOutData>,
            &["recipient", "scope"],
        ),
        Kind::RecipientPossiblyOptedOut => (
            "PossibleOptOutEvent",
            describe::<PossibleOptOutData>,
            &["recipient"],
        ),
        Kind::EndpointDisabled => (
            "EndpointDisabledEvent",
            describe::<DisabledData>,
            &["id", "url", "reason"],
        ),
        Kind::EndpointGap => ("EndpointGapEvent", describe::<GapData>, &["since", "until"]),
        Kind::EndpointTest => ("EndpointTestEvent", describe::<TestData>, &["message"]),
        _ => (
            "StatusEvent",
            describe::<StatusData>,
            &["message_id", "status"],
        ),
    }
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

/// Returns the schema of `T`, and adds those that it refers to.
fn describe<T: ToSchema>(document: &mut Value) -> Value {
    let mut schemas = Vec::new();
    T::schemas(&mut schemas);
    for (name, schema) in schemas {
        document["components"]["schemas"][name] = json!(schema);
    }
    json!(T::schema())
}
