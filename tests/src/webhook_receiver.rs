//! HTTP server that receives webhooks on loopback. It can refuse them, not respond, or disconnect.

use std::collections::{BTreeSet, HashMap};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufStream};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::clock::Stopwatch;
use crate::customer::Customer;
use crate::tcp_proxy::{ProxyTarget, TcpProxy};
use crate::wait::{await_with_progress, seconds};

/// Time without progress after which missing events count as lost. On a very busy machine, an event
/// can fail twice before the node notices an outage. The node then waits five minutes before it
/// posts the event again, so this limit is more than five minutes.
const ARRIVAL_TIMEOUT: Duration = seconds(400);

/// Reaction to a webhook request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    /// Respond with this status.
    Respond(u16),
    /// Respond with 200 after this time, and keep the connection for further requests.
    AcceptAfter(Duration),
    /// Close the connection without a response.
    Disconnect,
}

/// Received webhook request.
#[derive(Clone, Debug)]
pub struct WebhookRequest {
    /// The header `webhook-id`.
    pub id: String,
    pub body: Value,
    pub reaction: Reaction,
}

/// Webhook server behind a [`TcpProxy`], which can be disconnected.
#[derive(Debug)]
pub struct WebhookReceiver {
    proxy: TcpProxy,
    received: Arc<Received>,
    _server: JoinSet<()>,
}

#[derive(Debug)]
struct Received {
    reaction: Mutex<Reaction>,
    requests: Mutex<Vec<WebhookRequest>>,
    since_last_request: Mutex<Stopwatch>,
}

impl WebhookReceiver {
    /// Starts a receiver that accepts every event.
    ///
    /// # Errors
    /// There is no free port.
    pub async fn start() -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let proxy = TcpProxy::to(ProxyTarget::Fixed(listener.local_addr()?)).await?;
        let received = Arc::new(Received {
            reaction: Mutex::new(Reaction::Respond(200)),
            requests: Mutex::default(),
            since_last_request: Mutex::new(Stopwatch::start()),
        });
        let mut server = JoinSet::new();
        server.spawn(serve(listener, Arc::clone(&received)));
        Ok(Self {
            proxy,
            received,
            _server: server,
        })
    }

    pub const fn address(&self) -> SocketAddr {
        self.proxy.address()
    }

    /// Returns the fields of a webhook that gets all events.
    pub fn webhook(&self) -> Value {
        json!({ "url": format!("http://{}/hook", self.address()) })
    }

    /// Sets the reaction to all further requests.
    pub fn set_reaction(&self, reaction: Reaction) {
        *self.received.reaction.lock() = reaction;
    }

    /// Closes all connections, and refuses new ones until [`Self::start_again`].
    pub async fn stop(&mut self) {
        self.proxy.disconnect().await;
    }

    /// Accepts connections again, at the same address.
    ///
    /// # Errors
    /// The port is in use.
    pub async fn start_again(&mut self) -> Result<()> {
        self.proxy.reconnect().await
    }

    /// Returns all requests in the order of their arrival.
    pub fn requests(&self) -> Vec<WebhookRequest> {
        self.received.requests.lock().clone()
    }

    /// Waits until no status changes any more, and the receiver has accepted an event for every
    /// settled status.
    ///
    /// # Panics
    /// Some events do not arrive.
    pub async fn await_all_events(&self, customer: &Customer) {
        customer.await_stable_statuses().await;
        let changes = customer.changes().await.into_iter();
        let settled = changes.filter(|(_, status)| status.is_settled());
        let ids = settled.map(|(id, status)| format!("message-{id}-{}", status.label()));
        let events: BTreeSet<String> = ids.collect();
        self.await_events(events).await;
    }

    /// Waits until the receiver has accepted events with these ids.
    ///
    /// # Panics
    /// Some events do not arrive.
    pub async fn await_events(&self, mut missing: BTreeSet<String>) {
        let mut seen = 0;
        await_with_progress("all events arrived", ARRIVAL_TIMEOUT, async || {
            let requests = self.received.requests.lock();
            for request in &requests[seen..] {
                if let Reaction::Respond(200) | Reaction::AcceptAfter(_) = request.reaction {
                    missing.remove(&request.id);
                }
            }
            seen = requests.len();
            let Some(first) = missing.first() else {
                return Ok(());
            };
            let count = missing.len();
            Err(format!("{count} events are missing, such as {first}"))
        })
        .await;
    }
}

/// After a failure, shows whether the webhook has stopped, or has only left out some events.
impl Drop for WebhookReceiver {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let count = self.received.requests.lock().len();
            let silence = self.received.since_last_request.lock().elapsed();
            println!("the webhook got {count} requests, and none for the last {silence:.1?}");
        }
    }
}

async fn serve(listener: TcpListener, received: Arc<Received>) {
    let mut responding = JoinSet::new();
    loop {
        let (stream, _) = listener.accept().await.expect("the receiver accepts");
        responding.spawn(respond(BufStream::new(stream), Arc::clone(&received)));
        while responding.try_join_next().is_some() {}
    }
}

async fn respond(mut stream: BufStream<TcpStream>, received: Arc<Received>) {
    while let Some((id, body)) = read_request(&mut stream).await {
        let reaction = *received.reaction.lock();
        let request = WebhookRequest { id, body, reaction };
        received.requests.lock().push(request);
        *received.since_last_request.lock() = Stopwatch::start();
        let (status, connection) = match reaction {
            Reaction::Respond(status) => (status, "close"),
            Reaction::AcceptAfter(delay) => {
                tokio::time::sleep(delay).await;
                (200, "keep-alive")
            }
            Reaction::Disconnect => return,
        };
        let response = format!(
            "HTTP/1.1 {status} As asked\r\ncontent-length: 0\r\nconnection: {connection}\r\n\r\n"
        );
        // Ignore errors: the node may have been killed.
        stream.write_all(response.as_bytes()).await.ok();
        stream.flush().await.ok();
        if connection == "close" {
            return;
        }
    }
}

/// Returns the `webhook-id` and the body of a request, or `None` if it does not arrive completely.
async fn read_request(stream: &mut BufStream<TcpStream>) -> Option<(String, Value)> {
    let mut headers = HashMap::new();
    loop {
        let mut line = String::new();
        stream.read_line(&mut line).await.ok()?;
        let line = line.trim_end();
        if line.is_empty() {
            break;
        }
        if let Some((name, value)) = line.split_once(": ") {
            headers.insert(name.to_ascii_lowercase(), value.to_owned());
        }
    }
    let length = headers.get("content-length")?.parse().ok()?;
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.ok()?;
    let id = headers.remove("webhook-id")?;
    Some((id, serde_json::from_slice(&body).ok()?))
}
