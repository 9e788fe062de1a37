//! One running node: a store, an engine and two listeners.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::runtime::Handle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use zajil_actors::engine::{DrainReport, Engine, EnginePorts};
use zajil_actors::media::MediaSettings;
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_api::{LogFilter, OperatorToken};
use zajil_cloud::CloudFactory;
use zajil_egress::Egress;
use zajil_model::time::{Clock, Mono};
use zajil_simulator::SimulatorFactory;
use zajil_storage::Store;
use zajil_storage_engines::embedded::EmbeddedConfig;
use zajil_tasks::Tasks;
use zajil_transport::polling::PollingThreads;

use crate::assembly::{self, BoundListeners, ListenAddresses, RunningListeners};
#[cfg(feature = "cluster")]
use crate::cluster_node::{ClusterNode, ClusterSetup};
use crate::config::Config;
use crate::first_run::{FirstRunReport, log_missing_account};
use crate::start_notice::{StartNotice, StartStatus};
use crate::steady_clock::{START_WAIT, SteadyClock, await_correction};
use crate::telemetry::MetricsRecorder;
use crate::{egress, left_out, maintenance, secret_keys, webhooks};
use zajil_node_host::data_dir::{self, NodeEndpoints};
use zajil_node_host::secret;

/// A build without the feature `cluster` has no such value.
#[cfg(not(feature = "cluster"))]
type ClusterNode = std::convert::Infallible;

/// Exit code after a permanent store failure, such as a failed sync. The last writes may be lost,
/// and only a restart can read what the disk holds.
pub const EXIT_STORE_FAILED: i32 = 74;

/// Time limit for background tasks to end. They only have to notice the cancellation.
const TASKS_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for closing the store. Its last writes take a second or two, and an unreachable
/// database must not block the exit. Accepted messages are already in the log.
const STORE_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Minimum time for each step of a shutdown, even if the drain timeout has passed.
const MIN_STEP_TIME: Duration = Duration::from_secs(1);

/// Metrics and callbacks that a node gets from the process in which it runs.
#[derive(Clone, derive_more::Debug)]
#[debug("ProcessHooks")]
pub struct ProcessHooks {
    pub metrics: Arc<MetricsRecorder>,
    /// Called with the reason after a permanent store failure.
    pub on_store_failed: Arc<dyn Fn(&str) + Send + Sync>,
    /// Changes the configuration of the embedded store. Crash tests set small segments and
    /// failpoints.
    pub adjust_store: AdjustStore,
    /// Runtime for the instance actors. If `None`, they share that of the node.
    pub sending: Option<Handle>,
    /// Threads for callbacks, requests to Meta and posts to webhooks. If there are no such threads,
    /// the workers of the node do this work.
    pub polling: PollingThreads,
    /// `None` if several nodes share the log.
    pub log_filter: Option<Arc<dyn LogFilter>>,
    pub start_status: StartStatus,
}

pub type AdjustStore = Arc<dyn Fn(EmbeddedConfig) -> EmbeddedConfig + Send + Sync>;

impl ProcessHooks {
    /// For a process with one node: the process exits when the store fails.
    pub fn of_this_program(
        metrics: Arc<MetricsRecorder>,
        sending: Handle,
        polling: PollingThreads,
        log_filter: Arc<dyn LogFilter>,
    ) -> Self {
        let on_store_failed = |reason: &str| {
            tracing::error!(
                reason,
                "the store failed; exiting, so that a restart reads it again"
            );
            std::process::exit(EXIT_STORE_FAILED)
        };
        Self {
            metrics,
            on_store_failed: Arc::new(on_store_failed),
            adjust_store: Arc::new(std::convert::identity),
            sending: Some(sending),
            polling,
            log_filter: Some(log_filter),
            start_status: StartStatus::default(),
        }
    }

