//! Runs the stored rows of a [`Duty`], and repeats those that fail.
//!
//! The store is the queue. A *search* reads a partition page by page and runs every row, whatever
//! happens to the others. If rows are left, the partition is searched again after a pause. So the
//! driver remembers only a few failing rows, and a backlog of any size needs no memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::stream::{self, StreamExt as _};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout;
use zajil_storage::{Row, RowKey, StoreError};

use super::duty::Partition;
use super::{Duties, Duty, DutyError, Job, Next};
use crate::rows::FromBytes as _;

/// Number of rows in one read. Most rows are small, but one can have the opt-outs of 1,000 replies.
const PAGE_ROWS: usize = 100;

/// Maximum number of partitions that a duty searches in the background at the same time. Each has a
/// page in memory.
const SEARCHES_AT_ONCE: usize = 8;

/// Maximum number of new rows of a duty that wait in memory for their turn. A search finds the
/// rest.
const MAX_NEW_ROWS: usize = 1_000;

/// Maximum number of rows of a partition whose failures are timed. Reports only show the oldest
/// failure, so the first rows that fail are enough. 1,024 shards then need a few megabytes.
const MAX_FAILING_ROWS: usize = 16;

/// The state of one [`Duty`] on this node.
#[derive(Debug)]
pub struct Driver {
    duties: Duties,
    /// Has a permit for each of [`Duty::AT_ONCE`]. Permits are given out in order, so a new row
    /// waits only for the rows that searches have begun, and not for a whole backlog.
    slots: Semaphore,
    searches: Semaphore,
    new_rows: Arc<Semaphore>,
    running: Mutex<BTreeSet<RowKey>>,
    /// Partitions that may have rows. Each has a task that searches it.
    unfinished: Mutex<BTreeMap<RowKey, Arc<Unfinished>>>,
}

#[derive(Debug)]
struct Unfinished {
    /// Reports the backlog, and errors of reading the partition.
    job: Job,
    /// A failing row has its own job, so that its failure begins and ends with that row.
    failing_rows: Mutex<BTreeMap<RowKey, Job>>,
    /// Whether rows may have been added since the latest search began.
    has_new_rows: AtomicBool,
    end_pause: Notify,
}

/// Whether a row, or any row of a partition, needs another search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Left {
    Nothing,
    Rows,
}

/// Marks a row as running until it is dropped, which also happens if the work is interrupted.
struct RunningRow<'a>(&'a Driver, &'a RowKey);

impl Driver {
    /// Also adds the duty to the list of the node.
    pub fn new<D: Duty>(duties: &Duties) -> Self {
        duties
            .shared
            .change(D::NAME, |state| state.if_damaged = D::IF_DAMAGED);
        Self {
            duties: duties.clone(),
            slots: Semaphore::new(D::AT_ONCE),
            searches: Semaphore::new(SEARCHES_AT_ONCE),
            new_rows: Arc::new(Semaphore::new(MAX_NEW_ROWS)),
            running: Mutex::default(),
            unfinished: Mutex::default(),
        }
    }
}

impl Unfinished {
    fn of<D: Duty>(duty: &D, partition: D::Partition) -> Option<Arc<Self>> {
        let all = duty.driver().unfinished.lock();
        all.get(&D::ROWS.partition(partition)).cloned()
    }
}

/// Runs a row that was just stored, in the background.
pub fn run_soon<D: Duty>(duty: &D, partition: D::Partition, key: D::Key) {
    let driver = duty.driver();
    let Ok(permit) = Arc::clone(&driver.new_rows).try_acquire_owned() else {
        return resume_later(duty, partition);
    };
    let (duty, job) = (duty.clone(), driver.duties.job_of_one(D::NAME));
    driver.duties.spawn(async move {
        let (duties, _permit) = (&duty.driver().duties, permit);
        let run = async {
            let key = D::ROWS.row(partition, key).key;
            match job.attempt(duties.store().row(&key)).await? {
                Some(row) => run_row(&duty, partition, row, &job).await,
                None => Ok(Left::Nothing),
            }
        };
        let left = duties.while_held(partition.owning_shard(), run).await;
        if left != Some(Ok(Left::Nothing)) {
            resume_later(&duty, partition);
        }
    });
}

