//! API client with the operator token. It creates accounts, API keys and instances.

use std::time::Duration;

use http::Method;
use serde_json::{Value, json};

use crate::clock::Stopwatch;
use crate::customer::Customer;
use crate::http::{Http, RequestOptions, Response};
use crate::node::NodeAddresses;
use crate::wait::seconds;

/// Highest possible quota of an API key, in requests per hour.
pub const UNLIMITED: u64 = 1_000_000_000;

/// Time limit for a response. It is longer than the time after which a node responds with 503
/// because of a slow database.
const RESPONSE_TIMEOUT: Duration = seconds(70);

/// Time limit for all attempts to create an account, key or instance. An interrupted attempt
/// reserves its name for up to two minutes, until a node rolls it back.
const CREATION_TIMEOUT: Duration = seconds(240);

/// Delay between attempts to create an account, key or instance. It is long, to relieve a slow
/// database.
const RETRY_DELAY: Duration = seconds(2);

/// Rate limit of an instance.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pace {
    /// Messages per second.
    pub rate: f64,
    /// Number of messages that may follow at once after a pause.
    pub burst: u32,
}

impl Pace {
    pub const fn new(rate: f64, burst: u32) -> Self {
        Self { rate, burst }
    }
}

/// Account with an API key that has all permissions.
#[derive(Clone, Debug)]
pub struct Account {
    pub id: u64,
    /// Secret of the API key.
    pub key: String,
}

#[derive(Clone, Debug)]
pub struct Operator {
    node: NodeAddresses,
    token: String,
    http: Http,
}

impl Operator {
    pub fn new(node: NodeAddresses, token: &str) -> Self {
        Self {
            node,
            token: token.to_owned(),
            http: Http::new(),
        }
    }

    /// Sends a POST request to the operations API.
    ///
    /// # Panics
    /// The node does not run or does not respond.
    pub async fn operations(&self, path: &str, document: Value) -> Response {
        let address = self.node.operations().expect("the node runs");
        let options = RequestOptions::json(&document)
            .timeout(RESPONSE_TIMEOUT)
            .with("authorization", self.bearer());
        let url = format!("http://{address}{path}");
        self.http
            .call(Method::POST, &url, options)
            .await
            .expect("a running node responds")
    }

    /// Calls the Dashboard API for an account.
    ///
    /// # Panics
    /// The node does not run or does not respond.
    pub async fn dashboard(
        &self,
        account: u64,
        method: Method,
        path: &str,
        document: Option<Value>,
    ) -> Response {
        let address = self.node.api().expect("the node runs");
        let options = document.map_or_else(RequestOptions::empty, |document| {
            RequestOptions::json(&document)
        });
        let options = options
            .timeout(RESPONSE_TIMEOUT)
            .with("authorization", self.bearer())
            .with("x-account", account.to_string());
        let url = format!("http://{address}/api/v1/dashboard{path}");
        self.http
            .call(method, &url, options)
            .await
            .expect("a running node responds")
    }

    pub fn token(&self) -> &str {
        &self.token
    }

    fn bearer(&self) -> String {
        format!("Bearer {}", self.token)
    }

    /// Creates an account, and an API key with all permissions and the highest quota. If the
    /// database is too slow, the account gets a number after its name.
    ///
    /// # Panics
    /// The node refuses the request.
    pub async fn create_account(&self, name: &str) -> Account {
        let mut attempts = Attempts::begin();
        let mut free_name = name.to_owned();
        let response = loop {
            let body = json!({ "name": free_name });
            let response = self.operations("/accounts", body).await;
            if response.status != 503 {
                break response;
            }
            attempts.pause(&response).await;
            // The last attempt may have created an account with this name, and accounts cannot be
            // deleted.
            free_name = format!("{name} {}", attempts.failed + 1);
        };
        let id = response.expect_status(201).data()["id"]
            .as_u64()
            .expect("an account has an id");
        let key = self.create_key(id, UNLIMITED).await;
        Account { id, key }
    }

