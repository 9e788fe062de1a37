//! The trait [`MessageLog`], the entries of a log, and the queues that are derived from them.
//!
//! The log is the source of truth: accepted messages and their outcomes are appended to it. Reads
//! use projections, which are derived from the log. An append is visible to them before its
//! callback is called.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use zajil_model::cluster::lease::LeaseRow;
use zajil_model::cluster::lease::shard::ShardOwner;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{AccountId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::lifecycle::{MessageState, Outcome};
use zajil_model::message::limits::is_scheduled;
use zajil_model::message::{Chunk, Queue};
use zajil_model::time::Timestamp;
use zajil_tasks::{boxed, try_join_all};

use crate::{Cursor, FeedItem, LoggedEvent, MessageRecord, RowKey, RowWrite, StoreError};

/// Interval at which a node writes the appends that can wait to a database. A request costs about as
/// much as fifty more records in it. A longer interval would use up the time by which claims are
/// recorded ahead.
pub const WRITE_INTERVAL: Duration = Duration::from_millis(50);

/// What the owner of a shard needs to send its messages: appends to the log, and reads of queues.
#[warn(missing_docs)]
#[boxed]
pub trait MessageLog: Send + Sync + fmt::Debug {
    /// Starts to serve a shard. Appends that former owners have stored by now are valid. Appends
    /// that they store later are ignored.
    ///
    /// `epoch` is the epoch that the caller has acquired in the cluster. It is higher than all
    /// earlier ones. With `None`, the store chooses the epoch: one higher than the last. An
    /// embedded store raises its epoch only when it starts, and returns it for every shard.
    ///
    /// Fails with [`StoreError::Fenced`] if the shard is already open in this epoch or a higher
    /// one.
    async fn open_shard(
        &self,
        shard: Shard,
        epoch: Option<Epoch>,
    ) -> Result<ShardOpened, StoreError>;

    /// Like [`open_shard`](Self::open_shard), for a group that a node of a cluster has acquired.
    /// Returns a result for each shard, in their order.
    ///
    /// A database keeps one log for the group. So it opens, closes and drops only groups, whichever
    /// of their shards a call names.
    async fn open_group(
        &self,
        group: ShardGroup,
        epoch: Epoch,
        _lease: OwnLease,
    ) -> Result<Vec<ShardOpened>, StoreError> {
        let open = |shard| self.open_shard(shard, Some(epoch));
        try_join_all(Vec::from_iter(group.shards().map(open))).await
    }

    /// Finishes waiting appends, flushes the projection and releases the shard, so that the next
    /// owner has almost no log to replay. Does nothing if the shard is not open.
    async fn close_shard(&self, shard: Shard, epoch: Epoch) -> Result<(), StoreError>;

    /// Releases a shard that this node no longer owns, without waiting, even while the shard is
    /// being opened or closed. The next owner seals the log, so later writes of this node are
    /// ignored. Queued appends fail and are not written. Appends that are being written fail, too,
    /// but may be durable.
    fn drop_shard(&self, shard: Shard, epoch: Epoch);

    /// Returns an error if the store has stopped serving an open shard because of an error. To use
    /// the shard again, open it in a higher epoch.
    fn check_shard(&self, _shard: Shard, _epoch: Epoch) -> Result<(), StoreError> {
        Ok(())
    }

    /// Stores durably that a shard may issue ids up to `ceiling`. Returns the current ceiling,
    /// which may be higher.
    async fn raise_id_ceiling(
        &self,
        shard: Shard,
        epoch: Epoch,
        ceiling: Tick,
    ) -> Result<Tick, StoreError>;

    /// Queues an append. `done` is called when the append is durable *and* visible to every read
    /// method. Appends are applied in the order of the calls.
    ///
    /// Fails at once (through `done`) with [`StoreError::Full`] if the disk is nearly full and the
    /// append contains new messages, and with [`StoreError::Overloaded`] if too many appends wait.
    fn append(&self, append: Append, done: AppendCallback);

    /// Like [`append`](Self::append), for a caller that does not wait for the result. The store may
    /// delay the append by up to [`GATHER_TIME`](zajil_model::instance::pace::GATHER_TIME), or a database by
    /// [`WRITE_INTERVAL`], so that more appends share a write.
    fn append_soon(&self, append: Append, done: AppendCallback) {
        self.append(append, done);
    }

    /// Whether all shards share one log, so that an append may contain outcomes of any shards.
    fn has_one_log(&self) -> bool {
        false
    }

    /// Appends claims. A claim is an attempt to send a message on a channel that does not detect
    /// duplicates by message id. `done` gets `Ok` only when every later owner of the shard is
    /// certain to see these attempts, so that none repeats them unknowingly.
    ///
    /// If only the owner can write the log, this is the same as [`append`](Self::append). Other
    /// stores read the [lease](OwnLease) of the caller after the write.
    fn append_claim(&self, append: Append, done: AppendCallback) {
        self.append(append, done);
    }

    /// Like [`append_claim`](Self::append_claim), with the delay of [`append_soon`](Self::append_soon).
    fn append_claim_soon(&self, append: Append, done: AppendCallback) {
        self.append_claim(append, done);
    }

    /// Returns an upper limit for the additional time that [`append_claim`](Self::append_claim)
    /// normally takes, compared with [`append`](Self::append).
    fn claim_delay(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns a time after which no former owner has sent a message of an instance, by the clock of
    /// that owner. `None` if that is not known, for example because an attempt had no outcome.
    fn silent_since(&self, _instance: InstanceId) -> Option<Timestamp> {
        None
    }

    /// Returns the value of the first of some rows that the log of a shard has, but their table
    /// does not have yet. Only a database defers rows, and only those of
    /// [`Table::SentIds`](crate::Table::SentIds). The owner of the shard has them in memory. Any
    /// other node has to read the log, and may miss the rows of the last second.
    async fn deferred_value(
        &self,
        _shard: Shard,
        _keys: Vec<RowKey>,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(None)
    }

    /// Writes the deferred rows of an open shard to their table now, where a scan finds them.
    async fn write_deferred(&self, _shard: Shard) -> Result<(), StoreError> {
        Ok(())
    }

    /// Reads chunks of a queue in the order of acceptance, starting after the id `after`, up to
    /// `max_messages` and `max_bytes`. Returns at least one chunk if there is one. May leave out
    /// chunks whose messages are all settled or scheduled.
    ///
    /// The second value is the id to continue after, or `None` at the end of the queue.
    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError>;

    /// Counts the messages of a queue that have a recorded attempt, but no outcome yet. The current
    /// owner of the shard, or the one before it, may have submitted them to the channel.
    async fn processing_count(&self, instance: InstanceId, queue: Queue)
    -> Result<u64, StoreError>;

    /// Returns ranges of messages of a queue with their earliest expiry, in the order of
    /// acceptance, starting after the id `after`. Every unsettled message is in one of the ranges.
    ///
    /// Examines at most `limit` ranges and reads no message texts, so that a backlog of any length
    /// can be searched for expired messages. The second value is the id to continue after, or
    /// `None` at the end of the queue.
    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>), StoreError>;

    /// Returns scheduled messages of an instance that are due at `until` or before, earliest first,
    /// and the earliest due time of the remaining ones.
    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>), StoreError>;

    /// Lists every instance and queue with unsettled messages. After a start, the instances with
    /// such queues need an actor that continues to send.
    async fn backlogs(&self) -> Result<Vec<QueueBacklog>, StoreError>;
}

