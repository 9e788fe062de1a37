//! Test helpers: a clock that tests advance, and a node that tests can restart on the same store.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use zajil_actors::channel::Channels;
use zajil_actors::contacts::Contacts;
use zajil_actors::directory::records::DEFAULT_RATE_LIMIT;
use zajil_actors::directory::{Account, Directory, NewInstance, NewKey, Permission};
use zajil_actors::feed::Feed;
use zajil_actors::opt_outs::{OptOutList, OptOuts, Senders};
use zajil_actors::runtime::context::{NodeContext, NodePorts};
use zajil_actors::runtime::ids::{IdGenerator, ShardClocks};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_model::id::AccountId;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{Instance, TransportKind, TransportSettings};
use zajil_model::message::wa_id::WaIdKey;
use zajil_model::people::phone::Phone;
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_storage::Store;
use zajil_storage_engines::MemoryStore;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

/// 2026-11-23T09:46:40Z.
const BEGIN_SECONDS: i64 = 1_795_427_200;

#[derive(Debug)]
struct NoSenders;

#[boxed]
impl Senders for NoSenders {
    async fn confirm(&self, _: AccountId) -> Vec<String> {
        Vec::new()
    }
}

/// A clock that moves only when a test calls `pass`.
#[derive(Debug)]
pub(crate) struct TestClock {
    micros: AtomicI64,
    nanos: AtomicU64,
}

impl TestClock {
    pub(crate) fn pass(&self, time: Duration) {
        self.micros
            .fetch_add(time.as_micros() as i64, Ordering::SeqCst);
        self.nanos
            .fetch_add(time.as_nanos() as u64, Ordering::SeqCst);
    }
}

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_micros(self.micros.load(Ordering::SeqCst))
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(self.nanos.load(Ordering::SeqCst))
    }
}

/// One run of a node. The store outlives it.
pub(crate) struct Node {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) clock: Arc<TestClock>,
    pub(crate) clocks: Arc<ShardClocks>,
    pub(crate) ids: IdGenerator,
    pub(crate) tracker: Tasks,
    pub(crate) directory: Directory,
    pub(crate) contacts: Contacts,
    pub(crate) opt_outs: OptOutList,
}

impl Node {
    pub(crate) fn new() -> Self {
        let clock = TestClock {
            micros: AtomicI64::new(BEGIN_SECONDS * 1_000_000),
            nanos: AtomicU64::new(1_000_000_000),
        };
        Self::on(Arc::new(MemoryStore::new()), Arc::new(clock))
    }

    /// Starts a node on the same store.
    pub(crate) fn restarted(&self) -> Self {
        Self::on(Arc::clone(&self.store), Arc::clone(&self.clock))
    }

    pub(crate) fn on(store: Arc<dyn Store>, clock: Arc<TestClock>) -> Self {
        let context = Arc::new(NodeContext::new(NodePorts {
            store: store.clone(),
            clock: as_clock(&clock),
            cluster_access: ClusterAccess::alone(),
            sending: tokio::runtime::Handle::current(),
            wa_key: WaIdKey::new([1; 32]),
            is_sending_held: false,
            seed: 1,
        }));
        let (tracker, clocks, ids) = (context.tasks.clone(), context.clocks.clone(), context.ids());
        let directory = Directory::new(
            store.clone(),
            as_clock(&clock),
            ids.clone(),
            tracker.clone(),
            channels(),
            None,
        );
        let (list, feed) = (OptOutList::new(store.clone()), Feed::new(context.clone()));
        let opt_outs = OptOuts::new(context.clone(), list.clone(), Arc::new(NoSenders), feed);
        Self {
            opt_outs: list,
            contacts: Contacts::new(context, opt_outs),
            store,
            clock,
            clocks,
            ids,
            tracker,
            directory,
        }
    }

    pub(crate) fn as_clock(&self) -> Arc<dyn Clock> {
        as_clock(&self.clock)
    }

    pub(crate) async fn account(&self, name: &str) -> Account {
        self.directory.create_account(name).await.unwrap()
    }

    pub(crate) async fn instance(&self, account: &Account, name: &str) -> Arc<Instance> {
        self.directory
            .create_instance(account.id, new_instance(name))
            .await
            .unwrap()
    }

    /// Waits until all background tasks have ended.
    pub(crate) async fn settle(&self) {
        self.tracker.close();
        self.tracker.wait().await;
        self.tracker.reopen();
    }
}

fn as_clock(clock: &Arc<TestClock>) -> Arc<dyn Clock> {
    let clock: Arc<TestClock> = Arc::clone(clock);
    clock
}

/// Returns an empty list of channels, with a key for the secrets of instances.
pub(crate) fn channels() -> Channels {
    let keys = SecretKeys::parse(&SecretKeys::file_text([1; KEY_BYTES]));
    Channels::new(Vec::new(), keys.unwrap())
}

pub(crate) fn new_instance(name: &str) -> NewInstance {
    NewInstance {
        name: name.to_owned(),
        transport: TransportKind::SIMULATOR,
        settings: TransportSettings::default(),
        secrets: Default::default(),
        pace: PaceSpec::per_second(10.0),
        queue_while_disconnected: false,
    }
}

pub(crate) fn new_key(name: &str) -> NewKey {
    NewKey {
        user: None,
        name: name.to_owned(),
        permissions: BTreeSet::from(Permission::ALL),
        rate_limit: DEFAULT_RATE_LIMIT,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: BTreeSet::new(),
    }
}

pub(crate) fn phone(n: u64) -> Phone {
    Phone::parse(&format!("+9665{n:08}")).unwrap()
}

pub(crate) const HOME: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
pub(crate) const ELSEWHERE: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 7));

pub(crate) const fn seconds(n: u64) -> Duration {
    Duration::from_secs(n)
}
