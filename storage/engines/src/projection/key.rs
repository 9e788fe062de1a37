//! Encoding of the keys under which the projection is stored in its key-value store.
//!
//! The first byte of a key is its kind. Numbers are big-endian, so that keys are sorted by number.
//! The search index has keys of its own, which begin with `X`.

use zajil_model::batch::cohort::Cohort;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{FeedKey, FeedStream, RowKey, Table};

use crate::kv::{KeyRange, KvSpace, after_prefix};

/// Length of a period, the unit in which retention deletes data: one week.
const PERIOD_SECONDS: i64 = 7 * 86_400;

pub(crate) const PERIOD_DAYS: i32 = 7;

/// Key of the projection's log position.
pub(crate) const PROJECTED: &[u8] = b"Mprojected";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct QueueKey {
    pub(crate) instance: InstanceId,
    pub(crate) queue: Queue,
}

/// Identifies a block, which contains messages that are stored together, by its queue and its first
/// id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct BlockKey {
    pub(crate) queue: QueueKey,
    pub(crate) first: MessageId,
}

pub(crate) fn period_of(id: MessageId) -> u32 {
    period_at(id.tick().time())
}

pub(crate) fn period_at(time: Timestamp) -> u32 {
    u32::try_from(time.as_seconds().div_euclid(PERIOD_SECONDS)).unwrap_or(0)
}

pub(crate) fn space_of(first: MessageId) -> KvSpace {
    KvSpace::Period(period_of(first))
}

/// Returns the lowest id above all ids of a period.
pub(crate) fn period_end(period: u32) -> MessageId {
    let end = Timestamp::from_seconds((i64::from(period) + 1) * PERIOD_SECONDS);
    first_id_at(end)
}

pub(crate) fn first_id_at(time: Timestamp) -> MessageId {
    MessageId::new(Tick::at(time).0 << zajil_model::id::SHARD_BITS).unwrap_or_else(highest)
}

/// Returns an id above all message ids.
pub(crate) fn highest() -> MessageId {
    MessageId::new(zajil_model::id::ID_LIMIT - 1).expect("below the limit")
}

/// Returns an id below all message ids.
pub(crate) fn lowest() -> MessageId {
    MessageId::new(0).expect("below the limit")
}

fn put_queue(out: &mut Vec<u8>, key: QueueKey) {
    out.extend(key.instance.get().to_be_bytes());
    match key.queue {
        Queue::High => out.push(0),
        Queue::Normal => out.push(1),
        Queue::Part(batch) => {
            out.push(2);
            out.extend(batch.get().to_be_bytes());
        }
        Queue::Cohort(batch, cohort) => {
            out.push(3);
            out.extend(batch.get().to_be_bytes());
            out.extend(cohort.0.to_be_bytes());
        }
    }
}

fn queued(tag: u8, key: QueueKey) -> Vec<u8> {
    let mut out = Vec::with_capacity(32);
    out.push(tag);
    put_queue(&mut out, key);
    out
}

fn read_u64(bytes: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(bytes.get(..8)?.try_into().ok()?))
}

/// Decodes the queue of a key after its tag byte. Returns it with the remaining bytes.
fn read_queue(bytes: &[u8]) -> Option<(QueueKey, &[u8])> {
    let instance = InstanceId::new(read_u64(bytes)?)?;
    let (queue, rest) = match bytes.get(8)? {
        0 => (Queue::High, &bytes[9..]),
        1 => (Queue::Normal, &bytes[9..]),
        2 => (
            Queue::Part(BatchId::new(read_u64(bytes.get(9..)?)?)?),
            &bytes[17..],
        ),
        3 => {
            let batch = BatchId::new(read_u64(bytes.get(9..)?)?)?;
            let (cohort, rest) = bytes[17..].split_first_chunk()?;
            (
                Queue::Cohort(batch, Cohort(u16::from_be_bytes(*cohort))),
                rest,
            )
        }
        _ => return None,
    };
    Some((QueueKey { instance, queue }, rest))
}

pub(crate) fn head(key: QueueKey) -> Vec<u8> {
    queued(b'Q', key)
}

pub(crate) fn heads(instance: InstanceId) -> KeyRange {
    tagged(b'Q', instance.get())
}

/// Whether a key of the main space is that of a queue's head or counts.
pub(crate) const fn is_summary(key: &[u8]) -> bool {
    matches!(key, [b'Q' | b'T' | b'U', ..])
}

pub(crate) fn read_head(key: &[u8]) -> Option<QueueKey> {
    read_queue(key.get(1..)?).map(|(queue, _)| queue)
}

