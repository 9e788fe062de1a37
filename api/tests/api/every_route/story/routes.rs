//! The ways in which the shop sends a message to everybody.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_model::message::Purpose;

use super::people::Number;
use super::{GROUP, Nodes, Request, Story};

/// Some scheduled messages become due during the changes of a round, and the others afterwards.
const SCHEDULED_IN: Duration = Duration::from_secs(20);

pub(crate) const ROUTES: [Route; 12] = [
    Route::Contacts,
    Route::FixedContacts,
    Route::ContactsWithStatusInText,
    Route::ContactsOfAnyStatus,
    Route::BlockedContacts,
    Route::File,
    Route::FileOfAnyStatus,
    Route::SingleToPhone,
    Route::SingleToContact,
    Route::BulkToPhones,
    Route::BulkToContacts,
    Route::Graph,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Contacts,
    /// With the audience mode `fixed`.
    FixedContacts,
    /// A placeholder uses the column of a mark, which overrides nothing.
    ContactsWithStatusInText,
    /// A campaign to contacts with the filter `Status=*`.
    ContactsOfAnyStatus,
    /// A campaign to contacts with the filter `Status=Blocked`.
    BlockedContacts,
    File,
    /// With `Status=*`, which overrides only the file's own cells.
    FileOfAnyStatus,
    SingleToPhone,
    SingleToContact,
    BulkToPhones,
    BulkToContacts,
    Graph,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Timing {
    Now,
    Scheduled,
    /// The campaign is cancelled before it starts, and a retry sends its rows.
    Retried,
}

impl Route {
    pub(super) const fn overrides_status(self) -> bool {
        matches!(self, Self::ContactsOfAnyStatus | Self::BlockedContacts)
    }

    pub(super) const fn is_to_contacts(self) -> bool {
        !matches!(
            self,
            Self::File
                | Self::FileOfAnyStatus
                | Self::SingleToPhone
                | Self::BulkToPhones
                | Self::Graph
        )
    }

    pub(super) const fn timings(self) -> &'static [Timing] {
        match self {
            Self::Graph => &[Timing::Now],
            Self::SingleToPhone
            | Self::SingleToContact
            | Self::BulkToPhones
            | Self::BulkToContacts => &[Timing::Now, Timing::Scheduled],
            _ => &[Timing::Now, Timing::Scheduled, Timing::Retried],
        }
    }
}

impl<N: Nodes> Story<N> {
    /// Returns the id of a campaign that waits for its retry.
    pub(crate) async fn send(
        &mut self,
        route: Route,
        purpose: Purpose,
        timing: Timing,
    ) -> Option<u64> {
        let label = self.ledger.on_requested(route, purpose);
        println!("{label}: {route:?}, {purpose:?}, {timing:?}");
        let due = (timing == Timing::Scheduled).then(|| self.nodes.now() + SCHEDULED_IN);
        let due = due.map(|time| time.to_string());
        let fields = json!({ "content": label, "purpose": purpose });
        let with_time = |name: &str| with(fields.clone(), name, json!(due));
        match route {
            Route::SingleToPhone | Route::SingleToContact => {
                self.send_singles(route, &with_time("send_at")).await;
            }
            Route::BulkToPhones | Route::BulkToContacts => {
                self.send_bulk(route, with_time("send_at")).await;
            }
            Route::Graph => self.send_by_graph(&label, purpose).await,
            _ => {
                let id = self.create_campaign(route, with_time("start_at")).await;
                let step = match timing {
                    Timing::Now => "start",
                    Timing::Scheduled => return None,
                    Timing::Retried => "cancel",
                };
                self.post(&format!("/batches/{id}/{step}"), json!({})).await;
                return (timing == Timing::Retried).then_some(id);
            }
        }
        None
    }

    pub(crate) async fn retry(&self, id: u64) {
        let reasons = json!({ "reasons": ["cancelled"] });
        let retry = self.post(&format!("/batches/{id}/retry"), reasons).await;
        let start = format!("/batches/{}/start", retry["id"]);
        self.post(&start, json!({})).await;
    }

