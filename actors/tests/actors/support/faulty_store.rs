//! A store with injected faults: slow, corrupt, refused or panicking reads, and refused or delayed
//! writes. By default, its data is in memory.

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use zajil_model::id::{InstanceId, Shard};
use zajil_model::message::lifecycle::MessageEvent;
use zajil_storage::{
    Append, AppendCallback, Entry, MessageLog as _, RowKey, RowStore, RowWrite, Store, Table,
};
use zajil_storage_engines::MemoryStore;

mod store_impl;

/// Appends that are not written yet.
#[derive(derive_more::Debug, Default)]
#[debug("Waiting({})", _0.len())]
struct Waiting(Vec<(Append, AppendCallback)>);

/// The store that has the data.
#[derive(Debug)]
struct Inner(Arc<dyn Store>);

impl Default for Inner {
    fn default() -> Self {
        Self(Arc::new(MemoryStore::new()))
    }
}

impl Deref for Inner {
    type Target = dyn Store;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

/// Chooses rows by their keys.
pub(crate) type RowFilter = fn(&RowKey) -> bool;

/// What happens to a read of a list of messages.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ListFault {
    Delay(Duration),
    Fail,
}

#[derive(Debug, Default)]
pub(crate) struct FaultyStore {
    inner: Inner,
    /// Reads and writes the rows in place of `inner`.
    rows: Option<Arc<dyn RowStore>>,
    pub(crate) list_fault: Mutex<Option<ListFault>>,
    pub(crate) silent_since: Mutex<Option<zajil_model::time::Timestamp>>,
    /// Makes callers divide their writes as for a database.
    pub(crate) is_database: Mutex<bool>,
    /// Whether some writes of several partitions cannot be finished yet.
    pub(crate) has_open_writes: AtomicBool,
    pub(crate) disk_pressure: Mutex<zajil_storage::DiskPressure>,
    /// Delay of reads of queues and of the schedule, after the data was read. So the result is
    /// outdated.
    read_result_ms: AtomicU64,
    /// Delay of reads of queues and of recipients, before the data is read.
    read_start_ms: AtomicU64,
    /// Number of started reads of queues.
    reads: AtomicUsize,
    cancels_to_refuse: AtomicUsize,
    outcomes_to_refuse: AtomicUsize,
    refused: AtomicUsize,
    messages_read: AtomicUsize,
    /// Number of messages that were read by their id.
    pub(crate) lookups: AtomicUsize,
    /// Whether the next accept blocks its thread.
    blocks_next_accept: AtomicBool,
    /// Whether appends lose their accepted messages. Their rows are still written.
    discards_accepts: AtomicBool,
    /// Appends that wait. `None` unless appends are paused.
    waiting: Mutex<Option<Waiting>>,
    queues_corrupt: AtomicBool,
    /// A shard for which the store does not respond.
    unresponsive_shard: Mutex<Option<Shard>>,
    /// Appends to unresponsive shards. They are never written.
    unanswered: Mutex<Waiting>,
    /// Delay of the results of claims, the durable records of send attempts.
    claim_ms: AtomicU64,
    claims_to_fail: AtomicUsize,
    claims: AtomicUsize,
    gathered_claims: AtomicUsize,
    /// Delay of reads that find the account of a batch.
    batch_read_ms: AtomicU64,
    /// Delay of the results of reads of the webhooks of an account.
    webhook_read_ms: AtomicU64,
    /// Delay of the results of writes of rows.
    write_ms: AtomicU64,
    /// Delay of writes of rows, before they take effect.
    write_start_ms: AtomicU64,
    /// Number of writes of rows that still succeed; `None` is no limit.
    writes_left: Mutex<Option<usize>>,
    /// Number of appends that still succeed; `None` is no limit.
    appends_left: Mutex<Option<usize>>,
    /// Rows that writes and appends lose.
    discarded_rows: Mutex<Option<RowFilter>>,
    /// Attempts that were appended, in order: 1 for the first attempt of a message, 2 for its
    /// second. Includes refused appends.
    attempts: Mutex<Vec<u8>>,
    /// Number of checkpoints of instances in the appends.
    checkpoints: AtomicUsize,
    /// Whether the next write that reserves a part of a daily cap waits for `reservation_resumes`.
    delays_reservation: AtomicBool,
    reservation_resumes: Notify,
    checkpoints_unreadable: AtomicBool,
    /// An instance whose account cannot be read; 0 is none.
    unreadable_instance: AtomicU64,
    lease_writes_fail: AtomicBool,
    /// A partition of rows that cannot be read.
    unreadable_partition: Mutex<Option<Vec<u8>>>,
    /// Delay of writes of files.
    file_write_ms: AtomicU64,
    /// Number of parts of files that are being written.
    writing_parts: AtomicUsize,
    max_writing_parts: AtomicUsize,
    /// Delay of reads of the backlogs of all queues.
    backlog_read_ms: AtomicU64,
    /// An instance for which reads of the checkpoint panic; 0 is none.
    crashing_instance: AtomicU64,
    appends: AtomicUsize,
    row_writes: AtomicUsize,
    /// A shard whose appends get their results late, and the delay.
    slow_shard: Mutex<Option<(Shard, Duration)>>,
    /// Whether all reads and writes of rows fail.
    pub(crate) are_rows_down: AtomicBool,
    /// Whether reads of single contacts fail.
    pub(crate) are_contacts_down: AtomicBool,
    /// Delay of reads of single rows, and of the rows of many people.
    row_read_ms: AtomicU64,
    /// Reads of rows, plus the rows that scans have returned.
    read_cost: AtomicUsize,
    /// Maximum number of deleted rows that a read may pass; 0 is no limit.
    max_deleted: AtomicUsize,
    /// Keys of deleted rows, unless their partition was deleted.
    deleted: Mutex<BTreeSet<RowKey>>,
}

