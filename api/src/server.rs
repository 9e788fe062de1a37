//! Accept loop of the HTTP servers, with limits for connections, request heads and slow clients.
//!
//! `axum::serve` has no such limits. On shutdown, running requests get time to finish.

use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use http::{HeaderValue, Request, header};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};
use tokio_util::task::TaskTracker;
use tower::{Service, ServiceExt};

use crate::config::ServerLimits;
use crate::metrics::ConnectionMetrics;
use crate::state::Peer;
use repoll::repoll;
use timeout_stream::{ConnectionState, TimeoutStream, TrackedBody};
use unread::{UnreadBody, linger};

mod repoll;
mod timeout_stream;
mod unread;

/// Maximum number of header fields of a request.
const MAX_HEADERS: usize = 64;

/// Maximum size of a request head in bytes.
const MAX_HEAD_BYTES: usize = 16 * 1_024;

/// Maximum size of a connection's read buffer. Idle connections keep their buffers, so thousands of
/// larger ones would take much memory.
const READ_BUFFER: usize = 64 * 1_024;

/// Pause after a failed accept. The usual cause is that no file descriptors are left.
const OUT_OF_DESCRIPTORS_PAUSE: Duration = Duration::from_millis(50);

/// Maximum number of connections that are still accepted when the listener closes. Tokio limits the
/// queue of the operating system to the same number.
const LISTENER_QUEUE: usize = 1_024;

/// How long an idle connection stays open after the shutdown has begun. If it closed at once, a
/// request that the client has just sent would be lost. A busy client sends its next request within
/// this time, and the response tells it to close the connection.
const LAST_REQUEST_TIME: Duration = Duration::from_millis(500);

/// Maximum number of connections above the limit that wait until their client has the refusal. Each
/// takes a file descriptor that the limit does not count.
const MAX_REFUSING: usize = 64;

/// Response to a connection above the limit.
const REFUSAL_RESPONSE: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\n\
content-type: application/json\r\n\
retry-after: 1\r\n\
connection: close\r\n\
content-length: 113\r\n\r\n\
{\"success\":false,\"message\":\"Unavailable: too many connections; nothing was accepted.\",\"error_code\":\"unavailable\"}";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServerReport {
    /// Connections that were cut at the deadline, with a request still in progress.
    pub cut: usize,
}

/// Serves until `shutdown` completes. Then running requests have time to finish, up to the deadline
/// in `limits`.
pub async fn serve<S>(
    listener: TcpListener,
    service: S,
    limits: ServerLimits,
    shutdown: impl Future<Output = ()>,
) -> ServerReport
where
    S: Service<Request<Body>, Response = Response, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    let connections = Connections::new(service, limits);
    let mut shutdown = pin!(shutdown);
    loop {
        let accepted = tokio::select! {
            biased;
            () = &mut shutdown => break,
            accepted = listener.accept() => accepted,
        };
        match accepted {
            Ok((stream, peer)) => connections.serve(stream, peer),
            Err(error) => pause_after_error(&error).await,
        }
    }
    if let Err(error) = connections.serve_pending(listener) {
        tracing::debug!(%error, "connections that waited for the listener may be reset");
    }
    connections.end().await
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ShutdownPhase {
    Serving,
    /// Running requests may finish. Each response closes its connection.
    Ending,
    /// The deadline has passed.
    Cut,
}

/// Open connections of a server, with the service and settings for new ones.
struct Connections<S> {
    service: S,
    limits: ServerLimits,
    slots: Arc<Semaphore>,
    refusing: Arc<Semaphore>,
    metrics: ConnectionMetrics,
    tasks: TaskTracker,
    open: Arc<AtomicUsize>,
    phase: watch::Sender<ShutdownPhase>,
}

impl<S> Connections<S>
where
    S: Service<Request<Body>, Response = Response, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    fn new(service: S, limits: ServerLimits) -> Self {
        let max_connections = limits.max_connections.min(Semaphore::MAX_PERMITS);
        Self {
            service,
            limits,
            slots: Arc::new(Semaphore::new(max_connections)),
            refusing: Arc::new(Semaphore::new(MAX_REFUSING)),
            metrics: ConnectionMetrics::new(),
            tasks: TaskTracker::new(),
            open: Arc::default(),
            phase: watch::Sender::new(ShutdownPhase::Serving),
        }
    }

    /// Serves a connection in a task of its own, or refuses it above the limit.
    fn serve(&self, stream: TcpStream, peer: SocketAddr) {
        let Ok(permit) = Arc::clone(&self.slots).try_acquire_owned() else {
            return self.refuse(stream);
        };
        self.metrics.opened();
        self.open.fetch_add(1, Ordering::Relaxed);
        let guard = ConnectionGuard {
            _permit: permit,
            open: Arc::clone(&self.open),
            metrics: self.metrics.clone(),
        };
        let phase = self.phase.subscribe();
        let connection = connection(stream, peer, self.service.clone(), &self.limits, phase);
        self.spawn(guard, connection);
    }

    fn refuse(&self, stream: TcpStream) {
        self.metrics.refused();
        if let Ok(permit) = Arc::clone(&self.refusing).try_acquire_owned() {
            self.spawn(permit, linger(stream, REFUSAL_RESPONSE));
        } else if let Err(error) = stream.try_write(REFUSAL_RESPONSE) {
            tracing::debug!(%error, "a connection above the limit was closed without a response");
        }
    }

    /// Runs a connection until it ends or is cut, and then frees its `place`.
    fn spawn(
        &self,
        place: impl Send + 'static,
        connection: impl Future<Output = ()> + Send + 'static,
    ) {
        let mut phase = self.phase.subscribe();
        self.tasks.spawn(async move {
            let _place = place;
            tokio::select! {
                () = connection => {}
                () = reached(&mut phase, ShutdownPhase::Cut) => {}
            }
        });
    }

    /// Closes the listener, after serving the connections that wait in its queue.
    ///
    /// The clients of these connections may have sent requests already. If the listener simply
    /// closed, it would reset the connections, and the clients could not tell whether their
    /// requests were carried out.
    fn serve_pending(&self, listener: TcpListener) -> io::Result<()> {
        // Use the listener of the standard library. Tokio's listener returns a connection only
        // after the event loop has reported it. This may happen too late, when the `for` loop has
        // ended.
        let listener = listener.into_std()?;
        for _ in 0..LISTENER_QUEUE {
            let (stream, peer) = match listener.accept() {
                Ok(accepted) => accepted,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            };
            stream.set_nonblocking(true)?;
            self.serve(TcpStream::from_std(stream)?, peer);
        }
        Ok(())
    }

    /// Waits for running requests, and cuts them at the deadline.
    async fn end(self) -> ServerReport {
        self.phase.send_replace(ShutdownPhase::Ending);
        self.tasks.close();
        let deadline = self.limits.shutdown_deadline;
        if timeout(deadline, self.tasks.wait()).await.is_ok() {
            return ServerReport { cut: 0 };
        }
        let cut = self.open.load(Ordering::Relaxed);
        self.phase.send_replace(ShutdownPhase::Cut);
        self.tasks.wait().await;
        ServerReport { cut }
    }
}