    /// For a process with several nodes: a store failure is only logged.
    pub fn shared() -> Self {
        let on_store_failed = |reason: &str| tracing::error!(reason, "the store failed");
        Self {
            metrics: Arc::default(),
            on_store_failed: Arc::new(on_store_failed),
            adjust_store: Arc::new(std::convert::identity),
            sending: None,
            polling: PollingThreads::default(),
            log_filter: None,
            start_status: StartStatus::default(),
        }
    }
}

#[derive(Debug)]
pub struct Node {
    engine: Engine,
    listeners: RunningListeners,
    addresses: ListenAddresses,
    first_run_report: Option<FirstRunReport>,
    config: Config,
    /// `None` for a single node.
    cluster: Option<ClusterNode>,
    tasks: Tasks,
    stopping: CancellationToken,
}

impl Node {
    /// Starts a node in a process with several nodes.
    ///
    /// # Errors
    /// See [`Node::start_in`].
    pub async fn start(config: Config) -> Result<Self> {
        Self::start_in(config, ProcessHooks::shared()).await
    }

    /// Starts a node. It accepts requests when this returns. Before that, it waits for the nodes of
    /// an earlier format to stop, and converts their data.
    ///
    /// # Errors
    /// The data folder is in use or damaged, or an address is not available.
    pub async fn start_in(config: Config, process: ProcessHooks) -> Result<Self> {
        left_out::check_settings(&config)?;
        let last_run = maintenance::last_record(&config).map(|record| record.seen);
        let clock: Arc<dyn Clock> = Arc::new(SteadyClock::new(last_run));
        let tasks = Tasks::new();
        let stopping = CancellationToken::new();
        // Bind first, to report a used port before a store is opened and replayed.
        let bound = BoundListeners::bind(&config).await?;
        let notice = StartNotice::new(&bound, &config, &process.start_status);
        let report = |sentence: &str| notice.show(sentence);
        #[cfg(feature = "cluster")]
        let cluster_setup = match &config.shared {
            Some(shared) => Some(ClusterSetup::prepare(shared, &config.data_dir, &*clock).await?),
            None => None,
        };
        #[cfg(feature = "cluster")]
        let store = match &cluster_setup {
            Some(setup) => {
                // Commands need the token to ask why the node waits.
                operator_token(&config)?;
                Box::pin(setup.open_store(&config, &clock, &report)).await?
            }
            None => open_alone(&config, &clock, &process).await?,
        };
        #[cfg(not(feature = "cluster"))]
        let store = open_alone(&config, &clock, &process).await?;
        // A node of a cluster compares its clock with that of the database instead.
        if let (Some(last_run), None) = (last_run, &config.shared) {
            let limit = START_WAIT.min(config.retention_pause);
            await_correction(&*clock, &*store, last_run, limit).await;
        }
        if last_run.is_none() && config.shared.is_some() {
            maintenance::inherit_record(&config, &*store).await;
        }
        let token = operator_token(&config)?;
        let is_cluster = config.shared.is_some();
        zajil_actors::migration::before_serving(&store, &clock, is_cluster, &report).await?;
        notice.on_upgraded();
        #[cfg(not(feature = "cluster"))]
        let cluster_access = ClusterAccess::alone();
        #[cfg(feature = "cluster")]
        let cluster_access = cluster_setup
            .as_ref()
            .map_or_else(ClusterAccess::alone, ClusterSetup::cluster_access);
        let addresses = bound.addresses;
        let egress = egress::client(&config, addresses)?;
        let client = egress.clone();
        let engine = start_engine(
            &config,
            &store,
            &clock,
            &tasks,
            cluster_access,
            client,
            &process,
        )
        .await?;
        #[cfg(not(feature = "cluster"))]
        let cluster = None;
        #[cfg(feature = "cluster")]
        let cluster = match cluster_setup {
            Some(cluster_setup) => {
                let shell = (&process, &tasks, &stopping);
                Some(
                    cluster_setup
                        .join(&engine, &store, &clock, addresses.api, shell)
                        .await?,
                )
            }
            None => None,
        };
        let first_run_report = first_run(&config, &engine, addresses.api).await?;
        webhooks::start(
            &config,
            &engine,
            egress,
            process.polling.clone(),
            addresses.api,
        );
        notice.end().await;
        // Before `/readyz` answers: a script that has waited for it then runs commands, which find
        // the node by this file.
        addresses
            .endpoints()
            .write(&config.data_dir)
            .context("cannot write to the data folder")?;
        let listeners = bound.serve(
            &config,
            &engine,
            OperatorToken::new(&token),
            &process,
            &tasks,
        );
        maintenance::start(&config, &engine, &store, &clock, &tasks, &stopping);
        tracing::info!(api = %addresses.api, operations = %addresses.operations, "node started");
        Ok(Self {
            engine,
            listeners,
            addresses,
            first_run_report,
            config,
            cluster,
            tasks,
            stopping,
        })
    }

