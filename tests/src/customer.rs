//! API client of a customer. It sends messages and records the responses for the checker.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use http::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_model::message::Lane;
use zajil_model::message::lifecycle::Status;

use crate::clock::wall_micros;
use crate::http::{Http, RequestError, RequestOptions, Response};
use crate::ledger::{Accepted, Indeterminate, RequestLog};
use crate::load::phone_number;
use crate::node::NodeAddresses;
use crate::wait::millis;

mod graph;
mod must_succeed;
mod reads;
mod settling;

/// Delay between the attempts of a request that is repeated until it gets a response.
const RETRY_DELAY: Duration = millis(50);

/// Text message to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextMessage {
    /// Phone number of the recipient, in E.164.
    pub recipient: String,
    /// Client reference, which is also the text.
    pub client_ref: String,
    /// Whether the message uses the high lane.
    pub urgent: bool,
}

impl TextMessage {
    pub fn to(recipient: &str, client_ref: impl Into<String>) -> Self {
        Self {
            recipient: recipient.to_owned(),
            client_ref: client_ref.into(),
            urgent: false,
        }
    }

    /// Returns messages with the client references `name 0`, `name 1` and so on. They go to the
    /// first `recipients` phone numbers in turn.
    pub fn many(name: &str, count: u32, recipients: u32) -> Vec<Self> {
        let message = |n| Self::to(&phone_number(n % recipients), format!("{name} {n}"));
        (0..count).map(message).collect()
    }

    #[must_use]
    pub fn urgent(self) -> Self {
        Self {
            urgent: true,
            ..self
        }
    }

    fn lane(&self) -> Lane {
        if self.urgent {
            Lane::High
        } else {
            Lane::Normal
        }
    }

    /// Returns the request body that sends the message.
    pub fn body(&self, instance: u64) -> Value {
        let priority = if self.urgent { "high" } else { "normal" };
        json!({
            "instance": instance, "recipient": self.recipient, "content": self.client_ref,
            "client_ref": self.client_ref, "priority": priority,
        })
    }
}

/// Client with an API key. Clones share the key and the records.
#[derive(Clone, Debug)]
pub struct Customer {
    nodes: Arc<Vec<NodeAddresses>>,
    turn: Arc<AtomicUsize>,
    key: Arc<Mutex<String>>,
    http: Http,
    request_log: Arc<Mutex<RequestLog>>,
    requests: Arc<AtomicU64>,
}

impl Customer {
    /// Creates a client of one node.
    pub fn new(node: NodeAddresses, key: &str) -> Self {
        Self::load_balanced(vec![node], key)
    }

    /// Creates a client that sends each request to the next node, like a load balancer.
    pub fn load_balanced(nodes: Vec<NodeAddresses>, key: &str) -> Self {
        Self {
            nodes: Arc::new(nodes),
            turn: Arc::default(),
            key: Arc::new(Mutex::new(key.to_owned())),
            http: Http::new(),
            request_log: Arc::default(),
            requests: Arc::default(),
        }
    }

    /// Returns a client that uses only this node, and shares the records of this client.
    #[must_use]
    pub fn pinned_to(&self, node: &NodeAddresses) -> Self {
        Self {
            nodes: Arc::new(vec![node.clone()]),
            ..self.clone()
        }
    }

    /// Returns the address of the next running node.
    fn next_address(&self) -> Option<SocketAddr> {
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        let from = turn % self.nodes.len();
        let (before, after) = self.nodes.split_at(from);
        after.iter().chain(before).find_map(NodeAddresses::api)
    }

    pub fn key(&self) -> String {
        self.key.lock().clone()
    }

    /// Uses another key of the same account from now on.
    pub fn change_key(&self, key: String) {
        *self.key.lock() = key;
    }

    /// Returns the records so far.
    pub fn request_log(&self) -> RequestLog {
        self.request_log.lock().clone()
    }

    /// Calls the Integration API.
    ///
    /// # Errors
    /// There is no response.
    pub async fn call(
        &self,
        method: Method,
        path: &str,
        options: RequestOptions,
    ) -> Result<Response, RequestError> {
        let Some(address) = self.next_address() else {
            return Err(RequestError::NotSent("the node does not run".to_owned()));
        };
        let url = format!("http://{address}/integration/v1{path}");
        self.http
            .call(method, &url, options.with("x-api-key", self.key()))
            .await
    }

    /// Sends a GET request.
    ///
    /// # Panics
    /// There is no response.
    pub async fn get(&self, path: &str) -> Response {
        let result = self.call(Method::GET, path, RequestOptions::empty()).await;
        result.unwrap_or_else(|error| panic!("GET {path}: {error}"))
    }

    /// Sends a POST request with a JSON body.
    ///
    /// # Panics
    /// There is no response.
    pub async fn post(&self, path: &str, document: &Value) -> Response {
        let result = self
            .call(Method::POST, path, RequestOptions::json(document))
            .await;
        result.unwrap_or_else(|error| panic!("POST {path}: {error}"))
    }

    /// Sends one message and records the result.
    ///
    /// # Errors
    /// There is no response.
    pub async fn send(
        &self,
        instance: u64,
        message: &TextMessage,
    ) -> Result<Response, RequestError> {
        let options = RequestOptions::json(&message.body(instance));
        let since = wall_micros();
        self.submit(instance, options, std::slice::from_ref(message), since)
            .await
    }