/// Frees the place of a connection when it is dropped.
struct ConnectionGuard {
    _permit: OwnedSemaphorePermit,
    open: Arc<AtomicUsize>,
    metrics: ConnectionMetrics,
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.open.fetch_sub(1, Ordering::Relaxed);
        self.metrics.closed();
    }
}

async fn pause_after_error(error: &io::Error) {
    // These errors concern a client that has left, not the listener.
    let of_client = matches!(
        error.kind(),
        io::ErrorKind::ConnectionRefused
            | io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
    );
    if !of_client {
        tracing::warn!(%error, "cannot accept a connection");
        sleep(OUT_OF_DESCRIPTORS_PAUSE).await;
    }
}

fn connection<S>(
    stream: TcpStream,
    peer: SocketAddr,
    service: S,
    limits: &ServerLimits,
    mut phase: watch::Receiver<ShutdownPhase>,
) -> impl Future<Output = ()> + Send + use<S>
where
    S: Service<Request<Body>, Response = Response, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "cannot set TCP_NODELAY");
    }
    let state = ConnectionState::default();
    let stream = TimeoutStream::new(stream, limits, state.clone());
    let requests = state.clone();
    let service = service_fn(move |mut request: Request<Incoming>| {
        let active_request = requests.begin_request();
        request.extensions_mut().insert(Peer(peer.ip()));
        let (request, unread) = UnreadBody::watch(request);
        let response = service.clone().oneshot(request);
        async move {
            let mut response = response.await?;
            if !unread.discard().await {
                active_request.leave_body_unread();
            }
            if active_request.is_last() {
                let close = HeaderValue::from_static("close");
                response.headers_mut().insert(header::CONNECTION, close);
            }
            Ok::<_, Infallible>(response.map(|body| TrackedBody::new(body, active_request)))
        }
    });
    let mut served = http1::Builder::new()
        .header_read_timeout(None)
        .max_headers(MAX_HEADERS)
        .max_header_size(MAX_HEAD_BYTES)
        .max_buf_size(READ_BUFFER)
        .serve_connection(TokioIo::new(stream), service);
    async move {
        let ending = async {
            reached(&mut phase, ShutdownPhase::Ending).await;
            state.close_after_response();
            sleep(LAST_REQUEST_TIME).await;
        };
        let result = tokio::select! {
            result = repoll(&mut served) => result,
            () = ending => {
                std::pin::Pin::new(&mut served).graceful_shutdown();
                (&mut served).await
            }
        };
        let is_head_refused = result.is_err_and(|error| {
            tracing::debug!(%error, "a connection failed");
            error.is_parse()
        });
        if is_head_refused || state.has_unread_body() {
            let stream = served.into_parts().io.into_inner().into_inner();
            linger(stream, b"").await;
        }
    }
}

/// Waits until the shutdown has reached the phase `awaited`, or until the server no longer exists.
async fn reached(phase: &mut watch::Receiver<ShutdownPhase>, awaited: ShutdownPhase) {
    phase.wait_for(|phase| *phase >= awaited).await.ok();
}
