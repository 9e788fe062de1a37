//! Assembly of a node: opens its store, and binds and serves its addresses.

use std::error::Error;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;
use zajil_actors::engine::Engine;
use zajil_api::{ApiConfig, ApiState, CallbackPath, OperatorToken, OpsState, ServerReport};
use zajil_console::Console;
use zajil_model::time::Clock;
use zajil_storage::Store;
#[cfg(feature = "cluster")]
use zajil_storage_engines::cql::Credentials;
use zajil_storage_engines::embedded::{EmbeddedConfig, EmbeddedStore};
#[cfg(feature = "cluster")]
use zajil_storage_engines::{CqlConfig, CqlStore};
use zajil_tasks::{SpawnBoxed as _, Task, Tasks};

#[cfg(feature = "cluster")]
use crate::config::ClusterStoreConfig;
use crate::config::Config;
use crate::node::ProcessHooks;
use zajil_node_host::data_dir::{self, NodeEndpoints};

/// Opens the shared store, and creates what its keyspace lacks.
#[cfg(feature = "cluster")]
pub(crate) async fn open_database(database: CqlConfig) -> Result<Arc<dyn Store>> {
    open_on_thread(&Handle::current(), move || CqlStore::open(database)).await
}

/// Returns the configuration of the shared store.
#[cfg(feature = "cluster")]
pub fn database(config: &Config, shared: &ClusterStoreConfig, clock: &Arc<dyn Clock>) -> CqlConfig {
    let (points, keyspace) = (shared.contact_points.clone(), shared.keyspace.clone());
    let credentials = shared.login.clone();
    CqlConfig {
        replication: shared.replication,
        datacenter: shared.datacenter.clone(),
        credentials: credentials.map(|(user, password)| Credentials { user, password }),
        tls: shared.tls.clone(),
        retention: config.retention,
        ..CqlConfig::new(points, keyspace, Arc::clone(clock))
    }
}

/// Opens the embedded store in the data folder.
pub(crate) async fn open_embedded(
    config: &Config,
    clock: &Arc<dyn Clock>,
    process: &ProcessHooks,
) -> Result<Arc<dyn Store>> {
    let folder = &config.data_dir;
    let made = data_dir::make_data_dir(folder);
    made.with_context(|| format!("cannot create the data folder {}", folder.display()))?;
    let on_fatal = Arc::clone(&process.on_store_failed);
    let config = EmbeddedConfig {
        min_free: config.min_free,
        zero_fill: config.zero_fill,
        ..EmbeddedConfig::new(&config.data_dir, Arc::clone(clock), on_fatal)
    };
    let config = (process.adjust_store)(config);
    // Not on a thread of the workers: the threads of the store would inherit its lower priority.
    let runtime = process.sending.clone().unwrap_or_else(Handle::current);
    open_on_thread(&runtime, move || EmbeddedStore::open(config)).await
}

/// Opens a store on another thread, because replaying its log may take seconds of disk and CPU
/// time.
async fn open_on_thread<S, E>(
    runtime: &Handle,
    open: impl FnOnce() -> Result<S, E> + Send + 'static,
) -> Result<Arc<dyn Store>>
where
    S: Store + 'static,
    E: Error + Send + Sync + 'static,
{
    let opened = runtime.spawn_blocking_boxed(open).await;
    let opened = opened.context("opening the store panicked")?;
    Ok(Arc::new(opened.context("cannot open the store")?))
}

/// Listeners that are bound, but do not serve requests yet.
#[derive(Debug)]
pub struct BoundListeners {
    pub(crate) api: TcpListener,
    pub(crate) operations: TcpListener,
    pub addresses: ListenAddresses,
}

/// Actual addresses of the listeners, with the ports that the system chose for port 0.
#[derive(Clone, Copy, Debug)]
pub struct ListenAddresses {
    /// Integration and Dashboard APIs.
    pub api: SocketAddr,
    /// Health checks, metrics and operator commands.
    pub operations: SocketAddr,
}

impl ListenAddresses {
    /// Returns how commands find this process.
    pub(crate) fn endpoints(self) -> NodeEndpoints {
        NodeEndpoints {
            pid: std::process::id(),
            api: self.api,
            operations: self.operations,
        }
    }
}

impl BoundListeners {
    /// Binds both addresses.
    ///
    /// # Errors
    /// An address is in use, or does not belong to this machine.
    pub async fn bind(config: &Config) -> Result<Self> {
        let api = bind(config.api_listen, "api.listen").await?;
        let operations = bind(config.operations_listen, "operations.listen").await?;
        let addresses = ListenAddresses {
            api: api.local_addr()?,
            operations: operations.local_addr()?,
        };
        Ok(Self {
            api,
            operations,
            addresses,
        })
    }

    pub fn serve(
        self,
        config: &Config,
        engine: &Engine,
        token: OperatorToken,
        process: &ProcessHooks,
        tasks: &Tasks,
    ) -> RunningListeners {
        let stop = CancellationToken::new();
        let api = ApiConfig {
            operator: Some(token),
            ..config.api.clone()
        };
        let state = ApiState::new(engine.clone(), api);
        let drain_requested = CancellationToken::new();
        let metrics = process.metrics.clone();
        let operations = OpsState::new(
            state.clone(),
            move || metrics.render(),
            drain_requested.clone(),
        )
        .with_log_filter(process.log_filter.clone());
        let limits = || config.connections.clone();
        let stopped = || stop.clone().cancelled_owned();
        let api = zajil_api::integration_router(state);
        let operations = zajil_api::operations_router(operations);
        let callbacks = Some(CallbackPath {
            middleware: api.clone(),
            threads: process.polling.clone(),
        });
        let public = if config.has_console {
            let console = Console::new(api, config.api.public_url.as_deref());
            tasks.spawn(zajil_api::serve(
                self.api,
                console,
                callbacks,
                limits(),
                stopped(),
            ))
        } else {
            tasks.spawn(zajil_api::serve(
                self.api,
                api,
                callbacks,
                limits(),
                stopped(),
            ))
        };
        let operations = zajil_api::serve(self.operations, operations, None, limits(), stopped());
        RunningListeners {
            servers: [public, tasks.spawn(operations)],
            stop,
            drain_requested,
        }
    }
}

async fn bind(address: SocketAddr, key: &str) -> Result<TcpListener> {
    let bound = TcpListener::bind(address).await;
    bound.with_context(|| format!("cannot listen on {address} ({key}); is a node running already?"))
}

#[derive(Debug)]
pub struct RunningListeners {
    servers: [Task<ServerReport>; 2],
    stop: CancellationToken,
    drain_requested: CancellationToken,
}

impl RunningListeners {
    /// Waits until an operator requests a drain of the node.
    pub async fn drain_requested(&self) {
        self.drain_requested.cancelled().await;
    }

    /// Accepts no more connections, and waits for the running requests.
    pub async fn stop(self) {
        self.stop.cancel();
        for server in self.servers {
            match server.await {
                Ok(ServerReport { cut: 0 }) => {}
                Ok(ServerReport { cut }) => tracing::warn!(cut, "requests were aborted"),
                Err(error) => tracing::error!(%error, "a listener failed"),
            }
        }
    }
}
