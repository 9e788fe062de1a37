//! Starts and stops the cluster parts of a node: the link to other nodes, gossip and the lease.

use std::collections::HashMap;
use std::fs::{self, File, TryLockError};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use parking_lot::RwLock;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use zajil_actors::engine::{Engine, OwnerRequestServer};
use zajil_actors::fence::{Fence, Report};
use zajil_actors::runtime::shard_router::{ClusterAccess, StoredOwnership};
use zajil_cluster::config::gossip::GossipConfig;
use zajil_cluster::link::{
    AddressBook, CredentialFiles, Credentials, Identity, LinkSettings, LinkTimeouts, TcpLink,
    check_security,
};
use zajil_cluster::membership::Membership;
use zajil_cluster::membership::keys::KeyRing;
use zajil_cluster::{
    Cluster, ClusterPorts, Config as ClusterConfig, FileIncarnationStore, Ownership, OwnershipStore,
};
use zajil_model::cluster::lease::{Incarnation, NodeId};
use zajil_model::time::Clock;
use zajil_node_host::data_dir;
use zajil_storage::Store;
use zajil_storage_engines::cql::KeyspaceProbe;
use zajil_tasks::Tasks;

use crate::config::{ClusterStoreConfig, Config};
use crate::gossip_service::{GossipService, NodeIdentity};
use crate::node::ProcessHooks;
use crate::{assembly, left_out};

pub(crate) const GOSSIP_KEY_FILE: &str = "gossip.key";

/// Interval for reading the list of members from the store. The list contains the addresses of
/// nodes that gossip does not report.
const MEMBERS_INTERVAL: Duration = Duration::from_secs(5);

/// Time limit for requests of other nodes that are still running when this node stops.
const LINK_GRACE: Duration = Duration::from_secs(2);

/// Stored in place of a fingerprint for nodes without keys.
const NO_AUTHORITY: &str = "none";

/// Parts of a cluster node that exist before the engine starts.
#[derive(Debug)]
pub struct ClusterSetup {
    settings: ClusterStoreConfig,
    listener: TcpListener,
    keys: Option<KeyRing>,
    /// Fingerprint of the authority of the keys.
    authority: String,
    gossip: Arc<GossipService>,
    addresses: Arc<PeerAddresses>,
    link: TcpLink,
    request_server: OwnerRequestServer,
    ownership: Ownership,
    folder: PathBuf,
    /// Held while the node runs, so that only one process uses the folder.
    lock: File,
}

/// Cluster parts of a running node.
#[derive(Debug)]
pub struct ClusterNode {
    cluster: Cluster,
    link: TcpLink,
    _lock: File,
}

/// Addresses of other nodes: from gossip, else from the members that the store lists.
#[derive(Debug)]
struct PeerAddresses {
    gossip: Arc<GossipService>,
    members: RwLock<HashMap<NodeId, SocketAddr>>,
}

impl AddressBook for PeerAddresses {
    fn address(&self, node: NodeId) -> Option<SocketAddr> {
        let heard = self.gossip.peers().get(node).map(|peer| peer.link);
        heard.or_else(|| self.members.read().get(&node).copied())
    }
}

impl ClusterSetup {
    /// Reads the keys, locks the data folder and binds the address of the link.
    ///
    /// # Errors
    /// Keys are missing or invalid, or the folder or the address is in use.
    pub async fn prepare(
        settings: &ClusterStoreConfig,
        data_dir: &Path,
        clock: &dyn Clock,
    ) -> Result<Self> {
        let node = NodeId(settings.node);
        let cluster = settings.cluster.parse().context("invalid cluster.id")?;
        let credentials = match &settings.keys {
            Some(folder) => {
                let files = CredentialFiles::within(folder);
                Some(Credentials::read(&files, node, &cluster, clock.now())?)
            }
            None => None,
        };
        check_security(&[settings.gossip, settings.link], credentials.as_ref())?;
        let authority = credentials
            .as_ref()
            .map_or(NO_AUTHORITY, Credentials::authority);
        let authority = authority.to_owned();
        let keys = settings.keys.as_deref().map(gossip_keys).transpose()?;
        let lock = lock(data_dir)?;
        let listener = TcpListener::bind(settings.link)
            .await
            .with_context(|| format!("cannot listen on {} (cluster.link)", settings.link))?;
        let gossip = GossipService::new();
        let addresses = Arc::new(PeerAddresses {
            gossip: gossip.clone(),
            members: RwLock::default(),
        });
        zajil_cluster::metrics::link::describe();
        if let Some(credentials) = &credentials {
            let ends = credentials.ends_at(clock.now());
            zajil_cluster::metrics::link::certificate_ends(ends);
        }
        let link = TcpLink::new(LinkSettings {
            me: Identity {
                cluster,
                node,
                incarnation: current_incarnation(clock),
                software: env!("CARGO_PKG_VERSION").to_owned(),
            },
            addresses: addresses.clone(),
            credentials,
            timeouts: LinkTimeouts::default(),
            seed: rand::random(),
        });
        Ok(Self {
            settings: settings.clone(),
            listener,
            keys,
            authority,
            gossip,
            addresses,
            link,
            request_server: OwnerRequestServer::default(),
            ownership: Ownership::shared(node),
            folder: data_dir.to_owned(),
            lock,
        })
    }

