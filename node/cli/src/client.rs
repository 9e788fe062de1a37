//! HTTP client of the commands. By default, it calls the node that runs with the data folder.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Result;
use axum::body::Body;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderName, Request, Response, StatusCode};
use hyper::body::Body as _;
use hyper_util::rt::TokioExecutor;
use serde_json::Value;
use zajil_client::{Outgoing, Reply, ReplyError};
use zajil_contract::operations::{PART_TYPE, Readiness, Readyz};
use zajil_contract::route::{
    ACCOUNT, Audit, Content, DASHBOARD, INTEGRATION, INTERACTIVE, Route, RouteClass, RouteInfo,
};
use zajil_contract::words::ErrorCode;

use crate::exit::Failure;
use options::Address;
use owner::Owner;

mod changes;
mod config;
mod file_body;
mod options;
mod owner;
mod polling;
mod response;
mod tls;

pub use changes::{Changes, Unfinished};
pub use config::ClientConfig;
pub use file_body::{FileBody, FileError};
pub use options::{KeyOption, NoNode, NodeOptions};
pub use response::{RequestError, with_options};
pub use zajil_client::Client;

/// How long the client waits beyond the time limit of the node (`api.request_timeout`). So the
/// client normally receives the timeout error of the node before it gives up.
const RESPONSE_DELAY: Duration = Duration::from_secs(30);

/// Minimum upload rate in bytes per second. At this rate, the largest file takes an hour, which is
/// the time limit of the node.
const UPLOAD_RATE: u64 = 32 << 10;

/// Time limit for routes that have none on the node: a backup of a full disk takes hours.
const LONG_TIMEOUT: Duration = Duration::from_hours(12);

const API_KEY: HeaderName = HeaderName::from_static("x-api-key");
const QUOTA: HeaderName = HeaderName::from_static("x-ratelimit-limit");

#[derive(Clone, Debug)]
pub struct NodeClient {
    http: hyper_util::client::legacy::Client<tls::Connector, Body>,
    api: String,
    operations: String,
    /// Time limit for most requests.
    request_timeout: Duration,
    auth: ClientAuth,
    /// The account that was named, or that has the first thing that the command asks for.
    account: OnceLock<String>,
    /// The one address that was not given. The other stands in for it.
    missing: Option<Address>,
    pub changes: Changes,
    /// Requests that the API key may make in an hour, or 0 if no response has named a quota.
    quota: Arc<AtomicU64>,
}

/// An entry of a list, with its JSON as the node has sent it.
#[derive(Debug)]
pub struct Entry<T> {
    pub data: T,
    pub json: Value,
}

#[derive(Clone, Debug)]
enum ClientAuth {
    /// For health checks, which need no credentials.
    Nobody,
    Operator(String),
    Key(String),
}

impl NodeClient {
    /// Selects the node that `target` names, else the one that runs with the data folder. Sends no
    /// credentials.
    ///
    /// # Errors
    /// There is no such node.
    pub fn open_public(config: &ClientConfig, target: &NodeOptions) -> Result<Self> {
        let (api, operations, missing) = options::addresses(config, target)?;
        let ca_file = target.ca_file.as_deref().or(config.ca_file.as_deref());
        let connector = tls::connector([&api, &operations], ca_file)?;
        Ok(Self {
            http: hyper_util::client::legacy::Client::builder(TokioExecutor::new())
                .build(connector),
            api,
            operations,
            request_timeout: config.request_timeout + RESPONSE_DELAY,
            auth: ClientAuth::Nobody,
            account: target.account.clone().map_or_default(OnceLock::from),
            missing,
            changes: Changes::default(),
            quota: Arc::default(),
        })
    }

