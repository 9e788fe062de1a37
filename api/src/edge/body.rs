//! Reads request bodies, with limits for size, time and type.

use std::fmt::Display;
use std::future::poll_fn;
use std::ops::Deref;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use futures_util::stream::{self, Stream};
use http::HeaderMap;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use hyper::body::Body as HttpBody;
use tokio::time::Instant;
use zajil_actors::runtime::time_limit::LazyTimer;
use zajil_model::problem;

use crate::edge::error::ApiError;
use crate::edge::limits::{BodyBudget, BodyPermit};
use form_fields::Encoding;

pub(crate) mod form;
mod form_fields;

/// Maximum size of an ordinary body in bytes. Even the largest message is many times smaller.
pub(crate) const MAX_BODY: usize = 1 << 20;

/// Maximum size of a bulk request in bytes: 100 messages of 4,096 escaped characters, and their
/// other fields.
pub(crate) const MAX_BULK: usize = 8 << 20;

/// Maximum size of an upload in bytes. Larger files need several uploads.
pub(crate) const MAX_UPLOAD: usize = 64 << 20;

/// Time that a body may take in addition to what its minimum rate allows.
const GRACE_TIME: Duration = Duration::from_secs(10);

/// Maximum time without any data. The minimum rate applies only to the average since the start, so
/// after a fast start, an upload could pause for an hour. If its client has lost the connection,
/// other uploads to the same batch would have to wait that long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Minimum rate of a body that is held in memory, in bytes per second. On routes with a time limit,
/// the largest body is that of a bulk request. At this rate, it takes at most 42 s, including
/// [`GRACE_TIME`]. This must be less than the time limit.
pub(crate) const MIN_BODY_RATE: u64 = 256 * 1_024;

/// Minimum rate of an upload, which is stored while it arrives. Even phones with a bad connection
/// are faster.
pub(crate) const UPLOAD_RATE: u64 = 16 * 1_024;

/// Half of the minimum buffer size, in bytes. If a body arrives in several pieces, its buffer is at
/// first twice as large as the first two pieces.
const HALF_MIN_BUFFER: usize = 4 * 1_024;

pub(crate) async fn json(
    headers: &HeaderMap,
    body: Body,
    limit: usize,
    budget: &BodyBudget,
) -> Result<BufferedBody, ApiError> {
    let content_type = media_type(headers);
    if !content_type.is_some_and(is_json) {
        return Err(problem::wrong_media_type("application/json").into());
    }
    read_all(headers, body, limit, budget).await
}

/// Like [`json`], but also takes a form, and returns its fields as JSON.
pub(crate) async fn json_or_form(
    headers: &HeaderMap,
    body: Body,
    limit: usize,
    budget: &BodyBudget,
) -> Result<BufferedBody, ApiError> {
    let Some(encoding) = media_type(headers).and_then(Encoding::of) else {
        return json(headers, body, limit, budget).await;
    };
    let form = read_all(headers, body, limit, budget).await?;
    form_as_json(encoding, headers, form, budget).await
}

/// Like [`json_or_form`], for a body that may be left out. Clients give such a body any type: curl
/// calls it a form, for example, even if it is JSON.
pub(crate) async fn optional_json_or_form(
    headers: &HeaderMap,
    body: Body,
    limit: usize,
    budget: &BodyBudget,
) -> Result<BufferedBody, ApiError> {
    let body = read_all(headers, body, limit, budget).await?;
    let is_json = is_absent(&body) || matches!(body.trim_ascii_start(), [b'{' | b'[', ..]);
    match media_type(headers).and_then(Encoding::of) {
        Some(encoding) if !is_json => form_as_json(encoding, headers, body, budget).await,
        _ => Ok(body),
    }
}

/// Whether a body is empty or `null`.
pub(crate) const fn is_absent(body: &[u8]) -> bool {
    matches!(body.trim_ascii(), b"" | b"null")
}

async fn form_as_json(
    encoding: Encoding,
    headers: &HeaderMap,
    form: BufferedBody,
    budget: &BodyBudget,
) -> Result<BufferedBody, ApiError> {
    // Boxed, so that requests with JSON do not carry the state of the form parser.
    let json = Box::pin(encoding.to_json(headers, form.bytes)).await?;
    let mut permit = form.permit;
    budget.cover(&mut permit, json.len())?;
    let bytes = json.into();
    Ok(BufferedBody { bytes, permit })
}