    /// Creates an API key with all permissions and a quota of `limit` requests per hour.
    ///
    /// # Panics
    /// The node refuses the request.
    pub async fn create_key(&self, account: u64, limit: u64) -> String {
        let permissions = [
            "send_message",
            "read_messages",
            "manage_instances",
            "manage_contacts",
            "manage_templates",
            "manage_webhooks",
        ];
        let mut attempts = Attempts::begin();
        let response = loop {
            let body = json!({
                "name": "scenario", "permissions": permissions, "rate_limit": limit,
            });
            let response = self
                .dashboard(account, Method::POST, "/api-keys", Some(body))
                .await;
            if response.status != 503 {
                break response;
            }
            attempts.pause(&response).await;
        };
        let data = response.expect_status(201).data();
        data["key"]
            .as_str()
            .expect("a new key is shown once")
            .to_owned()
    }

    /// Creates an instance with a simulator. `settings` can contain the `address` of a simulator
    /// process. Without it, the node simulates the channel itself.
    ///
    /// # Panics
    /// The node refuses the request.
    pub async fn create_simulator_instance(
        &self,
        account: u64,
        name: &str,
        pace: Pace,
        settings: Value,
    ) -> u64 {
        let body = json!({
            "instance_name": name,
            "transport": "simulator",
            "transport_settings": settings,
            "pacing": pacing(pace),
        });
        let response = self.create_instance(account, &body).await;
        response.expect_status(201).data()["id"]
            .as_u64()
            .expect("an instance has an id")
    }

    /// Sends a request that creates an instance, and repeats it while the database is too slow.
    ///
    /// After a 503 response, the instance may exist. So it is deleted before the next attempt.
    ///
    /// # Panics
    /// The outcome is still unknown after `CREATION_TIMEOUT`.
    pub async fn create_instance(&self, account: u64, document: &Value) -> Response {
        let name = document["instance_name"].as_str().unwrap_or_default();
        let path = format!("/instances/{}", url_encoded(name));
        let mut attempts = Attempts::begin();
        loop {
            let response = self
                .dashboard(account, Method::POST, "/instances", Some(document.clone()))
                .await;
            let is_name_reserved = response.status == 422 && attempts.failed > 0;
            if response.status != 503 && !is_name_reserved {
                return response;
            }
            attempts.pause(&response).await;
            // If the deletion fails, the next attempt is refused, and the loop deletes the instance
            // again.
            self.dashboard(account, Method::DELETE, &path, None).await;
        }
    }

    /// Changes the rate limit of an instance.
    ///
    /// # Panics
    /// The node refuses the request.
    pub async fn set_pace(&self, account: u64, instance: u64, pace: Pace) {
        let path = format!("/instances/{instance}");
        let change = json!({ "pacing": pacing(pace) });
        let response = self
            .dashboard(account, Method::PATCH, &path, Some(change))
            .await;
        response.expect_status(200);
    }

    pub fn customer(&self, key: &str) -> Customer {
        Customer::new(self.node.clone(), key)
    }
}

fn pacing(pace: Pace) -> Value {
    json!({ "rate": { "count": pace.rate, "per": "second" }, "burst": pace.burst })
}

/// Attempts to create an account, key or instance while the database is slow.
struct Attempts {
    begun: Stopwatch,
    failed: u32,
}

impl Attempts {
    fn begin() -> Self {
        Self {
            begun: Stopwatch::start(),
            failed: 0,
        }
    }

    /// Waits before the next attempt. `response` is the response to the last attempt.
    ///
    /// # Panics
    /// The attempts have taken longer than [`CREATION_TIMEOUT`].
    async fn pause(&mut self, response: &Response) {
        let elapsed = self.begun.elapsed();
        let last = response.text();
        assert!(
            elapsed < CREATION_TIMEOUT,
            "still not created after {elapsed:?}: {last}"
        );
        self.failed += 1;
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Encodes a name as a segment of a path.
fn url_encoded(name: &str) -> String {
    name.bytes().map(|byte| format!("%{byte:02X}")).collect()
}
