//! Minimal HTTP client and server built on `hyper`: baselines for the HTTP code of Zajil.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use anyhow::{Context, Result};
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use http::request::Parts;
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_util::either::Either;
use tokio_util::sync::CancellationToken;
use zajil_graph_simulator::credentials::ACCESS_TOKEN;
use zajil_tasks::Tasks;

use crate::tls::TlsFront;

/// A client that reuses its connections, with one request at a time on each.
#[derive(derive_more::Debug)]
#[debug("Client({address})")]
pub(crate) struct Client {
    address: SocketAddr,
    tls: Option<TlsConnector>,
    idle: Mutex<Vec<SendRequest<Full<Bytes>>>>,
    connections: Tasks,
}

impl Client {
    pub(crate) fn new(address: SocketAddr) -> Self {
        Self {
            address,
            tls: None,
            idle: Mutex::default(),
            connections: Tasks::new(),
        }
    }

    pub(crate) fn with_tls(front: &TlsFront) -> Result<Self> {
        Ok(Self {
            tls: Some(front.connector()?),
            ..Self::new(front.address)
        })
    }

    /// Sends a request and reads the whole response.
    pub(crate) async fn call(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> Result<(StatusCode, Bytes)> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, "localhost")
            .header(AUTHORIZATION, format!("Bearer {ACCESS_TOKEN}"))
            .header(CONTENT_TYPE, "application/json")
            .body(Full::new(body))?;
        self.send(request).await
    }

    /// Sends a complete request, with headers that the caller chose.
    pub(crate) async fn send(&self, request: Request<Full<Bytes>>) -> Result<(StatusCode, Bytes)> {
        let idle = self.idle.lock().pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        connection.ready().await?;
        let response = connection.send_request(request).await?;
        let status = response.status();
        let body = response.into_body().collect().await?.to_bytes();
        self.idle.lock().push(connection);
        Ok((status, body))
    }

    async fn connect(&self) -> Result<SendRequest<Full<Bytes>>> {
        let stream = TcpStream::connect(self.address).await.context("connect")?;
        stream.set_nodelay(true)?;
        let stream = match &self.tls {
            Some(tls) => Either::Left(tls.connect(self.address.ip().into(), stream).await?),
            None => Either::Right(stream),
        };
        let (sender, connection) = handshake(TokioIo::new(stream)).await?;
        self.connections.spawn(connection);
        Ok(sender)
    }
}

/// A server that reads each request and responds with 200.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) address: SocketAddr,
    stop: CancellationToken,
}

impl Server {
    /// Starts a server that calls `answer` for the body of each response.
    pub(crate) async fn answering(
        answer: impl Fn(&Parts, &[u8]) -> Bytes + Send + Sync + 'static,
    ) -> Result<Self> {
        let answer = Arc::new(answer);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let (stop, tasks) = (CancellationToken::new(), Tasks::new());
        let stopped = stop.clone();
        tasks.clone().spawn(async move {
            let accepting = async {
                while let Ok((stream, _)) = listener.accept().await {
                    tasks.spawn(serve(stream, Arc::clone(&answer)));
                }
            };
            tokio::select! {
                () = accepting => {}
                () = stopped.cancelled() => {}
            }
        });
        Ok(Self { address, stop })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

async fn serve(stream: TcpStream, answer: Arc<impl Fn(&Parts, &[u8]) -> Bytes>) {
    let answer = |request: Request<Incoming>| {
        let answer = Arc::clone(&answer);
        async move {
            let (head, body) = request.into_parts();
            // After an error, the client has closed the connection, and the response is lost.
            let body = body.collect().await.unwrap_or_default().to_bytes();
            Ok::<_, Infallible>(Response::new(Full::new(answer(&head, &body))))
        }
    };
    let served = http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(answer));
    if let Err(error) = served.await {
        eprintln!("connection failed: {error}");
    }
}
