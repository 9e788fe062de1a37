//! The program `zajil` as its own process, with an instance for each number of a simulated Graph
//! API. It is driven through HTTP only, as by a customer.

use std::net::SocketAddr;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};
use zajil_model::batch::MAX_INSTANCES;
use zajil_tasks::join_all;
use zajil_tests::browser::Browser;
use zajil_tests::http::{RequestOptions, Response};
use zajil_tests::load::phone_number;
use zajil_tests::node::NodeOptions;
use zajil_tests::program::Program;
use zajil_tests::wait::seconds;
use zajil_tests::{Customer, Node, cloud_api};

use crate::cluster::OWN_PROGRAM;
use crate::graph::{self, Graph};

/// Time limit for the response to a list of recipients.
const LIST_TIMEOUT: Duration = seconds(300);

#[derive(Debug)]
pub(crate) struct CloudNode {
    node: Node,
    account: u64,
    pub(crate) customer: Customer,
    instances: Vec<u64>,
}

impl CloudNode {
    /// Starts a node whose numbers each send `rate` messages a second, and gets their callbacks.
    pub(crate) async fn start(
        folder: &Path,
        graph: &Graph,
        numbers: usize,
        rate: u32,
    ) -> Result<Self> {
        Self::start_as(OWN_PROGRAM, folder, graph, numbers, rate).await
    }

    pub(crate) async fn start_as(
        program: Program,
        folder: &Path,
        graph: &Graph,
        numbers: usize,
        rate: u32,
    ) -> Result<Self> {
        let options = NodeOptions::new()
            .run_as(program)
            .with("node.first_run", "never")
            .with("webhooks.allow_networks", "127.0.0.0/8");
        let options = match &graph.tls {
            Some(tls) => options
                .with("cloud.base_url", format!("https://{}", tls.address))
                .with("cloud.tls_ca", tls.certificate.to_string_lossy()),
            None => options.with("cloud.base_url", format!("http://{}", graph.address)),
        };
        let node = Node::start(&folder.join("data"), options).await?;
        let operator = node.operator();
        let account = operator.create_account("bench").await;
        let mut instances = Vec::with_capacity(numbers);
        for n in 0..numbers {
            let mut instance =
                cloud_api::instance_request(&format!("number-{n}"), &graph::number(n));
            instance["pacing"] = json!({ "rate": { "count": rate, "per": "second" } });
            let created = operator
                .dashboard(account.id, Method::POST, "/instances", Some(instance))
                .await
                .expect_status(201);
            let id = created.data()["id"].as_u64();
            instances.push(id.context("an instance has an id")?);
        }
        let address = node.addresses().api().context("the node runs")?;
        graph.post_statuses_to(address).await?;
        Ok(Self {
            customer: operator.customer(&account.key),
            account: account.id,
            node,
            instances,
        })
    }

    /// Returns a browser in which a new user is signed in.
    pub(crate) async fn browser(&self) -> Browser {
        let (browser, operator) = (Browser::at_node(&self.node), self.node.operator());
        browser.sign_in(&operator, self.account, "sender").await
    }

    pub(crate) fn process(&self) -> Result<u32> {
        Ok(self.node.process().context("the node runs")?.pid())
    }

    pub(crate) fn address(&self) -> Result<SocketAddr> {
        self.node.addresses().api().context("the node runs")
    }

    pub(crate) async fn send_code(&self, number: usize, phone: &str) -> Result<Response> {
        send_code(&self.customer, self.instances[number], phone).await
    }

    /// Lets all numbers read their templates, which is no cost of a campaign.
    pub(crate) async fn read_templates(&self) {
        for instances in self.instances.chunks(MAX_INSTANCES) {
            let reads = instances.iter().map(|id| async move {
                let body = json!({ "instance": id });
                let read = self.customer.post("/channel-templates/sync", &body).await;
                read.expect_status(200);
            });
            join_all(reads).await;
        }
    }

    /// Number of syncs of the log since the start.
    pub(crate) async fn syncs(&self) -> Result<f64> {
        let groups = self.node.metric("zajil_store_groups_total").await;
        groups.context("the node does not count its syncs")
    }

    /// Creates as many batches as the numbers need, uploads lists with the column `name`, and
    /// starts the batches.
    pub(crate) async fn start_batches(&self, batch: &Value, people: Range<u32>) -> Result<()> {
        let row =
            |number: usize| people.start + (number * people.len() / self.instances.len()) as u32;
        for (index, instances) in self.instances.chunks(MAX_INSTANCES).enumerate() {
            let first = index * MAX_INSTANCES;
            let rows = row(first)..row(first + instances.len());
            self.start_part(batch.clone(), instances, rows).await?;
        }
        Ok(())
    }

    async fn start_part(
        &self,
        mut batch: Value,
        instances: &[u64],
        rows: Range<u32>,
    ) -> Result<()> {
        batch["instances"] = json!(instances);
        let created = self.customer.post("/batches", &batch).await;
        let path = format!("/batches/{}", created.expect_status(201).data()["id"]);
        let rows: String = rows
            .map(|n| format!("{},Guest {n}\n", phone_number(n)))
            .collect();
        let list =
            RequestOptions::bytes("text/csv", format!("phone,name\n{rows}")).timeout(LIST_TIMEOUT);
        let recipients = format!("{path}/recipients");
        let added = self.customer.call(Method::POST, &recipients, list).await?;
        added.expect_status(200);
        for step in ["start", "seal"] {
            let path = format!("{path}/{step}");
            let done = self.customer.post(&path, &json!({})).await;
            done.expect_status(200);
        }
        Ok(())
    }
}

/// Requests a login code with high priority. The phone number is also its idempotency key.
pub(crate) async fn send_code(customer: &Customer, instance: u64, phone: &str) -> Result<Response> {
    let code = json!({
        "instance": instance, "recipient": phone, "priority": "high",
        "name": "login_code", "parameters": { "1": "4711" },
    });
    let request = RequestOptions::json(&code).with("idempotency-key", phone);
    let path = "/messages/send-template";
    Ok(customer.call(Method::POST, path, request).await?)
}
