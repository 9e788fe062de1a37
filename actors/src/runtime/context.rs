//! Dependencies and state that all instance actors of a node share.
//!
//! An instance is a WhatsApp number with its queues, settings and session.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use rand::rngs::SmallRng;
use rand::{Rng, RngCore, SeedableRng};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use zajil_cluster::Ownership;
use zajil_model::id::{InstanceId, Shard};
use zajil_model::instance::Instance;
use zajil_model::time::Clock;
use zajil_model::wa_id::WaIdKey;
use zajil_storage::Store;
use zajil_transport::TransportEvent;

use crate::channels::Channels;
use crate::directory::Directory;
use crate::ids::ShardClocks;
use crate::instance::handover::ReceivedHandovers;
use crate::instance::status_reports::StatusReports;
use crate::media::MediaLibrary;
use crate::metrics::{Metrics, TotalsByInstance};
use crate::timer::Timer;

/// Maximum total size of the messages in the send windows of this node. A send window is the part
/// of the queues that an instance keeps in memory (`docs/ARCHITECTURE.md#limits`).
pub const WINDOW_BYTES: usize = 64 << 20;

/// Maximum number of concurrent scans for expired messages. After a start, every instance with a
/// backlog needs a scan. Too many reads at once would fill the memory and delay sending.
pub const MAX_CONCURRENT_EXPIRY_SCANS: usize = 4;

/// Tokio runtimes of a node.
#[derive(Clone, Debug)]
pub struct Runtimes {
    /// Runs the instance actors and their timers, on few threads. So the state of an actor mostly
    /// stays in the caches of one processor, and a wake-up seldom involves another thread.
    pub sending: Handle,
    /// Runs everything else, also the tasks that instance actors start.
    pub main: Handle,
}

pub struct NodeContext {
    pub runtimes: Runtimes,
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
    pub timer: Timer,
    /// Separate timer for delayed appends. Many appends are due at the same time. In `timer`, they
    /// would delay the wake-ups of actors.
    pub append_timer: Timer,
    pub channels: Channels,
    pub directory: Directory,
    pub media: MediaLibrary,
    pub ownership: Ownership,
    pub clocks: Arc<ShardClocks>,
    pub wa_key: WaIdKey,
    /// Background tasks, for which a drain waits.
    pub tasks: TaskTracker,
    /// Cancelled when the node stops, to end its background tasks.
    pub stop: CancellationToken,
    /// State that former owners of shards handed over.
    pub handovers: ReceivedHandovers,
    /// Whether sending is on hold after a restore or import.
    pub sending_held: AtomicBool,
    /// Size of the messages in all send windows, in bytes.
    pub window_bytes: AtomicUsize,
    /// Permits for scans that search for expired messages.
    pub expiry_scans: Semaphore,
    /// Transport events for the engine to store.
    pub reports: mpsc::Sender<Report>,
    pub(crate) status_reports: StatusReports,
    pub metrics: Metrics,
    pub totals: TotalsByInstance,
    seed: AtomicU64,
}

/// Event of a channel that the engine must store, with its instance: an inbound message, an
/// opt-out, the status of a template, or the channel's id of a message.
pub type Report = (Arc<Instance>, TransportEvent);

impl fmt::Debug for NodeContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeContext").finish_non_exhaustive()
    }
}

pub struct NodeContextParts {
    pub runtimes: Runtimes,
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
    pub channels: Channels,
    pub directory: Directory,
    pub media: MediaLibrary,
    pub ownership: Ownership,
    pub clocks: Arc<ShardClocks>,
    pub wa_key: WaIdKey,
    pub tasks: TaskTracker,
    pub stop: CancellationToken,
    pub reports: mpsc::Sender<Report>,
    pub seed: u64,
}

impl fmt::Debug for NodeContextParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeContextParts").finish_non_exhaustive()
    }
}

impl NodeContext {
    pub fn new(parts: NodeContextParts) -> Self {
        let start_timer = || {
            let _sending = parts.runtimes.sending.enter();
            Timer::start(parts.clock.clone(), &parts.tasks, parts.stop.clone())
        };
        let (timer, append_timer) = (start_timer(), start_timer());
        Self {
            runtimes: parts.runtimes,
            store: parts.store,
            clock: parts.clock,
            timer,
            append_timer,
            channels: parts.channels,
            directory: parts.directory,
            media: parts.media,
            ownership: parts.ownership,
            clocks: parts.clocks,
            wa_key: parts.wa_key,
            tasks: parts.tasks,
            stop: parts.stop,
            handovers: ReceivedHandovers::default(),
            sending_held: AtomicBool::new(false),
            window_bytes: AtomicUsize::new(0),
            reports: parts.reports,
            status_reports: StatusReports::default(),
            expiry_scans: Semaphore::new(MAX_CONCURRENT_EXPIRY_SCANS),
            metrics: Metrics::new(),
            totals: TotalsByInstance::default(),
            seed: AtomicU64::new(parts.seed),
        }
    }

    /// Returns a random number generator for one actor.
    pub fn random(&self, instance: InstanceId) -> SmallRng {
        let turn = self.seed.fetch_add(1, Ordering::Relaxed);
        let mut seed = SmallRng::seed_from_u64(turn ^ instance.get().rotate_left(17));
        SmallRng::seed_from_u64(seed.next_u64())
    }

    /// Returns a random number in 0..1.
    pub fn chance(&self) -> f64 {
        let turn = self.seed.fetch_add(1, Ordering::Relaxed);
        SmallRng::seed_from_u64(turn).random()
    }

    /// Whether this node may confirm an append to a shard. This requires a valid lease: until the
    /// lease ends, no other node can take over the shard, so the next owner finds the append in the
    /// log.
    pub fn may_answer(&self, shard: Shard) -> bool {
        let (ownership, now) = (&self.ownership, self.clock.mono());
        let is_owner = |epoch| ownership.may_answer_for(shard, epoch, now);
        ownership.is_alone() || self.clocks.epoch(shard).is_some_and(is_owner)
    }

    pub fn is_sending_held(&self) -> bool {
        self.sending_held.load(Ordering::Acquire)
    }

    pub fn has_window_room(&self) -> bool {
        self.window_bytes.load(Ordering::Relaxed) < WINDOW_BYTES
    }
}
