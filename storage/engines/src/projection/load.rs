//! Loads stored parts of a projection: blocks, queue heads, counts, and the state at a start.
//!
//! A block contains the states of messages that are stored together. A head is the summary of a
//! queue.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use zajil_model::format;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{Cursor, FeedStream, Result, StoreError};

use super::block::Block;
use super::feed;
use super::key::{self, BlockKey, QueueKey};
use super::memory::{FeedRange, ProjectionState, ScheduleStart};
use super::pending_cancel::PendingCancel;
use super::queue_head::{DayCounts, QueueHead};
use super::search::Backfill;
use super::sending_days::SendingDays;
use crate::codec::varint::{self, Reader};
use crate::kv::{Direction, KeyRange, Kv, KvSpace, ranges};

pub(crate) fn corrupt(what: &'static str) -> StoreError {
    StoreError::corrupt(what, "invalid key")
}

/// Converts every key and value of ascending ranges.
fn collect<K: Kv, T>(
    kv: &K,
    ranges: &[KeyRange],
    mut make: impl FnMut(&[u8], &[u8]) -> Result<T>,
) -> Result<Vec<T>> {
    let mut made = Vec::new();
    let mut fault = None;
    ranges::scan(kv, ranges, &mut |key, value| match make(key, value) {
        Ok(item) => {
            made.push(item);
            ControlFlow::Continue(())
        }
        Err(error) => {
            fault = Some(error);
            ControlFlow::Break(())
        }
    })?;
    fault.map_or(Ok(made), Err)
}

pub(crate) fn block<K: Kv>(kv: &K, key: BlockKey) -> Result<Option<Block>> {
    let space = key::space_of(key.first);
    let Some(index) = kv.get(space, &key::block_index(key))? else {
        return Ok(None);
    };
    let states = kv.get(space, &key::block_states(key))?;
    Block::decode(key, &index, states.as_deref()).map(Some)
}

/// Returns the last block of a queue that begins at or before an id.
pub(crate) fn seek<K: Kv>(kv: &K, queue: QueueKey, id: MessageId) -> Result<Option<BlockKey>> {
    let newest = key::period_of(id);
    let mut block = None;
    for period in kv
        .periods()
        .into_iter()
        .rev()
        .filter(|period| *period <= newest)
    {
        let range = key::blocks_up_to(queue, id);
        kv.scan(
            KvSpace::Period(period),
            &range,
            Direction::Down,
            &mut |key, _| {
                block = key::read_block(key);
                ControlFlow::Break(())
            },
        )?;
        if block.is_some() {
            break;
        }
    }
    Ok(block)
}

pub(crate) fn head<K: Kv>(kv: &K, key: QueueKey) -> Result<Option<QueueHead>> {
    kv.get(KvSpace::Main, &key::head(key))?
        .map(|bytes| QueueHead::decode(&bytes))
        .transpose()
}

/// The instances must ascend.
pub(crate) fn heads<K: Kv>(
    kv: &K,
    instances: &[InstanceId],
) -> Result<BTreeMap<QueueKey, QueueHead>> {
    let ranges = Vec::from_iter(instances.iter().copied().map(key::heads));
    let heads = collect(kv, &ranges, |key, value| {
        let queue = key::read_head(key).ok_or_else(|| corrupt("head of a queue"))?;
        Ok((queue, QueueHead::decode(value)?))
    })?;
    Ok(heads.into_iter().collect())
}

pub(crate) fn day_counts<K: Kv>(kv: &K, queue: QueueKey, day: Day) -> Result<Option<DayCounts>> {
    let totals = key::totals(queue, day);
    let Some(bytes) = kv.get(KvSpace::Main, &totals)? else {
        return Ok(None);
    };
    let mut of_day = DayCounts::decode(&bytes)?;
    if let Some(bytes) = kv.get(KvSpace::Main, &key::sending_days(&totals))? {
        of_day.sending = SendingDays::decode(&bytes)?;
    }
    Ok(Some(of_day))
}

/// Completes what [`counts_by_day`] has read of the same ranges.
pub(crate) fn add_sending_days<K: Kv>(
    kv: &K,
    ranges: &[KeyRange],
    counts_by_day: &mut BTreeMap<(QueueKey, Day), DayCounts>,
) -> Result<()> {
    let ranges = Vec::from_iter(ranges.iter().map(|range| KeyRange {
        from: key::sending_days(&range.from),
        to: key::sending_days(&range.to),
    }));
    collect(kv, &ranges, |key, value| {
        if let Some(of_day) = key::read_totals(key).and_then(|name| counts_by_day.get_mut(&name)) {
            of_day.sending = SendingDays::decode(value)?;
        }
        Ok(())
    })?;
    Ok(())
}

/// Decodes only the counts of wanted days.
pub(crate) fn counts_by_day<K: Kv>(
    kv: &K,
    ranges: &[KeyRange],
    is_wanted: &dyn Fn(Day) -> bool,
) -> Result<BTreeMap<(QueueKey, Day), DayCounts>> {
    let counts_by_day = collect(kv, ranges, |key, value| {
        let name = key::read_totals(key).ok_or_else(|| corrupt("totals"))?;
        let of_day = is_wanted(name.1).then(|| DayCounts::decode(value));
        Ok(of_day.transpose()?.map(|of_day| (name, of_day)))
    })?;
    Ok(counts_by_day.into_iter().flatten().collect())
}

