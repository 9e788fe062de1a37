//! Parts of a request that many handlers read: URL, path, body and `Idempotency-Key`.

use std::future::Future;

use axum::body::{Body, to_bytes};
use axum::extract::{FromRef, FromRequestParts, Path, Request};
use axum::response::{IntoResponse, Response};
use http::header::HOST;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri};
use serde::de::DeserializeOwned;
use zajil_actors::accept::KeyedError;
use zajil_actors::idempotency::{IdempotencyError, IdempotencyStatus, Scope, Ticket};
use zajil_contract::route::{DASHBOARD, GRAPH, INTEGRATION};
use zajil_contract::validate::ValidationReport;
use zajil_contract::validate::typed::{self, FromObject};
use zajil_contract::validate::{self, ObjectReader};
use zajil_model::problem;

use crate::auth::Caller;
use crate::body::{self, BufferedBody};
use crate::envelope::HandlerResult;
use crate::envelope::Reply;
use crate::error::ApiError;
use crate::response;
use crate::state::ApiState;
use replay::without_erased;

mod replay;

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

const REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");

const MAX_IDEMPOTENCY_KEY: usize = 255;

/// Room for the names of all fields that a body may have, in characters.
const MAX_FIELD_NAMES: usize = 300;

/// URL of a request as the client sees it, for links in the response.
#[derive(Debug, Clone)]
pub(crate) struct RequestUrl {
    origin: Option<String>,
    uri: Uri,
}

impl RequestUrl {
    /// `origin` is the start of the URL, such as `https://api.example.com`.
    pub(crate) fn new(origin: Option<String>, uri: &Uri) -> Self {
        Self {
            origin,
            uri: uri.clone(),
        }
    }

    pub(crate) const fn uri(&self) -> &Uri {
        &self.uri
    }

    /// Start of the URL. Empty if the request names no host.
    pub(crate) fn origin(&self) -> &str {
        self.origin.as_deref().unwrap_or_default()
    }

    /// The URL without its query.
    pub(crate) fn base(&self) -> String {
        format!("{}{}", self.origin(), self.uri.path())
    }

    /// The URL of another path of the same API, such as `/media/7`.
    pub(crate) fn of_api(&self, path: &str) -> String {
        let mut roots = [INTEGRATION, DASHBOARD, GRAPH].into_iter();
        let root = roots.find(|root| self.uri.path().starts_with(*root));
        format!("{}{}{path}", self.origin(), root.unwrap_or_default())
    }

    /// The URL of another page. Other parameters stay, except `cursor`.
    pub(crate) fn url_with_page(&self, page: u64) -> String {
        let mut url = self.base();
        url.push('?');
        for pair in self.uri.query().unwrap_or_default().split('&') {
            let name = pair.split('=').next().unwrap_or_default();
            if !name.is_empty() && name != "page" && name != "cursor" {
                url.push_str(pair);
                url.push('&');
            }
        }
        url.push_str("page=");
        url.push_str(&page.to_string());
        url
    }
}

impl<S> FromRequestParts<S> for RequestUrl
where
    S: Sync,
    ApiState: FromRef<S>,
{
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let api = ApiState::from_ref(state);
        let origin = api.config.public_url.clone().or_else(|| {
            let host = parts.headers.get(HOST)?.to_str().ok()?;
            let forwarded = parts
                .headers
                .get("x-forwarded-proto")
                .and_then(|value| value.to_str().ok());
            let scheme = if forwarded == Some("https") {
                "https"
            } else {
                "http"
            };
            Some(format!("{scheme}://{host}"))
        });
        Ok(Self::new(origin, &parts.uri))
    }
}

/// The parameter of a path. If it cannot be read, the response is 404, as for an unknown id.
#[derive(Debug)]
pub(crate) struct PathParam(pub(crate) String);

impl FromRequestParts<ApiState> for PathParam {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, api: &ApiState) -> Result<Self, ApiError> {
        let path = Path::<String>::from_request_parts(parts, api).await;
        path.map(|Path(text)| Self(text))
            .map_err(|_| ApiError::NOT_FOUND)
    }
}

/// A request with its body and its `Idempotency-Key`.
#[derive(Debug)]
pub(crate) struct WriteRequest {
    method: http::Method,
    path: String,
    key: Option<String>,
    pub(crate) body: BufferedBody,
}

/// Result of the check whether a request was carried out before.
pub(crate) enum IdempotencyCheck<T> {
    /// The request is new. With an `Idempotency-Key`, it gets a ticket to store its response.
    New(Option<Ticket>),
    /// The request was carried out before, with this response.
    Replay(Reply<T>),
}

impl WriteRequest {
    /// Reads a JSON body of at most `limit` bytes. The Integration API also takes a form.
    pub(crate) async fn json(
        api: &ApiState,
        request: Request,
        limit: usize,
    ) -> Result<Self, ApiError> {
        let (parts, body) = request.into_parts();
        let key = idempotency_key(&parts.headers)?;
        let body = if parts.uri.path().starts_with(INTEGRATION) {
            body::json_or_form(&parts.headers, body, limit, &api.bodies).await?
        } else {
            body::json(&parts.headers, body, limit, &api.bodies).await?
        };
        Ok(Self::from_parts(&parts, key, body))
    }

    /// Reads a request. Its body may be empty, and may have any `Content-Type`.
    pub(crate) async fn empty(api: &ApiState, request: Request) -> Result<Self, ApiError> {
        let (parts, body) = request.into_parts();
        let key = idempotency_key(&parts.headers)?;
        let body = body::read_all(&parts.headers, body, body::MAX_BODY, &api.bodies).await?;
        Ok(Self::from_parts(&parts, key, body))
    }

