//! Test helpers for batches: an account with three instances, and a record of the notifications
//! that they get about batches.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use zajil_actors::batch::{
    BatchEvents, BatchInstances, BatchPorts, BatchRecord, BatchText, Batches, Duplicates, NewBatch,
    NewRow, OrderPorts, PartPhase, PartState, RowErrors,
};
use zajil_actors::directory::Account;
use zajil_actors::feed::events::AccountEvent;
use zajil_actors::identity::Identity;
use zajil_actors::metrics::AcceptedMetrics;
use zajil_actors::runtime::barrier_log::BarrierLog;
use zajil_actors::runtime::shard_router::{ClusterAccess, ShardRouter};
use zajil_actors_records::latest_templates::LatestTemplates;
use zajil_cluster::Ownership;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::order::StoredList;
use zajil_model::batch::{BatchCommand, BatchRules, BatchState};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_model::message::refusal::Reason;
use zajil_model::message::{OnAmbiguous, Queue};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Clock;
use zajil_storage::{Append, Entry, RowWrite, Store, StoreError, WriteResult};
use zajil_tasks::boxed;

use crate::records::support::{Node, phone};

/// Records the notifications that instances get about batches.
#[derive(Debug, Default)]
pub(crate) struct Listeners {
    pub(crate) phases: Mutex<BTreeMap<InstanceId, Vec<PartPhase>>>,
    /// Number of notifications about new rows.
    pub(crate) grew: Mutex<usize>,
    /// The rows that checks have asked the instances to skip.
    pub(crate) skipped: Mutex<BTreeMap<MessageId, Reason>>,
    /// An instance that does not confirm notifications.
    pub(crate) unresponsive: Mutex<Option<InstanceId>>,
}

#[boxed]
impl BatchInstances for Listeners {
    fn is_sending_held(&self) -> bool {
        false
    }

    fn part_grew(&self, _instance: InstanceId, _batch: BatchId) {
        *self.grew.lock() += 1;
    }

    async fn skip_rows(
        &self,
        instance: InstanceId,
        rows: Vec<(MessageId, Reason)>,
    ) -> Result<(), Problem> {
        if *self.unresponsive.lock() == Some(instance) {
            return Err(problem::instance_silent());
        }
        self.skipped.lock().extend(rows);
        Ok(())
    }

    async fn part_state(
        &self,
        _account: AccountId,
        instance: InstanceId,
        _batch: BatchId,
        state: PartState,
    ) -> bool {
        if *self.unresponsive.lock() == Some(instance) {
            return false;
        }
        self.phases
            .lock()
            .entry(instance)
            .or_default()
            .push(state.phase);
        true
    }
}

/// Writes the rows of a batch, and drops its events.
#[derive(Debug)]
struct WithoutFeed(Arc<dyn Store>);

#[boxed]
impl BatchEvents for WithoutFeed {
    async fn write_change(
        &self,
        _: &BatchRecord,
        _: &AccountEvent,
        rows: Vec<RowWrite>,
    ) -> Result<WriteResult, StoreError> {
        self.0.write(rows).await
    }

    fn write_progress(&self, _: &BatchRecord, _: &AccountEvent) {}
}

/// A node that stores no files.
#[derive(Debug)]
struct WithoutLists;

#[boxed]
impl OrderPorts for WithoutLists {
    async fn read_list(&self, _: AccountId, _: &StoredList) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(None)
    }

    async fn delete_list(&self, _: AccountId, _: &StoredList) {}
}

/// The batches of an account with three instances.
pub(crate) struct BatchFixture {
    pub(crate) node: Node,
    pub(crate) account: Account,
    pub(crate) instances: Vec<Arc<Instance>>,
    pub(crate) listeners: Arc<Listeners>,
    pub(crate) batches: Batches,
}

impl BatchFixture {
    pub(crate) async fn new() -> Self {
        let node = Node::new();
        let account = node.account("acme").await;
        let mut instances = Vec::new();
        for name in ["one", "two", "three"] {
            instances.push(node.instance(&account, name).await);
        }
        Self::on(node, account, instances).await
    }

