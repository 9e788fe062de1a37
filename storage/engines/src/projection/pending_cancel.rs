//! Pending mass cancels: stored cancels that are not yet written into every message state.
//!
//! A read applies them to the states that it returns.

use zajil_model::id::MessageId;
use zajil_model::message::Queue;
use zajil_model::message::lifecycle::{DaysLater, MessageEvent, MessageState, Status};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::Result;

use super::block::{Slot, is_waiting};
use crate::codec::varint::{self, Reader};
use crate::codec::{put_queue, read_message, read_queue};

const VERSION: u8 = 1;

/// A mass cancel that is not yet applied to every state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PendingCancel {
    /// Log position of the cancel's record.
    pub(crate) lsn: u64,
    /// Cancels only this queue; `None` cancels all queues of the instance.
    pub(crate) queue: Option<Queue>,
    /// Highest id that is cancelled.
    pub(crate) last: MessageId,
    /// Time of the request.
    pub(crate) at: Timestamp,
    pub(crate) discards: bool,
    /// Whether the messages count on the day of the cancel, and not on that of their acceptance.
    pub(crate) is_dated: bool,
    /// Messages whose states still have to be changed: queue, first and last id. Later log records,
    /// called sweeps, change a few of them at a time.
    pub(crate) todo: Vec<(Queue, MessageId, MessageId)>,
}

impl PendingCancel {
    /// Whether the cancel applies to a message, provided that the message is still scheduled or
    /// pending.
    pub(super) fn covers(&self, queue: Queue, slot: &Slot, id: MessageId) -> bool {
        self.lsn > slot.seen
            && self.queue.is_none_or(|only| only.includes(queue))
            && id <= self.last
    }

    pub(super) fn apply_to(&self, state: &mut MessageState, accepted: Day) {
        state.apply(MessageEvent::Cancelled, self.at);
        state.discarded = self.discards && state.status == Status::Cancelled;
        state.days.sent = self.days_after(accepted);
    }

    pub(super) fn days_after(&self, accepted: Day) -> DaysLater {
        if self.is_dated && !self.discards {
            DaysLater::between(accepted, self.at)
        } else {
            DaysLater::NONE
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        varint::put_optional(&mut out, self.queue, put_queue);
        varint::put(&mut out, self.last.get());
        varint::put_signed(&mut out, self.at.as_micros());
        varint::put(&mut out, self.todo.len() as u64);
        for (queue, from, to) in &self.todo {
            put_queue(&mut out, *queue);
            varint::put(&mut out, from.get());
            varint::put(&mut out, to.get());
        }
        // Earlier versions do not read this far.
        out.extend(self.discards.then_some(1));
        out.extend(self.is_dated.then_some(2));
        out
    }

    pub(crate) fn decode(lsn: u64, bytes: &[u8]) -> Result<Self> {
        let mut reader = Reader::versioned("mass cancel", VERSION, bytes)?;
        let queue = reader.optional(read_queue)?;
        let last = read_message(&mut reader)?;
        let at = Timestamp::from_micros(reader.signed()?);
        let mut todo = Vec::new();
        for _ in 0..reader.small()? {
            let queue = read_queue(&mut reader)?;
            todo.push((
                queue,
                read_message(&mut reader)?,
                read_message(&mut reader)?,
            ));
        }
        Ok(Self {
            lsn,
            queue,
            last,
            at,
            discards: reader.skip(1),
            is_dated: reader.skip(2),
            todo,
        })
    }
}

/// Returns the state of a message including pending cancels.
pub(crate) fn effective(
    cancels: &[PendingCancel],
    queue: Queue,
    slot: &Slot,
    index: u32,
) -> MessageState {
    let mut state = slot.state(index);
    let id = slot.first.plus(u64::from(index));
    for cancel in cancels {
        if is_waiting(state.status) && cancel.covers(queue, slot, id) {
            cancel.apply_to(&mut state, slot.created_at.day());
        }
    }
    state
}

pub(crate) fn effective_all(
    cancels: &[PendingCancel],
    queue: Queue,
    slot: &Slot,
) -> Vec<MessageState> {
    (0..slot.count)
        .map(|index| effective(cancels, queue, slot, index))
        .collect()
}

#[cfg(test)]
mod tests {
    use zajil_model::id::{AccountId, InstanceId};

    use super::super::block::Block;
    use super::super::key::{BlockKey, QueueKey};
    use super::*;

    fn id(number: u64) -> MessageId {
        MessageId::new(number << 10).expect("small")
    }

    fn slot(seen: u64) -> Slot {
        let created_at = Timestamp::from_seconds(0);
        Slot {
            first: id(5),
            count: 3,
            lsn: 7,
            len: 1,
            created_at,
            bulk: None,
            seen,
            states: None,
        }
    }

    fn cancel(lsn: u64) -> PendingCancel {
        let at = Timestamp::from_seconds(9);
        PendingCancel {
            is_dated: true,
            lsn,
            queue: None,
            last: id(6),
            at,
            todo: Vec::new(),
            discards: false,
        }
    }

    #[test]
    fn cancel_is_not_applied_twice() {
        let pending = effective(&[cancel(10)], Queue::Normal, &slot(10), 0);
        let cancelled = effective(&[cancel(10), cancel(11)], Queue::Normal, &slot(10), 0);
        let above = effective(&[cancel(11)], Queue::Normal, &slot(10), 2);

        assert_eq!(pending.status, Status::Pending);
        assert_eq!(cancelled.status, Status::Cancelled);
        assert_eq!(above.status, Status::Pending);
    }

    #[test]
    fn block_stores_which_cancels_its_states_include() {
        let instance = InstanceId::new(3).expect("small");
        let queue = QueueKey {
            instance,
            queue: Queue::Normal,
        };
        let key = BlockKey {
            queue,
            first: id(5),
        };
        let account = AccountId::new(1).expect("small");
        let mut block = Block::new(key, account, Some(id(2)));
        let mut slot = slot(10);
        slot.states_mut()[1].apply(MessageEvent::Acked, Timestamp::from_seconds(12));
        block.insert(slot, Timestamp::from_seconds(70));
        (block.index_dirty, block.states_dirty) = (false, false);

        let states = block.encode_states();
        let back = Block::decode(key, &block.encode_index(), Some(&states));

        assert_eq!(back, Ok(block));
    }
}
