//! Test doubles: a resolver and an HTTP server that return prepared responses.

use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use zajil_egress::{Egress, EgressConfig, Limits, Resolver, Target};
use zajil_tasks::{Tasks, boxed};

pub(crate) const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(20),
    max_response_bytes: 1_024,
};

/// Limits with a short timeout, for tests that wait until it ends.
pub(crate) const IMPATIENT: Limits = Limits {
    timeout: Duration::from_secs(1),
    ..LIMITS
};

/// Body of all posts.
pub(crate) const BODY: &str = r#"{"type":"endpoint.test"}"#;

/// Resolver with a list of results. Each look-up returns the next one, and fails if none is left.
#[derive(Debug)]
struct Answers(Mutex<VecDeque<Vec<IpAddr>>>);

#[boxed]
impl Resolver for Answers {
    async fn resolve(&self, _: &str) -> io::Result<Vec<IpAddr>> {
        let answer = self.0.lock().unwrap().pop_front();
        answer.ok_or_else(|| io::Error::other("no more answers"))
    }
}

/// Creates a client that allows `networks`. Each look-up of a name returns the next item of
/// `answers`.
pub(crate) fn egress(networks: &[&str], answers: &[&[&str]]) -> Egress {
    let config = EgressConfig {
        allow_networks: networks.iter().map(|it| it.parse().unwrap()).collect(),
        own_listeners: Vec::new(),
    };
    let answers: VecDeque<_> = answers.iter().map(|answer| addresses(answer)).collect();
    let resolver = Answers(Mutex::new(answers));
    Egress::new(config, Arc::new(resolver)).unwrap()
}

fn addresses(answer: &[&str]) -> Vec<IpAddr> {
    answer.iter().map(|it| it.parse().unwrap()).collect()
}

pub(crate) fn target(url: &str) -> Target {
    url.parse().unwrap()
}

/// Behaviour of the server after it has sent its response.
#[derive(Clone, Copy, Debug)]
pub(crate) enum After {
    /// Waits for the client to close.
    Wait,
    Close,
    /// Sends the same response to further requests.
    Repeat,
    /// Sends more of the body until the client closes.
    Continue,
}

/// HTTP server that sends the same response to the first request of each connection.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) address: SocketAddr,
    connections: Arc<AtomicUsize>,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Server {
    pub(crate) async fn start(response: &str, after: After) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = Self {
            address: listener.local_addr().unwrap(),
            connections: Arc::default(),
            requests: Arc::default(),
        };
        let (connections, requests) = (server.connections.clone(), server.requests.clone());
        let response = response.to_owned();
        Tasks::new().spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                connections.fetch_add(1, Ordering::Relaxed);
                let request = read_request(&mut stream).await;
                requests.lock().unwrap().push(request);
                // Ignore errors: some tests make the client close the connection.
                respond(stream, &response, after).await.ok();
            }
        });
        server
    }

    /// URL with a host name, which the client must resolve.
    pub(crate) fn url(&self) -> Target {
        let port = self.address.port();
        target(&format!("http://name.test:{port}/hook?a=b"))
    }

    pub(crate) fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    /// Returns the first request as it arrived.
    pub(crate) fn request(&self) -> String {
        self.requests.lock().unwrap()[0].clone()
    }
}

pub(crate) async fn read_request(stream: &mut TcpStream) -> String {
    let mut request = Vec::new();
    while !is_complete(&request) && stream.read_buf(&mut request).await.unwrap() > 0 {}
    String::from_utf8(request).unwrap()
}

fn is_complete(request: &[u8]) -> bool {
    let end = if request.starts_with(b"GET") {
        "\r\n\r\n"
    } else {
        BODY
    };
    request.ends_with(end.as_bytes())
}

async fn respond(mut stream: TcpStream, response: &str, after: After) -> io::Result<()> {
    stream.write_all(response.as_bytes()).await?;
    match after {
        After::Wait => stream.read_u8().await.map(drop),
        After::Repeat => {
            while !read_request(&mut stream).await.is_empty() {
                stream.write_all(response.as_bytes()).await?;
            }
            Ok(())
        }
        After::Close => stream.shutdown().await,
        After::Continue => loop {
            stream.write_all(&[b'x'; 4_096]).await?;
        },
    }
}
