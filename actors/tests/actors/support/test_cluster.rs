//! Cluster of several engines in one process. They share a store in memory, a simulated network,
//! and a simulated WhatsApp.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinHandle;
use zajil_actors::accept::{AcceptError, AcceptRequest};
use zajil_actors::engine::{Engine, EnginePorts, OwnerRequestServer};
use zajil_actors::runtime::ids::ReservedIds;
use zajil_actors::runtime::shard_router::{ClusterAccess, OwnerRequest, StoredOwnership};
use zajil_cluster::link::fake::FakeNetwork;
use zajil_cluster::link::{CallHandler, IncomingCall, Method, Reply};
use zajil_cluster::membership::Peer;
use zajil_cluster::membership::fake::{FakeGossip, peer};
use zajil_cluster::{Cluster, Config, NoIncarnationStore, Ownership, RenewalMode};
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::shard_group::{GROUP_SHARDS, GROUPS};
use zajil_model::id::{AccountId, MessageId, RequestId, Shard};
use zajil_model::instance::Instance;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{Lane, Message};
use zajil_model::time::Clock;
use zajil_storage::Store;
use zajil_storage_engines::MemoryStore;
use zajil_tasks::boxed;

use super::{TokioClock, WhatsApp, secret_keys, simulated};

/// The engine of a killed node goes on beyond the end of its lease, to show that it does no harm.
const RUNS_AFTER_KILL: Duration = Duration::from_secs(60);

pub(crate) struct Running {
    pub(crate) engine: Engine,
    pub(crate) cluster: Cluster,
    task: JoinHandle<()>,
}

pub(crate) struct TestCluster {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) whatsapp: WhatsApp,
    pub(crate) network: FakeNetwork,
    gossip: Arc<FakeGossip>,
    pub(crate) nodes: BTreeMap<u64, Running>,
    requests: u128,
    calls: Calls,
    call_faults: CallFaults,
}

/// The called node and the method of each call between nodes.
type Calls = Arc<Mutex<Vec<(u64, Method)>>>;

type CallFaults = Arc<Mutex<BTreeMap<(u64, Method), CallFault>>>;

#[derive(Clone, Copy, Debug)]
pub(crate) enum CallFault {
    Delay(Duration),
}

#[derive(Debug)]
struct NotingCalls(u64, Calls, Arc<dyn CallHandler>, CallFaults);

#[boxed]
impl CallHandler for NotingCalls {
    async fn serve(&self, from: NodeId, call: IncomingCall) -> Reply {
        self.1.lock().push((self.0, call.method));
        let fault = self.3.lock().get(&(self.0, call.method)).copied();
        if let Some(CallFault::Delay(time)) = fault {
            tokio::time::sleep(time).await;
        }
        self.2.serve(from, call).await
    }
}

impl TestCluster {
    /// Starts nodes 1 to `count`, and waits until each owns its share of the shards.
    pub(crate) async fn new(count: u64) -> Self {
        Self::on(Arc::new(MemoryStore::new()), count).await
    }

    pub(crate) async fn on(store: Arc<dyn Store>, count: u64) -> Self {
        let cluster = Self::starting(store, count).await;
        cluster.wait_until_balanced().await;
        cluster
    }

    /// Returns before the nodes have joined.
    pub(crate) async fn starting(store: Arc<dyn Store>, count: u64) -> Self {
        Self::starting_at(store, Arc::new(TokioClock::new()), count).await
    }

    pub(crate) async fn starting_at(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        count: u64,
    ) -> Self {
        let mut cluster = Self {
            store,
            whatsapp: WhatsApp::new(clock.clone()),
            network: FakeNetwork::new(1),
            gossip: FakeGossip::new(),
            nodes: BTreeMap::new(),
            clock,
            requests: 0,
            calls: Calls::default(),
            call_faults: CallFaults::default(),
        };
        for node in 1..=count {
            cluster.start(node).await;
        }
        cluster
    }

    pub(crate) async fn start(&mut self, node: u64) {
        self.start_as(peer(node, 1)).await;
    }

