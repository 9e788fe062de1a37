//! HTTP connections that are reused.
//!
//! A connection has no task of its own: whoever waits for its response drives it. So a request
//! wakes one task once.

use std::collections::HashMap;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http::header::HOST;
use http::uri::Authority;
use http::{HeaderValue, Request, Response, Uri};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{Either, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::rt::Executor as _;
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::connect::{Connection, is_plain};

/// Interval at which expired connections are closed. Until then, they occupy their servers.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum size in bytes of the headers of a response. Normal responses are far smaller, because
/// proxies refuse headers of more than 8 to 32 KiB.
const MAX_HEADERS: usize = 64 << 10;

pub type Body = Either<Full<Bytes>, UnsyncBoxBody<Bytes, io::Error>>;

/// Opens the connections of a [`Pool`], and decides which servers it may reach.
pub trait Connect: Send + Sync + 'static {
    /// Must be below that of the servers: a request is lost if they close its connection just then.
    const IDLE_TIMEOUT: Duration;
    type Error: Send;

    fn open(
        &self,
        uri: &Uri,
    ) -> impl Future<Output = Result<Box<dyn Connection>, Self::Error>> + Send;

    /// Returns the error for a connection that brought no response.
    fn broken(uri: &Uri, may_have_arrived: bool) -> Self::Error;
}

/// Has no more connections to a server than there were concurrent requests.
#[derive(Debug)]
pub struct Pool<C> {
    pub connector: C,
    /// `None` while no task closes expired connections.
    idle: Mutex<Option<Idle>>,
}

/// The connections of each server with the times at which they expire, the latest last.
type Idle = HashMap<Origin, Vec<(Instant, HttpConnection)>>;

#[derive(derive_more::Debug)]
#[debug("HttpConnection({host:?})")]
pub struct HttpConnection {
    origin: Origin,
    /// Value of the header `Host`: with the port, unless it is the default.
    host: HeaderValue,
    sender: http1::SendRequest<Body>,
    /// `None` when the connection has ended.
    driver: Option<Box<Driver>>,
}

type Driver = http1::Connection<TokioIo<Box<dyn Connection>>, Body>;

/// The `Debug` form leaves out the authority, which may contain a password.
#[derive(Clone, derive_more::Debug, PartialEq, Eq, Hash)]
#[debug("Origin")]
struct Origin {
    is_plain: bool,
    authority: Authority,
}

impl<C: Connect> Pool<C> {
    pub const fn new(connector: C) -> Self {
        let idle = Mutex::new(None);
        Self { connector, idle }
    }

    /// Sends a request to a URL. Returns the response, and the connection that brings its body.
    pub async fn send(
        &self,
        uri: &Uri,
        mut request: Request<Body>,
    ) -> Result<(Response<Incoming>, HttpConnection), C::Error> {
        let origin = Origin {
            is_plain: is_plain(uri),
            authority: uri
                .authority()
                .ok_or_else(|| C::broken(uri, false))?
                .clone(),
        };
        *request.uri_mut() = uri.path_and_query().cloned().map_or_default(Uri::from);
        loop {
            let (mut connection, is_reused) = match self.take(&origin) {
                Some(connection) => (connection, true),
                // Boxed, because TLS would add kilobytes to the future of every request.
                None => (Box::pin(self.connect(uri, &origin)).await?, false),
            };
            request.headers_mut().insert(HOST, connection.host.clone());
            let response = connection.sender.try_send_request(request);
            request = match connection.drive(response).await {
                Ok(response) => return Ok((response, connection)),
                Err(mut error) => match error.take_message() {
                    // The server had closed the idle connection, and nothing was written.
                    Some(unsent) if is_reused => unsent,
                    unsent => return Err(C::broken(uri, unsent.is_none())),
                },
            };
        }
    }

    /// Keeps a connection whose response was read to the end, if it can take another request.
    pub fn keep(self: &Arc<Self>, connection: HttpConnection) {
        if !connection.sender.is_ready() {
            return;
        }
        let mut idle = self.idle.lock();
        let idle = idle.get_or_insert_with(|| {
            // Outside of the task tracker: a drain must not wait for idle connections.
            TokioExecutor::new().execute(Arc::clone(self).close_expired());
            Idle::new()
        });
        let of_server = idle.entry(connection.origin.clone()).or_default();
        of_server.push((Instant::now() + C::IDLE_TIMEOUT, connection));
    }

    fn take(&self, origin: &Origin) -> Option<HttpConnection> {
        let (until, connection) = self.idle.lock().as_mut()?.get_mut(origin)?.pop()?;
        (Instant::now() < until).then_some(connection)
    }

    async fn connect(&self, uri: &Uri, origin: &Origin) -> Result<HttpConnection, C::Error> {
        let authority = origin.authority.as_str();
        let host = authority
            .rsplit_once('@')
            .map_or(authority, |(_login, host)| host);
        let host = host.parse().map_err(|_| C::broken(uri, false))?;
        let stream = TokioIo::new(self.connector.open(uri).await?);
        let mut options = http1::Builder::new();
        let handshake = options
            .max_buf_size(MAX_HEADERS)
            .writev(false)
            .handshake(stream);
        let (sender, driver) = handshake.await.map_err(|_| C::broken(uri, false))?;
        Ok(HttpConnection {
            origin: origin.clone(),
            host,
            sender,
            driver: Some(Box::new(driver)),
        })
    }

    /// Runs until no connection is idle.
    async fn close_expired(self: Arc<Self>) {
        loop {
            sleep(SWEEP_INTERVAL).await;
            // Declared before the guard, so that the sockets are closed outside of the lock.
            let mut expired = Vec::new();
            let (mut idle, now) = (self.idle.lock(), Instant::now());
            idle.get_or_insert_default().retain(|_, of_server| {
                expired.extend(of_server.extract_if(.., |(until, _)| *until <= now));
                !of_server.is_empty()
            });
            if idle.take_if(|idle| idle.is_empty()).is_some() {
                return;
            }
        }
    }
}

impl HttpConnection {
    /// Writes and reads until `wanted` has arrived: the response, or a piece of its body.
    pub async fn drive<T>(&mut self, wanted: impl Future<Output = T>) -> T {
        let mut wanted = pin!(wanted);
        let driven = poll_fn(|context| {
            // `wanted` gets the error of the connection, at the latest when that is dropped.
            self.driver
                .take_if(|driver| driver.poll_unpin(context).is_ready());
            wanted.as_mut().poll(context)
        });
        driven.await
    }
}
