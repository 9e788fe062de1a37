//! Calls of the Dashboard API in process, as the signed-in user and from their address.

use std::convert::Infallible;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use http::{Method, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tower::ServiceExt;
use tower::util::BoxCloneSyncService;

use crate::failure::{Failure, Outcome};
use crate::visit::Visit;

/// The largest response lists the 6,000 templates that a business account can have.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// With these, login delays and the audit log see the browser behind a proxy.
const FORWARDED: [&str; 4] = [
    "host",
    "x-forwarded-for",
    "x-forwarded-proto",
    "x-request-id",
];

pub(crate) type ApiService = BoxCloneSyncService<Request, Response, Infallible>;

/// A successful response.
#[derive(Deserialize)]
pub(crate) struct Reply {
    #[serde(default)]
    pub(crate) data: Value,
    #[serde(default)]
    pub(crate) warnings: Vec<String>,
}

/// A number or a group of contacts.
#[derive(Deserialize)]
pub(crate) struct Named {
    pub(crate) id: u64,
    pub(crate) name: String,
}

impl Reply {
    pub(crate) fn read<T: DeserializeOwned>(&self) -> Result<T, Failure> {
        T::deserialize(&self.data).map_err(Failure::defect)
    }
}

impl Visit {
    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        parse::<Reply>(self.download(path).await?).await?.read()
    }

    /// Like `get`, with `None` if the path names nothing.
    pub(crate) async fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, Failure> {
        match self.get(path).await {
            Err(failure)
                if matches!(
                    failure.status,
                    StatusCode::NOT_FOUND | StatusCode::UNPROCESSABLE_ENTITY
                ) =>
            {
                Ok(None)
            }
            found => found.map(Some),
        }
    }

    pub(crate) async fn download(&self, path: &str) -> Outcome {
        self.call(Method::GET, path, "application/json", Body::empty())
            .await
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> Result<Reply, Failure> {
        self.send(Method::POST, path, body).await
    }

    pub(crate) async fn patch(&self, path: &str, body: Value) -> Result<Reply, Failure> {
        self.send(Method::PATCH, path, body).await
    }

    pub(crate) async fn delete(&self, path: &str) -> Result<Reply, Failure> {
        self.send(Method::DELETE, path, Value::Null).await
    }

    pub(crate) async fn upload(
        &self,
        path: &str,
        kind: &str,
        file: Body,
    ) -> Result<Reply, Failure> {
        parse(self.call(Method::POST, path, kind, file).await?).await
    }

    async fn send(&self, method: Method, path: &str, body: Value) -> Result<Reply, Failure> {
        parse(
            self.call(method, path, "application/json", body.to_string().into())
                .await?,
        )
        .await
    }

    async fn call(&self, method: Method, path: &str, kind: &str, body: Body) -> Outcome {
        let key = self.form.optional("key").filter(|_| method == Method::POST);
        let mut request = Request::builder()
            .method(method)
            .uri(format!("/api/v1/dashboard{path}"))
            .header("content-type", kind)
            .header(
                "authorization",
                format!("Bearer {}", self.token().unwrap_or_default()),
            );
        if let Some(key) = key {
            request = request.header("idempotency-key", key);
        }
        for (name, value) in self
            .head
            .headers
            .iter()
            .filter(|(name, _)| FORWARDED.contains(&name.as_str()))
        {
            request = request.header(name, value);
        }
        let mut request = request
            .body(body)
            .map_err(|_| Failure::new(StatusCode::BAD_REQUEST, "malformed"))?;
        request.extensions_mut().clone_from(&self.head.extensions);
        let Ok(response) = self.site.api.clone().oneshot(request).await;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        Err(Failure {
            status,
            ..parse(response).await?
        })
    }
}

async fn parse<T: DeserializeOwned>(response: Response) -> Result<T, Failure> {
    let bytes = to_bytes(response.into_body(), MAX_RESPONSE_BYTES)
        .await
        .map_err(Failure::defect)?;
    let mut value = serde_json::from_slice(&bytes).map_err(Failure::defect)?;
    remove_nulls(&mut value);
    serde_json::from_value(value).map_err(Failure::defect)
}

/// In the API, `null` means absent. Without it, `#[serde(default)]` covers both.
fn remove_nulls(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(remove_nulls);
        }
        _ => {}
    }
}
