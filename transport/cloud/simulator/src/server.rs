//! HTTP server of the Graph API simulator. It stops on request, or if it cannot write the ledger:
//! the file that records every request to send a message.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use http::{Request, Uri};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;
use zajil_model::time::Clock;
use zajil_tasks::Tasks;

use crate::callbacks::{Callbacks, Receivers};
use crate::config::{GraphConfig, MAX_NUMBERS};
use crate::credentials::APP_ID;
use crate::graph;
use crate::ledger::Ledger;
use crate::messages::Disconnect;
use crate::simulator::{Parts, Simulator};

/// Maximum number of connections. An engine needs one for each concurrent request, which is up to
/// 1,024 for each fast number.
const MAX_CONNECTIONS: usize = 10_000;

/// Pause after a failed accept. The usual cause is a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug, thiserror::Error)]
pub enum GraphServerError {
    /// A setting has an invalid value.
    #[error("{0}")]
    Config(String),
    #[error("cannot listen on {address}")]
    Listen {
        address: SocketAddr,
        source: io::Error,
    },
    /// The ledger cannot be opened or written, so no message may be accepted.
    #[error("cannot write the ledger {path}")]
    Ledger { path: PathBuf, source: io::Error },
}

#[derive(Debug)]
pub struct GraphServer {
    listener: TcpListener,
    address: SocketAddr,
    ledger: PathBuf,
    ledger_failure: mpsc::Receiver<io::Error>,
    simulator: Arc<Simulator>,
    tasks: Tasks,
}

impl GraphServer {
    /// Opens the ledger and starts to listen.
    ///
    /// # Errors
    /// A setting is invalid, the ledger cannot be opened, or the address is not available.
    pub async fn bind(
        config: GraphConfig,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, GraphServerError> {
        if !(1..=MAX_NUMBERS).contains(&config.numbers) {
            let fault = format!("the number of phone numbers must be from 1 to {MAX_NUMBERS}");
            return Err(GraphServerError::Config(fault));
        }
        let receivers = Receivers {
            app: config
                .webhook
                .as_deref()
                .map(callback_address)
                .transpose()?,
            subscribed: config.subscribed,
            ..Receivers::default()
        };
        let path = config.ledger;
        let ledger = Ledger::open(&path).map_err(|source| GraphServerError::Ledger {
            path: path.clone(),
            source,
        })?;
        let address = config.listen;
        let failed = |source| GraphServerError::Listen { address, source };
        let listener = TcpListener::bind(address).await.map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        // Capacity 1: the first failure ends the server.
        let (ledger_failed, ledger_failure) = mpsc::channel(1);
        let simulator = Simulator::new(Parts {
            callbacks: Arc::new(Callbacks::new(
                clock.clone(),
                receivers,
                config.separate_posts,
            )),
            clock,
            seed: config.seed,
            numbers: config.numbers,
            script: config.script,
            ledger,
            ledger_failed,
        });
        Ok(Self {
            listener,
            address,
            ledger: path,
            ledger_failure,
            simulator: Arc::new(simulator),
            tasks: Tasks::new(),
        })
    }

    /// The bound address, with the selected port.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves requests until `shutdown`. Callbacks that are still waiting are lost.
    ///
    /// # Errors
    /// [`GraphServerError::Ledger`] if the ledger cannot be written.
    pub async fn serve(mut self, shutdown: CancellationToken) -> Result<(), GraphServerError> {
        let stop = shutdown.child_token();
        let callbacks = self.simulator.callbacks.clone();
        self.tasks
            .spawn(callbacks.run(self.tasks.clone(), stop.clone()));
        let result = tokio::select! {
            () = shutdown.cancelled() => Ok(()),
            Some(source) = self.ledger_failure.recv() => {
                Err(GraphServerError::Ledger { path: self.ledger.clone(), source })
            }
            () = accept(&self.listener, &self.simulator, &self.tasks, &stop) => Ok(()),
        };
        stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
        result
    }
}

fn callback_address(base: &str) -> Result<Uri, GraphServerError> {
    let address = format!("{}/webhooks/cloud/{APP_ID}", base.trim_end_matches('/'));
    let uri = address.parse::<Uri>().ok();
    uri.filter(|uri| uri.scheme_str() == Some("http") && uri.host().is_some())
        .ok_or_else(|| {
            let fault =
                format!("invalid webhook address {base}; the format is http://127.0.0.1:8080");
            GraphServerError::Config(fault)
        })
}

async fn accept(
    listener: &TcpListener,
    simulator: &Arc<Simulator>,
    tasks: &Tasks,
    stop: &CancellationToken,
) {
    let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let router = graph::router(simulator.clone());
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let Ok(permit) = connections.clone().try_acquire_owned() else {
            tracing::warn!(
                limit = MAX_CONNECTIONS,
                "connection refused: too many connections"
            );
            continue;
        };
        let (router, stop) = (router.clone(), stop.clone());
        tasks.spawn(async move {
            let _permit = permit;
            tokio::select! {
                () = stop.cancelled() => {}
                () = serve_connection(stream, router) => {}
            }
        });
    }
}

/// Serves a connection until the client or a fault closes it.
async fn serve_connection(stream: TcpStream, router: Router) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "cannot set TCP_NODELAY");
    }
    let disconnect = CancellationToken::new();
    let token = disconnect.clone();
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(Disconnect(token.clone()));
        router.clone().oneshot(request.map(Body::new))
    });
    let served = http1::Builder::new().serve_connection(TokioIo::new(stream), service);
    tokio::select! {
        () = disconnect.cancelled() => {}
        served = served => if let Err(error) = served {
            tracing::debug!(%error, "connection failed");
        },
    }
}
