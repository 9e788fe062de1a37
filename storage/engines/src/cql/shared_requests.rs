//! Requests that the writers of a node's groups share: small writes, and the read of the lease.
//!
//! Writers whose appends can wait begin on a common beat. So their log rows go into one request,
//! they get its response together, and they also share each following step. A request contains only
//! what has arrived before it is sent. The read of the lease relies on that.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant, sleep};
use zajil_model::id::SHARDS;
use zajil_storage::{Result, RowKey, StoreError, WRITE_INTERVAL};
use zajil_tasks::SpawnBoxed as _;

use super::db::CqlDatabase;
use super::either_values::EitherValues;
use super::lifetime::GroupLifetime;
use super::log_table::LogColumns;
use super::request_error::RequestError;
use super::retry::retry_until_success;
use super::row_table::{self, MAX_PARTITIONS, MAX_SHARED_BYTES, OwnedPut};
use super::statements::RequestKind;

/// Time for the other writers that were woken at the same moment: the shortest that a timer has.
const LINGER: Duration = Duration::from_millis(1);

/// Number of waiting jobs at which writers wait for room: one for each writer that a node can have.
const MAX_JOBS: usize = SHARDS as usize;

/// Whether an append may wait for others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    Soon,
    Now,
}

/// Unconditional writes to the log or to rows, which fit into one request.
pub(super) struct PlainRequest {
    pub(super) values: Vec<EitherValues<LogColumns, OwnedPut>>,
    pub(super) partitions: usize,
    pub(super) bytes: usize,
}

#[derive(Clone, derive_more::Debug)]
#[debug("SharedRequests")]
pub(super) struct SharedRequests {
    db: Arc<CqlDatabase>,
    jobs: mpsc::Sender<Job>,
    first_beat: Instant,
}

type Reply<T> = oneshot::Sender<Result<T, RequestError>>;

enum Job {
    Write(Arc<PlainRequest>, Reply<()>),
    Read(RowKey, Urgency, Reply<Option<Vec<u8>>>),
}

#[derive(Default)]
struct SharedWrite {
    requests: Vec<Arc<PlainRequest>>,
    replies: Vec<Reply<()>>,
}

impl SharedRequests {
    /// Starts a task, which ends when the last clone is dropped.
    pub(super) fn start(db: Arc<CqlDatabase>, handle: &Handle) -> Self {
        let (jobs, waiting) = mpsc::channel(MAX_JOBS);
        handle.spawn_boxed(gather(Arc::clone(&db), handle.clone(), waiting));
        Self {
            db,
            jobs,
            first_beat: Instant::now(),
        }
    }

    pub(super) fn next_beat(&self) -> Instant {
        let now = Instant::now();
        let since_last = (now - self.first_beat).as_nanos() % WRITE_INTERVAL.as_nanos();
        now + WRITE_INTERVAL - Duration::from_nanos(since_last as u64)
    }

    /// Repeats a write until it is durable. Only the first attempt is shared, so that a partition
    /// which keeps failing delays no other group.
    pub(super) async fn write(
        &self,
        lifetime: &GroupLifetime,
        what: &'static str,
        request: PlainRequest,
        urgency: Urgency,
    ) -> Result<()> {
        lifetime.ensure_open()?;
        let alone = [Arc::new(request)];
        let job = |reply| Job::Write(Arc::clone(&alone[0]), reply);
        if urgency == Urgency::Soon && self.ask(job).await.is_ok() {
            return Ok(());
        }
        retry_until_success(lifetime, what, || send(&self.db, &alone)).await
    }

    /// Reads a row from a quorum, with a request that begins after this call.
    pub(super) async fn read(
        &self,
        key: &RowKey,
        urgency: Urgency,
    ) -> Result<Option<Vec<u8>>, RequestError> {
        self.ask(|reply| Job::Read(key.clone(), urgency, reply))
            .await
    }

    async fn ask<T>(&self, job: impl FnOnce(Reply<T>) -> Job) -> Result<T, RequestError> {
        let (reply, response) = oneshot::channel();
        // If the task has ended, the reply is dropped with the job.
        self.jobs.send(job(reply)).await.ok();
        let closed = |_| Err(RequestError::unknown_outcome(&StoreError::Closed));
        response.await.unwrap_or_else(closed)
    }
}

impl SharedWrite {
    fn has_room(&self, new: &PlainRequest) -> bool {
        let all = || self.requests.iter().map(Arc::as_ref).chain([new]);
        all().map(|request| request.partitions).sum::<usize>() <= MAX_PARTITIONS
            && all().map(|request| request.bytes).sum::<usize>() <= MAX_SHARED_BYTES
    }
}

async fn gather(db: Arc<CqlDatabase>, handle: Handle, mut waiting: mpsc::Receiver<Job>) {
    while let Some(first) = waiting.recv().await {
        if !matches!(first, Job::Read(_, Urgency::Now, _)) {
            sleep(LINGER).await;
        }
        let others = std::iter::from_fn(|| waiting.try_recv().ok()).take(MAX_JOBS);
        let mut writes: Vec<SharedWrite> = Vec::new();
        let mut reads: BTreeMap<RowKey, Vec<_>> = BTreeMap::new();
        for job in std::iter::once(first).chain(others) {
            match job {
                Job::Read(key, _, reply) => reads.entry(key).or_default().push(reply),
                Job::Write(request, reply) => {
                    let with_room = writes.iter().position(|write| write.has_room(&request));
                    let index = with_room.unwrap_or(writes.len());
                    writes.extend(with_room.is_none().then(SharedWrite::default));
                    writes[index].requests.push(request);
                    writes[index].replies.push(reply);
                }
            }
        }
        for SharedWrite { requests, replies } in writes {
            let db = Arc::clone(&db);
            handle.spawn_boxed(async move { answer(replies, &send(&db, &requests).await) });
        }
        for (key, replies) in reads {
            let db = Arc::clone(&db);
            handle.spawn_boxed(async move {
                let read = row_table::read_with(&db, &db.statements.row_reads.get, &key);
                answer(replies, &read.await.map(|row| row.value));
            });
        }
    }
}

fn answer<T: Clone>(replies: Vec<Reply<T>>, result: &Result<T, RequestError>) {
    for reply in replies {
        // The caller may have stopped waiting.
        reply.send(result.clone()).ok();
    }
}

/// Sends writes in one request, once.
pub(super) async fn send(
    db: &CqlDatabase,
    requests: &[Arc<PlainRequest>],
) -> Result<(), RequestError> {
    let (mut writes, mut partitions) = (Vec::new(), 0);
    for request in requests {
        partitions += request.partitions;
        writes.extend(request.values.iter().map(|values| match values {
            EitherValues::Left(_) => (&db.statements.log.put, values),
            EitherValues::Right(_) => (&db.statements.row_writes.put, values),
        }));
    }
    if let [(statement, values)] = writes[..] {
        return db.write(statement, values).await;
    }
    let written = db.batch(RequestKind::Append, partitions, writes);
    written.await.map(drop)
}
