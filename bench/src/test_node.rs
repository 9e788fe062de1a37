//! Zajil node inside the benchmark process: store, engine and HTTP server, assembled as in `zajil
//! serve`.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;
use zajil_actors::accept::{AcceptError, AcceptRequest};
use zajil_actors::directory::{NewInstance, NewKey, Permission};
use zajil_actors::engine::{Engine, EnginePorts};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_api::{ApiConfig, ApiState, ServerLimits, ServerReport};
use zajil_model::id::{AccountId, RequestId};
use zajil_model::instance::pace::{MAX_BURST, MAX_RATE, PaceSpec, Per};
use zajil_model::instance::{Instance, TransportKind, TransportSettings};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{Lane, Message};
use zajil_model::reports::results::Charge;
use zajil_model::time::Clock;
use zajil_node::runtime::{build_node_runtime, build_sending_runtime};
use zajil_node::telemetry;
use zajil_node_host::clock::SystemClock;
use zajil_simulator::SimulatorFactory;
use zajil_simulator::script::INSTANT_SCRIPT;
use zajil_storage::{Store, StoreError, Totals, TotalsFilter};
use zajil_storage_engines::embedded::{EmbeddedConfig, EmbeddedStore};
use zajil_tasks::{Task, Tasks};
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};
use zajil_transport::{Secrets, TransportFactory};

use crate::concurrent;
use crate::instant_transport::{InstantTransports, SubmitLog};
use crate::workload::{BULK, MessageGenerator, instance_name};

mod batch;

/// Hourly quota of the API key, far more than any benchmark uses.
const HOURLY_QUOTA: u64 = 1_000_000_000;

/// Number of different bulks that are prepared and used in turn to fill queues.
const PREPARED_BULKS: usize = 64;

/// Instances that a reopened node can fill. No benchmark sends through more.
const MAX_LOADED: usize = 1_000;

/// Delay before repeating a request that admission control refused.
const RETRY_DELAY: Duration = Duration::from_millis(5);

/// Time limit for messages in flight when a node closes.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The simulated WhatsApp of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TestTransport {
    /// A simulator in this process. It responds immediately.
    Simulator,
    /// A transport that acks immediately and counts submissions.
    Instant,
    /// The same, but it also reports each message as delivered and billed.
    Billing(Charge),
}

/// Send rate of an instance (a WhatsApp number).
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Speed {
    /// One message per hour.
    Idle,
    /// Messages per second, without bursts.
    PerSecond(f64),
    /// The highest rate and burst that are allowed.
    Unlimited,
}

impl Speed {
    pub(crate) fn pace(self) -> PaceSpec {
        let (count, per, burst) = match self {
            Self::Idle => (1.0, Per::Hour, 1),
            // Timers wake at most once a millisecond, so a high rate needs the burst of 10 ms.
            Self::PerSecond(count) => (count, Per::Second, (count / 100.0).ceil() as u32),
            Self::Unlimited => (MAX_RATE, Per::Second, MAX_BURST),
        };
        let default = PaceSpec::per_second(10.0);
        PaceSpec {
            count,
            per,
            burst: Some(burst),
            ..default
        }
    }
}

#[derive(Debug)]
pub(crate) struct TestNode {
    pub(crate) engine: Engine,
    pub(crate) account: AccountId,
    pub(crate) instances: Vec<Arc<Instance>>,
    pub(crate) submit_log: Arc<SubmitLog>,
    tasks: Tasks,
    http_server: Option<HttpListener>,
}

/// The HTTP server of a node.
#[derive(Debug)]
struct HttpListener {
    address: SocketAddr,
    key: String,
    stop: CancellationToken,
    server: Task<ServerReport>,
}

/// Creates the runtime and starts the metrics, as in `zajil serve`.
pub(crate) fn runtime(is_in_cluster: bool) -> Result<Runtime> {
    telemetry::start_metrics(SystemClock::new().now())?;
    build_node_runtime(is_in_cluster)
}

/// Returns the runtime for instance actors, as in `zajil serve`. All nodes of a run share it.
fn sending_runtime() -> Result<&'static Runtime> {
    static RUNTIME: OnceLock<Runtime> = OnceLock::new();
    if RUNTIME.get().is_none() {
        let is_in_cluster = false;
        let runtime = build_sending_runtime(is_in_cluster)?;
        // Another thread may have been faster. Then this runtime has no tasks, and ends.
        if let Err(unused) = RUNTIME.set(runtime) {
            unused.shutdown_background();
        }
    }
    RUNTIME.get().context("the runtime was just set")
}

pub(crate) fn open_embedded_store(dir: &Path, clock: &Arc<dyn Clock>) -> Result<EmbeddedStore> {
    let on_fatal = Arc::new(|reason: &str| {
        eprintln!("the store failed: {reason}");
        std::process::exit(zajil_node::node::EXIT_STORE_FAILED)
    });
    EmbeddedStore::open(EmbeddedConfig::new(dir, clock.clone(), on_fatal)).context("open the store")
}

