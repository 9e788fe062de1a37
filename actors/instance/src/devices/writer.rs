//! Appends the rows of a device to the log of its shard, in groups and in order. Until a row is
//! durable, it is read from here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::group_queues::{GroupQueues, Grouped, Groups};
use zajil_actors_runtime::retry::retry;
use zajil_actors_runtime::rows::{Period, RowGroup};
use zajil_model::id::{Epoch, Shard};
use zajil_model::problem;
use zajil_storage::{Entry, RowKey, RowWrite};
use zajil_transport::device::DeviceError;

use super::failed;

/// Time that rows wait for others, unless somebody waits for them.
const GATHER_TIME: Duration = Duration::from_millis(50);

/// Size at which a group takes no further write. A group is one record of the log, so it is stored
/// whole or not at all. Only a write that is larger than this itself may be split.
const GROUP_BYTES: usize = 256 << 10;

/// Size of the rows that may wait. The hidden ids of 50,000 contacts, which arrive at once, take
/// about 20 MiB.
const MAX_PENDING_BYTES: usize = 32 << 20;

/// Bytes of a row beside its value.
const ROW_OVERHEAD: usize = 64;

const RETRY_DELAY: Duration = Duration::from_millis(250);

/// A deleted row has no value.
pub(super) type PendingRows = BTreeMap<RowKey, Option<Vec<u8>>>;

#[derive(Debug)]
pub(super) struct RowWriter {
    node: Arc<NodeContext>,
    shard: Shard,
    epoch: Epoch,
    state: Mutex<State>,
    queue: Arc<GroupQueues<(), Write>>,
    is_awaited: Notify,
}

/// What is written but not durable yet.
#[derive(Debug, Default)]
struct State {
    /// The newest value of each row, with the number of its write.
    rows: BTreeMap<RowKey, (u64, Option<Vec<u8>>)>,
    bytes: usize,
    /// Number of the newest write.
    last_write: u64,
    /// Callers of `flush`, each with the number of the write for which it waits.
    callers: Vec<(u64, oneshot::Sender<Result<(), DeviceError>>)>,
    known_periods: BTreeSet<Period>,
    is_closed: bool,
}

/// Rows that are appended together.
#[derive(Debug, Default)]
struct Write {
    number: u64,
    rows: PendingRows,
    bytes: usize,
}

impl Grouped for Write {
    const GROUP_SIZE: usize = GROUP_BYTES;

    fn size(&self) -> usize {
        self.bytes
    }
}

impl RowWriter {
    pub(super) fn new(node: Arc<NodeContext>, shard: Shard, epoch: Epoch) -> Arc<Self> {
        Arc::new(Self {
            node,
            shard,
            epoch,
            state: Mutex::default(),
            queue: Arc::default(),
            is_awaited: Notify::new(),
        })
    }

    pub(super) fn is_closed(&self) -> bool {
        self.has_lost_shard() || self.state.lock().is_closed
    }

    pub(super) fn has_lease(&self) -> bool {
        let now = self.node.clock.mono();
        !self.is_closed()
            && self
                .node
                .ownership
                .may_send_for(self.shard, self.epoch, now)
    }

    /// Returns `None` if no write of the row is pending.
    pub(super) fn pending(&self, key: &RowKey) -> Option<Option<Vec<u8>>> {
        Some(self.state.lock().rows.get(key)?.1.clone())
    }

    pub(super) fn all_pending(&self) -> PendingRows {
        let rows = self.state.lock().rows.clone().into_iter();
        rows.map(|(key, (_, value))| (key, value)).collect()
    }

