//! A shop changes its contacts at random and sends by every route, while its nodes are killed.
//!
//! In each round, the shop pauses its number, queues and schedules messages, makes its changes, and
//! then lets the messages go. The [`Ledger`] knows who must get each message and who must not.
//!
//! The story uses only the HTTP API, so `tests/src/every_route.rs` also runs it with real processes.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::message::Purpose;
use zajil_model::time::Timestamp;

use changes::Customers;
use ledger::Ledger;
use people::{Change, Number, People};
use routes::{ROUTES, Route, Timing};

// Without the paths, another crate that includes this file would not find its modules.
#[path = "story/changes.rs"]
mod changes;
#[path = "story/ledger.rs"]
mod ledger;
#[path = "story/people.rs"]
pub(super) mod people;
#[path = "story/routes.rs"]
pub(super) mod routes;

/// The group of all contacts in the story.
const GROUP: u8 = 5;

const CHANGES_IN_A_ROUND: usize = 16;

const SECOND: Duration = Duration::from_secs(1);

/// Longer than a campaign waits for deleted contacts to come back.
const PATIENCE: Duration = Duration::from_mins(20);

/// One node or several, with one account and one number.
pub(super) trait Nodes {
    fn now(&self) -> Timestamp;

    /// Returns the id of the number that sends.
    fn instance(&self) -> u64;

    async fn call(&self, request: &Request) -> Response;

    /// Kills a node during a request or just after it, and returns when the node is replaced. The
    /// higher the `moment`, the later the kill.
    async fn kill_during(&mut self, request: &Request, moment: u32) -> Option<Response>;

    /// Returns the recipient and the content of the messages that have left since the last call.
    async fn take_sent(&mut self) -> Vec<(String, String)>;
}

#[derive(Clone, Debug)]
pub(super) enum Request {
    Api {
        method: &'static str,
        path: String,
        content_type: &'static str,
        body: String,
    },
    /// Meta's notice that a person has a new phone number.
    Move { from: Number, to: Number },
}

#[derive(Debug)]
pub(super) struct Response {
    pub(super) status: u16,
    pub(super) text: String,
}

pub(super) struct Story<N> {
    pub(super) nodes: N,
    pub(super) ledger: Ledger,
    dice: SmallRng,
    /// The contacts as the API has last listed them.
    contacts: BTreeMap<Number, Value>,
}

impl Request {
    /// A request to the Integration API. The body `null` is left out.
    pub(super) fn api(method: &'static str, path: &str, body: &Value) -> Self {
        Self::json(method, format!("/integration/v1{path}"), body)
    }

    fn json(method: &'static str, path: String, body: &Value) -> Self {
        let body = (!body.is_null()).then(|| body.to_string());
        Self::Api {
            method,
            path,
            content_type: "application/json",
            body: body.unwrap_or_default(),
        }
    }

    fn csv(path: &str, body: String) -> Self {
        Self::Api {
            method: "POST",
            path: format!("/integration/v1{path}"),
            content_type: "text/csv",
            body,
        }
    }
}

impl Response {
    fn is_confirmed(&self) -> bool {
        matches!(self.status, 200 | 201)
    }

    pub(super) fn data(&self) -> Value {
        assert!(self.is_confirmed(), "{self:?}");
        let mut json: Value = serde_json::from_str(&self.text).expect("the response is JSON");
        json["data"].take()
    }
}

impl<N: Nodes> Story<N> {
    /// `people` describes the contacts that the nodes have already.
    pub(super) fn new(nodes: N, people: People, seed: u64) -> Self {
        Self {
            nodes,
            ledger: Ledger::new(people),
            dice: SmallRng::seed_from_u64(seed),
            contacts: BTreeMap::new(),
        }
    }

    /// `kills` is the share of the changes during which a node is killed.
    pub(super) async fn run(&mut self, rounds: usize, kills: f64) {
        let mut customers = Customers::new();
        for change in customers.first_imports() {
            self.carry_out(&change, None).await;
        }
        for round in 1..=rounds {
            println!("round {round}");
            Box::pin(self.run_round(&mut customers, kills)).await;
        }
    }

    /// Repeats a change until it is confirmed. A node is killed at `moment` of the first attempt.
    pub(super) async fn carry_out(&mut self, change: &Change, moment: Option<u32>) {
        self.note_sent().await;
        println!(
            "{}: {change:?}, kill at {moment:?}",
            self.ledger.people.step
        );
        let mut changed = self.ledger.people.clone();
        changed.apply(change);
        if let Some((request, moment)) = self.request_for(change).zip(moment) {
            let response = self.nodes.kill_during(&request, moment).await;
            if !response.is_some_and(|response| response.is_confirmed()) {
                self.read_contacts().await;
                self.check_refusals(&changed).await;
                changed.cases.insert("a kill in the middle of a change");
                self.repeat_until_confirmed(change, true).await;
            }
        } else {
            self.repeat_until_confirmed(change, false).await;
        }
        self.ledger.on_changed(change, changed);
        // All nodes of a cluster obey a change within a second.
        sleep(SECOND).await;
        self.read_contacts().await;
        let listed = Vec::from_iter(self.contacts.keys().copied());
        assert_eq!(listed, self.ledger.people.contacts());
    }

    /// Waits until everybody has the messages with this purpose that they must get.
    pub(super) async fn await_messages(&mut self, purpose: Purpose) {
        let deadline = self.nodes.now() + PATIENCE;
        loop {
            sleep(SECOND).await;
            self.note_sent().await;
            let missing = self.ledger.missing(purpose);
            if missing.is_empty() {
                break;
            }
            assert!(self.nodes.now() < deadline, "never sent: {missing:#?}");
        }
        // A message that should have been skipped may be the last one in its queue.
        sleep(2 * SECOND).await;
        self.note_sent().await;
    }

