//! Linked devices: the stored keys of instances that are paired with a phone.
//!
//! A message key must never be used twice, so a device has one writer. Between nodes, the epoch of
//! its shard sees to that. On one node, all that opens, stops or discards a device takes turns.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio_util::sync::CancellationToken;
use zajil_actors_limits::opt_outs::OptOutList;
use zajil_actors_records::directory::Directory;
use zajil_actors_records::media::MediaLibrary;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::context::NodeContext;
use zajil_model::id::{InstanceId, Shard};
use zajil_model::instance::Instance;
use zajil_tasks::boxed;
use zajil_transport::device::DeviceError;
use zajil_transport::{Transport, TransportEvent};

use writer::RowWriter;

mod cipher;
mod erase;
mod history;
mod open_device;
pub mod record;
pub mod rows;
mod writer;

pub(crate) use record::Opening;

/// Logins that a node has in progress. At a second each, 900 sessions are back within a minute.
const MAX_CONNECTS: usize = 32;

/// Those of [`MAX_CONNECTS`] that instances without a backlog may have. The others never wait for them.
const MAX_IDLE_CONNECTS: usize = 16;

/// Pairings that a node has in progress. Each ends with the phone's history, which can be large.
const MAX_PAIRINGS: usize = 16;

/// Time that a leaving shard waits for the last writes of its devices. The cluster gives the whole
/// close ten seconds. A later write is fenced, and the next owner skips the keys that were reserved.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(6);

/// What a device has received, and the caller that waits until it is durable.
pub type Received = (
    Arc<Instance>,
    Vec<TransportEvent>,
    oneshot::Sender<Result<(), EngineError>>,
);

/// The actor of the instance that has opened a device.
pub trait DeviceOwner: std::fmt::Debug + Send + Sync {
    /// Replies when it obeys the settings. Drops `reply` if it does not run.
    fn apply(&self, instance: Arc<Instance>, reply: oneshot::Sender<()>);
}

#[derive(Debug)]
pub struct Devices {
    node: Arc<NodeContext>,
    directory: Directory,
    media: MediaLibrary,
    opt_outs: OptOutList,
    received: mpsc::Sender<Received>,
    connects: Arc<Semaphore>,
    idle_connects: Arc<Semaphore>,
    pairings: Arc<Semaphore>,
    slots: Mutex<BTreeMap<InstanceId, Slot>>,
}

#[derive(Debug, Default)]
struct Slot {
    /// Cancelled when the latest turn has ended.
    last_turn: Option<CancellationToken>,
    writer: Option<Arc<RowWriter>>,
    /// The one that uses `writer`.
    transport: Option<Weak<dyn Transport>>,
    /// Whether the instance was started only to connect.
    is_idle: bool,
}

impl Devices {
    pub fn new(
        node: Arc<NodeContext>,
        directory: Directory,
        media: MediaLibrary,
        opt_outs: OptOutList,
        received: mpsc::Sender<Received>,
    ) -> Self {
        Self {
            node,
            directory,
            media,
            opt_outs,
            received,
            connects: Arc::new(Semaphore::new(MAX_CONNECTS)),
            idle_connects: Arc::new(Semaphore::new(MAX_IDLE_CONNECTS)),
            pairings: Arc::new(Semaphore::new(MAX_PAIRINGS)),
            slots: Mutex::default(),
        }
    }

    /// Runs `work` after all earlier work on the device of an instance.
    pub(crate) fn in_turn(&self, id: InstanceId, work: impl Future<Output = ()> + Send + 'static) {
        let turn = CancellationToken::new();
        let before = self.slot(id, |slot| slot.last_turn.replace(turn.clone()));
        self.node.tasks.spawn(async move {
            let _ends = turn.drop_guard();
            if let Some(before) = before {
                before.cancelled().await;
            }
            work.await;
        });
    }

    /// Refuses further writes of the open device, and waits for those that it has made.
    #[boxed]
    pub async fn close(&self, id: InstanceId) {
        self.slot(id, |slot| slot.transport = None);
        if let Some(writer) = self.slot(id, |slot| slot.writer.take()) {
            writer.close().await;
        }
    }

    /// Lets the next connect of an instance wait for those that have messages.
    pub(crate) fn mark_idle(&self, id: InstanceId) {
        self.slot(id, |slot| slot.is_idle = true);
    }

    pub(crate) fn pairing_permit(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.pairings).try_acquire_owned().ok()
    }

    /// Waits until the stopping transports of some shards have made their last write.
    pub(crate) async fn wait_stopped(&self, of: impl Fn(Shard) -> bool) {
        let turn =
            |(id, slot): (&InstanceId, &Slot)| slot.last_turn.clone().filter(|_| of(id.shard()));
        let turns: Vec<_> = self.slots.lock().iter().filter_map(turn).collect();
        let ended = zajil_tasks::join_all(turns.iter().map(CancellationToken::cancelled));
        if tokio::time::timeout(LAST_WRITE_TIMEOUT, ended)
            .await
            .is_err()
        {
            tracing::warn!("a linked device has not made its last write in time");
        }
    }

    /// Forgets the devices of a shard that has left. A running turn stays, in case it comes back.
    pub fn forget_shard(&self, shard: Shard) {
        let is_busy = |slot: &Slot| {
            slot.last_turn
                .as_ref()
                .is_some_and(|turn| !turn.is_cancelled())
        };
        self.slots
            .lock()
            .retain(|id, slot| id.shard() != shard || is_busy(slot));
    }

    fn slot<T>(&self, id: InstanceId, with: impl FnOnce(&mut Slot) -> T) -> T {
        with(self.slots.lock().entry(id).or_default())
    }
}

fn failed(error: impl std::fmt::Display) -> DeviceError {
    DeviceError::Store(format!("{error}"))
}
