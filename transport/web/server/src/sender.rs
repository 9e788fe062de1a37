//! Baileys as a linked device that sends texts, to compare its cost with Zajil's.

use std::time::Duration;

use anyhow::Result;
use serde::Deserialize;
use serde_json::json;

use crate::{TestServer, baileys::Baileys};

/// A Node process with one linked session in memory. It ends when this is dropped.
#[derive(Debug)]
pub struct BaileysSender {
    process: Baileys,
}

/// What one call of [`BaileysSender::send`] took.
#[derive(Debug, Clone, Copy)]
pub struct SendCost {
    /// User and system time of the Node process.
    pub cpu: Duration,
    pub elapsed: Duration,
}

impl BaileysSender {
    /// Starts Baileys, links it to `number` and waits until it has logged in.
    pub async fn pair(server: &TestServer, number: &str) -> Result<Self> {
        let process = Baileys::start("sender.js").await?;
        let connect = json!({ "url": server.url(), "root": server.root_key() });
        let qr: String = process.call("connect", connect).await?;
        server.scan(&qr, number)?;
        process.call::<()>("online", json!({})).await?;
        Ok(Self { process })
    }

    /// Sends `text` once for each entry of `recipients`, and waits for all acks.
    pub async fn send(&self, recipients: &[String], text: &str) -> Result<SendCost> {
        let request = json!({ "recipients": recipients, "text": text });
        let micros: Micros = self.process.call("send", request).await?;
        Ok(SendCost {
            cpu: Duration::from_micros(micros.cpu),
            elapsed: Duration::from_micros(micros.elapsed),
        })
    }
}

#[derive(Deserialize)]
struct Micros {
    cpu: u64,
    elapsed: u64,
}