pub(crate) async fn read_all(
    headers: &HeaderMap,
    body: impl RequestBody,
    limit: usize,
    budget: &BodyBudget,
) -> Result<BufferedBody, ApiError> {
    let mut reader = BodyReader::new(headers, body, limit, MIN_BODY_RATE)?;
    reader.read_to_end(budget).await
}

/// A body in memory, with its permit for the memory that all bodies share.
#[derive(Debug, Default)]
pub(crate) struct BufferedBody {
    bytes: Bytes,
    permit: BodyPermit,
}

impl Deref for BufferedBody {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The body of a request, either boxed by axum or as the connection provides it.
pub(crate) trait RequestBody: HttpBody<Data = Bytes, Error: Display> + Unpin {}

impl<B: HttpBody<Data = Bytes, Error: Display> + Unpin> RequestBody for B {}

#[derive(Debug)]
pub(crate) struct BodyReader<B = Body> {
    body: B,
    limit: usize,
    rate: u64,
    read: usize,
    peeked: Bytes,
    began: Instant,
    /// Runs only while the reader waits for data.
    timer: LazyTimer,
}

impl<B: RequestBody> BodyReader<B> {
    /// Fails if `Content-Length` exceeds `limit`. `rate` is the minimum rate in bytes per second.
    pub(crate) fn new(
        headers: &HeaderMap,
        body: B,
        limit: usize,
        rate: u64,
    ) -> Result<Self, ApiError> {
        let announced = headers
            .get(CONTENT_LENGTH)
            .and_then(|length| length.to_str().ok())
            .and_then(|length| length.parse::<u64>().ok());
        if announced.is_some_and(|length| length > limit as u64) {
            return Err(problem::body_too_large(limit).into());
        }
        let began = Instant::now();
        Ok(Self {
            body,
            limit,
            rate,
            read: 0,
            peeked: Bytes::new(),
            began,
            timer: LazyTimer::default(),
        })
    }

    /// Reads the rest into memory. That memory is shared, so the body must now arrive quickly.
    pub(crate) async fn read_to_end(
        &mut self,
        budget: &BodyBudget,
    ) -> Result<BufferedBody, ApiError> {
        self.rate = MIN_BODY_RATE;
        let mut permit = BodyPermit::default();
        let Some(first) = self.next().await? else {
            return Ok(BufferedBody::default());
        };
        let second = if self.body.is_end_stream() {
            None
        } else {
            self.next().await?
        };
        let Some(second) = second else {
            return Ok(BufferedBody {
                bytes: first,
                permit,
            });
        };
        // The buffer grows with the bytes that arrive. `Content-Length` is not used to reserve memory,
        // because a client can state any number.
        let mut all =
            BytesMut::with_capacity((first.len() + second.len()).max(HALF_MIN_BUFFER) * 2);
        all.extend_from_slice(&first);
        all.extend_from_slice(&second);
        while let Some(piece) = self.next().await? {
            budget.cover(&mut permit, all.len() + piece.len())?;
            all.extend_from_slice(&piece);
        }
        Ok(BufferedBody {
            bytes: all.freeze(),
            permit,
        })
    }

    /// Returns at least the next `length` bytes, unless the body ends, and keeps them for `next`.
    pub(crate) async fn peek(&mut self, length: usize) -> Result<&[u8], ApiError> {
        let mut bytes = BytesMut::new();
        while bytes.len() < length
            && let Some(piece) = self.next().await?
        {
            bytes.extend_from_slice(&piece);
        }
        self.peeked = bytes.freeze();
        Ok(&self.peeked)
    }

    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, ApiError> {
        if !self.peeked.is_empty() {
            return Ok(Some(std::mem::take(&mut self.peeked)));
        }
        loop {
            let mut deadline = None;
            let polled = poll_fn(|cx| {
                // Most bodies arrive together with the request head and need no timer.
                if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(cx) {
                    return Poll::Ready(Ok(frame));
                }
                let until = *deadline.get_or_insert_with(|| self.deadline());
                self.timer.poll(cx, until).map(Err)
            });
            let frame = match polled.await {
                Err(()) => return Err(problem::body_too_slow().into()),
                Ok(None) => return Ok(None),
                Ok(Some(Err(error))) => return Err(problem::body_ended_early(&error).into()),
                Ok(Some(Ok(frame))) => frame,
            };
            let Ok(piece) = frame.into_data() else {
                continue;
            };
            self.read += piece.len();
            if self.read > self.limit {
                return Err(problem::body_too_large(self.limit).into());
            }
            return Ok(Some(piece));
        }
    }

