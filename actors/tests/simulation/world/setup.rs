//! Creates the initial data of a simulated cluster: an account, instances, and drafts of batches.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use rand::Rng;
use zajil_actors::directory::NewInstance;
use zajil_actors::engine::Engine;
use zajil_model::id::AccountId;
use zajil_model::instance::{Instance, TransportKind, TransportSettings};
use zajil_model::pace::{PaceSpec, Per};

use super::{SHARDS, World};
use crate::customers::Customers;
use crate::customers::batch::{Plan, SimulatedBatch};

const INSTANCES: usize = 5;

/// Maximum number of batches.
const MAX_BATCHES: usize = 2;

/// Maximum number of instances of a batch.
const MAX_SENDERS: usize = 4;

impl World {
    /// Creates an account, instances and batches on the shards of this cluster. Must run before the
    /// first fault.
    pub(crate) fn set_up(&mut self) -> Customers {
        let node = *self.nodes.keys().next().expect("a node runs");
        let paces: Vec<PaceSpec> = (0..INSTANCES).map(|_| self.some_pace()).collect();
        let made = self.ask(node, Duration::from_secs(120), move |engine| async move {
            create_instances(&engine, paces).await
        });
        let (account, instances) = made.expect("instances are created");
        let batches = self.plan_batches(&instances);
        let batches = self.ask(node, Duration::from_secs(120), move |engine| async move {
            create_batches(&engine, account, batches).await
        });
        let batches = batches.expect("batches are created");
        let (oracle, wire) = (Arc::clone(&self.oracle), self.wire.clone());
        Customers::new(account, instances, batches, oracle, wire)
    }

    fn plan_batches(&mut self, instances: &[Arc<Instance>]) -> Vec<(Plan, Vec<Arc<Instance>>)> {
        let random = &mut self.random;
        let count = random.random_range(1..=MAX_BATCHES);
        let plan = |_| {
            let senders = random.random_range(2..=MAX_SENDERS);
            let from = random.random_range(0..instances.len());
            let round = instances.iter().cycle().skip(from).take(senders);
            (SimulatedBatch::plan(random), round.cloned().collect())
        };
        (0..count).map(plan).collect()
    }

    fn some_pace(&mut self) -> PaceSpec {
        let count = [2.0, 5.0, 10.0, 30.0][self.random.random_range(0..4)];
        PaceSpec {
            count,
            per: Per::Second,
            burst: Some(self.random.random_range(1..4)),
            jitter: 0.0,
            daily_cap: None,
            time_zone: None,
            follows_channel: false,
            singles_percent: 0,
        }
    }
}

pub(crate) fn new_instance(name: String, pace: PaceSpec) -> NewInstance {
    NewInstance {
        name,
        transport: TransportKind::SIMULATOR,
        settings: TransportSettings::default(),
        secrets: Default::default(),
        pace,
        queue_while_disconnected: false,
    }
}

pub(crate) async fn create_instances(
    engine: &Engine,
    paces: Vec<PaceSpec>,
) -> (AccountId, Vec<Arc<Instance>>) {
    let directory = engine.directory();
    let account = directory.create_account("Acme").await;
    let account = account.expect("an account is created").id;
    (account, add_instances(engine, account, paces).await)
}

pub(crate) async fn add_instances(
    engine: &Engine,
    account: AccountId,
    paces: Vec<PaceSpec>,
) -> Vec<Arc<Instance>> {
    let directory = engine.directory();
    let (mut instances, mut shards) = (Vec::new(), BTreeSet::new());
    for number in 0.. {
        let Some(pace) = paces.get(instances.len()) else {
            break;
        };
        let new = new_instance(format!("shop-{number}"), pace.clone());
        let made = directory.create_instance(account, new).await;
        let made = made.expect("instances are created");
        // Keep an instance only if its shard exists in this cluster and has no other instance. Ids
        // are spread over 1,024 shards, but this cluster has only the first few.
        if made.id.shard().number() < SHARDS && shards.insert(made.id.shard()) {
            instances.push(made);
        }
    }
    instances
}

/// Number of batch drafts that are created at the same time. More are created until one of them is
/// on a shard of this cluster.
const DRAFTS: usize = 64;

pub(crate) async fn create_batches(
    engine: &Engine,
    account: AccountId,
    plans: Vec<(Plan, Vec<Arc<Instance>>)>,
) -> Vec<SimulatedBatch> {
    let mut batches = Vec::new();
    for (number, (plan, instances)) in plans.into_iter().enumerate() {
        let id = loop {
            let draft = |_| {
                let new = SimulatedBatch::new_batch(&plan, &instances);
                engine.batches().create(account, new)
            };
            let drafts = join_all((0..DRAFTS).map(draft)).await;
            let ids = drafts.into_iter().flatten().map(|view| view.record.id);
            let mut ids = ids.filter(|id| id.shard().number() < SHARDS);
            if let Some(id) = ids.next() {
                break id;
            }
        };
        batches.push(SimulatedBatch {
            number,
            id,
            instances: instances.iter().map(|instance| instance.id).collect(),
            plan,
            notes: Arc::default(),
        });
    }
    batches
}