    /// Opens the shared store, and shuts the nodes of earlier formats out. While one of them runs,
    /// this only reads the keyspace, and waits.
    ///
    /// # Errors
    /// The database is unreachable or unsuitable, or the keyspace belongs to another cluster or has
    /// a newer format.
    pub async fn open_store(
        &self,
        config: &Config,
        clock: &Arc<dyn Clock>,
        report: Report<'_>,
    ) -> Result<Arc<dyn Store>> {
        const FAILED: &str = "cannot check for nodes of an earlier version";
        let settings = &self.settings;
        let database = assembly::database(config, settings, clock);
        let mut fence = Fence::new(Arc::clone(clock));
        let probe = KeyspaceProbe::connect(&database).await;
        if let Some(probe) = probe.context("cannot open the store")? {
            fence.await_stop(&probe, report).await.context(FAILED)?;
        }
        let store = assembly::open_database(database).await?;
        left_out::check_data(&*store).await?;
        // Before the fence, so that a wrong setting cannot upgrade the keyspace of another cluster.
        let rows = StoredOwnership::new(store.clone(), clock.clone());
        let stored_cluster = rows.cluster(&settings.cluster).await?;
        ensure!(
            stored_cluster == settings.cluster,
            "keyspace {} belongs to cluster {stored_cluster}, but this node belongs to cluster {}: set cluster.id or storage.keyspace",
            settings.keyspace,
            settings.cluster
        );
        fence.close(&*store, report).await.context(FAILED)?;
        Ok(store)
    }

    /// Returns what the engine needs to share work with other nodes.
    pub fn cluster_access(&self) -> ClusterAccess {
        ClusterAccess {
            ownership: self.ownership.clone(),
            link: Some(Arc::new(self.link.clone())),
        }
    }

    /// Starts the link and gossip, and joins the cluster. Returns when the node is a member.
    ///
    /// # Errors
    /// Another process runs as this node, the node has other keys than the cluster, or an address
    /// cannot be used.
    pub async fn join(
        self,
        engine: &Engine,
        store: &Arc<dyn Store>,
        clock: &Arc<dyn Clock>,
        api: SocketAddr,
        (process, tasks, stopping): (&ProcessHooks, &Tasks, &CancellationToken),
    ) -> Result<ClusterNode> {
        let settings = &self.settings;
        let link = self.reached_at(self.listener.local_addr()?);
        let gossip = GossipConfig {
            listen: settings.gossip,
            advertise: self.reached_at(settings.gossip),
            seeds: settings.seeds.clone(),
            cluster: settings.cluster.clone(),
            keys: self.keys.clone(),
        };
        gossip.check()?;
        self.request_server.attach_engine(engine.clone());
        self.link
            .listen(self.listener, Arc::new(self.request_server))?;
        let rows = StoredOwnership::new(store.clone(), clock.clone());
        let node = NodeId(settings.node);
        let stored_authority = rows.authority(node, &self.authority).await?;
        ensure!(
            stored_authority == self.authority,
            "the nodes of keyspace {} use {}, but this node uses {}: set cluster.keys, or stop all \
             nodes gracefully before they get new keys",
            settings.keyspace,
            describe_keys(&stored_authority),
            describe_keys(&self.authority)
        );
        let rows: Arc<dyn OwnershipStore> = Arc::new(rows);
        self.addresses.refresh(&rows).await?;
        let api = SocketAddr::new(link.ip(), api.port());
        let ports = ClusterPorts {
            ownership_store: rows.clone(),
            shards: engine.shards().shared(),
            membership: self.gossip.clone(),
            clock: clock.clone(),
            incarnation_store: Arc::new(FileIncarnationStore::new(self.folder)),
            ownership: self.ownership,
        };
        let config = ClusterConfig::new(node, link, Some(api));
        let cluster = Cluster::start(ports, config, tasks).await?;
        engine.on_joined(cluster.clone());
        let identity = NodeIdentity { node, link, api };
        let (gossip_service, stop) = (self.gossip.clone(), stopping.clone());
        tasks.spawn(gossip_service.run(identity, gossip, cluster.clone(), clock.clone(), stop));
        tasks.spawn(self.addresses.refresh_loop(rows, stopping.clone()));
        let (member, failed) = (cluster.clone(), Arc::clone(&process.on_store_failed));
        tasks.spawn(stopping.clone().run_until_cancelled_owned(async move {
            if let Err(error) = member.wait_ended().await {
                failed(&format!(
                    "the node is no longer part of the cluster: {error}"
                ));
            }
        }));
        Ok(ClusterNode {
            cluster,
            link: self.link,
            _lock: self.lock,
        })
    }

