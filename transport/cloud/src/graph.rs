//! HTTP client for Meta's Graph API. All instances of the process share the client and its
//! connections.

use std::error::Error;
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, Uri};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Body;
use hyper_util::client::legacy::{self, Client};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use tower_service::Service as _;
pub(crate) use zajil_model::message::link::encoded_value as encoded;
use zajil_transport::ManagementError;

mod connect;
mod transfer;

use crate::config::{CloudConfig, ConfigError};
use crate::outcome::refused;
use crate::proof::Recorder;
use connect::Connector;
pub(crate) use transfer::{StreamedBody, TRANSFER_TIMEOUT, parts, unless_silent};

/// Time limit of a request, including the connection setup. Meta responds within two seconds, and
/// proxies give up after at most 20.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(25);

/// Maximum idle time of a connection. Servers close idle connections after a minute or more, and a
/// request sent at that moment has an unknown outcome.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of idle connections: enough for an upgraded number with 1,000 messages per
/// second.
const MAX_IDLE: usize = zajil_model::send_window::MAX_IN_FLIGHT;

/// While an upload has more unsent bytes than this, no further part of its file is read. The limit
/// is smaller than a part, so that each upload has only one part in memory.
const UPLOAD_BUFFER: usize = 64 << 10;

/// Maximum size in bytes of the response to a message. Real ones have 200 to 1,000.
pub(crate) const MAX_ANSWER: usize = 64 << 10;

pub(crate) struct Graph {
    client: Client<Connector, Full<Bytes>>,
    /// Client for uploads. It has its own connections, because the bodies of its requests have
    /// another type.
    uploads: Client<Connector, StreamedBody>,
    connector: Connector,
    root: String,
    pub(crate) recorder: Recorder,
}

/// A response. The body is empty if it was incomplete or too long.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoReply {
    /// The request was certainly not sent.
    NotSent,
    /// The request may have been executed.
    Lost,
}

impl fmt::Debug for Graph {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Graph").field(&self.root).finish()
    }
}

impl Graph {
    pub(crate) fn new(config: &CloudConfig) -> Result<Self, ConfigError> {
        let root = config.root()?;
        let connector = Connector::new(config)?;
        // Use no task tracker: a drain must not wait for idle connections.
        let mut builder = Client::builder(TokioExecutor::new());
        builder
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .pool_max_idle_per_host(MAX_IDLE);
        let client = builder.build(connector.clone());
        builder.http1_max_buf_size(UPLOAD_BUFFER);
        Ok(Self {
            client,
            uploads: builder.build(connector.clone()),
            connector,
            root,
            recorder: Recorder::default(),
        })
    }

    /// Returns the URL of a path below the API version. `None` if the path has invalid characters.
    pub(crate) fn uri(&self, path: &str) -> Option<Uri> {
        format!("{}/{path}", self.root).parse().ok()
    }

    /// Sends a request and reads at most `max_body` bytes of the response.
    pub(crate) async fn call(
        &self,
        request: Request<Full<Bytes>>,
        max_body: usize,
    ) -> Result<Reply, NoReply> {
        let call = exchange(&self.client, &self.recorder, request, max_body);
        let in_time = tokio::time::timeout(CALL_TIMEOUT, call).await;
        in_time.unwrap_or(Err(NoReply::Lost))
    }

    /// Whether the API responds at all. Its root needs no token.
    pub(crate) async fn is_reachable(&self) -> bool {
        let mut request = Request::new(Full::default());
        let Some(uri) = self.uri("") else {
            return false;
        };
        *request.uri_mut() = uri;
        self.call(request, MAX_ANSWER).await.is_ok()
    }

    /// Tries to connect, and returns why that fails: such as an unknown certificate.
    pub(crate) async fn connection_error(&self) -> Option<String> {
        let error = self.connector.clone().call(self.uri("")?).await.err()?;
        let first: &dyn Error = &*error;
        let causes = std::iter::successors(Some(first), |error| (*error).source());
        let causes: Vec<String> = causes.map(ToString::to_string).collect();
        Some(causes.join(": "))
    }

    /// Sends a management request and returns the body of a successful response.
    pub(crate) async fn fetch(
        &self,
        request: Request<Full<Bytes>>,
        max_body: usize,
    ) -> Result<Bytes, ManagementError> {
        answer(self.call(request, max_body).await)
    }
}

/// Sends a request and reads at most `max_body` bytes of the response.
async fn exchange<B>(
    client: &Client<Connector, B>,
    recorder: &Recorder,
    request: Request<B>,
    max_body: usize,
) -> Result<Reply, NoReply>
where
    B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + Unpin + 'static,
{
    let tap = recorder.tap(&request);
    let response = client.request(request).await;
    let (head, body) = response.map_err(|error| no_reply(&error))?.into_parts();
    let body = Limited::new(body, max_body).collect().await;
    let reply = Reply {
        status: head.status,
        headers: head.headers,
        body: body.map(|all| all.to_bytes()).unwrap_or_default(),
    };
    if let Some(tap) = tap {
        tap.record(&reply);
    }
    Ok(reply)
}

/// Returns the body of a successful response.
fn answer(reply: Result<Reply, NoReply>) -> Result<Bytes, ManagementError> {
    let reply = reply?;
    if let Some((code, message)) = refused(&reply.body) {
        return Err(ManagementError::Refused { code, message });
    }
    if reply.status.is_success() && !reply.body.is_empty() {
        return Ok(reply.body);
    }
    Err(unexpected(reply.status))
}

/// Returns the error for a response that contains neither a result nor Meta's error message.
pub(crate) fn unexpected(status: StatusCode) -> ManagementError {
    ManagementError::Unreachable(format!("unexpected response with HTTP status {status}"))
}

impl From<NoReply> for ManagementError {
    fn from(lost: NoReply) -> Self {
        let reason = match lost {
            NoReply::NotSent => "cannot connect to Meta's servers",
            NoReply::Lost => "connection lost or response timed out",
        };
        Self::Unreachable(reason.to_owned())
    }
}

/// Returns the `Authorization` header. `None` if the token has characters that a header cannot
/// have.
pub(crate) fn bearer(token: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(&format!("Bearer {token}")).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Creates a request with a JSON body, or without a body if `body` is empty.
pub(crate) fn request(
    method: Method,
    uri: Uri,
    authorization: HeaderValue,
    body: Vec<u8>,
) -> Request<Full<Bytes>> {
    let has_body = !body.is_empty();
    let mut request = Request::new(Full::new(Bytes::from(body)));
    *request.method_mut() = method;
    *request.uri_mut() = uri;
    let headers = request.headers_mut();
    headers.insert(AUTHORIZATION, authorization);
    if has_body {
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    }
    request
}

fn no_reply(error: &legacy::Error) -> NoReply {
    let source = error.source();
    let hyper = source.and_then(|source| source.downcast_ref::<hyper::Error>());
    // hyper reports a request as cancelled only if it was not written.
    if error.is_connect() || hyper.is_some_and(hyper::Error::is_canceled) {
        NoReply::NotSent
    } else {
        NoReply::Lost
    }
}