impl FaultyStore {
    pub(crate) fn over(store: Arc<dyn Store>) -> Self {
        Self {
            inner: Inner(store),
            ..Self::default()
        }
    }

    pub(crate) fn with_rows(store: Arc<dyn Store>, rows: Arc<dyn RowStore>) -> Self {
        Self {
            rows: Some(rows),
            ..Self::over(store)
        }
    }

    fn row_store(&self) -> &dyn RowStore {
        self.rows.as_deref().unwrap_or(&*self.inner)
    }

    pub(crate) fn pause_appends(&self) {
        self.waiting.lock().get_or_insert_default();
    }

    /// Resumes appends, and writes those that waited first.
    pub(crate) fn resume_appends(&self) {
        let waited = self.waiting.lock().take().unwrap_or_default();
        for (append, done) in waited.0 {
            self.append(append, done);
        }
    }

    /// Writes the first append that waits. The others still wait.
    pub(crate) fn write_one_append(&self) {
        let first = {
            let mut waiting = self.waiting.lock();
            let waiting = waiting.as_mut().map(|waiting| &mut waiting.0);
            waiting
                .filter(|all| !all.is_empty())
                .map(|all| all.remove(0))
        };
        let (append, done) = first.expect("an append waits");
        self.inner.append(append, done);
    }

    pub(crate) fn paused_appends(&self) -> usize {
        let waiting = self.waiting.lock();
        waiting.as_ref().map_or(0, |waiting| waiting.0.len())
    }

