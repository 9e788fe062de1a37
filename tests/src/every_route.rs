//! Runs the story of `api/tests/api/every_route` with real nodes, which are killed with `kill -9`.

use std::collections::BTreeSet;

use anyhow::Result;
use http::Method;
use rand::RngExt as _;
use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::time::Timestamp;

use crate::clock::{Stopwatch, wall_micros};
use crate::cloud_api::{CloudApi, CloudCluster, CloudScenario, CloudScenarioBuilder};
use crate::cluster::ClusterBuilder;
use crate::http::{Http, RequestOptions};
use crate::node::{Node, NodeOptions};
use crate::operator::{Account, Pace};
use crate::test_run::seeded_rng;
use crate::wait::{millis, seconds, until};
use story::people::{Number, People};
use story::{Nodes, Request, Response, Story};

#[path = "../../api/tests/api/every_route/story.rs"]
mod story;

const ROUNDS: usize = 4;

/// Otherwise marketing would wait for up to half an hour after each kill.
const NO_WAIT: (&str, &str) = ("cloud.marketing_needs_callbacks", "false");

const PACE: Pace = Pace::new(80.0, 20);

enum Processes {
    One(Box<CloudScenario>),
    Three(Box<CloudCluster>),
}

struct RealNodes {
    processes: Processes,
    instance: u64,
    http: Http,
    /// Counts the kills, which meet each node in turn.
    kills: u8,
    /// The ids of the messages that the story has judged.
    judged: BTreeSet<String>,
}

/// # Errors
/// A process cannot be started.
pub async fn run_on_one_node() -> Result<()> {
    let options = NodeOptions::new().with(NO_WAIT.0, NO_WAIT.1);
    let builder = CloudScenarioBuilder::new().node_options(options);
    let scenario = builder.script(script()).pace(PACE).start().await?;
    let instance = scenario.instance;
    Box::pin(run(Processes::One(Box::new(scenario)), instance, 0.25)).await;
    Ok(())
}

/// # Errors
/// A process cannot be started.
pub async fn run_on_three_nodes() -> Result<()> {
    let builder = ClusterBuilder::new().with(NO_WAIT.0, NO_WAIT.1);
    let cloud = CloudCluster::start_with_script(builder, &[PACE], &script(), "every route").await?;
    cloud.post_callbacks_to_all();
    let instance = cloud.cluster.instances[0];
    Box::pin(run(Processes::Three(Box::new(cloud)), instance, 0.12)).await;
    Ok(())
}

fn script() -> Value {
    json!({ "limits": { "window": false, "pair_interval_ms": 0 } })
}

async fn run(processes: Processes, instance: u64, kills: f64) {
    let nodes = RealNodes {
        processes,
        instance,
        http: Http::new(),
        kills: 0,
        judged: BTreeSet::new(),
    };
    nodes.resend_when_in_doubt().await;
    let seed = seeded_rng("every_route").random();
    let mut story = Story::new(nodes, People::default(), seed);

    story.run(ROUNDS, kills).await;
}

impl Processes {
    fn node(&self, turn: u8) -> &Node {
        match self {
            Self::One(scenario) => &scenario.node,
            Self::Three(cloud) => cloud.cluster.node(1 + turn % 3),
        }
    }

    fn account(&self) -> &Account {
        match self {
            Self::One(scenario) => &scenario.account,
            Self::Three(cloud) => &cloud.cluster.account,
        }
    }

    fn cloud_api(&self) -> &CloudApi {
        match self {
            Self::One(scenario) => &scenario.cloud_api,
            Self::Three(cloud) => &cloud.cloud_api,
        }
    }

    async fn kill_and_start_again(&mut self, turn: u8) -> Result<()> {
        match self {
            Self::One(scenario) => {
                scenario.node.kill().await;
                scenario.node.start_again().await
            }
            Self::Three(cloud) => {
                cloud.cluster.kill(1 + turn % 3).await;
                cloud.cluster.start(1 + turn % 3).await?;
                cloud.cluster.await_balanced(seconds(120)).await;
                Ok(())
            }
        }
    }
}

