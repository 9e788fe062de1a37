//! Responses of a node, read into the types of the contract.

use std::time::Duration;

use axum::body::{Body, to_bytes};
use bytes::Bytes;
use http::header::RETRY_AFTER;
use http::{Response, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;
use zajil_contract::causes::Cause;
use zajil_contract::envelope::Failure;
use zajil_contract::page::PageOf;

/// The largest response lists the 6,000 templates that a business account can have.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// A successful response.
#[derive(Debug)]
pub struct Reply<T> {
    pub status: StatusCode,
    /// The result as a sentence for people.
    pub message: Option<String>,
    pub data: T,
    pub warnings: Vec<String>,
    /// Each of the warnings with its code.
    pub causes: Vec<Cause>,
    source: Source,
}

/// The JSON from which `data` was read.
#[derive(Debug)]
enum Source {
    Body(Bytes),
    /// Bodies of pages, and the field of their `data` that has the entries.
    Pages(Vec<Bytes>, &'static str),
}

#[derive(Debug, thiserror::Error)]
pub enum ReplyError {
    #[error("{}", .0.failure.message)]
    Refused(Box<Refusal>),
    /// The node may have carried out the request.
    #[error("the response has not arrived whole")]
    Interrupted,
    /// Something else has responded, such as a proxy, or a node whose version differs too much.
    #[error("the response is not that of a Zajil node: {cause}")]
    Foreign {
        status: StatusCode,
        cause: serde_json::Error,
    },
}

/// An error response.
#[derive(Debug)]
pub struct Refusal {
    pub status: StatusCode,
    pub failure: Failure,
    pub retry_after: Option<Duration>,
}

/// A successful response whose `data` is still JSON. `None` if the response has no data.
pub(crate) type Undecoded = Reply<Option<Bytes>>;

#[derive(Deserialize)]
struct Envelope<T> {
    message: Option<String>,
    data: Option<T>,
    #[serde(default)]
    warnings: Vec<String>,
    #[serde(default)]
    causes: Vec<Cause>,
}

impl<T: DeserializeOwned> Reply<T> {
    /// Reads a response as a successful one, whatever its status.
    pub async fn read(response: Response<Body>) -> Result<Self, ReplyError> {
        Undecoded::receive(response).await?.decode()
    }
}

impl Undecoded {
    pub(crate) async fn receive(response: Response<Body>) -> Result<Self, ReplyError> {
        let status = response.status();
        let body = whole_body(response).await?;
        let foreign = |cause| ReplyError::Foreign { status, cause };
        let envelope: Envelope<&RawValue> = serde_json::from_slice(&body).map_err(foreign)?;
        Ok(Self {
            status,
            message: envelope.message,
            data: envelope
                .data
                .map(|data| body.slice_ref(data.get().as_bytes())),
            causes: Cause::of_received_warnings(&envelope.warnings, envelope.causes),
            warnings: envelope.warnings,
            source: Source::Body(body),
        })
    }

    pub(crate) fn decode<T: DeserializeOwned>(self) -> Result<Reply<T>, ReplyError> {
        let status = self.status;
        // Only types such as `()` can be read from nothing.
        match serde_json::from_slice(self.data.as_deref().unwrap_or(b"null")) {
            Ok(data) => Ok(Reply {
                status,
                message: self.message,
                data,
                warnings: self.warnings,
                causes: self.causes,
                source: self.source,
            }),
            Err(cause) => Err(ReplyError::Foreign { status, cause }),
        }
    }
}

impl<T> Reply<T> {
    /// Returns `data` as the node has sent it, with the fields that this version does not know.
    pub fn json(&self) -> Value {
        match &self.source {
            Source::Body(body) => data_of(body),
            Source::Pages(pages, field) => {
                let entries = pages
                    .iter()
                    .flat_map(|page| match data_of(page)[field].take() {
                        Value::Array(entries) => entries,
                        _ => Vec::new(),
                    });
                entries.collect()
            }
        }
    }
}

impl<T> Reply<Vec<T>> {
    pub(crate) const fn empty() -> Self {
        Self {
            status: StatusCode::OK,
            message: None,
            data: Vec::new(),
            warnings: Vec::new(),
            causes: Vec::new(),
            source: Source::Pages(Vec::new(), ""),
        }
    }

    /// Adds the entries of a page, and returns the cursor of the next one.
    pub(crate) fn append<P: PageOf<Entry = T>>(&mut self, page: Reply<P>) -> Option<String> {
        if let (Source::Pages(pages, field), Source::Body(body)) = (&mut self.source, page.source) {
            pages.push(body);
            *field = P::ENTRIES;
        }
        let (entries, cursor) = page.data.into_entries();
        self.data.extend(entries);
        self.warnings.extend(page.warnings);
        self.causes.extend(page.causes);
        cursor
    }
}

impl ReplyError {
    /// Reads a response as an error, whatever its status.
    pub async fn read(response: Response<Body>) -> Self {
        let status = response.status();
        let retry_after = response.headers().get(RETRY_AFTER);
        let retry_after = retry_after.and_then(|value| value.to_str().ok()?.parse().ok());
        let body = match whole_body(response).await {
            Ok(body) => body,
            Err(error) => return error,
        };
        match serde_json::from_slice(&body) {
            Ok(failure) => Self::Refused(Box::new(Refusal {
                status,
                failure,
                retry_after: retry_after.map(Duration::from_secs),
            })),
            Err(cause) => Self::Foreign { status, cause },
        }
    }
}

async fn whole_body(response: Response<Body>) -> Result<Bytes, ReplyError> {
    let body = to_bytes(response.into_body(), MAX_RESPONSE_BYTES).await;
    body.map_err(|_| ReplyError::Interrupted)
}

fn data_of(body: &[u8]) -> Value {
    let envelope = serde_json::from_slice::<Envelope<Value>>(body).ok();
    envelope
        .and_then(|envelope| envelope.data)
        .unwrap_or_default()
}