    /// Returns the time by which the next piece must arrive.
    fn deadline(&self) -> Instant {
        let earned = Duration::from_millis(self.read as u64 * 1_000 / self.rate);
        let deadline = self.began + GRACE_TIME + earned;
        deadline.min(Instant::now() + IDLE_TIMEOUT)
    }

    /// Extends the deadline by the time for which the server itself was busy.
    pub(crate) fn exclude_time(&mut self, busy: Duration) {
        self.began += busy;
    }
}

impl BodyReader {
    /// Returns the rest of the body as a stream. The time in which the server processes a piece
    /// does not count towards the deadline.
    pub(crate) fn into_pieces(self) -> impl Stream<Item = Result<Bytes, ApiError>> + Send {
        let begin: (Self, Option<Instant>) = (self, None);
        stream::try_unfold(begin, |(mut reader, busy_since)| async move {
            if let Some(since) = busy_since {
                reader.exclude_time(since.elapsed());
            }
            let piece = reader.next().await?;
            Ok::<_, ApiError>(piece.map(|piece| (piece, (reader, Some(Instant::now())))))
        })
    }
}

/// Returns the media type without its parameters.
pub(crate) fn media_type(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(CONTENT_TYPE)?.to_str().ok()?;
    Some(value.split(';').next().unwrap_or(value).trim())
}

fn is_json(media_type: &str) -> bool {
    media_type.eq_ignore_ascii_case("application/json")
        || (media_type.len() > 17
            && media_type.is_char_boundary(12)
            && media_type[..12].eq_ignore_ascii_case("application/")
            && media_type.ends_with("+json"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::StreamExt;
    use http::HeaderValue;
    use zajil_model::problem::Problem;

    fn headers(content_type: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(CONTENT_TYPE, HeaderValue::from_static(content_type))])
    }

    fn budget() -> BodyBudget {
        BodyBudget::new(1 << 20)
    }

    fn is_refused<T>(result: &Result<T, ApiError>, expected: &Problem) -> bool {
        matches!(result, Err(ApiError::Refused(problem)) if problem == expected)
    }

    #[tokio::test]
    async fn only_json_bodies_are_accepted() {
        let good = headers("application/json; charset=utf-8");
        let bad = headers("text/plain");

        assert!(json(&good, Body::from("{}"), 10, &budget()).await.is_ok());
        let refused = json(&bad, Body::from("{}"), 10, &budget()).await;
        assert!(is_refused(
            &refused,
            &problem::wrong_media_type("application/json")
        ));
        let none = json(&HeaderMap::new(), Body::from("{}"), 10, &budget()).await;
        assert!(is_refused(
            &none,
            &problem::wrong_media_type("application/json")
        ));
    }

    #[tokio::test]
    async fn oversized_body_is_refused_with_and_without_length() {
        let mut announced = headers("application/json");
        announced.insert(CONTENT_LENGTH, HeaderValue::from_static("11"));

        let by_header = json(&announced, Body::empty(), 10, &budget()).await;
        let by_bytes = json(
            &headers("application/json"),
            Body::from("0123456789a"),
            10,
            &budget(),
        )
        .await;

        assert!(is_refused(&by_header, &problem::body_too_large(10)));
        assert!(is_refused(&by_bytes, &problem::body_too_large(10)));
    }

    #[tokio::test(start_paused = true)]
    async fn body_that_stops_times_out_after_a_minute() {
        let beginning = stream::iter([Ok::<_, axum::Error>(Bytes::from(vec![0; 4 << 20]))]);
        let body = Body::from_stream(beginning.chain(stream::pending()));
        let mut reader = BodyReader::new(&HeaderMap::new(), body, MAX_UPLOAD, UPLOAD_RATE).unwrap();
        reader.next().await.unwrap();
        let stopped = Instant::now();

        let refused = reader.next().await;

        assert!(is_refused(&refused, &problem::body_too_slow()));
        assert_eq!(stopped.elapsed().as_secs(), IDLE_TIMEOUT.as_secs());
    }

    #[tokio::test(start_paused = true)]
    async fn missing_body_times_out() {
        let silent =
            Body::from_stream(futures_util::stream::pending::<Result<Bytes, axum::Error>>());

        let refused = json(&headers("application/json"), silent, 10, &budget()).await;

        assert!(is_refused(&refused, &problem::body_too_slow()));
    }
}
