//! The body of a call: JSON that is received before the handler runs, or a stream for the handler.

use axum::body::Body;
use axum::extract::Request;
use http::request::Parts;
use parking_lot::Mutex;
use zajil_contract::route::{BodyKind, GRAPH, INTEGRATION, RouteInfo};

use super::idempotency::idempotency_key;
use super::{Answer, Context};
use crate::edge::body;
use crate::edge::body::{BufferedBody, MAX_BODY, MAX_BULK};
use crate::state::ApiState;

/// Room for the names of all fields that a body may have, in characters.
const MAX_FIELD_NAMES: usize = 300;

pub(super) enum RequestBody {
    /// An error waits here until the handler asks for the body.
    Received(Answer<ReceivedBody>),
    /// The lock lets the handler take the stream out of a shared call.
    Unread(Mutex<Body>),
}

pub(super) struct ReceivedBody {
    pub(super) bytes: BufferedBody,
    pub(super) idempotency_key: Option<String>,
}

impl RequestBody {
    pub(super) async fn receive(
        api: &ApiState,
        head: &Parts,
        body: Body,
        route: &RouteInfo,
    ) -> Self {
        match received_as(route) {
            BodyKind::Unread => Self::Unread(Mutex::new(body)),
            kind => Self::Received(ReceivedBody::read(api, head, body, kind).await),
        }
    }
}

impl ReceivedBody {
    pub(super) async fn read(
        api: &ApiState,
        head: &Parts,
        body: Body,
        kind: BodyKind,
    ) -> Answer<Self> {
        let (headers, budget) = (&head.headers, &api.bodies);
        let idempotency_key = idempotency_key(headers)?;
        let limit = if kind == BodyKind::BulkJson {
            MAX_BULK
        } else {
            MAX_BODY
        };
        let path = head.uri.path();
        let takes_forms = [INTEGRATION, GRAPH].iter().any(|api| path.starts_with(api));
        let bytes = match (kind, takes_forms) {
            (BodyKind::Unread, _) | (BodyKind::OptionalJson, false) => {
                body::read_all(headers, body, limit, budget).await?
            }
            (BodyKind::OptionalJson, true) => {
                body::optional_json_or_form(headers, body, limit, budget).await?
            }
            (_, true) => body::json_or_form(headers, body, limit, budget).await?,
            (_, false) => body::json(headers, body, limit, budget).await?,
        };
        Ok(Self {
            bytes,
            idempotency_key,
        })
    }
}

impl<C> Context<C> {
    /// Takes the body of a route with an `upload`, which is still arriving, with its headers.
    pub(crate) fn upload(&self) -> Request {
        Request::from_parts(self.head.clone(), self.take_unread())
    }

    /// Returns the size of a JSON body in bytes.
    pub(crate) fn body_size(&self) -> usize {
        self.json_bytes().map_or(0, <[u8]>::len)
    }

    /// Returns the names of the fields in the body, for the audit log. Values may be secret.
    pub(crate) fn field_names(&self) -> Option<String> {
        self.field_names_except(&[])
    }

    /// Like [`Self::field_names`], without the fields that the route ignores.
    pub(crate) fn field_names_except(&self, ignored: &[&str]) -> Option<String> {
        let mut fields: serde_json::Map<String, serde_json::Value> =
            serde_json::from_slice(self.json_bytes().ok()?).ok()?;
        fields.retain(|name, _| !ignored.contains(&name.as_str()));
        let names = Vec::from_iter(fields.keys().map(String::as_str)).join(", ");
        Some(names.chars().take(MAX_FIELD_NAMES).collect())
    }

    pub(super) fn json_bytes(&self) -> Answer<&[u8]> {
        let RequestBody::Received(received) = &self.body else {
            return Ok(&[]);
        };
        let bytes: &[u8] = &received.as_ref().map_err(Clone::clone)?.bytes;
        if received_as(self.route) == BodyKind::OptionalJson && body::is_absent(bytes) {
            return Ok(b"{}");
        }
        Ok(bytes)
    }

    pub(super) fn take_unread(&self) -> Body {
        match &self.body {
            RequestBody::Unread(body) => std::mem::take(&mut *body.lock()),
            RequestBody::Received(_) => Body::empty(),
        }
    }
}

/// A route that sends receives a body even if it declares none, to look for fields about timing.
const fn received_as(route: &RouteInfo) -> BodyKind {
    match (route.body, route.timing) {
        (BodyKind::Unread, Some(_)) => BodyKind::OptionalJson,
        (kind, _) => kind,
    }
}