impl RealNodes {
    /// Returns a call that borrows no node, so that one can be killed meanwhile.
    fn prepare(&self, request: &Request) -> Option<impl Future<Output = Option<Response>> + use<>> {
        let Request::Api {
            method,
            path,
            content_type,
            body,
        } = request
        else {
            return None;
        };
        // Every third kill meets the node that has the request.
        let node = self.processes.node(self.kills / 3);
        let url = format!("http://{}{path}", node.addresses().api()?);
        let key = &self.processes.account().key;
        let options = RequestOptions::bytes(content_type, body.clone())
            .with("x-api-key", key)
            .with("authorization", format!("Bearer {key}"))
            .timeout(seconds(60));
        let (http, method) = (self.http.clone(), method.parse().ok()?);
        Some(async move {
            let response = http.call(method, &url, options).await.ok()?;
            let (status, text) = (response.status, response.text());
            Some(Response { status, text })
        })
    }

    async fn get(&self, path: &str) -> Response {
        let call = self.prepare(&Request::api("GET", path, &Value::Null));
        let response = call.expect("the node runs").await;
        response.expect("a running node responds")
    }

    /// Meta recognises no repeated message, and the story demands that each one arrives.
    async fn resend_when_in_doubt(&self) {
        let (node, account) = (self.processes.node(0), self.processes.account().id);
        let address = node.addresses().operations().expect("the node runs");
        let change = json!({ "account_id": account.to_string(), "on_ambiguous": "resend" });
        let bearer = format!("Bearer {}", node.operator().token());
        let options = RequestOptions::json(&change).with("authorization", bearer);
        let url = format!("http://{address}/accounts");
        let changed = self.http.call(Method::PATCH, &url, options).await;
        changed.expect("a running node responds").expect_status(200);
    }

    /// Returns the messages that have the status `read`.
    async fn read_messages(&self) -> Vec<Value> {
        let (mut messages, mut cursor) = (Vec::new(), Some(String::new()));
        while let Some(after) = cursor {
            let path = format!("/messages?status=read&per_page=100{after}");
            let page = self.get(&path).await.data();
            messages.extend(page["data"].as_array().into_iter().flatten().cloned());
            let next = page["next_cursor"].as_str();
            cursor = next.map(|next| format!("&cursor={next}"));
        }
        messages
    }

    /// Returns when Zajil has stored the move.
    async fn report_move(&self, from: Number, to: Number) -> Response {
        let system = json!({
            "type": "user_changed_number", "body": "changed", "wa_id": to.to_string()[1..],
        });
        let message = json!({ "type": "system", "system": system });
        let notice = json!({ "from": from.to_string(), "message": message });
        // Meta's times are whole seconds, and the move must be later than the last message.
        sleep(seconds(1)).await;
        let cloud_api = self.processes.cloud_api();
        cloud_api.command(Method::POST, "inbound", &notice).await;
        until("the move is stored", seconds(120), async || {
            let person = self.get(&format!("/people/{from}")).await;
            person.text.contains(&to.to_string()).then_some(person)
        })
        .await
    }
}

impl Nodes for RealNodes {
    fn now(&self) -> Timestamp {
        Timestamp::from_micros(wall_micros())
    }

    fn instance(&self) -> u64 {
        self.instance
    }

    async fn call(&self, request: &Request) -> Response {
        if let Request::Move { from, to } = *request {
            return self.report_move(from, to).await;
        }
        let response = self.prepare(request).expect("the node runs").await;
        response.expect("a running node responds")
    }

    /// A change takes a few writes, of a few milliseconds each. A move is reported after the kill.
    async fn kill_during(&mut self, request: &Request, moment: u32) -> Option<Response> {
        let call = self.prepare(request);
        self.kills += 1;
        let kill = async {
            sleep(millis(4 * u64::from(moment))).await;
            self.processes.kill_and_start_again(self.kills).await
        };
        let (response, started) = tokio::join!(async { call?.await }, kill);
        started.expect("the node starts again");
        response
    }

    /// The ledger of the simulator has no contents. So this takes them from the API, and waits until
    /// that shows as many messages as the simulator has delivered.
    async fn take_sent(&mut self) -> Vec<(String, String)> {
        let (mut sent, waited) = (Vec::new(), Stopwatch::start());
        loop {
            let frames = self.processes.cloud_api().frames().into_iter();
            let shown: BTreeSet<_> = frames.filter(|own| own.shown).map(|own| own.id).collect();
            for message in self.read_messages().await {
                if self.judged.insert(message["id"].to_string()) {
                    let recipient = message["recipient_number"].as_str().unwrap_or_default();
                    sent.push((recipient.to_owned(), message.to_string()));
                }
            }
            if self.judged.len() >= shown.len() {
                return sent;
            }
            assert!(waited.elapsed() < seconds(300), "Meta got other messages");
            sleep(seconds(1)).await;
        }
    }
}