impl TestNode {
    /// Opens a node without an HTTP server. Creates an account if there is none.
    pub(crate) async fn open(dir: &Path, test_transport: TestTransport) -> Result<Self> {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let store: Arc<dyn Store> = Arc::new(open_embedded_store(dir, &clock)?);
        Box::pin(Self::open_on(store, clock, test_transport)).await
    }

    /// Like [`Self::open`], with another store or clock.
    pub(crate) async fn open_on(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        test_transport: TestTransport,
    ) -> Result<Self> {
        let tasks = Tasks::new();
        let charge = match test_transport {
            TestTransport::Billing(charge) => Some(charge),
            TestTransport::Instant | TestTransport::Simulator => None,
        };
        let instant_transports = InstantTransports::new(clock.clone(), tasks.clone(), charge);
        let submit_log = instant_transports.submit_log();
        let transport: Arc<dyn TransportFactory> = match test_transport {
            TestTransport::Instant | TestTransport::Billing(_) => Arc::new(instant_transports),
            TestTransport::Simulator => Arc::new(SimulatorFactory::new(
                clock.clone(),
                tasks.clone(),
                crate::SEED,
            )),
        };
        let ports = EnginePorts {
            store,
            clock,
            transports: vec![transport],
            secrets: SecretKeys::parse(&SecretKeys::file_text([7; KEY_BYTES]))?,
            cluster_access: ClusterAccess::alone(),
            seed: crate::SEED,
        };
        let engine = Engine::start_on(ports, sending_runtime()?.handle().clone()).await;
        let engine = engine.context("start the engine")?;
        let accounts = engine.directory().accounts().await?;
        let account = match accounts.first() {
            Some(account) => account.id,
            None => engine.directory().create_account("bench").await?.id,
        };
        Ok(Self {
            engine,
            account,
            instances: Vec::new(),
            submit_log,
            tasks,
            http_server: None,
        })
    }