/// Called once, when an append is durable or has failed. Runs on a thread of the store or of the
/// caller, so it must not block: send a message or wake a task.
pub type AppendCallback = Box<dyn FnOnce(Result<(), StoreError>) + Send + 'static>;

/// The lease under which a node owns a group. No other node takes the group before this row says
/// that the lease has ended. So if a read that begins after an append finds the lease held, every
/// later owner finds the append.
#[derive(Clone, Debug)]
pub struct OwnLease {
    /// Key of the lease row of the node.
    pub key: RowKey,
    /// The incarnation that has acquired the group.
    pub owner: ShardOwner,
    /// Decodes the value of the row.
    pub decode: fn(&[u8]) -> Result<LeaseRow, StoreError>,
}

/// Entries that are stored completely or not at all.
#[derive(Debug)]
pub struct Append {
    /// Shard whose log gets the entries. A shard is a group of instances that have the same owner.
    pub shard: Shard,
    /// Epoch in which the caller owns the shard. It rises with every change of owner. An append
    /// with another epoch fails.
    pub epoch: Epoch,
    /// One or more entries, applied in order.
    pub entries: Vec<Entry>,
}

/// One entry of an append.
#[derive(Debug, Clone)]
pub enum Entry {
    /// Accepted messages.
    Accept(Arc<Chunk>),
    /// New outcomes of attempts and messages.
    Outcomes(Vec<Outcome>),
    /// Mass cancel: scheduled and pending messages of an instance become `cancelled`. Messages in
    /// `processing` are not affected.
    CancelAll {
        /// Account of the instance.
        account: AccountId,
        /// Instance whose messages are cancelled.
        instance: InstanceId,
        /// Cancels only what this queue [includes](Queue::includes); `None` cancels all queues.
        queue: Option<Queue>,
        /// Highest id that is cancelled.
        last: MessageId,
        /// Time of the request.
        at: Timestamp,
        /// Whether the messages become [discarded](MessageState::discarded).
        discards: bool,
    },
    /// Rows to write without conditions, together with the rest of the append.
    Rows(Vec<RowWrite>),
    /// Events for the change feed of an account.
    Events {
        /// Account whose readers get the events.
        account: AccountId,
        /// In the order in which readers get them.
        events: Vec<LoggedEvent>,
    },
    /// Message states imported from another store. They apply only to messages that have no attempt
    /// and are not settled in this store. Totals and schedule are updated. The change feed is
    /// imported separately, as [`Entry::ImportedChanges`].
    ImportedStates(Vec<(MessageId, MessageState)>),
    /// Change feed entries of an account, imported from another store in the order of their
    /// cursors. They keep their cursors, so that clients can continue to read. A cursor that would
    /// break the order of this store's feed is replaced.
    ImportedChanges {
        /// Account that the changes belong to.
        account: AccountId,
        /// Items of one stream, with their cursors.
        changes: Vec<(Cursor, FeedItem)>,
    },
}