/// Runs the rows of a partition in the background, until none is left or this node loses the shard.
pub fn resume<D: Duty>(duty: &D, partition: D::Partition) {
    mark_unfinished(duty, partition).end_pause.notify_one();
}

/// Like [`resume`], but after a pause. For a row that could not be run just now.
pub fn resume_later<D: Duty>(duty: &D, partition: D::Partition) {
    let unfinished = mark_unfinished(duty, partition);
    unfinished.job.change_backlog(|rows| rows + 1);
}

/// Like [`resume`], for many partitions of which few have rows. Returns when all are checked.
pub async fn resume_all<D: Duty>(duty: D, partitions: Vec<D::Partition>) {
    let (store, table) = (duty.driver().duties.store(), D::ROWS);
    for partition in table.without_empty(store, partitions).await {
        resume(&duty, partition);
    }
}

/// Runs each row of a partition once, and waits for that. Rows that are left are resumed later.
///
/// # Errors
/// The partition cannot be read, or a row has failed. A failed row does not stop the others.
pub async fn run_now<D: Duty>(duty: &D, partition: D::Partition) -> Result<(), DutyError> {
    let job = duty.driver().duties.job(D::NAME);
    let left = Box::pin(search(duty, partition, &job)).await;
    if left != Ok(Left::Nothing) {
        let unfinished = mark_unfinished(duty, partition);
        unfinished.job.change_backlog(|_| job.backlog());
    }
    left.map(drop)
}

fn mark_unfinished<D: Duty>(duty: &D, partition: D::Partition) -> Arc<Unfinished> {
    let (duties, mut all) = (&duty.driver().duties, duty.driver().unfinished.lock());
    let unfinished = all.entry(D::ROWS.partition(partition)).or_insert_with(|| {
        let new = Arc::new(Unfinished {
            job: duties.job(D::NAME),
            failing_rows: Mutex::default(),
            has_new_rows: AtomicBool::new(true),
            end_pause: Notify::new(),
        });
        duties.spawn(search_until_empty(duty.clone(), partition, new.clone()));
        new
    });
    unfinished.has_new_rows.store(true, Ordering::SeqCst);
    Arc::clone(unfinished)
}

async fn search_until_empty<D: Duty>(duty: D, partition: D::Partition, state: Arc<Unfinished>) {
    let (driver, shard, mut failures) = (duty.driver(), partition.owning_shard(), 1_u32);
    loop {
        let pause = D::RETRY.pause(failures);
        let round = async {
            timeout(pause, state.end_pause.notified()).await.ok();
            let _turn = driver.searches.acquire().await;
            state.has_new_rows.store(false, Ordering::SeqCst);
            Box::pin(search(&duty, partition, &state.job)).await
        };
        let is_empty = driver.duties.while_held(shard, round).await == Some(Ok(Left::Nothing));
        failures = if is_empty {
            0
        } else {
            failures.saturating_add(1)
        };
        // Decide under the lock, so that a new row either is noticed here or starts another task.
        let mut all = driver.unfinished.lock();
        let is_finished = is_empty && !state.has_new_rows.load(Ordering::SeqCst);
        if is_finished || !driver.duties.holds(shard) {
            all.remove(&D::ROWS.partition(partition));
            return;
        }
    }
}

/// Most partitions are empty, which a store finds out with the least effort for a single row.
async fn has_rows<D: Duty>(duty: &D, partition: D::Partition) -> Result<bool, StoreError> {
    let (store, mut scan) = (duty.driver().duties.store(), D::ROWS.scan(partition));
    Ok(scan.next(store, 1).await?.is_some())
}