/// Key of a second copy of a queue's head (its summary). The copy exists while the queue has
/// unsettled messages. A start loads these copies with one scan.
pub(crate) fn live(key: QueueKey) -> Vec<u8> {
    queued(b'L', key)
}

pub(crate) fn live_queues() -> KeyRange {
    KeyRange::prefix(b"L")
}

pub(crate) fn totals(key: QueueKey, day: Day) -> Vec<u8> {
    let mut out = queued(b'T', key);
    out.extend(((day.0 as u32) ^ (1 << 31)).to_be_bytes());
    out
}

/// Turns the key of counts into that of their days of sending.
pub(crate) fn sending_days(totals: &[u8]) -> Vec<u8> {
    [&b"U"[..], &totals[1..]].concat()
}

pub(crate) fn totals_of_queue(key: QueueKey) -> KeyRange {
    totals_of_queues(key, key)
}

pub(crate) fn totals_of_queues(first: QueueKey, last: QueueKey) -> KeyRange {
    KeyRange {
        from: totals(first, Day(i32::MIN)),
        to: after_prefix(&totals(last, Day(i32::MAX))),
    }
}

pub(crate) fn read_totals(key: &[u8]) -> Option<(QueueKey, Day)> {
    let (queue, rest) = read_queue(key.get(1..)?)?;
    let day = u32::from_be_bytes(rest.try_into().ok()?) ^ (1 << 31);
    Some((queue, Day(day as i32)))
}

/// Key of the row with a block's chunks.
pub(crate) fn block_index(key: BlockKey) -> Vec<u8> {
    let mut out = queued(b'B', key.queue);
    out.extend(key.first.get().to_be_bytes());
    out
}

/// Keys of the rows with the chunks of all blocks.
pub(crate) fn blocks() -> KeyRange {
    KeyRange::prefix(b"B")
}

/// Keys of the blocks that begin at `last` or before.
pub(crate) fn blocks_up_to(queue: QueueKey, last: MessageId) -> KeyRange {
    let from = block_index(BlockKey {
        queue,
        first: lowest(),
    });
    let to = after_prefix(&block_index(BlockKey { queue, first: last }));
    KeyRange { from, to }
}

pub(crate) fn read_block(key: &[u8]) -> Option<BlockKey> {
    let (queue, rest) = read_queue(key.get(1..)?)?;
    Some(BlockKey {
        queue,
        first: MessageId::new(read_u64(rest)?)?,
    })
}

/// Key of the row with a block's states.
pub(crate) fn block_states(key: BlockKey) -> Vec<u8> {
    let mut out = block_index(key);
    out[0] = b'S';
    out
}

/// Key of the row of the id index that begins with this id.
pub(crate) fn id_index_row(shard: Shard, first: MessageId) -> Vec<u8> {
    let mut out = Vec::with_capacity(11);
    out.push(b'I');
    out.extend(shard.number().to_be_bytes());
    out.extend(first.get().to_be_bytes());
    out
}

/// Keys of the rows of the id index that begin at `last` or before.
pub(crate) fn id_index_up_to(shard: Shard, last: MessageId) -> KeyRange {
    KeyRange {
        from: id_index_row(shard, lowest()),
        to: after_prefix(&id_index_row(shard, last)),
    }
}

/// Key of a schedule entry: the messages of a chunk that are due at a time.
pub(crate) fn due(instance: InstanceId, at: Timestamp, chunk: MessageId) -> Vec<u8> {
    let mut out = Vec::with_capacity(25);
    out.push(b'D');
    out.extend(instance.get().to_be_bytes());
    out.extend(((at.as_micros() as u64) ^ (1 << 63)).to_be_bytes());
    out.extend(chunk.get().to_be_bytes());
    out
}

pub(crate) fn due_messages(instance: InstanceId) -> KeyRange {
    tagged(b'D', instance.get())
}

/// Returns the due time and the first id of the chunk.
pub(crate) fn read_due(key: &[u8]) -> Option<(Timestamp, MessageId)> {
    let at = read_u64(key.get(9..)?)? ^ (1 << 63);
    let chunk = MessageId::new(read_u64(key.get(17..)?)?)?;
    Some((Timestamp::from_micros(at as i64), chunk))
}

/// Key of a pending mass cancel.
pub(crate) fn pending_cancel(instance: InstanceId, lsn: u64) -> Vec<u8> {
    let mut out = Vec::with_capacity(17);
    out.push(b'K');
    out.extend(instance.get().to_be_bytes());
    out.extend(lsn.to_be_bytes());
    out
}

pub(crate) fn pending_cancels() -> KeyRange {
    KeyRange::prefix(b"K")
}

