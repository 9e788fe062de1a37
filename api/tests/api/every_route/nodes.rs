//! One node or a cluster in this process, with a store in memory. A node can die at any write.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Body;
use serde_json::json;
use tokio::time::{Instant, sleep};
use zajil_actors::directory::{NewInstance, NewKey, Permission, stored_accounts};
use zajil_actors::engine::{Engine, EnginePorts, OwnerRequestServer};
use zajil_actors::migration;
use zajil_actors::runtime::shard_router::{ClusterAccess, StoredOwnership};
use zajil_api::{ApiConfig, ApiState, Middleware};
use zajil_cluster::link::fake::FakeNetwork;
use zajil_cluster::membership::Peer;
use zajil_cluster::membership::fake::{FakeGossip, peer};
use zajil_cluster::{Cluster, ClusterPorts, Config, NoIncarnationStore, Ownership, RenewalMode};
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::shard_group::{GROUP_SHARDS, GROUPS};
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{Instance, TransportKind};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::Store;
use zajil_tasks::Tasks;
use zajil_transport::TransportEvent;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::story::people::Number;
use super::story::{Nodes, Request, Response};
use crate::support::{TestClock, request, send_request};
use channel::{Channel, Sent};
use disk::{Disk, Mount};

mod channel;
pub(super) mod disk;

/// How long a node lives on after a request, unless it reaches its last write before.
const LINGER: Duration = Duration::from_millis(200);

pub(super) struct LocalNodes {
    pub(super) host: Host,
    instance: Arc<Instance>,
    key: String,
    /// Counts the requests, which go to each node in turn.
    requests: AtomicUsize,
    kills: usize,
}

/// The nodes, and what outlasts them.
pub(super) struct Host {
    pub(super) disk: Arc<Disk>,
    pub(super) running: Vec<Node>,
    is_cluster: bool,
    clock: Arc<dyn Clock>,
    sent: Sent,
    network: FakeNetwork,
    gossip: Arc<FakeGossip>,
    started: u64,
}

pub(super) struct Node {
    pub(super) engine: Engine,
    pub(super) mount: Arc<Mount>,
    router: Middleware,
    cluster: Option<Cluster>,
}

impl LocalNodes {
    /// Starts nodes with an account and a number, which are created unless the disk has them.
    pub(super) async fn start(disk: Arc<Disk>, count: usize) -> Self {
        let mut host = Host {
            disk,
            running: Vec::new(),
            is_cluster: count > 1,
            clock: Arc::new(TestClock(Instant::now())),
            sent: Sent::default(),
            network: FakeNetwork::new(1),
            gossip: FakeGossip::new(),
            started: 0,
        };
        for _ in 0..count {
            host.start_node().await;
        }
        host.await_balance().await;
        let instance = host.find_or_create_instance().await;
        let new = NewKey {
            user: None,
            name: "story".to_owned(),
            permissions: Permission::ALL.into_iter().collect(),
            rate_limit: 1_000_000,
            expires_at: None,
            allowed_ips: Vec::new(),
            allowed_instances: Default::default(),
        };
        let directory = host.running[0].engine.directory();
        let created = directory.create_key(instance.account, new).await;
        Self {
            key: created.unwrap().1.reveal().to_owned(),
            host,
            instance,
            requests: AtomicUsize::new(0),
            kills: 0,
        }
    }

    /// Chooses in turn the owner of the contacts, twice, that of the number, and the oldest node.
    fn choose_victim(&mut self) -> usize {
        self.kills += 1;
        let shard = match self.kills % 4 {
            0 => return 0,
            3 => self.instance.id.shard(),
            _ => self.instance.account.shard(),
        };
        let owns = |node: &Node| node.engine.ownership().owns(shard);
        self.host.running.iter().position(owns).unwrap()
    }

    fn next_node(&self) -> &Node {
        let turn = self.requests.fetch_add(1, Ordering::Relaxed);
        &self.host.running[turn % self.host.running.len()]
    }

    async fn call_at(&self, node: &Node, call: &Request) -> Response {
        let (method, path, content_type, body) = match call {
            Request::Move { from, to } => return self.report_move(node, *from, *to).await,
            Request::Api {
                method,
                path,
                content_type,
                body,
            } => (method, path, content_type, body),
        };
        let mut call = request(method, path)
            .header("x-api-key", &self.key)
            .header("authorization", format!("Bearer {}", self.key))
            .body(Body::from(body.clone()))
            .unwrap();
        let headers = call.headers_mut();
        headers.insert("content-type", content_type.parse().unwrap());
        let response = send_request(&node.router, call).await;
        Response {
            status: response.status.as_u16(),
            text: response.text,
        }
    }

    async fn report_move(&self, node: &Node, from: Number, to: Number) -> Response {
        let address = |number: Number| json!({ "phone": number.to_string().parse::<u64>().ok() });
        let notice = json!({
            "channel_id": format!("move of {from}"), "kind": "system", "at": self.now(),
            "sender": address(from), "moved_to": address(to),
        });
        let event = TransportEvent::Inbound(serde_json::from_value(notice).unwrap());
        let callbacks = node.engine.callbacks();
        let stored = callbacks.store(&self.instance, vec![event]).await;
        Response {
            status: if stored.is_ok() { 200 } else { 503 },
            text: format!("{stored:?}"),
        }
    }
}

impl Nodes for LocalNodes {
    fn now(&self) -> Timestamp {
        self.host.clock.now()
    }