    async fn on(node: Node, account: Account, instances: Vec<Arc<Instance>>) -> Self {
        let listeners = Arc::new(Listeners::default());
        let port: Arc<Listeners> = Arc::clone(&listeners);
        let (clock, tasks) = (node.as_clock(), zajil_tasks::Tasks::default());
        let ports = BatchPorts {
            templates: LatestTemplates::new(node.directory.clone(), &clock, &tasks).0,
            rows: node.store.clone(),
            log: node.store.clone(),
            queries: node.store.clone(),
            as_accepted: node.store.clone(),
            clock: node.as_clock(),
            clocks: Arc::clone(&node.clocks),
            ids: node.ids.clone(),
            directory: node.directory.clone(),
            contacts: node.contacts.clone(),
            events: Arc::new(WithoutFeed(node.store.clone())),
            opt_outs: node.opt_outs.clone(),
            identity: Identity::new(node.store.clone(), node.as_clock()),
            instances: port,
            orders: Arc::new(WithoutLists),
            shard_router: ShardRouter::new(ClusterAccess::alone()),
            barriers: BarrierLog::new(node.store.clone(), clock, Ownership::alone(), tasks),
            tracker: node.tracker.clone(),
            accepted: AcceptedMetrics::new(),
        };
        let batches = Batches::start(ports).await;
        Self {
            node,
            account,
            instances,
            listeners,
            batches,
        }
    }

    pub(crate) async fn restarted(self) -> Self {
        let node = self.node.restarted();
        Self::on(node, self.account, self.instances).await
    }

    pub(crate) fn new_batch(&self) -> NewBatch {
        NewBatch {
            name: "autumn".to_owned(),
            instances: self.instances.clone(),
            text: BatchText {
                content: "Hello {{name}}".to_owned(),
                ..BatchText::default()
            },
            ttl_seconds: None,
            start_at: None,
            deadline: None,
            duplicates: Duplicates::Skip,
            on_ambiguous: OnAmbiguous::default(),
            country: None,
            recipient_column: None,
            exclude: Audience::default(),
            rules: BatchRules::default(),
        }
    }

    pub(crate) async fn draft(&self) -> BatchId {
        self.batches
            .create(self.account.id, self.new_batch())
            .await
            .unwrap()
            .record
            .id
    }

    pub(crate) async fn command(&self, id: BatchId, command: BatchCommand) -> Vec<String> {
        let changed = self
            .batches
            .command(self.account.id, id, command)
            .await
            .unwrap();
        changed.barrier.missing
    }

    pub(crate) async fn state(&self, id: BatchId) -> BatchState {
        self.batches
            .get(self.account.id, id)
            .await
            .unwrap()
            .record
            .life()
            .state
    }

    pub(crate) async fn upload(
        &self,
        id: BatchId,
        from: u64,
        rows: Vec<Result<NewRow, RowErrors>>,
    ) {
        let mut upload = self
            .batches
            .upload(self.account.id, id, from)
            .await
            .unwrap();
        upload.append_rows(rows).await.unwrap();
    }

    /// Settles every message of the batch as sent.
    pub(crate) async fn send_all(&self, id: BatchId) {
        for instance in &self.instances {
            let queue = Queue::Part(id);
            let (queued, _) = self
                .node
                .store
                .queued_chunks(instance.id, queue, None, 10_000, 1 << 24)
                .await
                .unwrap();
            let at = self.node.clock.now();
            let outcomes = queued.iter().flat_map(|queued| {
                let ids = (0..queued.chunk.messages.len()).map(|index| queued.chunk.id(index));
                ids.map(|id| Outcome {
                    id,
                    at,
                    event: MessageEvent::Acked,
                })
                .collect::<Vec<_>>()
            });
            let shard = instance.id.shard();
            let epoch = self.node.clocks.ensure_available(shard, 1).await.unwrap();
            let entries = vec![Entry::Outcomes(outcomes.collect())];
            self.node.store.append(
                Append {
                    shard,
                    epoch,
                    entries,
                },
                Box::new(Result::unwrap),
            );
        }
    }
}

/// Returns a row for recipient number `n`.
pub(crate) fn row(n: u64) -> Result<NewRow, RowErrors> {
    Ok(NewRow {
        recipient: phone(n).into(),
        variables: vec![("name".to_owned(), format!("person {n}"))],
        content: None,
        client_ref: Some(format!("ref-{n}")),
    })
}

pub(crate) fn rows(numbers: std::ops::Range<u64>) -> Vec<Result<NewRow, RowErrors>> {
    numbers.map(row).collect()
}
