//! Benchmarks `reply_latency` and `code_latency`: the two waits that a person notices, on a number
//! that is idle or sends a campaign.

use anyhow::{Result, ensure};
use http::Method;
use serde_json::json;
use tempfile::TempDir;
use zajil_graph_simulator::read_ledger;
use zajil_tests::http::{Http, RequestOptions};
use zajil_tests::wait::until;

use super::BenchOptions;
use super::campaign::{await_quiet, offer};
use crate::bare::Client;
use crate::cloud_node::CloudNode;
use crate::graph::{self, Graph, LEDGER};
use crate::measure::now;
use crate::progress::LOAD_MARGIN;
use probes::{Delays, Route};
use replies::Bot;

pub(super) mod probes;
pub(super) mod replies;

/// Messages a second that Meta allows a new number.
const USUAL_RATE: u32 = 80;

/// Seconds by which a campaign outlasts the measurement.
const SPARE_SECONDS: f64 = 15.0;

/// A new node with one number. The fields are dropped in this order, so that the node ends first.
struct Sender {
    node: CloudNode,
    graph: Graph,
    folder: TempDir,
    /// Messages a second of the campaign; 0 if there is none.
    rate: u32,
}

pub(super) async fn reply(run: BenchOptions) -> Result<()> {
    for rate in campaign_rates(&run) {
        let sender = Sender::start(&run, rate).await?;
        let bot = Bot::subscribe(&sender.node.customer).await?;
        let nodes = [sender.node.address()?];
        let replies = bot.measure(&run, &nodes);
        let (delays, details) = sender.beside_campaign(&run, replies).await?;
        delays.print("reply_latency", 20.0, Some(50.0), &details);
    }
    Ok(())
}

pub(super) async fn code(run: BenchOptions) -> Result<()> {
    for rate in campaign_rates(&run) {
        let sender = Sender::start(&run, rate).await?;
        let (delays, details) = sender.beside_campaign(&run, sender.codes(&run)).await?;
        delays.print("code_latency", 20.0, None, &details);
    }
    Ok(())
}

fn campaign_rates(run: &BenchOptions) -> Vec<u32> {
    run.count(vec![0, USUAL_RATE, 1_000], vec![0, USUAL_RATE])
}

impl Sender {
    async fn start(run: &BenchOptions, rate: u32) -> Result<Self> {
        let folder = run.folder()?;
        let graph = Graph::start_without_tls(folder.path().join(LEDGER), 1).await?;
        let node = CloudNode::start(folder.path(), &graph, 1, rate.max(USUAL_RATE)).await?;
        node.read_templates().await;
        await_quiet(node.process()?).await?;
        Ok(Self {
            node,
            graph,
            folder,
            rate,
        })
    }

    /// Measures while the campaign runs. Also returns the details of the run.
    async fn beside_campaign(
        &self,
        run: &BenchOptions,
        measuring: impl Future<Output = Result<Delays>>,
    ) -> Result<(Delays, serde_json::Value)> {
        if self.rate > 0 {
            let rows = f64::from(self.rate) * (probes::seconds(run) + SPARE_SECONDS);
            self.node.start_batches(&offer(), 0..rows as u32).await?;
            until("the campaign gets statuses", LOAD_MARGIN, async || {
                self.graph.counts().await.ok().filter(|all| all.events > 0)
            })
            .await;
        }
        let (before, began) = (self.graph.counts().await?.accepted, now());
        let delays = measuring.await?;
        let sent = (self.graph.counts().await?.accepted - before) as f64;
        let reached = (sent / (now() - began).as_secs_f64()).round();
        let details = json!({ "campaign_rate": self.rate, "sent_per_second": reached });
        Ok((delays, details))
    }

    /// Measures the time from the request for a login code until Meta has it.
    async fn codes(&self, run: &BenchOptions) -> Result<Delays> {
        let relay = probes::relay(run, Client::new(self.graph.address)).await?;
        let url = format!(
            "http://{}/v25.0/{}/messages",
            relay.address,
            graph::number(0)
        );
        let http = Http::new();
        let send = async |route, phone: String| {
            let response = match route {
                Route::Zajil => self.node.send_code(0, &phone).await?,
                Route::Relay => {
                    let code = json!({
                        "messaging_product": "whatsapp", "to": phone, "type": "text",
                        "text": { "body": "4711 is your verification code." },
                    });
                    http.call(Method::POST, &url, RequestOptions::json(&code))
                        .await?
                }
            };
            ensure!(response.is_success(), "code refused: {}", response.text());
            Ok(())
        };
        let arrivals = || {
            let lines = read_ledger(&self.folder.path().join(LEDGER))?;
            lines
                .map(|line| Ok(line.map(|line| (line.recipient, line.received_at.as_micros()))?))
                .collect()
        };
        probes::measure(run, send, arrivals).await
    }
}
