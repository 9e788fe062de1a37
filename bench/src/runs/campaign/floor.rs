//! The floor of a campaign: a sender that posts the templates, verifies and parses the callbacks,
//! and stores nothing. With a receiver, it also posts a signed event for each status.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context as _, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::request::Parts;
use http::{Method, Request};
use http_body_util::Full;
use ring::hmac;
use serde::Deserialize;
use tokio::sync::{Semaphore, mpsc};
use zajil_graph_simulator::credentials::APP_SECRET;
use zajil_tasks::Tasks;
use zajil_tests::load::phone_number;

use super::{Campaign, Sent, TEMPLATE};
use crate::bare::{Client, Server};
use crate::graph::{self, Graph};
use crate::measure::Measurement;
use crate::receivers::Receivers;
use crate::steady::send_at_rate;

/// Maximum number of requests in flight, which is enough for 10,000 messages a second. Above the
/// highest rate, connections would otherwise pile up until the simulator has no open files left: it
/// needs three for each connection with TLS.
const MAX_CONNECTIONS: usize = 1_500;

#[derive(Deserialize)]
struct Callback {
    entry: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    changes: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    value: Statuses,
}

#[derive(Deserialize)]
struct Statuses {
    statuses: Vec<Status>,
}

#[derive(Deserialize)]
struct Status {
    status: String,
    #[serde(default)]
    biz_opaque_callback_data: String,
}

/// Sends the campaign from this process.
pub(super) async fn send(
    campaign: Campaign,
    folder: &Path,
    receiver: Option<Receivers>,
) -> Result<Sent> {
    let graph = Graph::start_for_campaign(folder, campaign.numbers).await?;
    let read = Arc::new(AtomicU32::new(0));
    let webhook = receiver
        .as_ref()
        .map(|receiver| Arc::new(Client::new(receiver.addresses[0])));
    let server = receive(Arc::clone(&read), webhook).await?;
    graph.post_statuses_to(server.address).await?;
    let client = Client::with_tls(graph.tls.as_ref().context("the simulator has no TLS")?)?;
    let (client, tasks) = (Arc::new(client), Tasks::new());
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    // The bare sender does not retry, so the first failed request ends the run.
    let (failures, mut failure) = mpsc::channel(1);
    let measurement = Measurement::begin()?;
    let rate = campaign.numbers as f64 * f64::from(campaign.rate);
    let sending = send_at_rate(rate, |n| {
        if n < campaign.messages as usize {
            let path = format!("/v25.0/{}/messages", graph::number(n % campaign.numbers));
            let (client, slots, failures) =
                (Arc::clone(&client), Arc::clone(&slots), failures.clone());
            tasks.spawn(async move {
                let _slot = slots.acquire().await;
                if let Err(error) = client.call(Method::POST, &path, body(n as u32)).await {
                    // The channel is full only if another request has failed first.
                    failures.try_send(error).ok();
                }
            });
        }
    });
    let counts = tokio::select! {
        counts = campaign.await_statuses(&graph, receiver) => counts?,
        Some(error) = failure.recv() => {
            return Err(error.context("a request of the bare sender failed; check `ulimit -n`"));
        }
        never = sending => match never {},
    };
    let read = read.load(Ordering::Relaxed);
    ensure!(
        read == campaign.messages,
        "the bare sender saw only {read} read messages"
    );
    Ok(campaign.sent(measurement.elapsed(), measurement.cpu()?, counts))
}

fn body(n: u32) -> Bytes {
    let to = phone_number(n);
    let parameters =
        format!(r#"{{"type":"text","text":"Guest {n}"}},{{"type":"text","text":"20 %"}}"#);
    let template = format!(
        r#"{{"name":"{TEMPLATE}","language":{{"code":"en_US"}},"components":[{{"type":"body","parameters":[{parameters}]}}]}}"#
    );
    let body = format!(
        r#"{{"messaging_product":"whatsapp","recipient_type":"individual","to":"{to}","biz_opaque_callback_data":"3EB0{n:018X}","type":"template","template":{template}}}"#
    );
    body.into()
}

/// Starts a receiver of callbacks that counts the statuses `read`.
async fn receive(read: Arc<AtomicU32>, webhook: Option<Arc<Client>>) -> Result<Server> {
    let tasks = Tasks::new();
    let key = hmac::Key::new(hmac::HMAC_SHA256, APP_SECRET.as_bytes());
    Server::answering(move |head, body| {
        let mut query = head.uri.query().unwrap_or_default().split('&');
        if let Some(challenge) = query.find_map(|pair| pair.strip_prefix("hub.challenge=")) {
            return Bytes::from(challenge.to_owned());
        }
        for status in statuses(&key, head, body).unwrap_or_default() {
            read.fetch_add(u32::from(status.status == "read"), Ordering::Relaxed);
            if let Some(webhook) = webhook.clone() {
                let event = event(&key, &status);
                tasks.spawn(async move { webhook.send(event?).await });
            }
        }
        Bytes::new()
    })
    .await
}

/// Returns `None` if the signature or the body is wrong.
fn statuses(key: &hmac::Key, head: &Parts, body: &[u8]) -> Option<Vec<Status>> {
    let signature = head.headers.get("x-hub-signature-256")?.to_str().ok()?;
    let hex = signature.strip_prefix("sha256=")?;
    let byte = |at: usize| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    let tag: Option<Vec<u8>> = (0..hex.len()).step_by(2).map(byte).collect();
    hmac::verify(key, body, &tag?).ok()?;
    let callback: Callback = serde_json::from_slice(body).ok()?;
    let changes = callback.entry.into_iter().flat_map(|entry| entry.changes);
    Some(changes.flat_map(|change| change.value.statuses).collect())
}

/// Returns a post with the headers and fields that Zajil sends.
fn event(key: &hmac::Key, status: &Status) -> http::Result<Request<Full<Bytes>>> {
    const AT: &str = "2027-01-15T08:00:00.000000Z";
    const SECONDS: &str = "1800000000";
    let (message, status) = (&status.biz_opaque_callback_data, &status.status);
    let id = format!("message-{message}-{status}");
    let body = format!(
        r#"{{"type":"message.{status}","timestamp":"{AT}","data":{{"message_id":417295023104,"status":"{status}","recipient":"+966501234567","sent_at":"{AT}","delivered_at":"{AT}","read_at":null,"failed_at":null,"error":null,"message_key":{{"remoteJid":"966501234567@s.whatsapp.net","fromMe":true,"id":"{message}"}},"client_ref":null,"batch_id":417295023103,"seq":5,"cursor":"1f3a.1-p1f3a.0"}}}}"#
    );
    let signature = hmac::sign(key, format!("{id}.{SECONDS}.{body}").as_bytes());
    Request::post("/hook")
        .header("host", "localhost")
        .header("content-type", "application/json")
        .header("webhook-id", id)
        .header("webhook-timestamp", SECONDS)
        .header(
            "webhook-signature",
            format!("v1,{}", STANDARD.encode(signature)),
        )
        .body(Full::new(body.into()))
}