    /// Returns the address of the Integration and Dashboard APIs.
    pub const fn api(&self) -> SocketAddr {
        self.addresses.api
    }

    /// Returns the address of health checks, metrics and operator commands.
    pub const fn operations(&self) -> SocketAddr {
        self.addresses.operations
    }

    /// Returns the report of the first start, if there was one. Later calls return `None`.
    pub fn take_first_run_report(&mut self) -> Option<FirstRunReport> {
        self.first_run_report.take()
    }

    /// Waits until an operator drains this node (`POST /drain`).
    pub async fn drain_requested(&self) {
        self.listeners.drain_requested().await;
    }

    pub const fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Stops the node gracefully: refuses new requests, finishes messages in flight, hands over its
    /// shards and closes the store.
    ///
    /// # Errors
    /// The store could not be closed. No accepted message is lost.
    pub async fn stop(self) -> Result<DrainReport> {
        let clock = Arc::clone(self.engine.clock());
        #[cfg_attr(not(feature = "cluster"), expect(unused_mut))]
        let mut time = ShutdownBudget {
            began: clock.mono(),
            clock,
            all: self.config.drain_timeout,
            has_dropped_shards: false,
        };
        let report = match &self.cluster {
            #[cfg(not(feature = "cluster"))]
            Some(never) => match *never {},
            #[cfg(feature = "cluster")]
            Some(cluster) => {
                // Serve requests during the handover, so that load balancers have time to notice
                // that this node is draining.
                time.has_dropped_shards = cluster.leave(time.left()).await > 0;
                self.listeners.stop().await;
                let report = self.engine.drain(time.at_most(time.left())).await;
                cluster.end().await;
                report
            }
            None => {
                let report = self.engine.drain(time.left()).await;
                self.listeners.stop().await;
                report
            }
        };
        self.stopping.cancel();
        self.tasks.close();
        let time_limit = time.at_most(TASKS_TIMEOUT);
        if timeout(time_limit, self.tasks.wait()).await.is_err() {
            tracing::warn!(
                tasks = self.tasks.len(),
                "background tasks did not end in time and are aborted"
            );
        }
        let time_limit = time.at_most(STORE_CLOSE_TIMEOUT);
        let closed = timeout(time_limit, self.engine.close_store()).await;
        NodeEndpoints::remove(&self.config.data_dir);
        let within = time_limit.as_secs_f32();
        closed
            .with_context(|| {
                format!("the store did not close within {within:.1} s; no accepted message is lost")
            })?
            .context("cannot close the store")?;
        tracing::info!(
            stopped = report.stopped,
            interrupted = report.interrupted,
            "node stopped"
        );
        Ok(report)
    }
}

/// Time for the steps of a shutdown.
struct ShutdownBudget {
    clock: Arc<dyn Clock>,
    began: Mono,
    all: Duration,
    /// Some shards could not be handed over. Later writes to them may fail or be ignored.
    has_dropped_shards: bool,
}

impl ShutdownBudget {
    fn left(&self) -> Duration {
        self.all.saturating_sub(self.clock.mono().since(self.began))
    }

