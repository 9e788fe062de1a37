//! Appends the rows of a device to the log of its shard, in groups and in order. Until a row is
//! durable, it is read from here.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use zajil_model::id::{Epoch, Shard};
use zajil_model::problem;
use zajil_storage::{Entry, RowKey, RowWrite};
use zajil_transport::device::DeviceError;

use super::failed;
use crate::rows::RowGroup;
use crate::runtime::context::NodeContext;

/// Time that rows wait for others, unless somebody waits for them.
const GATHER_TIME: Duration = Duration::from_millis(50);

/// Size at which a group takes no further call. A group is one record of the log, so it is stored
/// whole or not at all. Only a call that is larger than this itself may be split.
const GROUP_BYTES: usize = 256 << 10;

/// Groups that may wait. The hidden ids of 50,000 contacts, which arrive at once, fill about 40.
const MAX_GROUPS: usize = 128;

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
    queue: Mutex<Queue>,
    is_awaited: Notify,
}

/// A task appends the groups while there are any.
#[derive(Debug, Default)]
struct Queue {
    groups: VecDeque<Group>,
    known_periods: BTreeSet<RowKey>,
    is_closed: bool,
}

#[derive(Debug, Default)]
struct Group {
    rows: PendingRows,
    bytes: usize,
    is_begun: bool,
    callers: Vec<oneshot::Sender<Result<(), DeviceError>>>,
}

impl RowWriter {
    pub(super) fn new(node: Arc<NodeContext>, shard: Shard, epoch: Epoch) -> Arc<Self> {
        Arc::new(Self {
            node,
            shard,
            epoch,
            queue: Mutex::default(),
            is_awaited: Notify::new(),
        })
    }

    pub(super) fn is_closed(&self) -> bool {
        self.has_lost_shard() || self.queue.lock().is_closed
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
        let queue = self.queue.lock();
        queue
            .groups
            .iter()
            .rev()
            .find_map(|group| group.rows.get(key).cloned())
    }

    pub(super) fn all_pending(&self) -> PendingRows {
        let mut all = PendingRows::new();
        for group in &self.queue.lock().groups {
            all.extend(group.rows.clone());
        }
        all
    }

    pub(super) fn write(self: &Arc<Self>, rows: RowGroup) -> Result<(), DeviceError> {
        let mut queue = self.queue.lock();
        if queue.is_closed || self.has_lost_shard() {
            return Err(DeviceError::Closed);
        }
        if queue.groups.len() >= MAX_GROUPS {
            return Err(failed(problem::writes_waiting()));
        }
        let (was_idle, mut limit) = (queue.groups.is_empty(), GROUP_BYTES);
        for RowWrite { key, value, .. } in rows.with_periods(&mut queue.known_periods) {
            let open = queue
                .groups
                .pop_back_if(|group| !group.is_begun && group.bytes < limit);
            let mut group = open.unwrap_or_default();
            group.bytes += ROW_OVERHEAD + value.as_ref().map_or(0, Vec::len);
            group.rows.insert(key, value);
            queue.groups.push_back(group);
            limit = 2 * GROUP_BYTES;
        }
        if was_idle && !queue.groups.is_empty() {
            self.node.tasks.spawn(Arc::clone(self).append_all());
        }
        Ok(())
    }

    pub(super) async fn flush(&self) -> Result<(), DeviceError> {
        let (caller, durable) = oneshot::channel();
        {
            let mut queue = self.queue.lock();
            match (queue.is_closed, queue.groups.back_mut()) {
                (_, Some(last)) => last.callers.push(caller),
                (true, None) => return Err(DeviceError::Closed),
                (false, None) => return Ok(()),
            }
        }
        self.is_awaited.notify_waiters();
        durable.await.unwrap_or(Err(DeviceError::Closed))
    }

    /// Returns when no append of this writer is in progress, and none will follow.
    pub(super) async fn close(&self) {
        self.queue.lock().is_closed = true;
        // Rows that are lost now were never confirmed to the transport.
        self.flush().await.ok();
    }

    async fn append_all(self: Arc<Self>) {
        loop {
            let awaited = self.is_awaited.notified();
            if !self.is_urgent() {
                tokio::time::timeout(GATHER_TIME, awaited).await.ok();
            }
            let entries = vec![Entry::Rows(self.begin_group())];
            let appended = self
                .node
                .append(self.shard, self.epoch, entries)
                .await
                .map_err(failed);
            if !self.end_group(&appended) {
                return;
            }
            if appended.is_err() {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }

    fn is_urgent(&self) -> bool {
        let groups = &self.queue.lock().groups;
        groups.len() > 1 || groups.iter().any(|group| !group.callers.is_empty())
    }

    fn begin_group(&self) -> Vec<RowWrite> {
        let group = &mut self.queue.lock().groups[0];
        group.is_begun = true;
        let write = |(key, value)| RowWrite {
            value,
            ..RowWrite::delete(key)
        };
        group.rows.clone().into_iter().map(write).collect()
    }

    /// A group that has failed stays for another append. Returns whether groups are left.
    fn end_group(&self, appended: &Result<(), DeviceError>) -> bool {
        let mut queue = self.queue.lock();
        let callers = if appended.is_ok() {
            queue.groups.pop_front().unwrap_or_default().callers
        } else if queue.is_closed || self.has_lost_shard() || self.node.stop.is_cancelled() {
            queue.is_closed = true;
            queue.groups.clear();
            Vec::new()
        } else {
            queue
                .groups
                .iter_mut()
                .flat_map(|group| group.callers.drain(..))
                .collect()
        };
        for caller in callers {
            // The caller may have stopped waiting.
            drop(caller.send(appended.clone()));
        }
        !queue.groups.is_empty()
    }

    fn has_lost_shard(&self) -> bool {
        self.node.clocks.epoch(self.shard) != Some(self.epoch)
    }
}
