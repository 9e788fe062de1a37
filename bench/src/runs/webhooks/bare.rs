//! Baseline for webhooks: a minimal `hyper` client that sends the same requests as the node, at the
//! same rate.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use http::Request;
use http_body_util::Full;
use zajil_tasks::Tasks;

use crate::bare::Client;
use crate::measure::{cpu, each};
use crate::receivers::Receivers;
use crate::runs::WARM_UP;
use crate::steady::{MIN_SHARE, send_at_rate};

/// A request, and a client for its receiver.
type Post = (Arc<Client>, Request<Full<Bytes>>);

/// Sends the requests, and returns the CPU time of this process for each of them, in microseconds.
pub(super) async fn cpu_each(
    receivers: &mut Receivers,
    requests: &[String],
    rate: f64,
    seconds: f64,
) -> Result<f64> {
    let posts: Vec<Post> = requests
        .iter()
        .map(|request| post(request).context("unexpected request to a receiver"))
        .collect::<Result<_>>()?;
    ensure!(!posts.is_empty(), "no request arrived");
    let tasks = Tasks::new();
    let posting = send_at_rate(rate, |n| {
        let (client, request) = posts[n % posts.len()].clone();
        tasks.spawn(async move { client.send(request).await });
    });
    let measuring = async {
        tokio::time::sleep(Duration::from_secs_f64(WARM_UP)).await;
        let before = cpu()?;
        let arrived = receivers.measure(seconds).await?.posts;
        let spent = cpu()?.saturating_sub(before);
        ensure!(
            arrived as f64 > MIN_SHARE * rate * seconds,
            "only {arrived} posts of the bare client arrived"
        );
        Ok(each(spent, arrived))
    };
    tokio::select! {
        cost = measuring => cost,
        never = posting => match never {},
    }
}

/// Parses a request that a receiver recorded. Returns `None` if it is malformed.
fn post(text: &str) -> Option<Post> {
    let (head, body) = text.split_once("\r\n\r\n")?;
    let mut lines = head.lines();
    let mut request = Request::post(lines.next()?.split(' ').nth(1)?);
    let mut host = None;
    for line in lines {
        let (name, value) = line.split_once(": ")?;
        request = request.header(name, value);
        if name == "host" {
            host = value.parse().ok();
        }
    }
    let body = Full::new(Bytes::from(body.to_owned()));
    Some((Arc::new(Client::new(host?)), request.body(body).ok()?))
}
