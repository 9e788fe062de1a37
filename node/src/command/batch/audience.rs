//! `zajil batch send --group`: has the node copy a group of contacts, and shows its progress.

use std::time::Duration;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::read;
use super::screen::items;
use super::send::SHOWN_REFUSALS;
use crate::client::Client;
use crate::output;
use crate::progress::Progress;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the first refused rows.
pub(super) async fn copy(client: &Client, id: u64, group: i64) -> Result<Vec<Value>> {
    let (path, body) = (
        format!("/batches/{id}/audience"),
        json!({ "group_id": group }),
    );
    let mut copying = Box::pin(client.call_shared(Method::POST, &path, Some(body)));
    let mut progress = Progress::new(None, "contacts copied");
    let answer = loop {
        if let Ok(answer) = tokio::time::timeout(POLL_INTERVAL, &mut copying).await {
            break answer?;
        }
        if let Ok(batch) = read(client, id).await {
            progress.set(batch["rows_received"].as_u64().unwrap_or(0), "");
        }
    };
    progress.set(answer["data"]["rows_received"].as_u64().unwrap_or(0), "");
    progress.finish();
    output::warnings(&answer);
    Ok(items(&answer["data"]["first_refusals"])
        .take(SHOWN_REFUSALS)
        .cloned()
        .collect())
}
