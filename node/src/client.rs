//! HTTP client of the commands. By default, it calls the node that runs with the data folder.

use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderName, Method, Request, Response};
use http_body_util::{BodyExt, Either, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioExecutor;
use serde_json::Value;

use crate::config::Config;
use response::Answer;

mod file_body;
mod options;
mod pages;
mod response;
mod tls;

pub use file_body::{FileBody, FileError};
pub use options::{KeyOption, NoNode, NodeOptions};
pub use response::{RequestError, with_options};

/// How long the client waits beyond the time limit of the node (`api.request_timeout`). So the
/// client normally receives the timeout error of the node before it gives up.
const RESPONSE_DELAY: Duration = Duration::from_secs(30);

/// Minimum upload rate in bytes per second. At this rate, the largest file takes an hour, which is
/// the time limit of the node.
const UPLOAD_RATE: u64 = 32 << 10;

/// Time limit for operator commands: a backup of a full disk takes hours.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(12 * 3_600);

const DASHBOARD: &str = "/api/v1/dashboard";
const INTEGRATION: &str = "/integration/v1";
const API_KEY: HeaderName = HeaderName::from_static("x-api-key");
const ACCOUNT: HeaderName = HeaderName::from_static("x-account");

type RequestBody = Either<Full<Bytes>, FileBody>;

#[derive(Clone, Debug)]
pub struct Client {
    http: hyper_util::client::legacy::Client<tls::Connector, RequestBody>,
    api: String,
    operations: String,
    /// Time limit for most requests.
    request_timeout: Duration,
    auth: ClientAuth,
    account: Option<String>,
}

#[derive(Clone, Debug)]
enum ClientAuth {
    /// For health checks, which need no credentials.
    Nobody,
    Operator(String),
    Key(String),
}

impl Client {
    /// Selects the node that `target` names, else the one that runs with the data folder. Sends no
    /// credentials.
    ///
    /// # Errors
    /// There is no such node.
    pub fn open_public(config: &Config, target: &NodeOptions) -> Result<Self> {
        let (api, operations) = options::addresses(config, target)?;
        let ca_file = target
            .ca_file
            .as_deref()
            .or(config.client.ca_file.as_deref());
        let connector = tls::connector([&api, &operations], ca_file)?;
        Ok(Self {
            http: hyper_util::client::legacy::Client::builder(TokioExecutor::new())
                .build(connector),
            api,
            operations,
            request_timeout: config.api.request_timeout + RESPONSE_DELAY,
            auth: ClientAuth::Nobody,
            account: target.account.clone(),
        })
    }

    /// Like [`open_public`](Self::open_public), with the operator token.
    ///
    /// # Errors
    /// There is no such node, or no operator token.
    pub fn open(config: &Config, target: &NodeOptions) -> Result<Self> {
        let client = Self::open_public(config, target)?;
        let token = options::operator_token(config, target)?;
        let token = token.ok_or_else(|| options::missing_token(config))?;
        let auth = ClientAuth::Operator(token);
        Ok(Self { auth, ..client })
    }

    /// Like [`open`](Self::open), but uses an API key if `key` or the settings contain one. Routes
    /// that both APIs have, such as messages, are then called in the Integration API.
    ///
    /// # Errors
    /// There is no such node, or neither a key nor an operator token.
    pub fn open_with_key(
        config: &Config,
        target: &NodeOptions,
        key: Option<String>,
    ) -> Result<Self> {
        let Some(key) = key.or_else(|| options::key_of_settings(config, target)) else {
            return Self::open(config, target);
        };
        let client = Self::open_public(config, target)?;
        let auth = ClientAuth::Key(key);
        Ok(Self { auth, ..client })
    }

    /// Like [`open_with_key`](Self::open_with_key), but prefers the operator token to an API key of
    /// the environment or the settings. In version 0.1, `zajil instance` always used the
    /// token, and a key may have fewer permissions.
    ///
    /// # Errors
    /// There is no such node, or neither a key nor an operator token.
    pub fn open_with_token_or_key(
        config: &Config,
        target: &NodeOptions,
        key: Option<String>,
    ) -> Result<Self> {
        if key.is_none() && options::operator_token(config, target)?.is_some() {
            return Self::open(config, target);
        }
        let key = key.or_else(options::key_of_environment);
        Self::open_with_key(config, target, key)
    }

    /// Returns a client that acts for another account.
    #[must_use]
    pub fn for_account(&self, id: u64) -> Self {
        Self {
            account: Some(id.to_string()),
            ..self.clone()
        }
    }

    /// Calls the Dashboard API.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn call_dashboard(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<Value, RequestError> {
        self.json(method, format!("{}{DASHBOARD}{path}", self.api), body)
            .await
    }

    /// Calls a route that both APIs have: the Integration API with a key, else the Dashboard API.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn call_shared(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<Value, RequestError> {
        self.json(method, self.shared_url(path), body).await
    }

    /// Sends a POST request to the operations API.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn operations(&self, path: &str, body: Value) -> Result<Value, RequestError> {
        self.change(path, Method::POST, body).await
    }

    /// Sends a request with a body to the operations API.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn change(
        &self,
        path: &str,
        method: Method,
        body: Value,
    ) -> Result<Value, RequestError> {
        self.json(method, format!("{}{path}", self.operations), Some(body))
            .await
    }

    /// Sends a GET request to the operations API.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn get_operations(&self, path: &str) -> Result<Value, RequestError> {
        self.json(Method::GET, format!("{}{path}", self.operations), None)
            .await
    }

    /// Returns the health checks of the node, whether it is ready or not.
    ///
    /// # Errors
    /// The node is unreachable, or this is not the address of its operations API.
    pub async fn readiness(&self) -> Result<Value, RequestError> {
        let url = format!("{}/readyz", self.operations);
        let response = self
            .send(Method::GET, &url, "application/json", Bytes::new())
            .await?;
        let mut answer = Answer::read(&url, response).await?;
        if answer.body["data"]["ready"].is_boolean() {
            return Ok(answer.body["data"].take());
        }
        answer.success(&url)
    }

    /// Posts a list of recipients or a part of it, with the content type `kind`.
    ///
    /// # Errors
    /// The node is unreachable or refused the request.
    pub async fn upload(&self, path: &str, kind: &str, rows: Bytes) -> Result<Value, RequestError> {
        let url = self.shared_url(path);
        let response = self.send(Method::POST, &url, kind, rows).await?;
        Answer::read(&url, response).await?.success(&url)
    }

    /// Posts a file while it is being read. `bytes` is its approximate size.
    ///
    /// # Errors
    /// The file cannot be read, or the node is unreachable or refused the request.
    pub async fn upload_file(
        &self,
        path: &str,
        file: FileBody,
        bytes: u64,
    ) -> Result<Value, RequestError> {
        let url = self.shared_url(path);
        let (kind, file) = (Some("application/octet-stream"), Either::Right(file));
        let response = self.send_body(Method::POST, &url, kind, file, bytes);
        Answer::read(&url, response.await?).await?.success(&url)
    }

    /// Downloads a file and passes its parts to `write` as they arrive.
    ///
    /// # Errors
    /// The node is unreachable or refused the request, or `write` failed.
    pub async fn download(
        &self,
        path: &str,
        mut write: impl FnMut(&[u8]) -> std::io::Result<()>,
    ) -> Result<()> {
        let url = self.shared_url(path);
        let response = self
            .send(Method::GET, &url, "application/json", Bytes::new())
            .await?;
        if !response.status().is_success() {
            Answer::read(&url, response).await?.success(&url)?;
            return Ok(());
        }
        let mut body = response.into_body();
        while let Some(frame) = body.frame().await {
            if let Ok(data) = frame
                .with_context(|| format!("the download of {url} was interrupted"))?
                .into_data()
            {
                write(&data)?;
            }
        }
        Ok(())
    }

    fn shared_url(&self, path: &str) -> String {
        let root = match self.auth {
            ClientAuth::Nobody | ClientAuth::Operator(_) => DASHBOARD,
            ClientAuth::Key(_) => INTEGRATION,
        };
        format!("{}{root}{path}", self.api)
    }

    async fn json(
        &self,
        method: Method,
        url: String,
        body: Option<Value>,
    ) -> Result<Value, RequestError> {
        let body = body.map(|value| value.to_string()).unwrap_or_default();
        let response = self
            .send(method, &url, "application/json", body.into())
            .await?;
        Answer::read(&url, response).await?.success(&url)
    }

    async fn send(
        &self,
        method: Method,
        url: &str,
        kind: &str,
        body: Bytes,
    ) -> Result<Response<Incoming>, RequestError> {
        let kind = (!body.is_empty()).then_some(kind);
        let bytes = body.len() as u64;
        let body = Either::Left(Full::new(body));
        self.send_body(method, url, kind, body, bytes).await
    }

    /// Sends a request. `bytes` is the approximate size of the body, which determines the time
    /// limit.
    async fn send_body(
        &self,
        method: Method,
        url: &str,
        kind: Option<&str>,
        body: RequestBody,
        bytes: u64,
    ) -> Result<Response<Incoming>, RequestError> {
        let not_zajil = || RequestError::NotZajil {
            url: url.to_owned(),
        };
        // Both APIs may have the same address, for example behind a proxy.
        let is_api = [DASHBOARD, INTEGRATION]
            .iter()
            .any(|root| url.starts_with(&format!("{}{root}/", self.api)));
        // Operator commands can take long, for example a backup, and so can the copying of rows.
        let copies_rows = ["/retry", "/retry/preview", "/audience"]
            .iter()
            .any(|end| url.ends_with(end));
        let slow = (method == Method::POST && (!is_api || copies_rows)) || url.contains("/export?");
        let upload_time = Duration::from_secs(bytes / UPLOAD_RATE);
        let mut request = Request::builder()
            .method(method)
            .uri(url)
            .header(ACCEPT, "*/*");
        if let Some(kind) = kind {
            request = request.header(CONTENT_TYPE, kind);
        }
        request = match &self.auth {
            ClientAuth::Nobody => request,
            ClientAuth::Operator(token) => request.header(AUTHORIZATION, format!("Bearer {token}")),
            ClientAuth::Key(key) => request.header(API_KEY, key),
        };
        if let Some(account) = &self.account {
            request = request.header(ACCOUNT, account);
        }
        let request = request.body(body).map_err(|_| not_zajil())?;
        let at = request
            .uri()
            .authority()
            .map(ToString::to_string)
            .unwrap_or_default();
        let time_limit = if slow {
            OPERATOR_TIMEOUT
        } else {
            self.request_timeout + upload_time
        };
        let answered = tokio::time::timeout(time_limit, self.http.request(request)).await;
        match answered {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(source)) if source.is_connect() => Err(match tls::explain(&source) {
                Some(reason) => RequestError::Tls { at, reason },
                None => RequestError::Unreachable { at, source },
            }),
            Ok(Err(error)) => Err(unfinished(error, at)),
            Err(_) => Err(RequestError::ResponseLost { at }),
        }
    }
}

/// Returns the error for a request that ended without a response from the address `at`.
fn unfinished(error: hyper_util::client::legacy::Error, at: String) -> RequestError {
    let error = anyhow::Error::new(error);
    let mut causes = error.chain();
    match causes.find_map(|cause| cause.downcast_ref::<FileError>()) {
        Some(file) => RequestError::File(file.clone()),
        None => RequestError::ResponseLost { at },
    }
}

/// Percent-encodes a text for a path or a query.
pub fn encoded(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    let one = |byte| match byte {
        byte if plain(byte) => char::from(byte).to_string(),
        byte => format!("%{byte:02X}"),
    };
    text.bytes().map(one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_percent_encoded() {
        assert_eq!(encoded("my-instance"), "my-instance");
        assert_eq!(encoded("مكتب & co"), "%D9%85%D9%83%D8%AA%D8%A8%20%26%20co");
    }
}