    /// Checks that other systems learn of each opt-out, and take no mark for one.
    pub(super) async fn check_opt_outs(&self) {
        let listed = self.get("/suppressions?per_page=100").await.text;
        let exported = self.get("/suppressions/export").await.text;
        let events = "/messages/changes?types=recipient.opted_out&limit=1000";
        let events = self.get(events).await.text;
        for (number, known) in &self.ledger.people.numbers {
            let phone = number.to_string();
            let shown = [&listed, &exported].map(|text| text.contains(&phone));
            let is_expected = shown == [known.has_opted_out(); 2];
            assert!(is_expected || known.is_given_up, "{phone}: {exported}");
            let has_event = events.contains(&phone);
            assert!(!has_event || known.has_ever_opted_out, "{phone}: {events}");
        }
    }

    /// Checks whom the API refuses marketing, with messages that never become due. After an
    /// interrupted change, each person is as they were, or as in `changed`.
    pub(super) async fn check_refusals(&self, changed: &People) {
        let next_week = (self.nodes.now() + Duration::from_hours(7 * 24)).to_string();
        for route in [Route::BulkToPhones, Route::BulkToContacts] {
            let fields = json!({ "content": "Sale", "purpose": "marketing", "send_at": next_week });
            for (number, result) in self.send_bulk(route, fields).await {
                let states = [&self.ledger.people, changed];
                let is_accepted = result["success"] == true;
                let fits = |people: &&People| people.may_accept(route, number, is_accepted);
                assert!(states.iter().any(fits), "{route:?} to {number}: {result}");

                // A mark is written before its contact, and lifted after it.
                let cells = self.contacts.get(&number).map(|own| &own["columns"]);
                let is_shown = cells.is_some_and(changes::has_marking_word)
                    && !changed.numbers[&number].is_given_up;
                assert!(!(is_shown && is_accepted), "{route:?}: {number} {cells:?}");
            }
        }
    }

    pub(super) async fn read_contacts(&mut self) {
        let path = format!("/contacts?group_id={GROUP}&per_page=100");
        let page = self.get(&path).await.data();
        let contacts = page["data"].as_array().expect("a page has entries").iter();
        let phone = |contact: &Value| contact["phone_number"].as_str().map(Number::of);
        let by_number = contacts.filter_map(|contact| Some((phone(contact)?, contact.clone())));
        self.contacts = by_number.collect();
    }

    pub(super) async fn note_sent(&mut self) {
        for (recipient, content) in self.nodes.take_sent().await {
            self.ledger.on_sent(Number::of(&recipient), &content);
        }
    }

    async fn run_round(&mut self, customers: &mut Customers, kills: f64) {
        let instance = format!("/instances/{}", self.nodes.instance());
        self.post(&format!("{instance}/pause"), Value::Null).await;
        let mut cancelled = Vec::new();
        for route in ROUTES {
            let timing = *route.timings().choose(&mut self.dice).expect("it has one");
            let purpose = self.choose_purpose();
            cancelled.extend(self.send(route, purpose, timing).await);
        }

        for _ in 0..CHANGES_IN_A_ROUND {
            let change = customers.choose_change(&self.ledger.people, &mut self.dice);
            let moment = self.choose_moment(kills, 5);
            self.carry_out(&change, moment).await;
            self.check_refusals(&self.ledger.people).await;
        }

        for id in cancelled {
            self.retry(id).await;
        }
        for route in ROUTES {
            if self.dice.random_bool(0.5) {
                let purpose = self.choose_purpose();
                self.send(route, purpose, Timing::Now).await;
            }
        }
        let resume = format!("{instance}/resume");
        if let Some(moment) = self.choose_moment(2.0 * kills, 30) {
            let request = Request::api("POST", &resume, &Value::Null);
            self.nodes.kill_during(&request, moment).await;
        }
        self.post(&resume, Value::Null).await;
        self.await_messages(Purpose::Service).await;
        self.await_messages(Purpose::Marketing).await;
        self.check_opt_outs().await;
    }

    async fn repeat_until_confirmed(&mut self, change: &Change, mut is_repeated: bool) {
        let deadline = self.nodes.now() + PATIENCE;
        while let Some(request) = self.request_for(change) {
            let response = self.nodes.call(&request).await;
            // An earlier attempt may have removed what the request names.
            if response.is_confirmed() || (is_repeated && matches!(response.status, 404 | 409)) {
                return;
            }
            let may_pass = matches!(response.status, 202 | 503) && self.nodes.now() < deadline;
            assert!(may_pass, "{request:?}: {response:?}");
            sleep(SECOND).await;
            self.read_contacts().await;
            is_repeated = true;
        }
    }

    fn choose_purpose(&mut self) -> Purpose {
        if self.dice.random_bool(0.8) {
            Purpose::Marketing
        } else {
            Purpose::Service
        }
    }

    fn choose_moment(&mut self, chance: f64, moments: u32) -> Option<u32> {
        let moment = self.dice.random_range(0..moments);
        self.dice.random_bool(chance).then_some(moment)
    }

    async fn get(&self, path: &str) -> Response {
        let request = Request::api("GET", path, &Value::Null);
        let response = self.nodes.call(&request).await;
        assert!(response.is_confirmed(), "{path}: {response:?}");
        response
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        let response = self.nodes.call(&Request::api("POST", path, &body)).await;
        assert!(response.is_confirmed(), "{path} {body}: {response:?}");
        response.data()
    }
}
