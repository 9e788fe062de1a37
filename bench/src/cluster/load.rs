//! Load generator for clusters. It records which messages were accepted.
//!
//! Each message has a new recipient. So the recipient identifies the message in the ledger of the
//! simulated WhatsApp, and no message waits for another one to the same person.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use hdrhistogram::Histogram;
use http::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use zajil_tests::Customer;
use zajil_tests::http::{RequestOptions, Response};

use crate::concurrent;
use crate::measure::{micros, now};
use crate::workload::BULK;

/// Time limit for a request including its retries. If the node that owns an idempotency key dies,
/// requests with this key may be refused for a minute. The limit is longer than that minute.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);

/// Delay before repeating a request after a connection error.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Prefix of all phone numbers. Eight digits follow.
const PREFIX: &str = "+9665";

/// A recipient: the digits after [`PREFIX`].
pub(crate) type Recipient = u32;

/// Parses the phone number of a ledger entry. Returns `None` if it has another prefix.
pub(crate) fn recipient(number: &str) -> Option<Recipient> {
    number.strip_prefix(PREFIX)?.parse().ok()
}

/// Results of all requests.
#[derive(Debug, Default)]
pub(crate) struct RequestStats {
    /// Recipients of accepted messages.
    pub(crate) accepted: BTreeSet<Recipient>,
    /// Requests that failed despite retries, by their last response.
    pub(crate) failed: BTreeMap<String, u64>,
    /// Responses that asked for a retry, by status. 0 stands for connection errors.
    pub(crate) repeated: BTreeMap<u16, u64>,
    /// Time until acceptance of each request, in microseconds.
    pub(crate) took: Vec<u64>,
}

impl RequestStats {
    pub(crate) fn failures(&self) -> u64 {
        self.failed.values().sum()
    }

    pub(crate) fn waits(&self) -> Histogram<u64> {
        let mut waits = micros();
        for took in &self.took {
            waits.saturating_record(*took);
        }
        waits
    }
}

/// A client that sends messages. Clones share their results.
#[derive(Clone, Debug)]
pub(crate) struct LoadSender {
    customer: Customer,
    next: Arc<AtomicU32>,
    stats: Arc<Mutex<RequestStats>>,
}

/// A running load of single messages. Runs until it is stopped.
#[derive(Debug)]
pub(crate) struct BackgroundLoad {
    stop: CancellationToken,
    tasks: JoinSet<()>,
}

impl LoadSender {
    pub(crate) fn new(customer: Customer) -> Self {
        Self {
            customer,
            next: Arc::default(),
            stats: Arc::default(),
        }
    }

    /// Reads the results so far.
    pub(crate) fn stats<T>(&self, read: impl FnOnce(&RequestStats) -> T) -> T {
        read(&self.stats.lock())
    }

    /// Queues `count` messages for each of these instances, in bulks.
    pub(crate) async fn fill_queues(&self, instances: &[u64], count: usize) -> Result<()> {
        let bulks = count.div_ceil(BULK);
        // Fill the queues evenly, not one after the other.
        let jobs: Vec<_> = (0..bulks)
            .flat_map(|n| {
                instances
                    .iter()
                    .map(move |one| (*one, BULK.min(count - n * BULK)))
            })
            .collect();
        let sender = self.clone();
        concurrent::for_each_concurrent(jobs, move |(instance, count)| {
            let sender = sender.clone();
            async move {
                let accepted = sender.send(instance, count).await;
                ensure!(
                    accepted,
                    "messages cannot be queued: {:?}",
                    sender.stats(|stats| stats.failed.clone())
                );
                Ok(())
            }
        })
        .await
    }