    pub(super) fn write(self: &Arc<Self>, rows: RowGroup) -> Result<(), DeviceError> {
        let mut state = self.state.lock();
        if state.is_closed || self.has_lost_shard() {
            return Err(DeviceError::Closed);
        }
        if state.bytes >= MAX_PENDING_BYTES {
            return Err(failed(problem::writes_waiting()));
        }
        let mut rows = rows.with_periods(&mut state.known_periods).into_iter();
        while rows.len() > 0 {
            let write = state.take_write(&mut rows);
            let start = |groups| drop(self.node.tasks.spawn(Arc::clone(self).append_all(groups)));
            self.queue
                .add((), |queue| queue.waiting.push_back(write), start);
        }
        Ok(())
    }

    /// Waits until all earlier writes are durable, or until an append fails.
    pub(super) async fn flush(&self) -> Result<(), DeviceError> {
        let (caller, durable) = oneshot::channel();
        {
            let state = &mut *self.state.lock();
            match (state.is_closed, state.rows.is_empty()) {
                (_, false) => state.callers.push((state.last_write, caller)),
                (true, true) => return Err(DeviceError::Closed),
                (false, true) => return Ok(()),
            }
        }
        self.is_awaited.notify_waiters();
        durable.await.unwrap_or(Err(DeviceError::Closed))
    }

    /// Returns when no append of this writer is in progress, and none will follow.
    pub(super) async fn close(&self) {
        self.state.lock().is_closed = true;
        // Rows that are lost now were never confirmed to the transport.
        self.flush().await.ok();
    }

    async fn append_all(self: Arc<Self>, mut groups: Groups<(), Write>) {
        while groups.has_more() {
            let awaited = self.is_awaited.notified();
            if !self.is_urgent() {
                tokio::time::timeout(GATHER_TIME, awaited).await.ok();
            }
            let mut group = Write::default();
            for write in groups.take_group() {
                group.number = write.number;
                group.bytes += write.bytes;
                group.rows.extend(write.rows);
            }
            if !retry(RETRY_DELAY, || self.append(&group)).await {
                return;
            }
        }
    }

    fn is_urgent(&self) -> bool {
        let state = self.state.lock();
        state.bytes > GROUP_BYTES || !state.callers.is_empty()
    }

    /// Makes one attempt. Returns `None` if the group needs another one, and otherwise whether it
    /// is durable. If it is not, the writer has given up all its rows.
    async fn append(&self, group: &Write) -> Option<bool> {
        let write = |(key, value)| RowWrite {
            value,
            ..RowWrite::delete(key)
        };
        let rows = group.rows.clone().into_iter().map(write).collect();
        let entries = vec![Entry::Rows(rows)];
        let appended = self.node.append(self.shard, self.epoch, entries).await;
        let (appended, state) = (appended.map_err(failed), &mut *self.state.lock());
        if appended.is_ok() {
            state.rows.retain(|_, (write, _)| *write > group.number);
            state.bytes -= group.bytes;
        } else if state.is_closed || self.has_lost_shard() || self.node.stop.is_cancelled() {
            *state = State {
                is_closed: true,
                ..State::default()
            };
            return Some(false);
        }
        let is_answered = |(write, _): &mut (u64, _)| appended.is_err() || *write <= group.number;
        for (_, caller) in state.callers.extract_if(.., is_answered) {
            // The caller may have stopped waiting.
            drop(caller.send(appended.clone()));
        }
        appended.is_ok().then_some(true)
    }

    fn has_lost_shard(&self) -> bool {
        self.node.clocks.epoch(self.shard) != Some(self.epoch)
    }
}

impl State {
    /// Takes rows until they fill a group, and makes them readable.
    fn take_write(&mut self, rows: &mut impl Iterator<Item = RowWrite>) -> Write {
        self.last_write += 1;
        let mut write = Write {
            number: self.last_write,
            ..Write::default()
        };
        while write.bytes < GROUP_BYTES
            && let Some(RowWrite { key, value, .. }) = rows.next()
        {
            write.bytes += ROW_OVERHEAD + value.as_ref().map_or(0, Vec::len);
            self.rows.insert(key.clone(), (write.number, value.clone()));
            write.rows.insert(key, value);
        }
        self.bytes += write.bytes;
        write
    }
}