    /// Returns the result for each recipient.
    pub(super) async fn send_bulk(&self, route: Route, mut body: Value) -> Vec<(Number, Value)> {
        let (numbers, messages): (Vec<_>, Vec<_>) = self.recipients(route).into_iter().unzip();
        body["instance"] = json!(self.nodes.instance().to_string());
        body["messages"] = json!(messages);
        let sent = self.post("/messages/send-bulk", body).await;
        let results = sent["results"].as_array().expect("each has a result");
        numbers.into_iter().zip(results.iter().cloned()).collect()
    }

    async fn send_singles(&self, route: Route, fields: &Value) {
        for (_, mut message) in self.recipients(route) {
            message["instance"] = json!(self.nodes.instance().to_string());
            for name in ["content", "purpose", "send_at"] {
                message[name] = fields[name].clone();
            }
            self.submit(&Request::api("POST", "/messages/send", &message))
                .await;
        }
    }

    /// In Meta's format, only a template can be marketing.
    async fn send_by_graph(&self, label: &str, purpose: Purpose) {
        let message = if purpose == Purpose::Marketing {
            let values = [label, "20 %"].map(|text| json!({ "type": "text", "text": text }));
            json!({ "type": "template", "template": {
                "name": "autumn_offer", "language": { "code": "en_US" },
                "components": [{ "type": "body", "parameters": values }],
            } })
        } else {
            json!({ "type": "text", "text": { "body": label } })
        };
        let message = with(message, "messaging_product", json!("whatsapp"));
        let message = with(message, "biz_opaque_callback_data", json!(label));
        let path = format!("/graph/v23.0/{}/messages", self.nodes.instance());
        for number in self.ledger.people.numbers.keys() {
            let message = with(message.clone(), "to", json!(number.to_string()));
            self.submit(&Request::json("POST", path.clone(), &message))
                .await;
        }
    }

    /// Zajil may refuse a message at once, or skip it later. The ledger judges both.
    async fn submit(&self, request: &Request) {
        let response = self.nodes.call(request).await;
        assert!(response.status < 500, "{request:?}: {response:?}");
    }

    async fn create_campaign(&self, route: Route, mut new: Value) -> u64 {
        let label = new["content"].as_str().unwrap_or_default().to_owned();
        new["name"] = json!(label);
        new["instance"] = json!(self.nodes.instance().to_string());
        match route {
            Route::FixedContacts => new["audience_mode"] = json!("fixed"),
            Route::ContactsWithStatusInText => new["content"] = json!(label + " {{Status|none}}"),
            Route::ContactsOfAnyStatus | Route::FileOfAnyStatus => {
                new["only"] = json!(["Status=*"]);
            }
            Route::BlockedContacts => new["only"] = json!(["Status=Blocked"]),
            _ => {}
        }
        let id = self.post("/batches", new).await["id"].as_u64();
        let id = id.expect("a campaign has an id");
        if route.is_to_contacts() {
            let audience = json!({ "group_id": GROUP });
            self.post(&format!("/batches/{id}/audience"), audience)
                .await;
        } else {
            let status = if route == Route::File {
                "Active"
            } else {
                "Blocked"
            };
            let numbers = self.ledger.people.numbers.keys();
            let rows = String::from_iter(numbers.map(|number| format!("{number},{status}\n")));
            let path = format!("/batches/{id}/recipients");
            let upload = Request::csv(&path, format!("phone,Status\n{rows}"));
            let uploaded = self.nodes.call(&upload).await;
            assert!(uploaded.is_confirmed(), "{uploaded:?}");
        }
        self.post(&format!("/batches/{id}/seal"), json!({})).await;
        id
    }

    /// Returns everybody whom the route can name, with the field that names them.
    fn recipients(&self, route: Route) -> Vec<(Number, Value)> {
        if route.is_to_contacts() {
            let contacts = self.contacts.iter();
            let by_id = contacts.map(|(number, own)| (*number, json!({ "contact_id": own["id"] })));
            return by_id.collect();
        }
        let numbers = self.ledger.people.numbers.keys();
        let unknown = self.contacts.keys();
        let unknown = unknown.filter(|number| !self.ledger.people.numbers.contains_key(number));
        let by_phone = |number: &Number| (*number, json!({ "recipient": number.to_string() }));
        numbers.chain(unknown).map(by_phone).collect()
    }
}

fn with(mut object: Value, name: &str, value: Value) -> Value {
    object[name] = value;
    object
}
