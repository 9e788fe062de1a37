//! JSON bodies of the events that webhook endpoints get. `docs/reference/events.md` lists them.

use bytes::Bytes;
use http::Uri;
use serde::Serialize;
use zajil_actors::feed::FeedEvent;
use zajil_actors::feed::events::AccountEvent;
use zajil_actors::webhooks::{EventDetails, EventFormat, example_event};
use zajil_contract::events::{DisabledData, GapData, LiftedOptOutData, OptOutData, TestData};
use zajil_contract::opt_outs::PossibleOptOutData;
use zajil_contract::route::INTEGRATION;
use zajil_contract::time::ApiTime;
use zajil_model::time::Timestamp;
use zajil_model::webhooks::{EventKind, WebhookFormat};

use crate::call::request_url::RequestUrl;
use crate::call::router::Router;
use crate::graph;
use data::{
    UnstoredInbound, UnstoredMessage, show_batch_data, show_instance_data, show_received_data,
    show_status_data,
};

mod data;
mod feed;

/// Initial capacity of a body, in bytes. Few bodies are larger, so most need no second allocation.
const USUAL_BYTES: usize = 1_024;

pub(crate) fn serve(router: &mut Router) {
    router.serve(feed::list_changes);
}

/// Formats events with the same fields as the responses of the API.
#[derive(Debug)]
pub struct ApiEventFormat {
    /// URL of the Integration API, for links to files.
    api: RequestUrl,
    /// The setting `api.public_url`.
    public_url: Option<String>,
}

/// Body of an event, as Standard Webhooks specifies it.
#[derive(Serialize)]
struct EventBody<T> {
    r#type: &'static str,
    /// Time of the event, not of its delivery.
    timestamp: ApiTime,
    data: EventData<T>,
}

#[derive(Serialize)]
struct EventData<T> {
    #[serde(flatten)]
    about: T,
    /// Value of `after` for `GET /messages/changes`, to read the events after this one.
    cursor: Option<String>,
}

impl ApiEventFormat {
    /// `origin` is the start of the API's URL, such as `https://api.example.com`.
    pub fn new(origin: String) -> Self {
        let api = RequestUrl::new(Some(origin), &Uri::from_static(INTEGRATION));
        Self {
            api,
            public_url: None,
        }
    }

    /// Lets files in Meta's format have a `url`. Clients prefer it to their own base URL, so it
    /// must not be an address of the node, which they may be unable to reach.
    #[must_use]
    pub fn with_public_url(self, public_url: Option<String>) -> Self {
        Self { public_url, ..self }
    }
}

impl EventFormat for ApiEventFormat {
    fn body(&self, event: &EventDetails) -> Bytes {
        if event.format == WebhookFormat::Meta {
            return graph::webhook::body(event, self.public_url.as_deref());
        }
        match &event.event {
            FeedEvent::Status(_, change) => match show_status_data(event, change.status) {
                Some(data) => encode(event, data),
                None => encode(event, UnstoredMessage::from(change)),
            },
            FeedEvent::Account(_, about) => match about {
                // Only webhooks in Meta's format select a relayed change or a release.
                AccountEvent::Received { message }
                | AccountEvent::Released { message }
                | AccountEvent::Relayed {
                    change: message, ..
                } => match show_received_data(event, &self.api) {
                    Some(data) => encode(event, data),
                    None => encode(event, UnstoredInbound::from(*message)),
                },
                AccountEvent::OptOutLifted {
                    recipient,
                    scope,
                    remaining,
                } => {
                    let recipient = (!event.is_erased).then_some(recipient);
                    let data = LiftedOptOutData {
                        ended: OptOutData::new(recipient, *scope),
                        remaining_scope: remaining.map(Into::into),
                    };
                    encode(event, data)
                }
                AccountEvent::OptedOut { recipient, scope } => encode(
                    event,
                    OptOutData::new((!event.is_erased).then_some(recipient), *scope),
                ),
                AccountEvent::PossiblyOptedOut { recipient, message } => encode(
                    event,
                    PossibleOptOutData::new((!event.is_erased).then_some(recipient), *message),
                ),
                AccountEvent::Instance {
                    instance,
                    event: change,
                } => encode(event, show_instance_data(event, *instance, change)),
                AccountEvent::Batch(report) => encode(event, show_batch_data(report)),
                AccountEvent::EndpointDisabled {
                    endpoint,
                    url,
                    reason,
                } => encode(event, DisabledData::new(*endpoint, url, *reason)),
                AccountEvent::EndpointGap(gap) => encode(event, GapData::from(*gap)),
            },
        }
    }

    fn example(&self, format: WebhookFormat, kind: EventKind, now: Timestamp) -> Bytes {
        match example_event(kind, now) {
            Some(event) => self.body(&EventDetails { format, ..event }),
            None if format == WebhookFormat::Meta => graph::webhook::test_body(),
            None => to_json(kind, now, None, TestData::default()),
        }
    }

