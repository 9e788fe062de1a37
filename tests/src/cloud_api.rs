//! Simulator process for Meta's Graph API (WhatsApp Cloud API), and instances that use it.
//!
//! Requests and callbacks pass through [proxies](TcpProxy), which a scenario can disconnect. The
//! address of a proxy never changes, so callbacks also reach a node that restarted on another port.

use std::collections::HashMap;
use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use http::Method;
use parking_lot::Mutex;
use ring::hmac;
use serde_json::{Value, json};
use zajil_graph_simulator::{LedgerLine, credentials, read_ledger};

use crate::http::{Http, RequestOptions, Response};
use crate::ledger::Frame;
use crate::node::{Node, NodeAddresses};
use crate::operator::{Operator, Pace};
use crate::program::Program;
use crate::simulator::Simulator;
use crate::tcp_proxy::{LoadBalancer, ProxyTarget, TcpProxy};

mod cluster;
pub mod many;
mod people;
mod relayed;
mod scenario;

pub use cluster::CloudCluster;
pub use people::People;
pub use scenario::{CloudScenario, CloudScenarioBuilder};

/// Text that the simulator prints before its address.
const LISTENS_AT: &str = "the Graph API simulator listens at http://";

#[derive(Debug)]
pub struct CloudApi {
    /// Proxy from nodes to the Graph API.
    pub graph_proxy: TcpProxy,
    /// Proxy from the Graph API to nodes.
    pub webhook_proxy: TcpProxy,
    receivers: Arc<LoadBalancer>,
    simulator: Simulator,
    /// Instances by phone number id.
    instances: HashMap<String, u64>,
    /// Bytes and lines of the ledger that were counted so far.
    counted: Mutex<(u64, usize)>,
    http: Http,
}

impl CloudApi {
    pub(crate) const NUMBERS: u32 = 10;

    /// Starts the simulator with a script and ten phone numbers. It records send requests in its
    /// ledger, a file in `folder`.
    ///
    /// # Errors
    /// The simulator ended, or did not print its address.
    pub async fn start(folder: &Path, script: &Value) -> Result<Self> {
        Self::start_as(Program::UnderTest, folder, script, Self::NUMBERS).await
    }

    pub(crate) async fn start_as(
        program: Program,
        folder: &Path,
        script: &Value,
        numbers: u32,
    ) -> Result<Self> {
        Self::start_with(
            program,
            folder,
            script,
            &["--numbers", &numbers.to_string()],
        )
        .await
    }

    /// `options` are further arguments of `zajil simulator --graph`.
    async fn start_with(
        program: Program,
        folder: &Path,
        script: &Value,
        options: &[&str],
    ) -> Result<Self> {
        let receivers = Arc::new(LoadBalancer::default());
        let webhook_proxy = TcpProxy::to(ProxyTarget::Nodes(receivers.clone())).await?;
        let node = format!("http://{}", webhook_proxy.address());
        let arguments = [&["--graph", "127.0.0.1:0", "--webhook", &node], options].concat();
        let simulator = Simulator::start(program, &arguments, LISTENS_AT, folder, script).await?;
        Ok(Self {
            graph_proxy: TcpProxy::to(ProxyTarget::Fixed(simulator.address)).await?,
            webhook_proxy,
            receivers,
            simulator,
            instances: HashMap::new(),
            counted: Mutex::default(),
            http: Http::new(),
        })
    }

    /// Returns the address of the simulator itself, without a proxy.
    pub(crate) const fn address(&self) -> SocketAddr {
        self.simulator.address
    }

    /// Returns the value for the setting `cloud.base_url`.
    pub fn base_url(&self) -> String {
        format!("http://{}", self.graph_proxy.address())
    }

    /// Adds a node that receives callbacks.
    pub fn send_webhooks_to(&self, node: &NodeAddresses) {
        self.receivers.add(node);
    }

    /// Creates an instance for the next phone number. Returns its id.
    ///
    /// # Panics
    /// The node refuses the request.
    pub async fn create_instance(&mut self, operator: &Operator, account: u64, pace: Pace) -> u64 {
        let place = u32::try_from(self.instances.len()).expect("there are few numbers");
        let (id, warnings) = create_numbered(operator, account, place, pace).await;
        assert!(warnings.is_null(), "{warnings}");
        self.instances
            .insert(credentials::phone_number_id(place), id);
        id
    }

    /// Returns the number of send requests that arrived so far.
    ///
    /// # Panics
    /// The ledger cannot be read.
    pub fn request_count(&self) -> usize {
        let (read_bytes, lines) = &mut *self.counted.lock();
        let mut added = Vec::new();
        let read = File::open(&self.simulator.ledger).and_then(|mut ledger| {
            ledger.seek(SeekFrom::Start(*read_bytes))?;
            ledger.read_to_end(&mut added)
        });
        *read_bytes += read.expect("the simulator made a ledger") as u64;
        *lines += added.iter().filter(|byte| **byte == b'\n').count();
        *lines
    }

    /// Returns all send requests in the order of their arrival.
    ///
    /// # Panics
    /// The ledger cannot be read.
    pub fn ledger(&self) -> Vec<LedgerLine> {
        let lines = read_ledger(&self.simulator.ledger).expect("the simulator made a ledger");
        lines
            .map(|line| line.expect("the ledger is readable"))
            .collect()
    }

