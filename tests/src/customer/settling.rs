//! Waits until messages are settled or read. A wait that fails says how far they have come, and
//! what they wait for.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use http::Method;
use serde_json::Value;
use zajil_model::message::lifecycle::Status;

use super::{Customer, read_status, text};
use crate::clock::Stopwatch;
use crate::http::RequestOptions;
use crate::wait::millis;

const UNSETTLED: [Status; 3] = [Status::Scheduled, Status::Pending, Status::Processing];

/// Interval between counts. Each count asks every node, so it should leave them time to send.
const COUNT_INTERVAL: Duration = millis(50);

/// Number of counts that a report shows, and of the messages that it examines for each instance and
/// status. This many fit into a line.
const SHOWN: usize = 10;

impl Customer {
    /// Returns the number of unsettled messages of the account. It uses a single request, so that
    /// no message changes its status in between.
    ///
    /// # Panics
    /// There is no response.
    pub async fn unsettled(&self) -> u64 {
        let stats = self.must_get("/stats").await;
        UNSETTLED.iter().map(|status| count(&stats, *status)).sum()
    }

    /// Waits until every message is settled.
    ///
    /// # Panics
    /// Some messages are not settled within `timeout`.
    pub async fn await_settled(&self, timeout: Duration) {
        let (since, mut counts) = (Stopwatch::start(), Vec::new());
        loop {
            let left = self.unsettled().await;
            if left == 0 {
                return;
            }
            counts.push((since.elapsed(), left));
            if since.elapsed() > timeout {
                let (course, waits) = (course(&counts), self.describe_waits().await);
                panic!("{left} messages are not settled\n{course}\n{waits}");
            }
            tokio::time::sleep(COUNT_INTERVAL).await;
        }
    }

    /// Waits until these messages are read.
    ///
    /// # Panics
    /// Some of them are not read within `timeout`.
    pub async fn await_all_read(&self, ids: &[u64], timeout: Duration) {
        let since = Stopwatch::start();
        loop {
            let mut unread = BTreeMap::new();
            for id in ids {
                let response = self.get(&format!("/messages/{id}/status")).await;
                // A shard that is moving may cause an error for a moment.
                if !response.is_success() || read_status(&response.data()) != Status::Read {
                    unread.insert(id, response.text());
                }
            }
            if unread.is_empty() {
                return;
            }
            if since.elapsed() > timeout {
                println!("messages that are not read: {unread:?}");
                panic!("not all messages are read\n{}", self.describe_waits().await);
            }
            tokio::time::sleep(COUNT_INTERVAL).await;
        }
    }

    /// Describes each instance that has unsettled messages.
    async fn describe_waits(&self) -> String {
        let stats = self.must_get("/stats").await;
        let mut report = String::new();
        for of_instance in stats["instances"].as_array().into_iter().flatten() {
            let mut statuses = UNSETTLED.to_vec();
            statuses.retain(|status| count(of_instance, *status) > 0);
            if statuses.is_empty() {
                continue;
            }
            let id = &of_instance["instance"]["id"];
            let session = self.get(&format!("/instances/{id}/status")).await.data();
            let owners = self.describe_owners(id).await;
            _ = writeln!(report, "instance {id}: {session}\n{owners}");
            for status in statuses {
                let (label, count) = (status.label(), count(of_instance, status));
                let reasons = self.wait_reasons(id, status).await;
                _ = writeln!(report, "  {count} {label}; a sample waits for {reasons:?}");
            }
        }
        report
    }

    /// Returns the metrics of an instance on each node that runs it.
    async fn describe_owners(&self, instance: &Value) -> String {
        let mut lines = Vec::new();
        for (number, node) in (1..).zip(self.nodes.iter()) {
            let Some(address) = node.operations() else {
                continue;
            };
            let url = format!("http://{address}/metrics/instances?instance={instance}");
            let page = self.http.call(Method::GET, &url, RequestOptions::empty());
            let page = page.await;
            let page = page.map_or_else(|error| error.to_string(), |page| page.text());
            let samples = page.lines().filter(|line| !line.starts_with('#'));
            lines.extend(samples.map(|sample| format!("  node {number}: {sample}")));
        }
        if lines.is_empty() {
            return "  none of the nodes that this client uses runs it".to_owned();
        }
        lines.join("\n")
    }

    /// Counts the values of `waiting_for` in a sample from the newest to the oldest message.
    async fn wait_reasons(&self, instance: &Value, status: Status) -> BTreeMap<String, usize> {
        let filter = format!("&instance={instance}&status={}", status.label());
        let listed = self.list_where(&filter).await;
        let mut reasons = BTreeMap::new();
        for message in spread(&listed) {
            let path = format!("/messages/{}", message["id"]);
            let reason = text(&self.get(&path).await.data()["waiting_for"]);
            *reasons.entry(reason).or_default() += 1;
        }
        reasons
    }
}

fn count(stats: &Value, status: Status) -> u64 {
    stats["by_status"][status.label()].as_u64().unwrap_or(0)
}

/// Describes how the number of unsettled messages has changed.
fn course(counts: &[(Duration, u64)]) -> String {
    let show = |(at, left): &(Duration, u64)| format!("{left} after {at:.1?}");
    let shown: Vec<_> = spread(counts).map(show).collect();
    let fell = counts.windows(2).rfind(|pair| pair[1].1 < pair[0].1);
    let trend = match fell {
        Some(pair) => format!("their number last fell after {:.1?}", pair[1].0),
        None => "their number never fell".to_owned(),
    };
    format!("{trend}: {}", shown.join(", "))
}

/// Returns at most [`SHOWN`] items at equal distances, with the first and the last.
fn spread<T>(items: &[T]) -> impl Iterator<Item = &T> {
    let shown = items.len().min(SHOWN);
    (0..shown).map(move |n| &items[n * (items.len() - 1) / (shown - 1).max(1)])
}
