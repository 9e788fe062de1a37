//! HTTP client for Meta's Graph API. All instances of the process share the client and its
//! connections.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, Uri};
use http_body_util::{BodyExt, Full, Limited};
use zajil_egress::{Body, Pool};
pub(crate) use zajil_model::message::link::encoded_value as encoded;
use zajil_model::problem;
use zajil_transport::ManagementError;

mod connect;
mod transfer;

use crate::config::{CloudConfig, ConfigError};
use crate::outcome::refused;
use crate::proof::Recorder;
use connect::Connector;
pub(crate) use transfer::{StreamedBody, TRANSFER_TIMEOUT, unless_silent};

/// Time limit of a request, including the connection setup. Meta responds within two seconds, and
/// proxies give up after at most 20.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(25);

/// Maximum size in bytes of the response to a message. Real ones have 200 to 1,000.
pub(crate) const MAX_ANSWER: usize = 64 << 10;

/// Subcode of a request that names a WhatsApp account where Meta needs a Messaging account.
const WHATSAPP_ACCOUNT: u32 = 2_388_339;

#[derive(derive_more::Debug)]
#[debug("Graph({root})")]
pub(crate) struct Graph {
    calls: Arc<Pool<Connector>>,
    /// Files have connections of their own, because a connection keeps its grown buffers.
    transfers: Arc<Pool<Connector>>,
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

impl Graph {
    pub(crate) fn new(config: &CloudConfig) -> Result<Self, ConfigError> {
        let root = config.root()?;
        let connector = Connector::new(config)?;
        Ok(Self {
            calls: Arc::new(Pool::new(connector.clone())),
            transfers: Arc::new(Pool::new(connector)),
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
        let call = exchange(
            &self.calls,
            &self.recorder,
            request.map(Body::Left),
            max_body,
        );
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
        let error = self.calls.connector.connect(self.uri("")?).await.err()?;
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
async fn exchange(
    pool: &Arc<Pool<Connector>>,
    recorder: &Recorder,
    mut request: Request<Body>,
    max_body: usize,
) -> Result<Reply, NoReply> {
    let tap = recorder.tap(&request);
    let uri = std::mem::take(request.uri_mut());
    let (response, mut connection) = pool.send(&uri, request).await?;
    let (head, body) = response.into_parts();
    let body = connection
        .drive(Limited::new(body, max_body).collect())
        .await;
    if body.is_ok() {
        pool.keep(connection);
    }
    let reply = Reply {
        status: head.status,
        headers: head.headers,
        body: body.map_or_default(|all| all.to_bytes()),
    };
    if let Some(tap) = tap {
        tap.record(&reply);
    }
    Ok(reply)
}

/// Returns the body of a successful response.
pub(crate) fn answer(reply: Result<Reply, NoReply>) -> Result<Bytes, ManagementError> {
    let reply = reply?;
    if let Some((code, mut message)) = refused(&reply.body) {
        if is_about_whatsapp_account(&reply.body) {
            message = problem::not_a_messaging_account(message.trim_end_matches('.')).to_string();
        }
        return Err(ManagementError::Refused { code, message });
    }
    if reply.status.is_success() && !reply.body.is_empty() {
        return Ok(reply.body);
    }
    Err(unexpected(reply.status))
}

pub(crate) fn is_about_whatsapp_account(body: &[u8]) -> bool {
    let answer: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    answer["error"]["error_subcode"] == WHATSAPP_ACCOUNT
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