    /// Like [`open_public`](Self::open_public), with the operator token.
    ///
    /// # Errors
    /// There is no such node, or no operator token.
    pub fn open(config: &ClientConfig, target: &NodeOptions) -> Result<Self> {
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
        config: &ClientConfig,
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
    /// the environment or the settings. A key may have fewer permissions, and most
    /// subcommands of `zajil number` need the token.
    ///
    /// # Errors
    /// There is no such node, or neither a key nor an operator token.
    pub fn open_with_token_or_key(
        config: &ClientConfig,
        target: &NodeOptions,
        key: Option<String>,
    ) -> Result<Self> {
        if key.is_none() && options::operator_token(config, target)?.is_some() {
            return Self::open(config, target);
        }
        let key = key.or_else(options::key_of_environment);
        Self::open_with_key(config, target, key)
    }

    /// Returns a client that notes its changes where the end of the command finds them.
    #[must_use]
    pub fn noting(self, changes: &Changes) -> Self {
        let changes = changes.clone();
        Self { changes, ..self }
    }

    /// Returns how long a command that has watched something for `elapsed` waits until it looks
    /// again.
    pub fn poll_delay(&self, elapsed: Duration) -> Duration {
        let quota = self.quota.load(Ordering::Relaxed);
        polling::delay((quota > 0).then_some(quota), elapsed)
    }

    /// Returns a client that acts for another account.
    #[must_use]
    pub fn for_account(&self, id: u64) -> Self {
        Self {
            account: id.to_string().into(),
            ..self.clone()
        }
    }

    /// Returns the health checks of the node, whether it is ready or not.
    ///
    /// # Errors
    /// The node is unreachable, or this is not the address of its operations API.
    pub async fn readiness(&self) -> Result<Reply<Readiness>, RequestError> {
        let response = self.deliver(Readyz::call().into()).await?;
        let reply = match response.status() {
            StatusCode::OK | StatusCode::SERVICE_UNAVAILABLE => Reply::read(response).await,
            _ => Err(ReplyError::read(response).await),
        };
        reply.map_err(|error| self.explain(Readyz::INFO, Readyz::INFO.path, error))
    }

    /// A route that both APIs have is called in the Integration API with a key, else in the
    /// Dashboard API.
    pub fn url(&self, route: &RouteInfo, target: &str) -> String {
        let (address, root) = match (route.access.roots(), &self.auth) {
            ([""], _) => (&self.operations, ""),
            ([only], _) => (&self.api, *only),
            (_, ClientAuth::Key(_)) => (&self.api, INTEGRATION),
            _ => (&self.api, DASHBOARD),
        };
        format!("{address}{root}{target}")
    }

    /// The limit of an upload follows from its size, so that one that hangs can be repeated soon.
    fn time_limit(&self, request: &Outgoing) -> Duration {
        let content_type = request.content_type.as_deref();
        let is_upload =
            content_type.is_some_and(|sent| ![Content::JSON, PART_TYPE].contains(&sent));
        if request.route.class == RouteClass::NoTimeout && !is_upload {
            return LONG_TIMEOUT;
        }
        let bytes = request.body.size_hint().upper().unwrap_or(0);
        self.request_timeout + Duration::from_secs(bytes / UPLOAD_RATE)
    }

    fn http_request(&self, outgoing: Outgoing) -> Result<Request<Body>, RequestError> {
        let url = self.url(outgoing.route, &outgoing.target);
        let mut request = Request::builder()
            .method(outgoing.route.method.clone())
            .uri(&url)
            .header(ACCEPT, "*/*");
        if let Some(content_type) = outgoing.content_type {
            request = request.header(CONTENT_TYPE, content_type);
        }
        request = match &self.auth {
            ClientAuth::Nobody => request,
            ClientAuth::Operator(token) => request.header(AUTHORIZATION, format!("Bearer {token}")),
            ClientAuth::Key(key) => request.header(API_KEY, key).header(INTERACTIVE, "true"),
        };
        if let Some(account) = self.account.get() {
            // As a text, the value could have only ASCII letters.
            request = request.header(ACCOUNT, account.as_bytes());
        }
        let request = request.body(outgoing.body);
        request.map_err(|_| RequestError::NotZajil { url })
    }

    async fn send(&self, outgoing: Outgoing) -> Result<Response<Body>, RequestError> {
        let route = outgoing.route;
        let time_limit = self.time_limit(&outgoing);
        let request = self.http_request(outgoing)?;
        let at = request.uri().authority().map(ToString::to_string);
        let at = at.unwrap_or_default();
        let lost = || {
            let error = RequestError::lost(at.clone(), self.may_have_written(route));
            self.noted(route, error)
        };
        match tokio::time::timeout(time_limit, self.http.request(request)).await {
            Ok(Ok(response)) => {
                if writes(route) && response.status().is_success() {
                    self.changes.add(route, true);
                }
                let quota = response.headers().get(QUOTA);
                if let Some(quota) = quota.and_then(|quota| quota.to_str().ok()?.parse().ok()) {
                    self.quota.store(quota, Ordering::Relaxed);
                }
                Ok(response.map(Body::new))
            }
            Ok(Err(source)) if source.is_connect() => Err(match tls::explain(&source) {
                Some(reason) => RequestError::Tls { at, reason },
                None => RequestError::Unreachable { at, source },
            }),
            Ok(Err(error)) => {
                let error = anyhow::Error::new(error);
                let file: Option<&FileError> = error.chain().find_map(|cause| cause.downcast_ref());
                Err(file.cloned().map_or_else(lost, RequestError::File))
            }
            Err(_) => Err(lost()),
        }
    }

    fn may_have_written(&self, route: &RouteInfo) -> bool {
        writes(route) || !self.changes.is_empty()
    }

    /// Notes a request that may have been carried out in spite of its error.
    fn noted(&self, route: &RouteInfo, error: RequestError) -> RequestError {
        if writes(route) && error.code() == ErrorCode::OutcomeUnknown {
            self.changes.add(route, false);
        }
        error
    }
}

impl Client for NodeClient {
    type Error = RequestError;

    async fn deliver(&self, outgoing: Outgoing) -> Result<Response<Body>, RequestError> {
        // Boxed, so that the futures of the commands stay small.
        let search = Box::pin(owner::find(self, outgoing.route.path, &outgoing.target));
        match search.await {
            Some(Owner::Nobody(response)) => return Ok(*response),
            Some(Owner::Account(id)) => {
                self.account.get_or_init(|| id.to_string());
            }
            None => {}
        }
        self.send(outgoing).await
    }

    fn explain(&self, route: &'static RouteInfo, target: &str, error: ReplyError) -> RequestError {
        let (url, needed) = (self.url(route, target), Address::of(route));
        let error = self.noted(
            route,
            RequestError::of(error, url, self.may_have_written(route)),
        );
        // With an id in the path, a 404 can be true: a proxy may serve both APIs at one address.
        let lacks_route = error.failure() == Failure::NotFound && !route.path.contains('{');
        if lacks_route && self.missing == Some(needed) {
            return RequestError::MissingAddress(needed.remedy());
        }
        error
    }
}

fn writes(route: &RouteInfo) -> bool {
    route.audit != Audit::ChangesNothing
}

/// Splits a list, for commands that print only some of its entries.
pub fn entries<T>(list: Reply<Vec<T>>) -> impl Iterator<Item = Entry<T>> {
    let json: Vec<Value> = serde_json::from_value(list.json()).unwrap_or_default();
    let pairs = list.data.into_iter().zip(json);
    pairs.map(|(data, json)| Entry { data, json })
}