impl Entry {
    /// Divides rows into entries of at most `each`, because an entry is one record of the log.
    pub fn of_rows(rows: Vec<RowWrite>, each: usize) -> Vec<Self> {
        let (mut rows, mut entries) = (rows.into_iter().peekable(), Vec::new());
        while rows.peek().is_some() {
            entries.push(Self::Rows(rows.by_ref().take(each).collect()));
        }
        entries
    }
}

/// A chunk of a queue (messages that were accepted together) with the states of its messages.
#[derive(Clone, Debug)]
pub struct QueuedChunk {
    /// The messages.
    pub chunk: Arc<Chunk>,
    /// State of each message. Mass cancels are included as soon as they are stored.
    pub states: Vec<MessageState>,
}

/// Consecutive messages of one queue, and a time before which none of them expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpiryRange {
    /// Id of the first message.
    pub first: MessageId,
    /// Id of the last message.
    pub last: MessageId,
    /// No unsettled message of the range expires before this time
    /// ([`Message::expires_at`](zajil_model::message::Message::expires_at)).
    pub at: Timestamp,
}

/// A queue with unsettled messages, which have no final status yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueBacklog {
    /// Instance that the queue belongs to.
    pub instance: InstanceId,
    /// Queue with the messages.
    pub queue: Queue,
    /// Number of scheduled, pending and processing messages.
    pub unsettled: u64,
    /// `unsettled` by status: number of scheduled, pending and processing messages, in this order.
    pub counts: [u64; 3],
    /// No unsettled message of the queue was accepted before this time.
    pub since: Timestamp,
}

/// Epoch and id limits of a shard that was just opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardOpened {
    /// Epoch of the new ownership, higher than all earlier ones.
    pub epoch: Epoch,
    /// The shard never issued an id above this tick, which is the time part of an id.
    pub last: Tick,
    /// The shard may issue ids up to this tick. Higher ids need [`MessageLog::raise_id_ceiling`].
    pub ceiling: Tick,
}

/// Returns the state of a newly accepted message: scheduled or pending.
pub fn initial_state(chunk: &Chunk, index: usize) -> MessageState {
    let due = chunk
        .messages
        .get(index)
        .and_then(|message| message.send_at);
    match due.filter(|due| is_scheduled(Some(*due), chunk.created_at)) {
        Some(due) => MessageState::scheduled(due),
        None => MessageState::default(),
    }
}