    /// Sends one message by another route than `/messages/send`, such as `/messages/send-template`.
    /// `fields` are the fields that only this route has.
    ///
    /// # Errors
    /// There is no response.
    pub async fn send_via(
        &self,
        path: &str,
        instance: u64,
        message: &TextMessage,
        fields: &Value,
    ) -> Result<Response, RequestError> {
        let mut body = json!({
            "instance": instance, "recipient": message.recipient, "client_ref": message.client_ref,
        });
        for (name, value) in fields.as_object().into_iter().flatten() {
            body[name] = value.clone();
        }
        let (messages, since) = (std::slice::from_ref(message), wall_micros());
        self.submit_to(path, instance, RequestOptions::json(&body), messages, since)
            .await
    }

    /// Repeats a request with the same `Idempotency-Key` until the message is accepted or refused.
    pub async fn send_idempotently(&self, instance: u64, message: &TextMessage) -> Response {
        let (body, since) = (message.body(instance), wall_micros());
        loop {
            let options = RequestOptions::json(&body).with("idempotency-key", &message.client_ref);
            match self
                .submit(instance, options, std::slice::from_ref(message), since)
                .await
            {
                Ok(response) if !matches!(response.status, 409 | 429 | 503) => return response,
                Ok(_) | Err(_) => tokio::time::sleep(RETRY_DELAY).await,
            }
        }
    }

    /// Records that a message may have been accepted.
    pub fn record_indeterminate(&self, message: &TextMessage) {
        add_indeterminate(&mut self.request_log.lock(), std::slice::from_ref(message));
    }

    /// Sends 2 to 100 messages in one request and records the result.
    ///
    /// # Errors
    /// There is no response.
    pub async fn send_bulk(
        &self,
        instance: u64,
        messages: &[TextMessage],
    ) -> Result<Response, RequestError> {
        let bodies: Vec<_> = messages
            .iter()
            .map(|TextMessage { recipient, client_ref, .. }| {
                json!({ "recipient": recipient, "content": client_ref, "client_ref": client_ref })
            })
            .collect();
        let options = RequestOptions::json(&json!({ "instance": instance, "messages": bodies }));
        self.submit(instance, options, messages, wall_micros())
            .await
    }

    /// Sends messages and records the result. `since` is the time of the first attempt to send
    /// them.
    async fn submit(
        &self,
        instance: u64,
        options: RequestOptions,
        messages: &[TextMessage],
        since: i64,
    ) -> Result<Response, RequestError> {
        let path = if messages.len() == 1 {
            "/messages/send"
        } else {
            "/messages/send-bulk"
        };
        self.submit_to(path, instance, options, messages, since)
            .await
    }

    async fn submit_to(
        &self,
        path: &str,
        instance: u64,
        options: RequestOptions,
        messages: &[TextMessage],
        since: i64,
    ) -> Result<Response, RequestError> {
        let request = self.requests.fetch_add(1, Ordering::Relaxed);
        let result = self.call(Method::POST, path, options).await;
        let request_period = (since, wall_micros());
        let mut request_log = self.request_log.lock();
        match &result {
            Ok(response) if response.is_success() => {
                for (place, (message, id)) in messages.iter().zip(ids(response)).enumerate() {
                    request_log.accepted.push(Accepted {
                        id,
                        client_ref: message.client_ref.clone(),
                        recipient: message.recipient.clone(),
                        instance,
                        lane: message.lane(),
                        request: (request, place),
                        request_period,
                    });
                }
            }
            Ok(response) if response.error_code() == "outcome_unknown" => {
                add_indeterminate(&mut request_log, messages)
            }
            Ok(response) => request_log.refused.push(response.status),
            Err(RequestError::NotSent(_)) => {}
            Err(RequestError::ResponseLost(_)) => add_indeterminate(&mut request_log, messages),
        }
        result
    }

    /// Returns the status of a message.
    ///
    /// # Panics
    /// There is no response, or the node does not know the message.
    pub async fn status(&self, id: u64) -> Status {
        let response = self
            .get(&format!("/messages/{id}/status"))
            .await
            .expect_status(200);
        read_status(&response.data())
    }

    /// Waits until a message has a status.
    ///
    /// # Panics
    /// The message does not get the status within `timeout`.
    pub async fn await_status(&self, id: u64, wanted: Status, timeout: Duration) {
        crate::eventually(timeout, wanted, async || self.status(id).await).await;
    }

    /// Waits until a message is read.
    ///
    /// # Panics
    /// The message is not read within `timeout`.
    pub async fn await_read(&self, id: u64, timeout: Duration) {
        self.await_status(id, Status::Read, timeout).await;
    }

    /// Returns the exact number of messages of the account with a status.
    ///
    /// # Panics
    /// There is no response.
    pub async fn count(&self, status: Status) -> u64 {
        let path = format!("/messages?per_page=1&status={}", status.label());
        let response = self.get(&path).await.expect_status(200);
        response.data()["total"]
            .as_u64()
            .expect("a page has a total")
    }
}

fn add_indeterminate(request_log: &mut RequestLog, messages: &[TextMessage]) {
    let doubtful = messages.iter().map(|one| Indeterminate {
        client_ref: one.client_ref.clone(),
    });
    request_log.indeterminate.extend(doubtful);
}

/// Returns the ids in a response that accepted messages, in the order of the request.
///
/// # Panics
/// The response has no ids.
pub fn ids(response: &Response) -> Vec<u64> {
    let data = response.data();
    if let Some(id) = data["message_id"].as_u64() {
        return vec![id];
    }
    let ids = data["message_ids"]
        .as_array()
        .expect("a successful response has ids");
    ids.iter()
        .map(|id| id.as_u64().expect("an id is a number"))
        .collect()
}

fn read_status(document: &Value) -> Status {
    let word = document["status"].as_str().unwrap_or_default();
    Status::of_label(word).unwrap_or_else(|| panic!("{document} has no status"))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