    fn instance(&self) -> u64 {
        self.instance.id.get()
    }

    async fn call(&self, request: &Request) -> Response {
        Box::pin(self.call_at(self.next_node(), request)).await
    }

    /// `moment` is the number of writes that still succeed.
    async fn kill_during(&mut self, request: &Request, moment: u32) -> Option<Response> {
        let victim = self.choose_victim();
        let (mount, node) = (&self.host.running[victim].mount, self.next_node());
        mount.die_after(moment);
        let call = Box::pin(self.call_at(node, request));
        let die = async {
            mount.death.cancelled().await;
            let dead = self.host.running[victim].engine.ownership().node();
            self.host.network.crash(dead);
        };
        let live = async {
            let response = node.mount.death.run_until_cancelled(call).await;
            mount.death.run_until_cancelled(sleep(LINGER)).await;
            mount.death.cancel();
            response
        };
        let (response, ()) = tokio::join!(live, die);
        self.host.replace(victim).await;
        response
    }

    async fn take_sent(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut *self.host.sent.lock())
    }
}

impl Host {
    /// Kills a node, unless it is dead already, and starts another one.
    pub(super) async fn replace(&mut self, index: usize) {
        let dead = self.running.remove(index);
        dead.mount.death.cancel();
        dead.engine.halt();
        self.gossip.leave(dead.engine.ownership().node());
        self.start_node().await;
        self.await_balance().await;
    }

    async fn start_node(&mut self) {
        self.started += 1;
        let (id, mount) = (NodeId(self.started), self.disk.mount());
        let store: Arc<dyn Store> = mount.clone();
        let migrated = migration::before_serving(&store, &self.clock, self.is_cluster, &|_| {});
        migrated.await.unwrap();
        let server = OwnerRequestServer::default();
        let cluster_access = if self.is_cluster {
            ClusterAccess {
                ownership: Ownership::shared(id),
                link: Some(Arc::new(self.network.join(id, Arc::new(server.clone())))),
            }
        } else {
            ClusterAccess::alone()
        };
        let channel = Channel::new(&self.clock, &self.sent, &mount.death);
        let engine = Engine::start(EnginePorts {
            store,
            clock: self.clock.clone(),
            transports: vec![Arc::new(channel)],
            secrets: SecretKeys::parse(&SecretKeys::file_text([7; KEY_BYTES])).unwrap(),
            cluster_access,
            seed: self.started,
        });
        let engine = engine.await.unwrap();
        server.attach_engine(engine.clone());
        let state = ApiState::new(engine.clone(), ApiConfig::default());
        self.running.push(Node {
            router: zajil_api::integration_router(state),
            cluster: self.is_cluster.then(|| self.join(&engine, &mount)),
            engine,
            mount,
        });
    }

    fn join(&self, engine: &Engine, mount: &Arc<Mount>) -> Cluster {
        let id = engine.ownership().node();
        let link = SocketAddr::from(([127, 0, 0, 1], 7_000 + id.0 as u16));
        let ports = ClusterPorts {
            ownership_store: Arc::new(StoredOwnership::new(mount.clone(), self.clock.clone())),
            shards: engine.shards().shared(),
            membership: self.gossip.join(Peer {
                link,
                ..peer(id.0, 1)
            }),
            clock: self.clock.clone(),
            incarnation_store: Arc::new(NoIncarnationStore),
            ownership: engine.ownership().clone(),
        };
        let config = Config {
            renewals: RenewalMode::CallerRuntime,
            ..Config::new(id, link, None)
        };
        let cluster = Cluster::new(ports, config);
        engine.on_joined(cluster.clone());
        let (own, death) = (cluster.clone(), mount.death.clone());
        Tasks::new().spawn(async move { death.run_until_cancelled(own.run()).await });
        cluster
    }

    /// Waits until every node owns its share of the shards, and knows those of the others.
    async fn await_balance(&self) {
        let owned = |node: &Node| node.engine.ownership().owned();
        let share = GROUPS / self.running.len() as u16 * GROUP_SHARDS;
        let is_settled = |node: &Node| {
            let Some(cluster) = &node.cluster else {
                return true;
            };
            let (known, shares) = (node.engine.ownership().nodes(), cluster.status().shards);
            self.running.iter().all(|other| {
                let id = other.engine.ownership().node();
                known.contains(&id) && shares.by_node.get(&id) == Some(&owned(other))
            }) && owned(node) >= share
                && self.running.iter().map(owned).sum::<u16>() == GROUPS * GROUP_SHARDS
        };
        for _ in 0..1_000 {
            self.gossip.spread();
            if self.running.iter().all(is_settled) {
                return;
            }
            sleep(Duration::from_millis(250)).await;
        }
        panic!("the nodes do not share the shards");
    }

    async fn find_or_create_instance(&self) -> Arc<Instance> {
        let directory = self.running[0].engine.directory();
        if let Some(account) = stored_accounts(&*self.disk.store).await.unwrap().first() {
            let instances = directory.instances(account.id, None, 1).await;
            return instances.unwrap().remove(0);
        }
        let account = directory.create_account("shop").await.unwrap();
        let new = NewInstance {
            name: "shop".to_owned(),
            transport: TransportKind::SIMULATOR,
            settings: Default::default(),
            secrets: Default::default(),
            pace: PaceSpec::per_second(200.0),
            queue_while_disconnected: false,
        };
        directory.create_instance(account.id, new).await.unwrap()
    }
}
