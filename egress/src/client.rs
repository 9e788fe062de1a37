//! HTTP client with time and size limits: posts to webhook receivers, uploads and downloads.

use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::stream::{BoxStream, TryStreamExt};
use http::header::{CONNECTION, CONTENT_LENGTH, EXPECT, HOST, TE, TRANSFER_ENCODING, UPGRADE};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Either, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper_util::client::legacy::{self, Client};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout_at};
use tower_service::Service;

use crate::connect::Connector;
use crate::download::Download;
use crate::error::{EgressError, TlsError};
use crate::host_check::HostCheck;
use crate::policy::EgressConfig;
use crate::resolver::Resolver;
use crate::target::Target;

/// Maximum idle time of a connection. Node.js closes idle connections after 5 s, and a request sent
/// at that moment is lost.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);

/// Maximum number of idle connections per host: as many as a webhook receiver may get at a time.
/// Events come in bursts, and each burst would otherwise connect anew.
const MAX_IDLE: usize = 2_048;

/// Maximum size in bytes of the headers of a response. Normal responses are far smaller, because
/// proxies refuse headers of more than 8 to 32 KiB.
const MAX_HEADERS: usize = 64 << 10;

/// Maximum number of bytes to discard behind the part of a response that the caller wants. A
/// connection can only be reused when its response was read to the end. If more than this remains,
/// a new connection is cheaper.
const MAX_IGNORED: usize = 64 << 10;

type Body = Either<Full<Bytes>, UnsyncBoxBody<Bytes, io::Error>>;

/// A TCP connection with `TCP_NODELAY`, and with TLS if its URL asks for it.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

/// Sends requests to URLs of customers. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Egress {
    client: Client<Connector, Body>,
    connector: Connector,
    hosts: Arc<HostCheck>,
}

/// Limits of one request.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Time limit for the whole request, from the look-up of the host to the last byte of the
    /// response.
    pub timeout: Duration,
    /// Maximum size of the body of the response in bytes.
    pub max_response_bytes: usize,
}

/// Response to a post.
#[derive(Clone, Debug)]
pub struct PostResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    /// Beginning of the body, cut at `max_response_bytes`. Shorter if the rest was late or lost.
    pub body: Bytes,
}

impl Egress {
    /// Creates a client without connections.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn new(config: EgressConfig, resolver: Arc<dyn Resolver>) -> Result<Self, TlsError> {
        let hosts = Arc::new(HostCheck::new(config, resolver));
        let connector = Connector::new(Arc::clone(&hosts))?;
        // `TokioExecutor` spawns tasks outside of the task tracker. A drain must not wait for idle
        // connections.
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .pool_max_idle_per_host(MAX_IDLE)
            .http1_max_buf_size(MAX_HEADERS)
            .build(connector.clone());
        Ok(Self {
            client,
            connector,
            hosts,
        })
    }

    /// Resolves the host and checks all of its addresses, without connecting.
    ///
    /// # Errors
    /// The host has no address, or one that is not allowed.
    pub async fn check(&self, target: &Target) -> Result<(), EgressError> {
        self.hosts.addresses(target.uri()).await.map(drop)
    }

    /// Posts a body. Returns every response, whatever its status, and cuts its body at
    /// `max_response_bytes`.
    ///
    /// # Errors
    /// The host was refused, or no response arrived in time.
    pub async fn post(
        &self,
        target: &Target,
        headers: HeaderMap,
        body: Bytes,
        limits: Limits,
    ) -> Result<PostResponse, EgressError> {
        let request = request(Method::POST, target, headers, Either::Left(body.into()));
        self.exchange(request, limits).await
    }

    /// Like [`Self::post`], for a body of exactly `length` bytes that is not in memory.
    pub async fn upload(
        &self,
        target: &Target,
        headers: HeaderMap,
        length: u64,
        parts: BoxStream<'static, io::Result<Bytes>>,
        limits: Limits,
    ) -> Result<PostResponse, EgressError> {
        let body = StreamBody::new(parts.map_ok(Frame::data)).boxed_unsync();
        let mut request = request(Method::POST, target, headers, Either::Right(body));
        request.headers_mut().insert(CONTENT_LENGTH, length.into());
        self.exchange(request, limits).await
    }

    /// Connects to the checked host of a URL, for a protocol such as WebSocket.
    pub async fn connect(&self, target: &Target) -> Result<Box<dyn Connection>, EgressError> {
        let stream = self.connector.clone().call(target.uri().clone()).await?;
        Ok(Box::new(TokioIo::new(stream)))
    }

    /// Starts a download. Returns every response, whatever its status.
    ///
    /// # Errors
    /// The host was refused, or no response arrived in time.
    pub async fn get(
        &self,
        target: &Target,
        headers: HeaderMap,
        limits: Limits,
    ) -> Result<Download, EgressError> {
        let deadline = Instant::now() + limits.timeout;
        let request = request(Method::GET, target, headers, Either::Left(Full::default()));
        let response = self.send(request, deadline).await?;
        Ok(Download::new(response, limits.max_response_bytes, deadline))
    }

    async fn exchange(
        &self,
        request: Request<Body>,
        limits: Limits,
    ) -> Result<PostResponse, EgressError> {
        let deadline = Instant::now() + limits.timeout;
        let (head, body) = self.send(request, deadline).await?.into_parts();
        Ok(PostResponse {
            status: head.status,
            headers: head.headers,
            body: read_beginning(body, limits.max_response_bytes, deadline).await,
        })
    }

    async fn send(
        &self,
        request: Request<Body>,
        deadline: Instant,
    ) -> Result<Response<Incoming>, EgressError> {
        let is_plain = request.uri().scheme_str() == Some("http");
        let response = timeout_at(deadline, self.client.request(request)).await;
        let response = response.map_err(|_| EgressError::TimedOut)?;
        response.map_err(|error| reason(&error, is_plain))
    }
}

fn request(method: Method, target: &Target, mut headers: HeaderMap, body: Body) -> Request<Body> {
    // Customers also choose headers. Remove those that only the client may set: a wrong length
    // could hide a second request in the body, and a wrong host could reach another site at the
    // same address.
    for name in [
        CONNECTION,
        CONTENT_LENGTH,
        EXPECT,
        HOST,
        TE,
        TRANSFER_ENCODING,
        UPGRADE,
    ] {
        headers.remove(name);
    }
    let mut request = Request::new(body);
    *request.method_mut() = method;
    *request.uri_mut() = target.uri().clone();
    *request.headers_mut() = headers;
    request
}

/// Returns at most `max` bytes of the body. A late, broken or endless body is no error: the status
/// has already arrived, and tells whether the request succeeded.
async fn read_beginning(mut body: Incoming, max: usize, deadline: Instant) -> Bytes {
    let mut beginning = BytesMut::new();
    let mut read = 0;
    while let Ok(Some(Ok(frame))) = timeout_at(deadline, body.frame()).await {
        let Ok(piece) = frame.into_data() else {
            continue;
        };
        let length = piece.len().min(max - beginning.len());
        beginning.extend_from_slice(&piece[..length]);
        read += piece.len();
        if read > max.saturating_add(MAX_IGNORED) {
            break;
        }
    }
    beginning.freeze()
}

/// Converts an error of the HTTP library. `is_plain` is true for URLs that begin with `http://`.
fn reason(error: &legacy::Error, is_plain: bool) -> EgressError {
    let source = error.source();
    let reason = source.and_then(|source| source.downcast_ref::<EgressError>());
    match reason {
        Some(reason) => reason.clone(),
        None if is_plain => EgressError::NoHttp,
        None => EgressError::Lost,
    }
}