    fn list(&self, events: &[(String, Bytes)], now: Timestamp) -> Bytes {
        let mut json = Vec::with_capacity(events.len() * USUAL_BYTES);
        json.extend_from_slice(br#"{"type":"events","timestamp":"#);
        serde_json::to_writer(&mut json, &ApiTime(now)).ok();
        json.extend_from_slice(br#","data":{"events":["#);
        for (index, (id, body)) in events.iter().enumerate() {
            if index > 0 {
                json.push(b',');
            }
            // Ids need no escaping, and a body is an object: `id` becomes its first field.
            for part in [br#"{"id":""#.as_slice(), id.as_bytes(), b"\",", &body[1..]] {
                json.extend_from_slice(part);
            }
        }
        json.extend_from_slice(b"]}}");
        json.into()
    }
}

fn encode<T: Serialize>(event: &EventDetails, data: T) -> Bytes {
    let cursor = event.cursor.for_client(event.last_fork);
    to_json(event.kind, event.event.at(), cursor, data)
}

fn to_json<T: Serialize>(
    kind: EventKind,
    at: Timestamp,
    cursor: Option<String>,
    about: T,
) -> Bytes {
    let body = EventBody {
        r#type: kind.label(),
        timestamp: ApiTime(at),
        data: EventData { about, cursor },
    };
    let mut json = Vec::with_capacity(USUAL_BYTES);
    // Serialization fails only for maps whose keys are not strings. No event contains such a map.
    serde_json::to_writer(&mut json, &body).ok();
    json.into()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use zajil_model::message::lifecycle::Status;
    use zajil_model::message::limits;

    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn format() -> ApiEventFormat {
        ApiEventFormat::new("https://api.example.com".to_owned())
    }

    fn example(kind: EventKind) -> Value {
        serde_json::from_slice(&format().example(WebhookFormat::Zajil, kind, NOW)).unwrap()
    }

    #[test]
    fn every_kind_has_an_example_with_its_type() {
        for kind in EventKind::ALL {
            let event = example(kind);

            assert_eq!(event["type"], kind.label());
            assert_eq!(event["timestamp"], "2027-01-15T08:00:00.000000Z");
            let fields = event["data"].as_object().unwrap();
            assert!(fields.len() > 1, "{event}");
        }
    }

    #[test]
    fn list_has_each_event_with_its_id() {
        let kinds = [EventKind::MessageRead, EventKind::EndpointGap];
        let events = kinds.map(|kind| {
            (
                kind.label().to_owned(),
                format().example(WebhookFormat::Zajil, kind, NOW),
            )
        });

        let list: Value = serde_json::from_slice(&format().list(&events, NOW)).unwrap();

        let data = kinds.map(|kind| {
            let mut event = example(kind);
            event["id"] = json!(kind.label());
            event
        });
        let timestamp = "2027-01-15T08:00:00.000000Z";
        assert_eq!(
            list,
            json!({"type": "events", "timestamp": timestamp, "data": {"events": data}})
        );
    }

    #[test]
    fn status_is_that_of_the_event_and_not_the_current_one() {
        let mut event = example_event(EventKind::MessageRead, NOW).unwrap();
        let FeedEvent::Status(_, change) = &mut event.event else {
            panic!("a status")
        };
        change.status = Status::Sent;

        let body: Value = serde_json::from_slice(&format().body(&event)).unwrap();

        assert_eq!(body["data"]["status"], "sent");
        assert!(body["data"]["read_at"].is_string(), "{body}");
    }

    #[test]
    fn received_file_has_a_complete_url() {
        let media = example(EventKind::MessageReceived)["data"]["media"].clone();

        let id = &media["id"];
        let url = format!("https://api.example.com/integration/v1/media/{id}/content");
        assert_eq!(media["url"], json!(url));
    }

    fn received(text: &str) -> Bytes {
        let mut event = example_event(EventKind::MessageReceived, NOW).unwrap();
        event.inbound.as_mut().unwrap().message.text = Some(text.into());
        format().body(&event)
    }

    #[test]
    fn body_with_any_received_text_is_below_20_kb() {
        for text in ["\u{1}", "\"", "🎉", "ع"] {
            let body = received(&text.repeat(50_000));

            assert!(body.len() < 20_000, "{text:?}: {}", body.len());
            let body: Value = serde_json::from_slice(&body).unwrap();
            assert_eq!(body["data"]["truncated"], true);
        }
        let longest = "🎉".repeat(limits::MAX_CONTENT);
        let body: Value = serde_json::from_slice(&received(&longest)).unwrap();
        assert_eq!(body["data"]["content"], longest);
    }

    #[test]
    fn event_whose_message_is_no_longer_stored_still_names_it() {
        let mut sent = example_event(EventKind::MessageSent, NOW).unwrap();
        let mut received = example_event(EventKind::MessageReceived, NOW).unwrap();
        (sent.message, received.inbound) = (None, None);

        let [sent, received] = [sent, received].map(|event| {
            let body: Value = serde_json::from_slice(&format().body(&event)).unwrap();
            body["data"].clone()
        });

        assert_eq!(sent["status"], "sent");
        assert!(sent["message_id"].is_u64() && received["id"].is_u64());
    }
}