/// Runs each row of a partition once. Returns the first error after all rows have had their turn.
async fn search<D: Duty>(duty: &D, partition: D::Partition, job: &Job) -> Result<Left, DutyError> {
    let state = Unfinished::of(duty, partition);
    let failing_rows = state.as_ref().map(|state| &state.failing_rows);
    // A row can be deleted without a success, for example when its work is given up.
    let mut not_found: BTreeSet<RowKey> =
        failing_rows.map_or_else(BTreeSet::new, |rows| rows.lock().keys().cloned().collect());
    if !job.attempt(has_rows(duty, partition)).await? {
        return Ok(Left::Nothing);
    }
    let (store, mut scan) = (duty.driver().duties.store(), D::ROWS.scan(partition));
    let (mut left, mut is_first) = (Ok(Left::Nothing), true);
    while let Some(rows) = job.attempt(scan.next(store, PAGE_ROWS)).await? {
        let is_last = rows.len() < PAGE_ROWS;
        if std::mem::take(&mut is_first) {
            let mut backlog = rows.len() as u64;
            if !is_last {
                let count = D::ROWS.scan(partition).count(store, PAGE_ROWS);
                backlog = count.await.unwrap_or(backlog);
            }
            job.change_backlog(|_| backlog);
        }
        let mut runs = Vec::new();
        for row in rows {
            not_found.remove(&row.raw.key);
            runs.push(run_row(duty, partition, row.raw, job));
        }
        let mut runs = stream::iter(runs).buffer_unordered(D::AT_ONCE);
        while let Some(of_row) = runs.next().await {
            left = left.and_then(|left| Ok(left.max(of_row?)));
        }
        if is_last {
            break;
        }
    }
    job.end_failure();
    if let Some(rows) = failing_rows {
        rows.lock().retain(|key, _| !not_found.contains(key));
    }
    left
}

/// Runs a row, or sets it aside if it is damaged, and reports the result. `job` has the row in its
/// backlog.
async fn run_row<D: Duty>(
    duty: &D,
    partition: D::Partition,
    row: Row,
    job: &Job,
) -> Result<Left, DutyError> {
    let (driver, key) = (duty.driver(), D::Key::from_bytes(&row.key.sort));
    let name = || {
        let key = key.map_or_else(|| format!("key {:02x?}", row.key.sort), D::describe);
        format!("{key} of {} {partition}", D::Partition::KIND)
    };
    let state = Unfinished::of(duty, partition);
    let failing = state.and_then(|state| state.failing_rows.lock().remove(&row.key));
    let own_job = failing.unwrap_or_else(|| driver.duties.job(D::NAME));
    let work = async {
        let wrong_key = || StoreError::corrupt("key", "unknown format");
        let decoded = key.ok_or_else(wrong_key);
        let (key, value) = match decoded.and_then(|key| Ok((key, D::ROWS.decode(&row.value)?))) {
            Ok(decoded) => decoded,
            Err(error) => {
                driver.duties.set_aside::<D>(&row, name(), &error).await?;
                return Ok(Left::Nothing);
            }
        };
        let _slot = driver.slots.acquire().await;
        if !driver.running.lock().insert(row.key.clone()) {
            return Ok(Left::Rows);
        }
        let _running = RunningRow(driver, &row.key);
        match Box::pin(duty.run(partition, key, value)).await? {
            Next::Done(mut writes) => {
                writes.push(D::ROWS.row(partition, key).delete());
                driver.duties.store().write(writes).await?;
                job.part_succeeded();
                Ok(Left::Nothing)
            }
            Next::Wait => Ok(Left::Rows),
            Next::WaitAfterFailure(since) => {
                own_job.take_over_failure(name, since);
                Ok(Left::Rows)
            }
            Next::Queued => Ok::<_, DutyError>(Left::Nothing),
        }
    };
    let left = own_job.attempt_on(name, work).await;
    if left == Ok(Left::Nothing) {
        job.change_backlog(|rows| rows.saturating_sub(1));
    } else if own_job.is_failing() {
        let state = mark_unfinished(duty, partition);
        let mut failing_rows = state.failing_rows.lock();
        if failing_rows.len() < MAX_FAILING_ROWS {
            failing_rows.insert(row.key, own_job);
        }
    }
    left
}

impl Drop for RunningRow<'_> {
    fn drop(&mut self) {
        self.0.running.lock().remove(self.1);
    }
}