    fn from_parts(parts: &Parts, key: Option<String>, body: BufferedBody) -> Self {
        let path = if key.is_some() {
            parts.uri.path().to_owned()
        } else {
            String::new()
        };
        Self {
            method: parts.method.clone(),
            path,
            key,
            body,
        }
    }

    /// Reads a typed body. The report lists its errors and ignored fields.
    pub(crate) fn parse<T: FromObject + DeserializeOwned>(
        &self,
    ) -> Result<(T, ValidationReport), ApiError> {
        Ok(typed::parse(&self.body)?)
    }

    /// Like [`Self::parse`], for a body that may be left out.
    pub(crate) fn parse_or_default<T: FromObject + DeserializeOwned + Default>(
        &self,
    ) -> Result<(T, ValidationReport), ApiError> {
        if self.body.is_empty() {
            return Ok(Default::default());
        }
        self.parse()
    }

    /// Reads a body field by field. Requests that send messages use this, because
    /// [`parse`](Self::parse) reads a body with unknown fields twice.
    pub(crate) fn read<'a, T>(
        &'a self,
        read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
    ) -> Result<(T, ValidationReport), ApiError> {
        Ok(validate::body(&self.body, read)?)
    }

    /// Returns the names of the fields in the body, for the audit log. Values may be secret.
    pub(crate) fn field_names(&self) -> Option<String> {
        let fields: serde_json::Map<_, _> = serde_json::from_slice(&self.body).ok()?;
        let names = Vec::from_iter(fields.keys().map(String::as_str)).join(", ");
        Some(names.chars().take(MAX_FIELD_NAMES).collect())
    }

    /// Checks whether the request was carried out before.
    pub(crate) async fn check_idempotency<T>(
        &self,
        api: &ApiState,
        caller: &Caller,
    ) -> Result<IdempotencyCheck<T>, ApiError> {
        let Some(key) = &self.key else {
            return Ok(IdempotencyCheck::New(None));
        };
        let scope = Scope {
            account: caller.account,
            method: self.method.as_str(),
            path: &self.path,
            key,
        };
        match api.engine.idempotency().begin(scope, &self.body).await? {
            IdempotencyStatus::Fresh(ticket) => Ok(IdempotencyCheck::New(Some(ticket))),
            IdempotencyStatus::Replay { status, body, at } => {
                caller.unchanged();
                let body = Box::pin(without_erased(api, caller, body, at)).await?;
                Ok(IdempotencyCheck::Replay(Reply::unchecked(replay(
                    status, body,
                ))))
            }
            IdempotencyStatus::InFlight => Err(problem::idempotency_in_flight().into()),
            IdempotencyStatus::Mismatch => Err(problem::idempotency_mismatch().into()),
        }
    }

    /// Runs `work`, and stores its response under the `Idempotency-Key`. A repeated request gets
    /// the stored response. Errors are not stored. So if the first request failed, a repeated one
    /// runs `work` again, even if the outcome of the first is unknown.
    pub(crate) async fn run_once<T>(
        &self,
        api: &ApiState,
        caller: &Caller,
        work: impl Future<Output = HandlerResult<T>>,
    ) -> HandlerResult<T> {
        let ticket = match self.check_idempotency(api, caller).await? {
            IdempotencyCheck::Replay(response) => return Ok(response),
            IdempotencyCheck::New(None) => return work.await,
            IdempotencyCheck::New(Some(ticket)) => ticket,
        };
        let response = work.await?.into_response();
        let (parts, body) = response.into_parts();
        let bytes = to_bytes(body, usize::MAX)
            .await
            .map_err(|_| ApiError::INTERNAL)?;
        store_response(ticket, parts.status, &bytes).await;
        Ok(Reply::unchecked(Response::from_parts(
            parts,
            Body::from(bytes),
        )))
    }
}

/// Stores the response for repeated requests. A failure is only logged, because the request was
/// carried out and its client needs the response.
async fn store_response(ticket: Ticket, status: StatusCode, body: &[u8]) {
    if let Err(error) = ticket.complete(status.as_u16(), body).await {
        tracing::warn!(%error, "cannot store the response of an idempotency key");
    }
}

fn replay(status: u16, body: Vec<u8>) -> Response {
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::OK);
    let mut response = response::raw_json(status, body);
    response
        .headers_mut()
        .insert(REPLAYED, HeaderValue::from_static("true"));
    response.into_response()
}

fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, ApiError> {
    let Some(value) = headers.get(IDEMPOTENCY_KEY) else {
        return Ok(None);
    };
    let bytes = value.as_bytes();
    let is_good = (1..=MAX_IDEMPOTENCY_KEY).contains(&bytes.len())
        && bytes.iter().all(|byte| byte.is_ascii_graphic());
    match value.to_str() {
        Ok(text) if is_good => Ok(Some(text.to_owned())),
        _ => Err(problem::idempotency_key_malformed().into()),
    }
}

impl From<KeyedError> for ApiError {
    fn from(error: KeyedError) -> Self {
        match error {
            KeyedError::Accept(error) => error.into(),
            KeyedError::Key(error) => error.into(),
        }
    }
}

impl From<IdempotencyError> for ApiError {
    fn from(error: IdempotencyError) -> Self {
        match error {
            IdempotencyError::Overloaded => ApiError::from(problem::too_many_idempotency_keys()),
            IdempotencyError::Lost => problem::idempotency_in_flight().into(),
            IdempotencyError::Store(error) => {
                ApiError::from(problem::idempotency_key_not_stored(error))
            }
            IdempotencyError::Owner(error) => problem::first_outcome_unknown(error).into(),
        }
    }
}
