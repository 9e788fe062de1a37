//! The connection of one node to a simulated database, and its faults.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use zajil_storage::{Result, Row, RowKey, RowStore, RowWrite, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use super::{Database, Request, at_once};
use crate::intents::{self, Intent, IntentId, Partitions, StoredRow, Swap, Swapped};

/// A [`RowStore`] that needs several requests for a write, as the CQL store does.
#[derive(Debug)]
pub struct Connection {
    database: Arc<Mutex<Database>>,
    faults: Mutex<Faults>,
}

/// What happens to a request that times out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestFault {
    Lost,
    ResponseLost,
    /// The request arrives with [`Connection::deliver_delayed`].
    Delayed,
}

#[derive(Debug, Default)]
struct Faults {
    sent: usize,
    /// The node freezes when it has sent this many requests.
    limit: Option<usize>,
    frozen: Vec<Waker>,
    /// The number of a request that fails.
    failing: Option<(usize, RequestFault)>,
}

impl Connection {
    /// Connects to a new database, which keeps its values in a store in memory.
    pub fn over(values: Arc<dyn RowStore>) -> Self {
        Self {
            database: Arc::new(Mutex::new(Database::new(values))),
            faults: Mutex::default(),
        }
    }

    /// Connects another node to the same database.
    #[must_use]
    pub fn another(&self) -> Self {
        Self {
            database: Arc::clone(&self.database),
            faults: Mutex::default(),
        }
    }

    /// Lets this many more requests pass, and makes all later ones wait. `None` lets all pass.
    pub fn freeze_after(&self, requests: Option<usize>) {
        let mut faults = self.faults.lock();
        faults.limit = requests.map(|requests| faults.sent + requests);
        faults.frozen.drain(..).for_each(Waker::wake);
    }

    /// Makes the request fail that follows this many others.
    pub fn fail_after(&self, requests: usize, fault: RequestFault) {
        let mut faults = self.faults.lock();
        faults.failing = Some((faults.sent + requests, fault));
    }

    pub fn requests(&self) -> usize {
        self.faults.lock().sent
    }

    pub fn deliver_delayed(&self) {
        let mut database = self.database.lock();
        for request in std::mem::take(&mut database.delayed) {
            database.apply(request);
        }
    }

    /// Whether no row is locked, and no intent is unfinished.
    pub fn is_clean(&self) -> bool {
        let database = self.database.lock();
        database.locks.is_empty() && database.slots.values().all(Intent::is_finished)
    }

    /// Waits until a request may be sent, and returns its fault.
    async fn next_request(&self) -> Option<RequestFault> {
        let turn = poll_fn(|context| {
            let mut faults = self.faults.lock();
            let number = faults.sent;
            if faults.limit == Some(number) {
                faults.frozen.push(context.waker().clone());
                return Poll::Pending;
            }
            faults.sent += 1;
            Poll::Ready(faults.failing.take_if(|(failing, _)| *failing == number))
        });
        turn.await.map(|(_, fault)| fault)
    }

    async fn next_read(&self) -> Result<()> {
        self.next_request().await.map_or(Ok(()), |_| Err(timeout()))
    }

    async fn send(&self, request: Request) -> Swapped {
        let fault = self.next_request().await;
        let mut database = self.database.lock();
        match fault {
            None if database.allows(&request) => {
                database.apply(request);
                return Swapped::Applied;
            }
            None => return Swapped::Refused,
            Some(RequestFault::Lost) => {}
            Some(RequestFault::ResponseLost) => database.apply(request),
            Some(RequestFault::Delayed) => database.delayed.push(request),
        }
        Swapped::Unknown(timeout())
    }

    fn count(&self) -> u64 {
        let mut database = self.database.lock();
        database.counter += 1;
        database.counter
    }
}

fn timeout() -> StoreError {
    StoreError::io("reach the database", "timeout")
}

#[boxed]
impl Partitions for Connection {
    async fn read(&self, key: &RowKey) -> Result<StoredRow> {
        self.next_read().await?;
        Ok(self.database.lock().row(key))
    }

    async fn write_unlocked(&self, rows: &[RowWrite]) -> Swapped {
        self.send(Request::WriteUnlocked(rows.to_vec())).await
    }

    async fn swap(&self, swaps: &[Swap]) -> Swapped {
        self.send(Request::Swap(swaps.to_vec())).await
    }

    async fn put(&self, rows: &[RowWrite], stamp: i64) -> Result<()> {
        match self.send(Request::Put(rows.to_vec(), stamp)).await {
            Swapped::Applied => Ok(()),
            failed => Err(failed.into_error()),
        }
    }

    async fn intent_in(&self, slot: u8) -> Result<Option<Intent>> {
        self.next_read().await?;
        Ok(self.database.lock().slots.get(&slot).cloned())
    }

    async fn swap_intent(&self, before: Option<&Intent>, after: &Intent) -> Swapped {
        let request = Request::SwapIntent(before.cloned(), after.clone());
        self.send(request).await
    }

    async fn unfinished_intents(&self) -> Result<Vec<IntentId>> {
        self.next_read().await?;
        let database = self.database.lock();
        let unfinished = database.slots.values().filter(|one| !one.is_finished());
        Ok(unfinished.map(|intent| intent.id).collect())
    }

    fn stamp(&self) -> i64 {
        self.count().cast_signed()
    }

    fn new_intent_id(&self) -> IntentId {
        let number = self.count();
        let database = self.database.lock();
        let is_free = |slot: &u8| database.slots.get(slot).is_none_or(Intent::is_finished);
        // The first free slot, so that slots are used again as soon as possible.
        let slot = (0..=u8::MAX).find(is_free).unwrap_or_default();
        IntentId(number << 8 | u64::from(slot))
    }

    /// Returns at once: the safety of a write must not depend on time.
    async fn pause(&self, _time: Duration) {}
}

#[boxed]
impl RowStore for Connection {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult> {
        intents::write(self, rows).await
    }

    fn writes_partitions_at_once(&self) -> bool {
        false
    }

    async fn finish_open_writes(&self) -> Result<bool> {
        intents::finish_all(self).await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        let value = intents::visible_value(self, key, self.read(key).await?).await?;
        let key = key.clone();
        Ok(value.map(|value| Row { key, value }))
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>> {
        self.next_read().await?;
        let is_listed = |key: &&RowKey| {
            let is_behind = |after: &[u8]| *key.sort != *after && (*key.sort < *after) == reverse;
            (key.table, &*key.partition) == (table, partition) && after.is_none_or(is_behind)
        };
        let (mut rows, locked) = {
            let database = self.database.lock();
            let keys = database.locks.keys().filter(is_listed);
            let locked = Vec::from_iter(keys.map(|key| (key.clone(), database.row(key))));
            let (values, most) = (&database.values, limit.saturating_add(locked.len()));
            let mut rows = at_once(values.rows(table, partition, after, most, reverse));
            rows.retain(|row| !database.locks.contains_key(&row.key));
            (rows, locked)
        };
        intents::add_locked(self, &mut rows, locked).await?;
        if reverse {
            rows.reverse();
        }
        rows.truncate(limit);
        Ok(rows)
    }
}
