//! HTTP client that sends callbacks and verifies their address.

use std::fmt::Write;
use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, StatusCode, Uri, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use ring::hmac;

use crate::credentials::{APP_SECRET, VERIFY_TOKEN};

/// Time limit for a response. Meta does not document its own limit.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum size of a response. Receivers return the challenge or nothing.
const MAX_RESPONSE: usize = 64 * 1_024;

/// Maximum number of concurrent POSTs.
pub(super) const MAX_POSTS: usize = 8;

/// The same if each event is a POST of its own: enough for 10,000 events a second to a receiver
/// that needs 100 ms. Also the maximum number of idle connections to the receiver.
pub(super) const MAX_SEPARATE_POSTS: usize = 1_000;

#[derive(Debug, thiserror::Error)]
pub(crate) enum CallbackError {
    #[error("cannot connect to the receiver: {0}")]
    Connection(#[from] hyper_util::client::legacy::Error),
    #[error("no response within {} s", TIMEOUT.as_secs())]
    Timeout(#[from] tokio::time::error::Elapsed),
    #[error("cannot read the response: {0}")]
    Response(Box<dyn std::error::Error + Send + Sync>),
    #[error("response {0} instead of 200")]
    Status(StatusCode),
    #[error("the response is not the challenge")]
    Challenge,
    #[error("invalid webhook request: {0}")]
    Request(#[from] http::Error),
}

#[derive(Debug)]
pub(crate) struct CallbackClient {
    client: Client<HttpConnector, Full<Bytes>>,
    key: hmac::Key,
}

impl CallbackClient {
    pub(crate) fn new() -> Self {
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_max_idle_per_host(MAX_SEPARATE_POSTS)
            .build_http();
        let key = hmac::Key::new(hmac::HMAC_SHA256, APP_SECRET.as_bytes());
        Self { client, key }
    }

    /// Posts a signed body. Every response but 200 is an error.
    pub(super) async fn post(&self, uri: Uri, body: Vec<u8>) -> Result<(), CallbackError> {
        let mut signature = String::from("sha256=");
        for byte in hmac::sign(&self.key, &body).as_ref() {
            write!(signature, "{byte:02x}")
                .map_err(|error| CallbackError::Response(error.into()))?;
        }
        let request = Request::builder()
            .method(Method::POST)
            .uri(uri)
            .header(header::CONTENT_TYPE, "application/json")
            .header("x-hub-signature-256", signature)
            .body(Full::from(body))?;
        self.call(request).await.map(drop)
    }

    /// Checks that an address returns the challenge, as Meta does before it sends callbacks there.
    pub(crate) async fn verify(&self, uri: &Uri, token: Option<&str>) -> Result<(), CallbackError> {
        const CHALLENGE: &str = "1158201444";
        let token = token.unwrap_or(VERIFY_TOKEN);
        let uri =
            format!("{uri}?hub.mode=subscribe&hub.challenge={CHALLENGE}&hub.verify_token={token}");
        let request = Request::get(uri).body(Full::default())?;
        if self.call(request).await? != CHALLENGE {
            return Err(CallbackError::Challenge);
        }
        Ok(())
    }

    async fn call(&self, request: Request<Full<Bytes>>) -> Result<Bytes, CallbackError> {
        let exchange = async {
            let response = self.client.request(request).await?;
            let status = response.status();
            // Read the whole body. Otherwise the connection cannot be reused.
            let body = Limited::new(response.into_body(), MAX_RESPONSE).collect();
            let body = body.await.map_err(CallbackError::Response)?;
            if status != StatusCode::OK {
                return Err(CallbackError::Status(status));
            }
            Ok(body.to_bytes())
        };
        tokio::time::timeout(TIMEOUT, exchange).await?
    }
}