    /// Returns the time limit of a step that usually gets `time`. If shards could not be handed
    /// over, the step gets at most a third of the remaining time, so that time is left for the
    /// later steps.
    fn at_most(&self, time: Duration) -> Duration {
        if self.has_dropped_shards {
            time.min(self.left() / 3).max(MIN_STEP_TIME)
        } else {
            time
        }
    }
}

/// Opens the store of a single node. The lock of its folder has shown that no earlier version runs.
async fn open_alone(
    config: &Config,
    clock: &Arc<dyn Clock>,
    process: &ProcessHooks,
) -> Result<Arc<dyn Store>> {
    let store = assembly::open_embedded(config, clock, process).await?;
    left_out::check_data(&*store).await?;
    let raised = store.raise_format().await;
    raised.context("cannot store the format of the data folder")?;
    Ok(store)
}

async fn start_engine(
    config: &Config,
    store: &Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
    tasks: &Tasks,
    cluster_access: ClusterAccess,
    egress: Egress,
    process: &ProcessHooks,
) -> Result<Engine> {
    let seed = rand::random();
    let simulator = SimulatorFactory::new(Arc::clone(clock), tasks.clone(), seed);
    let cloud = CloudFactory::new(
        config.cloud.clone(),
        Arc::clone(clock),
        tasks.clone(),
        process.polling.clone(),
        egress.clone(),
    );
    let cloud = cloud.context("cannot set up the client of the Cloud API")?;
    #[cfg(feature = "web")]
    let web = zajil_web::WebFactory::new(config.web.clone(), Arc::clone(clock), tasks.clone());
    let ports = EnginePorts {
        store: Arc::clone(store),
        clock: Arc::clone(clock),
        transports: vec![
            Arc::new(simulator),
            Arc::new(cloud),
            #[cfg(feature = "web")]
            Arc::new(web.context("cannot set up the channel web")?),
        ],
        secrets: secret_keys::load(config)?,
        cluster_access,
        seed,
    };
    let sending = process.sending.clone().unwrap_or_else(Handle::current);
    let engine = Engine::start_on(ports, sending).await;
    let engine = engine.context("cannot start the engine")?;
    engine.media().configure(MediaSettings {
        egress,
        account_bytes: config.media_quota,
    });
    Ok(engine)
}

/// Returns the configured token, else the one in the data folder, else creates one.
fn operator_token(config: &Config) -> Result<String> {
    if let Some(token) = &config.operator_token {
        return Ok(token.clone());
    }
    let path = data_dir::token_path(&config.data_dir);
    let kept = data_dir::read_token(&config.data_dir);
    if let Some(token) = kept.with_context(|| format!("cannot read {}", path.display()))? {
        return Ok(token);
    }
    let token = secret::token();
    let written = data_dir::write_private(&path, &token);
    written.with_context(|| format!("cannot write {}", path.display()))?;
    Ok(token)
}

/// Creates a first account in an empty store, if only this machine can reach the API.
async fn first_run(
    config: &Config,
    engine: &Engine,
    api: SocketAddr,
) -> Result<Option<FirstRunReport>> {
    let shared = config.shared.is_some();
    let directory = engine.directory();
    if !config.has_first_run || shared || !api.ip().is_loopback() {
        log_missing_account(directory).await;
        return Ok(None);
    }
    let failed = "cannot create the first account";
    let Some(planned) = directory.plan_bootstrap().await.context(failed)? else {
        return Ok(None);
    };
    let report = FirstRunReport::new(planned.clone(), api, config.has_console);
    let path = FirstRunReport::path(&config.data_dir);
    let kept = report.save(&config.data_dir);
    kept.with_context(|| format!("cannot write {}", path.display()))?;
    if directory.apply_bootstrap(&planned).await.context(failed)? {
        return Ok(Some(report));
    }
    FirstRunReport::delete_saved(&config.data_dir);
    Ok(None)
}