    /// Starts a node that describes itself so in gossip.
    pub(crate) async fn start_as(&mut self, peer: Peer) {
        let node = peer.node.0;
        let (id, answers) = (NodeId(node), OwnerRequestServer::default());
        let serve = Arc::new(NotingCalls(
            node,
            self.calls.clone(),
            Arc::new(answers.clone()),
            self.call_faults.clone(),
        ));
        let link = self.network.join(id, serve);
        let ownership = Ownership::shared(id);
        let access = ClusterAccess {
            ownership: ownership.clone(),
            link: Some(Arc::new(link)),
        };
        let engine = self.start_engine(access).await;
        let listens = SocketAddr::from(([127, 0, 0, 1], 7_000 + node as u16));
        let membership = self.gossip.join(Peer {
            link: listens,
            ..peer
        });
        let ports = zajil_cluster::ClusterPorts {
            ownership_store: Arc::new(StoredOwnership::new(self.store.clone(), self.clock.clone())),
            shards: engine.shards().shared(),
            membership,
            clock: self.clock.clone(),
            incarnation_store: Arc::new(NoIncarnationStore),
            ownership,
        };
        let config = Config {
            renewals: RenewalMode::CallerRuntime,
            ..Config::new(id, listens, None)
        };
        let cluster = Cluster::new(ports, config);
        answers.attach_engine(engine.clone());
        engine.on_joined(cluster.clone());
        let running = cluster.clone();
        let task = tokio::task::spawn(async move { running.run().await });
        self.nodes.insert(
            node,
            Running {
                engine,
                cluster,
                task,
            },
        );
        self.gossip.spread();
    }

    /// Starts the engine of a node that has not joined the cluster.
    pub(crate) async fn start_engine(&self, cluster_access: ClusterAccess) -> Engine {
        let node = cluster_access.ownership.node().0;
        let engine = Engine::start(EnginePorts {
            store: self.store.clone(),
            clock: self.clock.clone(),
            transports: vec![Arc::new(self.whatsapp.of_node(node))],
            secrets: secret_keys(),
            cluster_access,
            seed: node,
        });
        engine.await.unwrap()
    }

    /// Returns the nodes that got a request of this type, once for each, and forgets these calls.
    pub(crate) fn take_calls<Q: OwnerRequest>(&self) -> Vec<u64> {
        let mut calls = self.calls.lock();
        let taken = calls.extract_if(.., |(_, method)| *method == Q::METHOD);
        taken.map(|(node, _)| node).collect()
    }

    /// Changes how a node answers the requests of a type.
    pub(crate) fn set_fault<Q: OwnerRequest>(&self, node: u64, fault: CallFault) {
        self.call_faults.lock().insert((node, Q::METHOD), fault);
    }

    /// Crashes a node.
    pub(crate) fn kill(&mut self, node: u64) {
        let running = self.nodes.remove(&node).unwrap();
        self.whatsapp.node_died(node);
        self.network.crash(NodeId(node));
        running.task.abort();
        tokio::task::spawn(async move {
            tokio::time::sleep(RUNS_AFTER_KILL).await;
            running.engine.halt();
        });
        self.gossip.leave(NodeId(node));
        self.gossip.spread();
    }

    /// Stops the lease renewal of a node. Its engine continues to run.
    pub(crate) fn stop_lease_renewal(&self, node: u64) {
        self.nodes[&node].task.abort();
    }

    /// Drains and stops a node.
    pub(crate) async fn drain(&mut self, node: u64) -> zajil_cluster::DrainReport {
        let running = self.nodes.remove(&node).unwrap();
        let report = running.cluster.drain(Duration::from_secs(20)).await;
        running.engine.drain(Duration::from_secs(5)).await;
        // A real link that stops still answers the requests that are on their way.
        tokio::time::sleep(Duration::from_millis(50)).await;
        self.network.crash(NodeId(node));
        self.gossip.leave(NodeId(node));
        self.gossip.spread();
        report
    }

