//! Streamed uploads and downloads of files. They may take minutes, and a file is never in memory as
//! a whole.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, Stream, StreamExt};
use http::{Request, StatusCode, Uri};
use http_body_util::{BodyExt, Either, Full};
use hyper::body::{Body, Frame, SizeHint};
use tokio::time::{Instant, timeout, timeout_at};
use zajil_transport::{ManagementError, MediaBytes};

use super::{CALL_TIMEOUT, Graph, MAX_ANSWER, NoReply, answer, exchange};
use crate::errors;

/// Time limit of a transfer. Enough for 100 MB, the largest file that Meta accepts, at 1.4 Mbit/s.
pub(crate) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(600);

/// Maximum time in which a download may receive no data. Otherwise a dead connection would occupy
/// one of the few concurrent downloads of a node until [`TRANSFER_TIMEOUT`].
const MAX_SILENCE: Duration = Duration::from_secs(30);

/// Request body that is read from a stream.
pub(crate) struct StreamedBody(pub(crate) MediaBytes);

impl Body for StreamedBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, io::Error>>> {
        self.0.poll_next_unpin(context).map_ok(Frame::data)
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.0.length())
    }
}

impl Graph {
    /// Whether a URL has the scheme, host and port of the Graph API.
    pub(crate) fn is_own(&self, uri: &Uri) -> bool {
        let origin = |uri: &Uri| (uri.scheme().cloned(), uri.authority().cloned());
        self.uri("").is_some_and(|own| origin(&own) == origin(uri))
    }

    /// Uploads a file and returns the body of a successful response. An error with an unknown code
    /// is a refusal only if its status blames the request. Otherwise another upload may succeed.
    pub(crate) async fn upload(
        &self,
        request: Request<StreamedBody>,
    ) -> Result<Bytes, ManagementError> {
        let request = request.map(|body| Either::Right(body.boxed_unsync()));
        let upload = exchange(&self.transfers, &self.recorder, request, MAX_ANSWER);
        let in_time = timeout(TRANSFER_TIMEOUT, upload).await;
        let reply = in_time.unwrap_or(Err(NoReply::Lost))?;
        let may_pass = !errors::blames_request(reply.status);
        answer(Ok(reply)).map_err(|error| match error {
            ManagementError::Refused { code, message } if may_pass && !errors::is_known(code) => {
                ManagementError::Unreachable(format!("error {code}: {message}"))
            }
            error => error,
        })
    }

    /// Starts a download. Returns the parts of its body as they arrive.
    pub(crate) async fn download(
        &self,
        request: Request<Full<Bytes>>,
    ) -> Result<(StatusCode, BoxStream<'static, io::Result<Bytes>>), NoReply> {
        let (uri, pool) = (request.uri().clone(), Arc::clone(&self.transfers));
        let sent = timeout(CALL_TIMEOUT, pool.send(&uri, request.map(Either::Left))).await;
        let (response, connection) = sent.unwrap_or(Err(NoReply::Lost))?;
        let (status, deadline) = (response.status(), Instant::now() + TRANSFER_TIMEOUT);
        let begin = (response.into_body().into_data_stream(), connection, pool);
        let parts = stream::try_unfold(begin, move |(mut body, mut connection, pool)| async move {
            let part = timeout_at(deadline, connection.drive(body.next())).await?;
            let Some(part) = part.transpose().map_err(io::Error::other)? else {
                pool.keep(connection);
                return Ok::<_, io::Error>(None);
            };
            Ok(Some((part, (body, connection, pool))))
        });
        Ok((status, StreamExt::boxed(parts)))
    }
}

/// Returns the parts unchanged, or an error if no part arrives for [`MAX_SILENCE`].
pub(crate) fn unless_silent(
    parts: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
) -> impl Stream<Item = io::Result<Bytes>> + Send + 'static {
    stream::try_unfold(Box::pin(parts), |mut parts| async move {
        let part = timeout(MAX_SILENCE, parts.next()).await?;
        Ok::<_, io::Error>(part.transpose()?.map(|part| (part, parts)))
    })
}