/// Position of a projection in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ProjectionPosition {
    /// LSN of the last applied record.
    pub(crate) applied: u64,
    /// Position from which to replay.
    pub(crate) position: u64,
    /// Periods (weeks) below this one are deleted.
    pub(crate) retired: u32,
}

impl ProjectionPosition {
    /// The first byte is the format number, so that no earlier version reads the projection.
    pub(crate) fn encode(self, format: u8) -> Vec<u8> {
        let mut out = vec![format];
        varint::put(&mut out, self.applied);
        varint::put(&mut out, self.position);
        varint::put(&mut out, u64::from(self.retired));
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self> {
        let mut reader = Reader::new("position of the projection", bytes);
        if !format::is_readable(reader.byte()?.into()) {
            return Err(reader.fault("unknown version"));
        }
        let (applied, position) = (reader.number()?, reader.number()?);
        Ok(Self {
            applied,
            position,
            retired: reader.small()?,
        })
    }
}

/// Loads all data that must be in memory from the start: queues with unsettled messages, pending
/// cancels, periods, and the starts of schedules and change feeds.
pub(crate) fn state<K: Kv>(kv: &K) -> Result<ProjectionState> {
    let mut state = ProjectionState::default();
    if let Some(bytes) = kv.get(KvSpace::Main, key::PROJECTED)? {
        let projected = ProjectionPosition::decode(&bytes)?;
        state.applied = projected.applied;
        state.position = projected.position;
        state.retired = projected.retired;
    }
    let live = collect(kv, &[key::live_queues()], |key, value| {
        let queue = key::read_head(key).ok_or_else(|| corrupt("live queue"))?;
        // The first versions stored an empty value here.
        let head = (!value.is_empty())
            .then(|| QueueHead::decode(value))
            .transpose()?;
        Ok((queue, head))
    })?;
    for (queue, stored) in live {
        let head = match stored {
            Some(head) => Some(head),
            None => head(kv, queue)?,
        };
        if let Some(head) = head {
            state.heads.insert(queue, head);
        }
    }
    let cancels = collect(kv, &[key::pending_cancels()], |key, value| {
        let (instance, lsn) =
            key::read_pending_cancel(key).ok_or_else(|| corrupt("mass cancel"))?;
        Ok((instance, PendingCancel::decode(lsn, value)?))
    })?;
    for (instance, cancel) in cancels {
        state
            .pending_cancels
            .entry(instance)
            .or_default()
            .push(cancel);
    }
    state.periods = collect(kv, &[key::period_starts()], |key, value| {
        let period = key::read_period_start(key).ok_or_else(|| corrupt("period"))?;
        let lsn = value.try_into().map_err(|_| corrupt("period"))?;
        Ok((period, u64::from_be_bytes(lsn)))
    })?
    .into_iter()
    .collect();
    // After a crash, periods can remain that were already marked as deleted. Delete them with the
    // next flush.
    let is_left = |period: &u32| *period < state.retired && !state.periods.contains_key(period);
    state.drops = kv.periods().into_iter().filter(is_left).collect();
    state.backfill = Backfill::load(kv, &state)?;
    let dues = collect(kv, &[key::all_due_from()], |key, value| {
        let instance = key::read_due_from(key).ok_or_else(|| corrupt("schedule"))?;
        Ok((instance, read_number(value)?))
    })?;
    for (instance, micros) in dues {
        let at = Timestamp::from_micros(micros as i64);
        state
            .due_from
            .insert(instance, ScheduleStart { at, written: at });
    }
    feed_ranges(kv, &mut state)?;
    Ok(state)
}

fn read_number(value: &[u8]) -> Result<u64> {
    let number = value.try_into().map_err(|_| corrupt("number"))?;
    Ok(u64::from_be_bytes(number))
}

/// Loads the streams with items, and where each begins.
fn feed_ranges<K: Kv>(kv: &K, state: &mut ProjectionState) -> Result<()> {
    let mut starts = collect(kv, &[key::feed_starts()], |key, value| {
        let feed = key::read_feed_start(key).ok_or_else(|| corrupt("change feed"))?;
        Ok((feed, read_number(value)?))
    })?;
    if starts.is_empty() {
        // The first versions did not store where a feed begins.
        for account in feed::accounts(kv)? {
            let value = Some(0_u64.to_be_bytes().to_vec());
            let feed = FeedStream::Statuses.of(account);
            state.overlay.put(key::feed_start(feed), value);
            starts.push((feed, 0));
        }
    }
    let end = Cursor {
        record: state.applied,
        within: u32::MAX,
    };
    let ranges = starts.into_iter();
    state.feed_ranges = ranges
        .map(|(feed, first)| (feed, FeedRange { first, end }))
        .collect();
    Ok(())
}