    /// Sends single messages to these instances in turn at a fixed rate, regardless of the
    /// responses.
    pub(crate) fn post(&self, instances: &[u64], rate: f64) -> BackgroundLoad {
        let stop = CancellationToken::new();
        let (sender, instances, stopped) = (self.clone(), instances.to_vec(), stop.clone());
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            let mut beats = tokio::time::interval(Duration::from_secs_f64(1.0 / rate));
            // Each request has a time limit, which bounds the number of concurrent requests.
            let mut requests = JoinSet::new();
            let mut turn = instances.iter().copied().cycle();
            while stopped.run_until_cancelled(beats.tick()).await.is_some() {
                if let Some(instance) = turn.next() {
                    let sender = sender.clone();
                    requests.spawn(async move { sender.send(instance, 1).await });
                }
                while requests.try_join_next().is_some() {}
            }
            requests.join_all().await;
        });
        BackgroundLoad { stop, tasks }
    }

    /// Sends `count` messages in one request and records the result. Repeats the request if the
    /// response allows that. Returns whether the messages were accepted.
    async fn send(&self, instance: u64, count: usize) -> bool {
        let many = u32::try_from(count).expect("a bulk is small");
        let first = self.next.fetch_add(many, Ordering::Relaxed);
        let recipients = first..first + many;
        let (path, body) = request(instance, recipients.clone());
        let key = format!("bench-{first}");
        let began = now();
        let mut last = String::new();
        while now() - began < REQUEST_TIMEOUT {
            let options = RequestOptions::json(&body).with("idempotency-key", &key);
            let response = self.customer.call(Method::POST, path, options).await;
            let (status, wait) = match &response {
                Ok(answer) if answer.is_success() => {
                    let took = (now() - began).as_micros() as u64;
                    let mut stats = self.stats.lock();
                    stats.accepted.extend(recipients);
                    stats.took.push(took);
                    return true;
                }
                Ok(answer) => (answer.status, retry_delay(answer)),
                Err(_) => (0, Some(RETRY_DELAY)),
            };
            last = match &response {
                Ok(answer) => format!("{status}: {}", answer.text()),
                Err(failure) => failure.to_string(),
            };
            let Some(wait) = wait else { break };
            *self.stats.lock().repeated.entry(status).or_default() += 1;
            tokio::time::sleep(wait).await;
        }
        *self.stats.lock().failed.entry(last).or_default() += 1;
        false
    }
}

impl BackgroundLoad {
    /// Stops sending and waits for running requests.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        self.tasks.join_all().await;
    }
}

/// Returns the delay before a retry, or `None` if the response does not allow one.
fn retry_delay(answer: &Response) -> Option<Duration> {
    let in_flight = answer.status == 409 && answer.error_code() == "idempotency_in_flight";
    if !in_flight && !matches!(answer.status, 429 | 503) {
        return None;
    }
    let seconds = answer
        .numeric_header("retry-after")
        .and_then(|value| u64::try_from(value).ok());
    Some(seconds.map_or(RETRY_DELAY, Duration::from_secs))
}

fn request(instance: u64, recipients: std::ops::Range<Recipient>) -> (&'static str, Value) {
    let mut messages: Vec<_> = recipients
        .map(|one| json!({ "recipient": format!("{PREFIX}{one:08}"), "content": "Your code." }))
        .collect();
    if messages.len() > 1 {
        let body = json!({ "instance": instance, "messages": messages });
        return ("/messages/send-bulk", body);
    }
    let mut body = messages.remove(0);
    body["instance"] = json!(instance);
    ("/messages/send", body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipient_is_recognized_by_phone_number() {
        let (_, body) = request(7, 41..42);

        assert_eq!(recipient(body["recipient"].as_str().unwrap()), Some(41));
        assert_eq!(recipient("+15550000041"), None);
    }

    #[test]
    fn bulk_contains_each_recipient_once() {
        let (path, body) = request(7, 0..3);

        assert_eq!(
            (path, &body["instance"]),
            ("/messages/send-bulk", &json!(7))
        );
        assert_eq!(body["messages"].as_array().unwrap().len(), 3);
    }
}