    /// Waits until every node owns its share of the shards, and knows the other owners.
    pub(crate) async fn wait_until_balanced(&self) {
        let share = GROUPS / self.nodes.len() as u16 * GROUP_SHARDS;
        for _ in 0..2_000 {
            let owned = |node: &Running| node.engine.ownership().owned();
            let all: u16 = self.nodes.values().map(owned).sum();
            let is_settled = |node| owned(node) >= share && self.knows_owners(node);
            if all == 1_024 && self.nodes.values().all(is_settled) {
                return;
            }
            self.gossip.spread();
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        let owned = self
            .nodes
            .iter()
            .map(|(n, node)| (*n, node.engine.ownership().owned()));
        panic!("not balanced: {:?}", owned.collect::<Vec<_>>());
    }

    fn knows_owners(&self, node: &Running) -> bool {
        let (known, shares) = (
            node.engine.ownership().nodes(),
            node.cluster.status().shards.by_node,
        );
        let mut all = self.nodes.values().map(|other| other.engine.ownership());
        all.all(|other| {
            known.contains(&other.node()) && shares.get(&other.node()) == Some(&other.owned())
        })
    }

    pub(crate) fn engine(&self, node: u64) -> &Engine {
        &self.nodes[&node].engine
    }

    pub(crate) fn owner(&self, instance: &Instance) -> u64 {
        self.owner_of(instance.id.shard())
    }

    pub(crate) fn owner_of(&self, shard: Shard) -> u64 {
        let owns = |node: &&u64| self.engine(**node).ownership().owns(shard);
        *self.nodes.keys().find(owns).expect("somebody owns it")
    }

    /// Returns a node that does not own the instance.
    pub(crate) fn other(&self, instance: &Instance) -> u64 {
        let owner = self.owner(instance);
        *self.nodes.keys().find(|node| **node != owner).unwrap()
    }

    pub(crate) async fn account(&self) -> AccountId {
        let any = self.nodes.values().next().unwrap();
        any.engine
            .directory()
            .create_account("Acme")
            .await
            .unwrap()
            .id
    }

    pub(crate) async fn instance(
        &self,
        account: AccountId,
        name: &str,
        pace: PaceSpec,
    ) -> Arc<Instance> {
        let new = simulated(name, pace);
        let any = self.nodes.values().next().unwrap();
        any.engine
            .directory()
            .create_instance(account, new)
            .await
            .unwrap()
    }

    /// Creates instances with the same pace.
    pub(crate) async fn instances(
        &self,
        account: AccountId,
        count: usize,
        pace: PaceSpec,
    ) -> Vec<Arc<Instance>> {
        let mut created = Vec::new();
        for n in 0..count {
            let name = format!("shop-{n}");
            created.push(self.instance(account, &name, pace.clone()).await);
        }
        created
    }

    pub(crate) async fn send(
        &mut self,
        through: u64,
        instance: &Arc<Instance>,
        messages: Vec<Message>,
    ) -> Result<ReservedIds, AcceptError> {
        let submission = self.submission(instance, messages);
        self.engine(through)
            .acceptor()
            .send(submission, false)
            .await
    }

    pub(crate) fn submission(
        &mut self,
        instance: &Arc<Instance>,
        messages: Vec<Message>,
    ) -> AcceptRequest {
        self.requests += 1;
        AcceptRequest {
            instance: instance.clone(),
            lane: Lane::Normal,
            bytes: messages.len() * 100,
            messages,
            request: RequestId(self.requests),
        }
    }

    /// Waits until every node returns this status of a message.
    pub(crate) async fn wait_for_status(&self, id: MessageId, status: Status) {
        for _ in 0..100_000 {
            let mut statuses = Vec::new();
            for node in self.nodes.values() {
                let found = node.engine.queries().message(id).await.unwrap();
                statuses.push(found.map(|found| found.state.status));
            }
            if statuses.iter().all(|found| *found == Some(status)) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("{id} does not become {status:?}");
    }
}
