//! Tests of the fence against nodes that read and write their rows as version 0.8 does.

use std::net::SocketAddr;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};
use zajil_cluster::OwnershipStore as _;
use zajil_model::cluster::lease::{EXPIRY_TIMEOUT, Incarnation, NodeState, RENEW_INTERVAL};
use zajil_model::time::Timestamp;
use zajil_storage::{Condition, Row, RowKey, RowWrite, Table, WriteResult};
use zajil_storage_engines::MemoryStore;

use super::*;
use crate::rows::{decode, encode};
use crate::runtime::shard_router::StoredOwnership;

const LONG: Duration = Duration::from_secs(600);

#[derive(Debug)]
struct TokioClock(Instant);

impl Clock for TokioClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_micros(0) + self.0.elapsed()
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(0) + self.0.elapsed()
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct OldMember {
    node: u64,
    link: SocketAddr,
    api: Option<SocketAddr>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct OldLease {
    incarnation: u64,
    sequence: u64,
    state: String,
}

struct Keyspace {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
}

impl Keyspace {
    fn new() -> Self {
        Self {
            store: Arc::new(MemoryStore::new()),
            clock: Arc::new(TokioClock(Instant::now())),
        }
    }

    fn fence(&self) -> Fence {
        Fence::new(self.clock.clone())
    }

    async fn close(&self) {
        self.fence().close(&*self.store, &|_| {}).await.unwrap();
    }

    async fn add_old_member(&self, node: u64) {
        let (link, api) = (([10, 0, 0, node as u8], 7_947).into(), None);
        let key = RowKey::new(Table::Members, [], node.to_be_bytes());
        let write = RowWrite::put(key, encode(&OldMember { node, link, api }));
        self.store.write(vec![write]).await.unwrap();
    }

    async fn old_members(&self) -> Result<Vec<OldMember>, StoreError> {
        let rows = self.store.rows(Table::Members, &[], None, 1_000, false);
        let member = |row: Row| decode("member", &row.value);
        rows.await?.into_iter().map(member).collect()
    }

    /// Takes, renews or releases a lease.
    async fn write_old_lease(&self, node: u64, state: &str) -> Result<(), StoreError> {
        let key = RowKey::new(Table::Leases, node.to_be_bytes(), []);
        let stored = self.store.row(&key).await?.map(|row| row.value);
        let before = stored.as_ref().map(|row| decode::<OldLease>("lease", row));
        let lease = OldLease {
            incarnation: 5,
            sequence: before.transpose()?.map_or(0, |lease| lease.sequence + 1),
            state: state.to_owned(),
        };
        let unchanged = stored.map_or(Condition::Absent, Condition::Is);
        let write = RowWrite::put(key, encode(&lease)).when(unchanged);
        assert_eq!(self.store.write(vec![write]).await?, WriteResult::Applied);
        Ok(())
    }

    async fn old_node(&self, node: u64, state: &str) {
        self.add_old_member(node).await;
        self.write_old_lease(node, state).await.unwrap();
    }

    async fn renew_for_ever(&self, node: u64) -> ! {
        loop {
            sleep(RENEW_INTERVAL).await;
            self.write_old_lease(node, "alive").await.unwrap();
        }
    }

    /// Returns the write of a node that has looked at the leases, and is then delayed.
    async fn delayed_fence(&self) -> Vec<RowWrite> {
        let look = self.fence().look(&*self.store).await.unwrap();
        let Some((nodes, Step::Fence(leases))) = look else {
            panic!("{look:?}");
        };
        nodes.fence(&leases)
    }

    fn ownership(&self) -> StoredOwnership {
        StoredOwnership::new(self.store.clone(), self.clock.clone())
    }
}

#[tokio::test(start_paused = true)]
async fn running_node_is_named_and_left_alone() {
    let keyspace = Keyspace::new();
    keyspace.old_node(1, "dead").await;
    keyspace.old_node(2, "alive").await;
    let (said, mut fence) = (Mutex::new(String::new()), keyspace.fence());
    let report = |sentence: &str| sentence.clone_into(&mut said.lock());

    tokio::select! {
        ended = timeout(LONG, fence.close(&*keyspace.store, &report)) => assert!(ended.is_err()),
        () = async { keyspace.renew_for_ever(2).await } => {}
    }

    let said = said.lock().clone();
    assert!(
        said.contains("stop: node 2 (link 10.0.0.2:7947). "),
        "{said}"
    );
    assert_eq!(keyspace.old_members().await.unwrap().len(), 2);
    assert_eq!(keyspace.write_old_lease(1, "alive").await, Ok(()));
    assert_eq!(keyspace.ownership().members().await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn stopped_nodes_are_fenced_at_once_and_keep_their_incarnations() {
    let keyspace = Keyspace::new();
    keyspace.old_node(1, "dead").await;
    keyspace.add_old_member(2).await;

    tokio::join!(keyspace.close(), keyspace.close());

    assert_eq!(keyspace.clock.mono(), Mono::from_nanos(0));
    for node in [1, 2] {
        assert!(keyspace.write_old_lease(node, "alive").await.is_err());
    }
    let ownership = keyspace.ownership();
    let lease = ownership.read_lease(NodeId(1)).await.unwrap().unwrap();
    assert_eq!(lease.incarnation, Incarnation(5));
    assert_eq!(lease.state, NodeState::Dead);
    assert_eq!(ownership.members().await.unwrap().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn lease_of_a_frozen_node_expires_only_once() {
    let keyspace = Keyspace::new();
    keyspace.old_node(1, "alive").await;
    let (mut fence, store) = (keyspace.fence(), &*keyspace.store);

    fence.await_stop(store, &|_| {}).await.unwrap();
    assert!(keyspace.old_members().await.is_ok());
    fence.close(store, &|_| {}).await.unwrap();

    let waited = keyspace.clock.mono().since(Mono::from_nanos(0));
    assert!((EXPIRY_TIMEOUT..EXPIRY_TIMEOUT + READ_INTERVAL).contains(&waited));
    assert!(keyspace.write_old_lease(1, "alive").await.is_err());
    assert_eq!(keyspace.ownership().leases().await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn node_that_joins_just_before_the_fence_is_unharmed() {
    let keyspace = Keyspace::new();
    keyspace.old_node(1, "dead").await;
    keyspace.old_node(2, "dead").await;
    let delayed = keyspace.delayed_fence().await;
    keyspace.old_node(2, "alive").await;

    let written = keyspace.store.write(delayed).await.unwrap();

    assert_ne!(written, WriteResult::Applied);
    assert!(keyspace.old_members().await.is_ok());
    assert_eq!(keyspace.write_old_lease(1, "alive").await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn new_id_that_joins_unseen_loses_its_lease_and_is_awaited() {
    let keyspace = Keyspace::new();
    let delayed = keyspace.delayed_fence().await;
    keyspace.old_node(4, "alive").await;
    // The node that has written this is killed, and another one continues.
    keyspace.store.write(delayed).await.unwrap();

    keyspace.close().await;

    assert!(keyspace.clock.mono().since(Mono::from_nanos(0)) >= EXPIRY_TIMEOUT);
    assert!(keyspace.write_old_lease(4, "alive").await.is_err());
}

#[tokio::test(start_paused = true)]
async fn new_id_after_the_fence_reads_no_members_and_is_none() {
    let keyspace = Keyspace::new();
    let delayed = keyspace.delayed_fence().await;
    keyspace.close().await;

    keyspace.old_node(4, "alive").await;

    assert!(keyspace.old_members().await.is_err());
    assert_eq!(keyspace.ownership().members().await.unwrap(), []);
    assert_ne!(
        keyspace.store.write(delayed).await,
        Ok(WriteResult::Applied)
    );
    assert_eq!(EarlierNodes::read(&*keyspace.store).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn running_node_is_told_from_a_crashed_one() {
    let keyspace = Keyspace::new();
    keyspace.old_node(1, "alive").await;
    keyspace.old_node(2, "alive").await;
    let find = async || keyspace.fence().find_running(&*keyspace.store).await;

    let running = tokio::select! {
        found = find() => found.unwrap().map(|member| member.node),
        () = async { keyspace.renew_for_ever(2).await } => None,
    };

    assert_eq!((running, find().await), (Some(NodeId(2)), Ok(None)));
    assert!(keyspace.old_members().await.is_ok());
}