/// Returns the instance and the LSN of the cancel.
pub(crate) fn read_pending_cancel(key: &[u8]) -> Option<(InstanceId, u64)> {
    Some((
        InstanceId::new(read_u64(key.get(1..)?)?)?,
        read_u64(key.get(9..)?)?,
    ))
}

/// Key of the feed row that begins with this change.
pub(crate) fn feed(feed: FeedKey, record: u64, within: u32) -> Vec<u8> {
    let mut out = Vec::with_capacity(21);
    out.push(feed_tag(feed.stream));
    out.extend(feed.account.get().to_be_bytes());
    out.extend(record.to_be_bytes());
    out.extend(within.to_be_bytes());
    out
}

pub(crate) fn feeds(feed: FeedKey) -> KeyRange {
    tagged(feed_tag(feed.stream), feed.account.get())
}

const fn feed_tag(stream: FeedStream) -> u8 {
    match stream {
        FeedStream::Statuses => b'F',
        FeedStream::Events => b'f',
    }
}

/// Returns the account and the LSN of the first change.
pub(crate) fn read_feed(key: &[u8]) -> Option<(AccountId, u64)> {
    let account = AccountId::new(read_u64(key.get(1..)?)?)?;
    Some((account, read_u64(key.get(9..)?)?))
}

pub(crate) fn all_statuses() -> KeyRange {
    KeyRange::prefix(b"F")
}

/// Key of the log position (LSN) at which a stream of the feed begins.
pub(crate) fn feed_start(feed: FeedKey) -> Vec<u8> {
    let mut out = vec![b'G'];
    out.extend(feed.account.get().to_be_bytes());
    if feed.stream == FeedStream::Events {
        out.push(feed_tag(feed.stream));
    }
    out
}

pub(crate) fn feed_starts() -> KeyRange {
    KeyRange::prefix(b"G")
}

pub(crate) fn read_feed_start(key: &[u8]) -> Option<FeedKey> {
    let account = AccountId::new(read_u64(key.get(1..)?)?)?;
    let mut feeds = FeedStream::ALL.map(|stream| stream.of(account)).into_iter();
    feeds.find(|feed| feed_start(*feed) == key)
}

/// Key of the time at which the schedule of an instance begins.
pub(crate) fn due_from(instance: InstanceId) -> Vec<u8> {
    let mut out = vec![b'E'];
    out.extend(instance.get().to_be_bytes());
    out
}

pub(crate) fn all_due_from() -> KeyRange {
    KeyRange::prefix(b"E")
}

pub(crate) fn read_due_from(key: &[u8]) -> Option<InstanceId> {
    InstanceId::new(read_u64(key.get(1..)?)?)
}

/// Key of the log position at a given time, from which the age of feed entries is derived.
pub(crate) fn log_position_at(at: Timestamp) -> Vec<u8> {
    let mut out = vec![b'W'];
    out.extend(((at.as_micros() as u64) ^ (1 << 63)).to_be_bytes());
    out
}

pub(crate) fn log_positions() -> KeyRange {
    KeyRange::prefix(b"W")
}

pub(crate) fn read_log_position(key: &[u8]) -> Option<Timestamp> {
    let at = read_u64(key.get(1..)?)? ^ (1 << 63);
    Some(Timestamp::from_micros(at as i64))
}

/// Key of the log position at which the messages of a period begin.
pub(crate) fn period_start(period: u32) -> Vec<u8> {
    let mut out = Vec::with_capacity(5);
    out.push(b'P');
    out.extend(period.to_be_bytes());
    out
}

pub(crate) fn period_starts() -> KeyRange {
    KeyRange::prefix(b"P")
}

pub(crate) fn read_period_start(key: &[u8]) -> Option<u32> {
    Some(u32::from_be_bytes(key.get(1..5)?.try_into().ok()?))
}

pub(crate) fn row(key: &RowKey) -> Vec<u8> {
    row_of(key.table, &key.partition, &key.sort)
}

/// First byte of the key of every row.
pub(crate) const ROW: u8 = b'R';

/// Common prefix of all rows of a partition.
pub(crate) fn partition(table: Table, partition: &[u8]) -> Vec<u8> {
    row_of(table, partition, &[])
}

fn row_of(table: Table, partition: &[u8], sort: &[u8]) -> Vec<u8> {
    let length = (partition.len() as u16).to_be_bytes();
    [&[ROW, table as u8], &length[..], partition, sort].concat()
}

fn tagged(tag: u8, number: u64) -> KeyRange {
    let mut prefix = vec![tag];
    prefix.extend(number.to_be_bytes());
    KeyRange::prefix(&prefix)
}