    /// Opens a node with instances and an HTTP server.
    pub(crate) async fn open_with_http(
        dir: &Path,
        test_transport: TestTransport,
        instances: usize,
        speed: Speed,
    ) -> Result<Self> {
        let mut node = Self::open(dir, test_transport).await?;
        node.populate(instances, speed).await?;
        let key = node.new_key().await?;
        node.listen(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), key)
            .await?;
        Ok(node)
    }

    pub(crate) async fn populate(&mut self, count: usize, speed: Speed) -> Result<()> {
        let created = Arc::new(Mutex::new(vec![None; count]));
        let (engine, account) = (self.engine.clone(), self.account);
        let first = self.instances.len();
        let result = created.clone();
        concurrent::for_each_concurrent(0..count, move |n| {
            let (engine, created) = (engine.clone(), created.clone());
            async move {
                let new = NewInstance {
                    name: instance_name(first + n),
                    transport: TransportKind::SIMULATOR,
                    settings: TransportSettings::default().with("script", INSTANT_SCRIPT),
                    secrets: Secrets::default(),
                    pace: speed.pace(),
                    queue_while_disconnected: true,
                };
                let instance = engine.directory().create_instance(account, new).await?;
                created.lock()[n] = Some(instance);
                Ok(())
            }
        })
        .await?;
        self.instances
            .extend(result.lock().iter().flatten().cloned());
        Ok(())
    }

    /// Reads all instances, as a list does, and keeps the first page of them, sorted by name. Copies
    /// of the others would count as memory of the node.
    pub(crate) async fn load_instances(&mut self) -> Result<()> {
        let (directory, account) = (self.engine.directory(), self.account);
        let mut page = directory.instances(account, None, MAX_LOADED).await?;
        self.instances.clone_from(&page);
        self.instances.sort_by(|a, b| a.name.cmp(&b.name));
        while let Some(last) = page.last().map(|instance| instance.id) {
            page = directory.instances(account, Some(last), MAX_LOADED).await?;
        }
        Ok(())
    }

    /// Creates an API key with all permissions.
    pub(crate) async fn new_key(&self) -> Result<String> {
        let new = NewKey {
            user: None,
            name: "bench".to_owned(),
            permissions: Permission::ALL.into(),
            rate_limit: HOURLY_QUOTA,
            expires_at: None,
            allowed_ips: Vec::new(),
            allowed_instances: [].into(),
        };
        let (_, text) = self
            .engine
            .directory()
            .create_key(self.account, new)
            .await?;
        Ok(text.reveal().to_owned())
    }

    pub(crate) async fn listen(&mut self, address: SocketAddr, key: String) -> Result<()> {
        let listener = TcpListener::bind(address).await.context("listen")?;
        let address = listener.local_addr()?;
        let state = ApiState::new(self.engine.clone(), ApiConfig::default());
        let stop = CancellationToken::new();
        let middleware = zajil_api::integration_router(state);
        let serving = zajil_api::serve(
            listener,
            zajil_console::Console::new(middleware.clone(), None),
            Some(zajil_api::CallbackPath {
                middleware,
                threads: Default::default(),
            }),
            ServerLimits::default(),
            stop.clone().cancelled_owned(),
        );
        let server = self.tasks.spawn(serving);
        self.http_server = Some(HttpListener {
            address,
            key,
            stop,
            server,
        });
        Ok(())
    }

    pub(crate) fn address(&self) -> Result<SocketAddr> {
        Ok(self.http_server.as_ref().context("no HTTP server")?.address)
    }

    /// Returns the API key of the HTTP server.
    pub(crate) fn key(&self) -> Result<String> {
        Ok(self
            .http_server
            .as_ref()
            .context("no HTTP server")?
            .key
            .clone())
    }

    /// Changes an instance, and waits until the change applies.
    async fn change(
        &self,
        instance: &Instance,
        change: impl Fn(&mut Instance) + Send + Sync,
    ) -> Result<()> {
        let directory = self.engine.directory();
        let changed = directory
            .update_instance(self.account, instance.id, change)
            .await?;
        let barrier = self.engine.instances().apply_instance(changed).await?;
        if !barrier.is_confirmed() {
            bail!("{} did not confirm the change", instance.name);
        }
        Ok(())
    }

    /// Pauses or resumes instances.
    pub(crate) async fn set_paused(
        self: &Arc<Self>,
        instances: &[Arc<Instance>],
        paused: bool,
    ) -> Result<()> {
        let node = self.clone();
        concurrent::for_each_concurrent(instances.to_vec(), move |instance| {
            let node = node.clone();
            async move {
                node.change(&instance, |instance| instance.paused = paused)
                    .await
            }
        })
        .await
    }

    /// Accepts `messages` messages for each instance, in bulks and without HTTP.
    pub(crate) async fn fill(&self, instances: &[Arc<Instance>], messages: usize) -> Result<()> {
        let mut generator = MessageGenerator::new(0);
        let made = (0..PREPARED_BULKS).map(|_| (0..BULK).map(|_| generator.message()).collect());
        let prepared: Arc<Vec<Vec<Message>>> = Arc::new(made.collect());
        // Fill the queues evenly, as several batches at the same time would.
        let jobs = (0..messages.div_ceil(BULK)).flat_map(|round| {
            let count = BULK.min(messages - round * BULK);
            instances
                .iter()
                .map(move |instance| (instance.clone(), round, count))
        });
        let engine = self.engine.clone();
        concurrent::for_each_concurrent(
            jobs.collect::<Vec<_>>(),
            move |(instance, round, count)| {
                let (engine, prepared) = (engine.clone(), prepared.clone());
                let index = (round + instance.id.tick().0 as usize) % PREPARED_BULKS;
                async move { submit(&engine, &instance, &prepared[index][..count]).await }
            },
        )
        .await
    }

    /// Returns the exact number of messages of all instances by status.
    pub(crate) async fn totals(&self) -> Result<Totals, StoreError> {
        let instances = self.instances.iter().map(|instance| instance.id).collect();
        self.engine
            .queries()
            .totals(TotalsFilter {
                instances,
                ..TotalsFilter::default()
            })
            .await
    }

    /// Waits until this many messages were sent. `interval` is the poll interval.
    pub(crate) async fn wait_for_sent(&self, messages: u64, interval: Duration) -> Result<()> {
        while self.totals().await?.of(Status::Sent) < messages {
            tokio::time::sleep(interval).await;
        }
        Ok(())
    }

    /// Stops the node gracefully.
    pub(crate) async fn close(mut self) -> Result<()> {
        if let Some(HttpListener { stop, server, .. }) = self.http_server.take() {
            stop.cancel();
            server.await?;
        }
        self.engine.drain(CLOSE_TIMEOUT).await;
        self.tasks.close();
        self.engine.close_store().await?;
        Ok(())
    }
}

/// Accepts messages. Repeats the request while admission control refuses it.
async fn submit(engine: &Engine, instance: &Arc<Instance>, messages: &[Message]) -> Result<()> {
    loop {
        let submission = AcceptRequest {
            instance: instance.clone(),
            lane: Lane::Normal,
            messages: messages.to_vec(),
            request: RequestId(0),
            bytes: messages.iter().map(Message::size_bytes).sum(),
        };
        match engine.acceptor().send(submission, messages.len() > 1).await {
            Ok(_) => return Ok(()),
            Err(AcceptError::Unavailable(_) | AcceptError::AccountOverloaded) => {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
}
