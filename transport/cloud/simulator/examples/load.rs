//! Load generator for the Graph API simulator: sends templates at a steady rate and counts the
//! statuses that arrive by callback.
//!
//! `cargo run --release -p zajil-graph-simulator --example load -- GRAPH WEBHOOK RATE SECONDS`

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt, Full};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::time::MissedTickBehavior;
use zajil_graph_simulator::credentials::{ACCESS_TOKEN, WABA_ID, phone_number_id};
use zajil_tasks::Tasks;

/// Phone numbers that share the rate, so that each stays below 80 messages per second.
const NUMBERS: u64 = 20;

/// Interval between groups of requests.
const TICK: Duration = Duration::from_millis(10);

#[derive(Default)]
struct Counts {
    accepted: AtomicU64,
    refused: AtomicU64,
    statuses: AtomicU64,
}

type Http = Client<HttpConnector, Full<Bytes>>;
type Failure = Box<dyn Error + Send + Sync>;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [graph, webhook, rate, seconds] = arguments.as_slice() else {
        return Err("usage: load GRAPH WEBHOOK RATE SECONDS".into());
    };
    let (rate, seconds): (u64, u64) = (rate.parse()?, seconds.parse()?);
    let (tasks, counts) = (Tasks::new(), Arc::new(Counts::default()));
    let receiver = Router::new().fallback(receive).with_state(counts.clone());
    let listener = TcpListener::bind(webhook).await?;
    tasks.spawn(async move { axum::serve(listener, receiver).await });

    let client: Http = Client::builder(TokioExecutor::new()).build_http();
    let subscribe = format!("http://{graph}/v25.0/{WABA_ID}/subscribed_apps");
    call(&client, &subscribe, Bytes::new()).await?;
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let group = rate * TICK.as_millis() as u64 / 1_000;
    for message in 0..rate * seconds {
        if message % group == 0 {
            ticks.tick().await;
        }
        if message % rate == 0 {
            report(&counts, message);
        }
        let (client, counts, graph) = (client.clone(), counts.clone(), graph.clone());
        tasks.spawn(async move { send(&client, &counts, &graph, message).await });
    }
    // The last `read` arrives within two seconds.
    tokio::time::sleep(Duration::from_secs(3)).await;
    report(&counts, rate * seconds);
    Ok(())
}

fn report(counts: &Counts, sent: u64) {
    let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    println!(
        "sent {sent}, accepted {}, refused {}, statuses {}",
        read(&counts.accepted),
        read(&counts.refused),
        read(&counts.statuses),
    );
}

async fn receive(State(counts): State<Arc<Counts>>, body: Bytes) {
    let statuses = body
        .windows(9)
        .filter(|part| part == b"\"status\":")
        .count();
    counts
        .statuses
        .fetch_add(statuses as u64, Ordering::Relaxed);
}

async fn send(client: &Http, counts: &Counts, graph: &str, message: u64) {
    let number = phone_number_id(u32::try_from(message % NUMBERS).unwrap_or_default());
    let parameter = json!({"type": "text", "text": "نور"});
    let body = json!({
        "messaging_product": "whatsapp",
        "to": format!("+9665{message:08}"),
        "type": "template",
        "template": {
            "name": "appointment",
            "language": {"code": "ar"},
            "components": [{"type": "body", "parameters": [parameter, parameter]}],
        },
        "biz_opaque_callback_data": format!("load-{message}"),
    });
    let url = format!("http://{graph}/v25.0/{number}/messages");
    let accepted = call(client, &url, body.to_string().into()).await;
    let counter = if accepted.is_ok_and(|accepted| accepted) {
        &counts.accepted
    } else {
        &counts.refused
    };
    counter.fetch_add(1, Ordering::Relaxed);
}

async fn call(client: &Http, url: &str, body: Bytes) -> Result<bool, Failure> {
    let request = Request::post(url)
        .header("authorization", format!("Bearer {ACCESS_TOKEN}"))
        .body(Full::from(body))?;
    let response = client.request(request).await?;
    let accepted = response.status().is_success();
    response.into_body().collect().await?;
    Ok(accepted)
}
