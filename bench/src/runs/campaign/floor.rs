//! The floor of a campaign: a sender that posts the templates, verifies and parses the callbacks,
//! and stores nothing.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Result, ensure};
use bytes::Bytes;
use http::Method;
use http::request::Parts;
use ring::hmac;
use serde::Deserialize;
use tokio_util::task::TaskTracker;
use zajil_graph_simulator::credentials::APP_SECRET;
use zajil_tests::load::phone_number;

use super::{Campaign, Sent, TEMPLATE};
use crate::bare::{Client, Server};
use crate::graph::{self, Graph};
use crate::measure::Measurement;
use crate::steady::send_at_rate;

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
}

/// Sends the campaign from this process.
pub(super) async fn send(campaign: Campaign, folder: &Path) -> Result<Sent> {
    let graph = Graph::start_like_meta(folder, campaign.numbers).await?;
    let read = Arc::new(AtomicU32::new(0));
    let server = receive(Arc::clone(&read)).await?;
    graph.post_statuses_to(server.address).await?;
    let (client, tasks) = (Arc::new(Client::new(graph.address)), TaskTracker::new());
    let measurement = Measurement::begin()?;
    let rate = campaign.numbers as f64 * f64::from(campaign.rate);
    let sending = send_at_rate(rate, |n| {
        if n < campaign.messages as usize {
            let path = format!("/v25.0/{}/messages", graph::number(n % campaign.numbers));
            let client = Arc::clone(&client);
            tasks.spawn(async move { client.call(Method::POST, &path, body(n as u32)).await });
        }
    });
    let counts = tokio::select! {
        counts = campaign.await_statuses(&graph) => counts?,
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
async fn receive(read: Arc<AtomicU32>) -> Result<Server> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, APP_SECRET.as_bytes());
    Server::answering(move |head, body| {
        let mut query = head.uri.query().unwrap_or_default().split('&');
        if let Some(challenge) = query.find_map(|pair| pair.strip_prefix("hub.challenge=")) {
            return Bytes::from(challenge.to_owned());
        }
        read.fetch_add(count_read(&key, head, body).unwrap_or(0), Ordering::Relaxed);
        Bytes::new()
    })
    .await
}

/// Returns `None` if the signature or the body is wrong.
fn count_read(key: &hmac::Key, head: &Parts, body: &[u8]) -> Option<u32> {
    let signature = head.headers.get("x-hub-signature-256")?.to_str().ok()?;
    let hex = signature.strip_prefix("sha256=")?;
    let byte = |at: usize| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    let tag: Option<Vec<u8>> = (0..hex.len()).step_by(2).map(byte).collect();
    hmac::verify(key, body, &tag?).ok()?;
    let callback: Callback = serde_json::from_slice(body).ok()?;
    let changes = callback.entry.iter().flat_map(|entry| &entry.changes);
    let statuses = changes.flat_map(|change| &change.value.statuses);
    Some(statuses.filter(|one| one.status == "read").count() as u32)
}