    /// Delays the results of reads of queues and of the schedule.
    pub(crate) fn delay_read_results(&self, time: Duration) {
        self.read_result_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Delays reads of queues and recipients before they read the data.
    pub(crate) fn delay_reads(&self, time: Duration) {
        self.read_start_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    pub(crate) fn started_reads(&self) -> usize {
        self.reads.load(Ordering::Relaxed)
    }

    /// Refuses the next `count` appends that cancel messages.
    pub(crate) fn refuse_cancels(&self, count: usize) {
        self.cancels_to_refuse.store(count, Ordering::Relaxed);
    }

    /// Refuses the next `count` appends that contain outcomes.
    pub(crate) fn refuse_outcomes(&self, count: usize) {
        self.outcomes_to_refuse.store(count, Ordering::Relaxed);
    }

    /// Blocks the thread of the next accept until later accepts have overtaken it.
    pub(crate) fn block_next_accept(&self) {
        self.blocks_next_accept.store(true, Ordering::Relaxed);
    }

    /// Makes appends lose their accepted messages, but still writes their rows. The same happens to
    /// the appends of a node that no longer owns the shard.
    pub(crate) fn discard_accepts(&self, discard: bool) {
        self.discards_accepts.store(discard, Ordering::Relaxed);
    }

    /// Whether the accept of [`block_next_accept`](Self::block_next_accept) is blocked.
    pub(crate) fn is_accept_blocked(&self) -> bool {
        !self.blocks_next_accept.load(Ordering::Relaxed)
    }

    /// Delays the results of claims.
    pub(crate) fn delay_claims(&self, time: Duration) {
        self.claim_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Returns errors for the next `count` claims, although they are stored.
    pub(crate) fn fail_durable_claims(&self, count: usize) {
        self.claims_to_fail.store(count, Ordering::Relaxed);
    }

    pub(crate) fn appends(&self) -> usize {
        self.appends.load(Ordering::Relaxed)
    }

    pub(crate) fn delay_appends_of(&self, shard: Shard, time: Duration) {
        *self.slow_shard.lock() = Some((shard, time));
    }

    pub(crate) fn delay_row_reads(&self, time: Duration) {
        self.row_read_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    pub(crate) fn row_writes(&self) -> usize {
        self.row_writes.load(Ordering::Relaxed)
    }

    pub(crate) fn read_cost(&self) -> usize {
        self.read_cost.load(Ordering::Relaxed)
    }

    /// Returns the number of claims that the store was allowed to delay.
    pub(crate) fn gathered_claims(&self) -> usize {
        self.gathered_claims.load(Ordering::Relaxed)
    }

    pub(crate) fn claims(&self) -> usize {
        self.claims.load(Ordering::Relaxed)
    }

    /// Delays reads that find the account of a batch.
    pub(crate) fn delay_batch_reads(&self, time: Duration) {
        self.batch_read_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Delays the results of reads of the webhooks of an account.
    pub(crate) fn delay_webhook_reads(&self, time: Duration) {
        self.webhook_read_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Delays the results of writes of rows.
    pub(crate) fn delay_writes(&self, time: Duration) {
        self.write_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Delays writes of rows before they take effect, so that other requests can overtake them.
    pub(crate) fn delay_write_starts(&self, time: Duration) {
        self.write_start_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Refuses all writes of rows after the next `count`. `None` allows them again.
    pub(crate) fn refuse_writes_after(&self, count: Option<usize>) {
        *self.writes_left.lock() = count;
    }

    pub(crate) fn refuse_appends_after(&self, count: Option<usize>) {
        *self.appends_left.lock() = count;
    }

    /// Makes writes leave out some of their rows. `None` writes all rows again.
    pub(crate) fn discard_rows(&self, filter: Option<RowFilter>) {
        *self.discarded_rows.lock() = filter;
    }

    /// Returns the attempts that were appended, in order: 1 for the first attempt of a message, 2
    /// for its second. Includes refused appends.
    pub(crate) fn attempts(&self) -> Vec<u8> {
        self.attempts.lock().clone()
    }

    /// Returns how many checkpoints of instances were appended.
    pub(crate) fn checkpoints(&self) -> usize {
        self.checkpoints.load(Ordering::Relaxed)
    }

    /// Makes queues corrupt, or readable again.
    pub(crate) fn corrupt_queues(&self, corrupt: bool) {
        self.queues_corrupt.store(corrupt, Ordering::Relaxed);
    }

    /// Delays the next reservation of a daily cap.
    pub(crate) fn delay_next_reservation(&self) {
        self.delays_reservation.store(true, Ordering::Relaxed);
    }

    /// Whether the delayed reservation waits.
    pub(crate) fn is_reservation_delayed(&self) -> bool {
        !self.delays_reservation.load(Ordering::Relaxed)
    }

    /// Writes the delayed reservation.
    pub(crate) fn write_delayed_reservation(&self) {
        self.reservation_resumes.notify_one();
    }

    /// Makes checkpoints unreadable, or readable again.
    pub(crate) fn fail_checkpoint_reads(&self, fail: bool) {
        self.checkpoints_unreadable.store(fail, Ordering::Relaxed);
    }

    /// Makes the account of one instance unreadable.
    pub(crate) fn fail_account_reads_of(&self, instance: Option<InstanceId>) {
        let id = instance.map_or(0, InstanceId::get);
        self.unreadable_instance.store(id, Ordering::Relaxed);
    }

    /// Refuses writes of leases, or allows them again.
    pub(crate) fn fail_lease_writes(&self, fail: bool) {
        self.lease_writes_fail.store(fail, Ordering::Relaxed);
    }

    /// Makes the rows of one partition unreadable.
    pub(crate) fn fail_reads_of_partition(&self, partition: Vec<u8>) {
        *self.unreadable_partition.lock() = Some(partition);
    }

    /// Delays writes of files.
    pub(crate) fn delay_file_writes(&self, time: Duration) {
        self.file_write_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Returns the highest number of parts of files that were written at the same time.
    pub(crate) fn max_concurrent_parts(&self) -> usize {
        self.max_writing_parts.load(Ordering::Relaxed)
    }

    /// Waits for the duration of a file write, and counts the parts that are written at the same
    /// time.
    async fn delay_file(&self, has_part: bool) {
        let parts = usize::from(has_part);
        let writing = self.writing_parts.fetch_add(parts, Ordering::Relaxed) + parts;
        self.max_writing_parts.fetch_max(writing, Ordering::Relaxed);
        let time = Duration::from_millis(self.file_write_ms.load(Ordering::Relaxed));
        tokio::time::sleep(time).await;
        self.writing_parts.fetch_sub(parts, Ordering::Relaxed);
    }

    /// Delays reads of the backlogs of all queues.
    pub(crate) fn delay_backlog_reads(&self, time: Duration) {
        self.backlog_read_ms
            .store(time.as_millis() as u64, Ordering::Relaxed);
    }

    /// Makes the actors of one instance panic when they start.
    pub(crate) fn crash_actors_of(&self, instance: Option<InstanceId>) {
        let id = instance.map_or(0, InstanceId::get);
        self.crashing_instance.store(id, Ordering::Relaxed);
    }

    /// Refuses reads that pass more than this number of deleted rows, as Cassandra does.
    pub(crate) fn limit_deleted_rows(&self, deleted: usize) {
        self.max_deleted.store(deleted, Ordering::Relaxed);
    }

    /// Whether a read of a partition, starting after a sort key, would pass too many deleted rows.
    fn reads_too_many_deleted(&self, table: Table, partition: &[u8], after: Option<&[u8]>) -> bool {
        let most = self.max_deleted.load(Ordering::Relaxed);
        let is_met = |key: &&RowKey| {
            (key.table, &*key.partition) == (table, partition)
                && after.is_none_or(|after| *key.sort > *after)
        };
        most > 0 && self.deleted.lock().iter().filter(is_met).count() > most
    }

    fn note_deleted(&self, rows: &[RowWrite]) {
        let mut deleted = self.deleted.lock();
        for row in rows.iter().filter(|row| row.value.is_none()) {
            deleted.insert(row.key.clone());
        }
    }

    pub(crate) fn refused(&self) -> usize {
        self.refused.load(Ordering::Relaxed)
    }

    /// Returns the number of messages that reads of queues have returned.
    pub(crate) fn messages_read(&self) -> usize {
        self.messages_read.load(Ordering::Relaxed)
    }

    /// Stops all responses for one shard. `None` resumes them.
    pub(crate) fn stop_responses_of(&self, shard: Option<Shard>) {
        *self.unresponsive_shard.lock() = shard;
    }

    async fn wait_for_response(&self, shard: Shard) {
        while *self.unresponsive_shard.lock() == Some(shard) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    async fn delay_result<T>(&self, answer: T) -> T {
        let time = self.read_result_ms.load(Ordering::Relaxed);
        if time > 0 {
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        answer
    }

    fn note_contents(&self, append: &Append) {
        self.appends.fetch_add(1, Ordering::Relaxed);
        for entry in &append.entries {
            if let Entry::Rows(rows) = entry {
                let checkpoints = rows
                    .iter()
                    .filter(|row| row.key.table == Table::Checkpoints);
                let count = checkpoints.count();
                self.checkpoints.fetch_add(count, Ordering::Relaxed);
            }
            if let Entry::Outcomes(outcomes) = entry {
                let attempts = outcomes.iter().filter_map(|outcome| match outcome.event {
                    MessageEvent::Attempt(number) => Some(number),
                    _ => None,
                });
                self.attempts.lock().extend(attempts);
            }
        }
    }

    fn refuses(&self, append: &Append) -> bool {
        let cancels = append.entries.iter().any(|entry| match entry {
            Entry::CancelAll { .. } => true,
            Entry::Outcomes(outcomes) => {
                let cancelled = MessageEvent::Cancelled;
                outcomes.iter().any(|outcome| outcome.event == cancelled)
            }
            Entry::Accept(_)
            | Entry::Rows(_)
            | Entry::Events { .. }
            | Entry::ImportedStates(_)
            | Entry::ImportedChanges { .. } => false,
        });
        let outcomes = append
            .entries
            .iter()
            .any(|entry| matches!(entry, Entry::Outcomes(_)));
        let one_less = |left: &AtomicUsize| {
            left.try_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1))
                .is_ok()
        };
        (cancels && one_less(&self.cancels_to_refuse))
            || (outcomes && one_less(&self.outcomes_to_refuse))
    }
}

/// Returns the same store twice: to inject faults, and for an engine.
pub(crate) fn store_with_faults() -> (Arc<FaultyStore>, Arc<dyn Store>) {
    let store = Arc::new(FaultyStore::default());
    (store.clone(), store)
}
