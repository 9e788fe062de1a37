//! What Meta and a bot got in a conversation, in a form that two runs can share.
//!
//! Ids are not removed, but replaced by what they name. So a quote or a status with the id of
//! another message differs.

use std::collections::{BTreeMap, HashMap};

use http::Method;
use serde_json::{Value, json};
use zajil_tests::cloud_api::CloudApi;

pub(super) struct Transcript {
    /// Requests that Meta got, in their order.
    bodies: Vec<Value>,
    /// Events of the bot, by message and status.
    events: BTreeMap<String, Value>,
}

impl Transcript {
    /// `written` has Meta's ids of the inbound messages. `events` has the requests of the bot, then
    /// its inbound messages, then its statuses.
    pub(super) async fn new(meta: &CloudApi, written: &[Value], events: Vec<Value>) -> Self {
        let mut bodies = Vec::new();
        for line in meta.ledger() {
            let mut body = line.body;
            remove(&mut body, "biz_opaque_callback_data");
            if let Some(file) = line.media_id {
                let mut file = meta.call(Method::GET, &file, &json!({})).await;
                body["image"]["id"] = file["sha256"].take();
            }
            rename(&mut body, &places(written.iter()));
            bodies.push(body);
        }
        let messages = events.iter().filter(|event| event["event"] != "status");
        let ids = places(messages.map(|event| &event["id"]));
        let keyed = events.into_iter().map(|mut event| {
            rename(&mut event, &ids);
            if let Some(file) = change(&mut event, "/messages/0/image") {
                remove(file, "id");
            }
            (format!("{} {}", event["id"], event["status"]), event)
        });
        let events = keyed.collect();
        Self { bodies, events }
    }

    /// Applies what the manual lists as different to a run without Zajil.
    pub(super) fn with_documented_differences(mut self) -> Self {
        for body in &mut self.bodies {
            if let Some(Value::String(number)) = body.get_mut("to") {
                number.insert(0, '+');
            }
        }
        self
    }

    pub(super) fn assert_same(&self, expected: &Self) {
        assert_eq!(self.bodies, expected.bodies);
        for (key, event) in &expected.events {
            assert_eq!(self.events.get(key), Some(event));
        }
        assert_eq!(self.events.len(), expected.events.len());
    }
}

fn places<'a>(ids: impl Iterator<Item = &'a Value>) -> HashMap<String, usize> {
    let ids = ids.filter_map(Value::as_str).map(str::to_owned);
    ids.zip(0..).collect()
}

/// Replaces ids by their places, and times by whether they are written as Meta writes them.
fn rename(value: &mut Value, ids: &HashMap<String, usize>) {
    if let Some(time) = value.get_mut("timestamp") {
        *time = json!(
            time.as_str()
                .is_some_and(|text| text.parse::<u32>().is_ok())
        );
    }
    match value {
        Value::String(text) => {
            if let Some(place) = ids.get(text.as_str()) {
                *text = format!("message {place}");
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| rename(item, ids)),
        Value::Object(fields) => fields.values_mut().for_each(|field| rename(field, ids)),
        _ => {}
    }
}

fn change<'a>(event: &'a mut Value, path: &str) -> Option<&'a mut Value> {
    event.pointer_mut(&format!("/update/entry/0/changes/0/value{path}"))
}

fn remove(object: &mut Value, field: &str) {
    object.as_object_mut().expect("it has fields").remove(field);
}