    /// Returns the ledger as the checker reads it.
    pub fn frames(&self) -> Vec<Frame> {
        let mut attempts = HashMap::<String, u8>::new();
        let frame = |line: LedgerLine| {
            let id = line.id.unwrap_or_default();
            let attempt = attempts.entry(id.clone()).or_default();
            *attempt = attempt.saturating_add(1);
            let at = line.received_at.as_micros();
            Frame {
                id,
                instance: self
                    .instances
                    .get(&line.phone_number_id)
                    .copied()
                    .unwrap_or(0),
                recipient: line.recipient,
                // Requests do not contain the time of their submission, so use the time of arrival.
                handed_over_at: at,
                received_at: at,
                attempt: *attempt,
                shown: line.shown,
            }
        };
        self.ledger().into_iter().map(frame).collect()
    }

    /// Sends a command to the simulator.
    ///
    /// # Panics
    /// The simulator refuses the command.
    pub async fn command(&self, method: Method, path: &str, document: &Value) -> Response {
        let url = format!("http://{}/simulator/{path}", self.simulator.address);
        let response = self
            .http
            .call(method, &url, RequestOptions::json(document))
            .await;
        response.expect("the simulator responds").expect_status(200)
    }

    /// Calls the Graph API with the access token, as another system would. `path` follows the
    /// version.
    ///
    /// # Panics
    /// The simulator refuses the request.
    pub async fn call(&self, method: Method, path: &str, document: &Value) -> Value {
        let url = format!("http://{}/v25.0/{path}", self.simulator.address);
        let token = format!("Bearer {}", credentials::ACCESS_TOKEN);
        let options = RequestOptions::json(document).with("authorization", token);
        let response = self.http.call(method, &url, options).await;
        response
            .expect("the simulator responds")
            .expect_status(200)
            .json()
    }

    /// Applies these faults to all further send requests.
    pub async fn set_faults(&self, faults: Value) {
        self.command(Method::PUT, "faults", &faults).await;
    }

    /// Simulates a text from a person to the first phone number.
    pub async fn receive_text(&self, from: &str, text: &str) {
        let message = json!({ "from": from, "text": text });
        self.command(Method::POST, "inbound", &message).await;
    }

    /// Returns a counter of the simulator, such as `webhook_posts`.
    ///
    /// # Panics
    /// There is no such counter.
    pub async fn counter(&self, name: &str) -> u64 {
        let counts = self.command(Method::GET, "counts", &json!({})).await.json();
        let count = counts[name].as_u64();
        count.unwrap_or_else(|| panic!("no {name} in {counts}"))
    }
}

/// A version of the Graph API for which Meta has announced no end. With a real one, every new number
/// and every check would get a warning from three months before that day.
pub const ENDLESS_VERSION: &str = "v99.0";

/// Returns the request fields for `/messages/send-template` with a template that the simulator has
/// approved.
pub fn appointment_template() -> Value {
    json!({ "name": "appointment", "parameters": { "1": "Noura", "2": "Monday" } })
}

/// Posts callback events to a node, signed with `secret`.
///
/// # Panics
/// The node does not run or does not respond.
pub async fn post_signed_webhook(node: &Node, secret: &str, body: &str) -> Response {
    let address = node.addresses().api().expect("the node runs");
    let result = post_signed(&Http::new(), address, secret, body).await;
    result.expect("a running node responds")
}

/// Returns the id of the instance, and the warnings about its set-up.
async fn create_numbered(
    operator: &Operator,
    account: u64,
    place: u32,
    pace: Pace,
) -> (u64, Value) {
    let number = credentials::phone_number_id(place);
    let mut document = instance_request(&format!("cloud-{place}"), &number);
    // Without this option, the route of marketing and its price category depend on today's date.
    document["transport_settings"]["marketing_messages"] = json!("false");
    document["pacing"] = json!({
        "rate": { "count": pace.rate, "per": "second" }, "burst": pace.burst,
    });
    let made = operator.create_instance(account, &document).await;
    let made = made.expect_status(201).json();
    let id = made["data"]["id"].as_u64().expect("an instance has an id");
    (id, made["warnings"].clone())
}

/// Like [`post_signed_webhook`], on the connections of `http`.
///
/// # Errors
/// The node does not respond.
pub async fn post_signed(
    http: &Http,
    to: SocketAddr,
    secret: &str,
    body: &str,
) -> Result<Response> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let signed = hmac::sign(&key, body.as_bytes());
    let digits: String = signed
        .as_ref()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    let options = RequestOptions::bytes("application/json", body.to_owned())
        .with("x-hub-signature-256", format!("sha256={digits}"));
    let url = format!("http://{to}/webhooks/cloud/{}", credentials::APP_ID);
    Ok(http.call(Method::POST, &url, options).await?)
}

/// Returns a request that creates an instance with valid settings and secrets.
pub fn instance_request(name: &str, phone_number_id: &str) -> Value {
    json!({
        "instance_name": name,
        "transport": "cloud",
        "transport_settings": {
            "phone_number_id": phone_number_id,
            "waba_id": credentials::WABA_ID,
            "app_id": credentials::APP_ID,
        },
        "secrets": {
            "access_token": credentials::ACCESS_TOKEN,
            "app_secret": credentials::APP_SECRET,
            "verify_token": credentials::VERIFY_TOKEN,
        },
    })
}
