//! Queues within the send window: high priority, normal, and one for each batch. Tracks ready
//! messages, the turns of the batches, and free capacity.

use std::collections::{BTreeMap, VecDeque};

use rustc_hash::FxHashMap;

use super::lane_priority::LanePriority;
use super::recipient_queues::SlotIndex;
use super::sorted_slots::SortedSlots;
use super::{BULK_CAP, MIN_WINDOW, QUEUE_CAP};
use crate::id::BatchId;
use crate::message::{Lane, Queue};

#[derive(Debug, Default)]
pub(super) struct QueueState {
    /// Messages that can be sent, by order.
    ready: SortedSlots<u64>,
    /// All messages of the queue while it is paused, by order.
    paused_slots: BTreeMap<u64, SlotIndex>,
    len: usize,
    paused: bool,
    /// Whether `Queues::turns` contains this batch part.
    in_turn: bool,
}

#[derive(Debug, Default)]
pub(super) struct Queues {
    high: QueueState,
    normal: QueueState,
    /// Batch parts that have messages in the window, are paused or are still in `turns`.
    parts: FxHashMap<BatchId, QueueState>,
    /// Batch parts in the order of their turns. Contains all parts with ready messages, and perhaps
    /// some that no longer have any.
    turns: VecDeque<BatchId>,
    /// Number of ready messages by lane.
    ready: [usize; 3],
    bulk_len: usize,
    lane_priority: LanePriority,
}

impl Queues {
    fn state(&self, queue: Queue) -> Option<&QueueState> {
        match queue {
            Queue::High => Some(&self.high),
            Queue::Normal => Some(&self.normal),
            Queue::Part(batch) => self.parts.get(&batch),
        }
    }

    fn state_mut(&mut self, queue: Queue) -> &mut QueueState {
        match queue {
            Queue::High => &mut self.high,
            Queue::Normal => &mut self.normal,
            Queue::Part(batch) => self.parts.entry(batch).or_default(),
        }
    }

    fn drop_if_idle(&mut self, queue: Queue) {
        let Queue::Part(batch) = queue else { return };
        let idle = |part: &QueueState| part.len == 0 && !part.paused && !part.in_turn;
        if self.parts.get(&batch).is_some_and(idle) {
            self.parts.remove(&batch);
        }
    }

    /// Frees unused memory. Batch parts need no such step: they are removed when they are empty.
    pub(super) fn free_unused(&mut self) {
        self.high.ready.shrink_to_fit();
        self.normal.ready.shrink_to_fit();
    }

    /// Returns the number of waiting messages of a queue.
    pub(super) fn len_of(&self, queue: Queue) -> usize {
        self.state(queue).map_or(0, |state| state.len)
    }

    pub(super) fn ready_count(&self) -> usize {
        self.ready.iter().sum()
    }

    pub(super) fn ready_count_of(&self, queue: Queue) -> usize {
        self.state(queue).map_or(0, |state| state.ready.len())
    }

    pub(super) fn on_added(&mut self, queue: Queue) {
        self.state_mut(queue).len += 1;
        self.bulk_len += usize::from(queue.lane() == Lane::Bulk);
    }

    pub(super) fn on_removed(&mut self, queue: Queue) {
        self.state_mut(queue).len -= 1;
        self.bulk_len -= usize::from(queue.lane() == Lane::Bulk);
        self.drop_if_idle(queue);
    }

    pub(super) fn add_ready(&mut self, queue: Queue, order: u64, at: SlotIndex) {
        let state = self.state_mut(queue);
        state.ready.insert(order, at);
        let joins = !std::mem::replace(&mut state.in_turn, true);
        self.ready[queue.lane() as usize] += 1;
        if let (Queue::Part(batch), true) = (queue, joins) {
            self.turns.push_back(batch);
        }
    }

    pub(super) fn remove_ready(&mut self, queue: Queue, order: u64) {
        let removed = self.state_mut(queue).ready.remove(order);
        self.ready[queue.lane() as usize] -= usize::from(removed);
    }

    /// Returns the next message to send. It stays ready until [`Self::remove_ready`].
    pub(super) fn next_ready(&mut self) -> Option<SlotIndex> {
        let lane = self
            .lane_priority
            .next_lane(self.ready.map(|ready| ready > 0))?;
        let state = match lane {
            Lane::High => &self.high,
            Lane::Normal => &self.normal,
            Lane::Bulk => self.next_ready_part()?,
        };
        state.ready.first().map(|(_, at)| at)
    }

    fn next_ready_part(&mut self) -> Option<&QueueState> {
        while let Some(batch) = self.turns.pop_front() {
            let part = self.parts.get_mut(&batch).expect("a part in turn is kept");
            if !part.ready.is_empty() {
                self.turns.push_back(batch);
                return self.parts.get(&batch);
            }
            part.in_turn = false;
            self.drop_if_idle(Queue::Part(batch));
        }
        None
    }

    pub(super) fn is_paused(&self, queue: Queue) -> bool {
        self.state(queue).is_some_and(|state| state.paused)
    }

    /// Pauses or resumes a queue. Returns whether that changed anything.
    pub(super) fn set_paused(&mut self, queue: Queue, paused: bool) -> bool {
        let before = std::mem::replace(&mut self.state_mut(queue).paused, paused);
        self.drop_if_idle(queue);
        before != paused
    }

    /// Adds a message to the paused ones of its queue.
    pub(super) fn add_paused(&mut self, queue: Queue, order: u64, at: SlotIndex) {
        self.state_mut(queue).paused_slots.insert(order, at);
    }

    pub(super) fn remove_paused(&mut self, queue: Queue, order: u64) {
        self.state_mut(queue).paused_slots.remove(&order);
    }

    /// Removes and returns the paused messages of a queue, in order.
    pub(super) fn take_paused(&mut self, queue: Queue) -> impl Iterator<Item = SlotIndex> + use<> {
        std::mem::take(&mut self.state_mut(queue).paused_slots).into_values()
    }

    /// See `SendWindow::free_capacity`.
    pub(super) fn free_capacity(&self, queue: Queue, target: usize) -> usize {
        let idle = QueueState::default();
        let state = self.state(queue).unwrap_or(&idle);
        if state.paused {
            return 0;
        }
        let mut fits = QUEUE_CAP.saturating_sub(state.len);
        if queue.lane() == Lane::Bulk {
            let beside_others = BULK_CAP.saturating_sub(self.bulk_len);
            fits = fits.min(beside_others.max(MIN_WINDOW.saturating_sub(state.len)));
        }
        target.saturating_sub(state.ready.len()).min(fits)
    }
}
