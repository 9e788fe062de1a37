//! The cluster of the journey: three nodes with keys, their database proxies, Meta and a webhook.

use std::time::Duration;

use anyhow::Result;
use http::Method;
use rand::rngs::StdRng;
use serde_json::json;
use tempfile::TempDir;
use zajil_graph_simulator::credentials::phone_number_id;
use zajil_tests::cloud_api::{CloudApi, CloudCluster};
use zajil_tests::cluster::{Cluster, ClusterBuilder, CqlProxy};
use zajil_tests::cql::Cql;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::program::{self, Program};
use zajil_tests::test_run::temp_folder;
use zajil_tests::wait::{await_with_progress, millis, seconds};
use zajil_tests::webhook_receiver::{Reaction, WebhookReceiver};

use super::campaigns::MARKETING_CAP;
use super::ledger::Ledger;
use super::traffic::CUSTOMERS;

pub(super) const NODES: [u8; 3] = [1, 2, 3];

/// Rate of every number. It is low enough that a small bulk keeps a number busy for seconds.
pub(super) const PACE: Pace = Pace::new(10.0, 2);

/// How many numbers carry the steady traffic. Phases may add further numbers for their own work.
pub(super) const STEADY_NUMBERS: usize = 3;

/// Time without progress after which a wait fails. It is far longer than any step needs, because
/// the machine may be busy.
pub(super) const PATIENCE: Duration = seconds(90);

/// The fields are dropped in this order, so that the nodes end first.
pub(super) struct Journey {
    pub(super) cloud: CloudCluster,
    proxies: Vec<CqlProxy>,
    pub(super) webhook: WebhookReceiver,
    pub(super) ledger: Ledger,
    pub(super) rng: StdRng,
    /// The node that the last fault has hit.
    pub(super) victim: u8,
    _keys: TempDir,
}

impl Journey {
    pub(super) async fn start(program: Program, daily_limit: u32, rng: StdRng) -> Result<Self> {
        let (cql, keys) = (Cql::shared("journey").await, temp_folder()?);
        let mut builder = ClusterBuilder::new()
            .run_as(program)
            .keys(program::create_keys(keys.path()).await?)
            // Give a slow machine the time to hand over all shards.
            .with("node.drain_timeout", "50s");
        let mut proxies = Vec::new();
        for node in NODES {
            let proxy = CqlProxy::open(&cql).await?;
            builder = builder.database_address(node, proxy.address());
            proxies.push(proxy);
        }
        let script = json!({ "limits": { "people_a_day": daily_limit } });
        let paces = [PACE; STEADY_NUMBERS];
        let mut journey = Self {
            cloud: CloudCluster::start_with_script(builder, &paces, &script, "journey").await?,
            proxies,
            webhook: WebhookReceiver::start().await?,
            ledger: Ledger::new(daily_limit),
            rng,
            victim: NODES[0],
            _keys: keys,
        };
        journey.cloud.post_callbacks_to_all();
        journey.configure_account().await;
        for instance in journey.cluster().instances.clone() {
            journey.open_windows(instance, 0..CUSTOMERS).await;
        }
        Ok(journey)
    }

    pub(super) const fn cluster(&self) -> &Cluster {
        &self.cloud.cluster
    }

    pub(super) const fn meta(&self) -> &CloudApi {
        &self.cloud.cloud_api
    }

    /// Returns the proxy between a node and the database.
    pub(super) fn proxy(&self, node: u8) -> &CqlProxy {
        &self.proxies[usize::from(node) - 1]
    }

    /// Delays the responses of the database to all nodes.
    pub(super) fn delay_responses(&self, delay: Duration) {
        for proxy in &self.proxies {
            proxy.delay_responses(delay);
        }
    }

    /// Ends a fault: makes the database quick again, and starts the node that has ended.
    pub(super) async fn start_again(&mut self, node: u8) -> Result<()> {
        self.delay_responses(Duration::ZERO);
        self.cloud.cluster.start(node).await
    }

    /// Returns the index of an instance among the numbers of Meta.
    pub(super) fn place_of(&self, instance: u64) -> u32 {
        let mut all = self.cluster().instances.iter();
        let place = all.position(|id| *id == instance);
        place.expect("the instance is one of the cluster") as u32
    }

    /// Selects the node after the last victim. So the faults hit all nodes in turn, including the
    /// one that keeps the counts of the marketing cap and the daily limit.
    pub(super) const fn next_victim(&mut self) -> u8 {
        self.victim = self.victim % NODES.len() as u8 + 1;
        self.victim
    }

    /// Returns an instance that a node runs. Adds numbers until the node has one.
    pub(super) async fn instance_of(&mut self, node: u8) -> u64 {
        let mut place = 0;
        loop {
            let instance = match self.cluster().instances.get(place) {
                Some(instance) => *instance,
                None => self.cloud.add_number(PACE).await,
            };
            if place >= STEADY_NUMBERS {
                self.wake(instance).await;
            }
            if self.cluster().owner(instance).await == node {
                return instance;
            }
            place += 1;
        }
    }

    /// Sends a message through a number without steady traffic. When a shard moves, its new owner
    /// starts only the instances that have work, so no node may be running this one.
    async fn wake(&mut self, instance: u64) {
        let person = self.ledger.new_work_recipients(1).start;
        self.open_windows(instance, person..=person).await;
        let message = TextMessage::to(&phone_number(person), format!("wake-{person}"));
        let customer = &self.cluster().customer;
        let response = customer.send_idempotently(instance, &message).await;
        response.expect_status(201);
    }

    /// Lets people write to a number. Meta then accepts texts from this number to them, and does not
    /// count them towards the daily limit.
    pub(super) async fn open_windows(&mut self, instance: u64, people: impl Iterator<Item = u32>) {
        let number = phone_number_id(self.place_of(instance));
        for person in people {
            let text = format!("Hello from {person} to {number}");
            let message = json!({ "from": phone_number(person), "to": number, "text": text });
            self.meta().command(Method::POST, "inbound", &message).await;
            self.ledger.replies.push(text);
        }
    }

    /// Waits until every node is ready, owns its share of the shards, and can read messages.
    pub(super) async fn await_whole(&self) {
        self.cluster().await_whole(PATIENCE).await;
    }

    /// Sets the marketing cap and the webhook, and waits until the daily limit is known.
    async fn configure_account(&self) {
        let cluster = self.cluster();
        let (operator, account) = (cluster.node(1).operator(), cluster.account.id);
        let cap = json!({ "marketing_cap": { "messages": MARKETING_CAP, "days": 7 } });
        // A new cluster refuses the cap until its nodes have learnt each other's versions.
        await_with_progress("the marketing cap is set", PATIENCE, async || {
            let set = operator.dashboard(account, Method::PATCH, "/account", Some(cap.clone()));
            let set = set.await;
            set.is_success().then_some(()).ok_or(set.text())
        })
        .await;

        // The receiver takes a moment, so that a fault finds posts in progress.
        self.webhook.set_reaction(Reaction::AcceptAfter(millis(50)));
        let webhook = Some(self.webhook.webhook());
        let created = operator.dashboard(account, Method::POST, "/webhooks", webhook);
        created.await.expect_status(201);

        for instance in &cluster.instances {
            let path = format!("/instances/{instance}");
            await_with_progress("the daily limit is known", PATIENCE, async || {
                let count = cluster.customer.must_get(&path).await["first_contacts"].take();
                let is_known = count["limit"] == self.ledger.daily_limit;
                is_known.then_some(()).ok_or(count)
            })
            .await;
        }
    }
}
