//! TCP server of the simulated WhatsApp, started with `zajil simulator`.
//!
//! Several nodes can connect, each with many instances. Every received message is written to the
//! ledger file before any event about it is sent. The process ends if the ledger cannot be written.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use zajil_model::time::Clock;
use zajil_tasks::Tasks;

use super::Script;
use super::ledger::Ledger;
use super::runtime::SimulatorRuntime;
use super::seen_ids::SEEN_BY_SERVER;

mod peer;

/// Maximum number of connections. Each node needs one, and a test has a few nodes.
const MAX_PEERS: usize = 256;

#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// Address on which nodes connect. Port 0 selects a free port.
    pub listen: SocketAddr,
    /// Path of the ledger. New lines are appended. A missing file is created.
    pub ledger: PathBuf,
    pub script: Script,
    /// Seed of the random decisions.
    pub seed: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum ServerError {
    #[error("cannot listen on {address}")]
    Listen {
        address: SocketAddr,
        source: io::Error,
    },
    /// The ledger cannot be opened or written. No message may be acked without it.
    #[error("cannot write the ledger {path}")]
    Ledger { path: PathBuf, source: io::Error },
}

#[derive(Debug)]
pub struct Server {
    listener: TcpListener,
    address: SocketAddr,
    path: PathBuf,
    runtime: Arc<SimulatorRuntime>,
    script: Arc<Script>,
    tasks: Tasks,
}

impl Server {
    /// Opens the ledger and starts to listen.
    ///
    /// # Errors
    /// The ledger cannot be opened, or the address is not available.
    pub async fn bind(config: ServerConfig, clock: Arc<dyn Clock>) -> Result<Self, ServerError> {
        let ServerConfig {
            listen: address,
            ledger: path,
            script,
            seed,
        } = config;
        let ledger = Ledger::open(&path).map_err(|source| ServerError::Ledger {
            path: path.clone(),
            source,
        })?;
        let listen = |source| ServerError::Listen { address, source };
        let listener = TcpListener::bind(address).await.map_err(listen)?;
        let address = listener.local_addr().map_err(listen)?;
        let tasks = Tasks::new();
        let runtime =
            SimulatorRuntime::new(clock, tasks.clone(), seed, SEEN_BY_SERVER, Some(ledger));
        Ok(Self {
            listener,
            address,
            path,
            runtime,
            script: Arc::new(script),
            tasks,
        })
    }

    /// The bound address, with the selected port.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves nodes until `shutdown`.
    ///
    /// # Errors
    /// [`ServerError::Ledger`] if the ledger cannot be written.
    pub async fn serve(self, shutdown: CancellationToken) -> Result<(), ServerError> {
        let peers = Arc::new(Semaphore::new(MAX_PEERS));
        // Capacity 1: the first failure ends the process.
        let (failed, mut failure) = mpsc::channel(1);
        let stop = shutdown.child_token();
        let result = loop {
            let accepted = tokio::select! {
                () = shutdown.cancelled() => break Ok(()),
                Some(source) = failure.recv() => {
                    break Err(ServerError::Ledger { path: self.path.clone(), source });
                }
                accepted = self.listener.accept() => accepted,
            };
            let (stream, from) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                    continue;
                }
            };
            let Ok(permit) = peers.clone().try_acquire_owned() else {
                tracing::warn!(%from, limit = MAX_PEERS, "connection refused: too many connections");
                continue;
            };
            let (runtime, script) = (self.runtime.clone(), self.script.clone());
            let (failed, stop) = (failed.clone(), stop.clone());
            self.tasks.spawn(async move {
                let _permit = permit;
                tokio::select! {
                    () = stop.cancelled() => {}
                    result = peer::serve(stream, runtime, script) => match result {
                        Ok(()) => tracing::info!(%from, "engine disconnected"),
                        Err(peer::PeerError::Ledger(error)) => {
                            // If the channel is full, `serve` reports the earlier failure.
                            let _is_queued = failed.try_send(error).is_ok();
                        }
                        Err(error) => tracing::warn!(%from, %error, "closed the connection to an engine"),
                    },
                }
            });
        };
        stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
        result
    }
}

/// Runs a simulator process until `shutdown`.
///
/// # Errors
/// The address is not available, or the ledger cannot be written.
pub async fn run(
    config: ServerConfig,
    clock: Arc<dyn Clock>,
    shutdown: CancellationToken,
) -> Result<(), ServerError> {
    Server::bind(config, clock).await?.serve(shutdown).await
}