    /// Returns the address at which other nodes reach a listener of this node.
    fn reached_at(&self, listener: SocketAddr) -> SocketAddr {
        let ip = self.settings.advertise.unwrap_or(listener.ip());
        SocketAddr::new(ip, listener.port())
    }
}

impl PeerAddresses {
    async fn refresh(&self, rows: &Arc<dyn OwnershipStore>) -> Result<()> {
        let members = rows.members().await?;
        let addresses = members.into_iter().map(|member| (member.node, member.link));
        *self.members.write() = addresses.collect();
        Ok(())
    }

    async fn refresh_loop(
        self: Arc<Self>,
        rows: Arc<dyn OwnershipStore>,
        stopping: CancellationToken,
    ) {
        let mut ticks = tokio::time::interval(MEMBERS_INTERVAL);
        while stopping.run_until_cancelled(ticks.tick()).await.is_some() {
            if let Err(error) = self.refresh(&rows).await {
                tracing::debug!(%error, "cannot read the members of the cluster");
            }
        }
    }
}

impl ClusterNode {
    /// Hands over all shards, then releases the lease. Returns how many shards could not be handed
    /// over.
    pub async fn leave(&self, deadline: Duration) -> usize {
        let report = self.cluster.drain(deadline).await;
        let (handed_over, dropped) = (report.handed_over, report.dropped);
        if dropped == 0 {
            tracing::info!(given = handed_over, "handed over all shards");
        } else {
            tracing::warn!(
                given = handed_over,
                cut = dropped,
                "not all shards were handed over: the database does not respond, or no node acquires them; \
                 other nodes take them over when they notice that this node has stopped"
            );
        }
        dropped
    }

    /// Stops the link. Other nodes can no longer send requests to this one.
    pub async fn end(&self) {
        self.link.stop(LINK_GRACE).await;
    }
}

/// Describes keys by the fingerprint of their authority.
fn describe_keys(authority: &str) -> String {
    match authority {
        NO_AUTHORITY => "no keys".to_owned(),
        fingerprint => format!("keys of authority {fingerprint}"),
    }
}

/// Returns a number that identifies this run of the process on the link, for display only.
fn current_incarnation(clock: &dyn Clock) -> Incarnation {
    Incarnation(clock.now().as_seconds().unsigned_abs())
}

pub(crate) fn gossip_keys(folder: &Path) -> Result<KeyRing> {
    let file = folder.join(GOSSIP_KEY_FILE);
    let text = fs::read_to_string(&file)
        .with_context(|| format!("cannot read the gossip keys from {}", file.display()))?;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    KeyRing::parse(lines)
        .with_context(|| format!("{} contains invalid gossip keys", file.display()))
}

/// Locks the data folder for this process.
fn lock(folder: &Path) -> Result<File> {
    data_dir::make_data_dir(folder)
        .with_context(|| format!("cannot create the data folder {}", folder.display()))?;
    let path = folder.join("lock");
    let opened = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path);
    let file = opened.with_context(|| format!("cannot open {}", path.display()))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => bail!(
            "the data folder {} is already used by another process",
            folder.display()
        ),
        Err(TryLockError::Error(error)) => {
            Err(error).with_context(|| format!("cannot lock {}", path.display()))
        }
    }
}
