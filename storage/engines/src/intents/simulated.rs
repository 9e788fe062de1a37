//! A database in memory that changes one partition at a time, so that tests can interrupt a write
//! of rows after each request. The writes and reads themselves are those of the CQL store.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::FutureExt as _;
use zajil_storage::{RowKey, RowStore, RowWrite, is_violated};

use super::{Intent, StoredRow, Swap};

mod connection;

pub use connection::{Connection, RequestFault};

/// The data that several [`Connection`]s share.
#[derive(Debug)]
struct Database {
    /// Has the values, including those of locked rows. Its calls must not wait.
    values: Arc<dyn RowStore>,
    locks: BTreeMap<RowKey, Vec<u8>>,
    stamps: BTreeMap<RowKey, i64>,
    slots: BTreeMap<u8, Intent>,
    /// Source of timestamps and ids.
    counter: u64,
    /// Requests that have timed out, and are still on their way.
    delayed: Vec<Request>,
}

/// A request that changes the database.
#[derive(Debug)]
enum Request {
    WriteUnlocked(Vec<RowWrite>),
    Swap(Vec<Swap>),
    Put(Vec<RowWrite>, i64),
    SwapIntent(Option<Intent>, Intent),
}

impl Database {
    fn new(values: Arc<dyn RowStore>) -> Self {
        Self {
            values,
            locks: BTreeMap::new(),
            stamps: BTreeMap::new(),
            slots: BTreeMap::new(),
            counter: 0,
            delayed: Vec::new(),
        }
    }

    fn row(&self, key: &RowKey) -> StoredRow {
        StoredRow {
            value: at_once(self.values.row(key)).map(|row| row.value),
            lock: self.locks.get(key).cloned(),
        }
    }

    fn set(&self, key: RowKey, value: Option<Vec<u8>>) {
        let write = RowWrite {
            value,
            ..RowWrite::delete(key)
        };
        at_once(self.values.write(vec![write]));
    }

    /// Carries out a request if its conditions hold.
    fn apply(&mut self, request: Request) {
        if !self.allows(&request) {
            return;
        }
        match request {
            Request::WriteUnlocked(rows) => {
                at_once(self.values.write(rows));
            }
            Request::Swap(swaps) => {
                for Swap { key, after, .. } in swaps {
                    self.locks.remove(&key);
                    self.locks
                        .extend(after.lock.map(|lock| (key.clone(), lock)));
                    self.set(key, after.value);
                }
            }
            Request::Put(rows, stamp) => {
                for row in rows {
                    if self.stamps.get(&row.key) <= Some(&stamp) {
                        self.stamps.insert(row.key.clone(), stamp);
                        self.set(row.key, row.value);
                    }
                }
            }
            Request::SwapIntent(_, after) => {
                self.slots.insert(after.id.slot(), after);
            }
        }
    }

    fn allows(&self, request: &Request) -> bool {
        let header = |intent: &Intent| (intent.id, intent.state);
        match request {
            Request::WriteUnlocked(rows) => rows.iter().all(|write| {
                let row = self.row(&write.key);
                row.lock.is_none() && !is_violated(&write.condition, row.value.as_deref())
            }),
            Request::Swap(swaps) => swaps.iter().all(|swap| self.row(&swap.key) == swap.before),
            Request::Put(..) => true,
            Request::SwapIntent(before, after) => {
                self.slots.get(&after.id.slot()).map(header) == before.as_ref().map(header)
            }
        }
    }
}

fn at_once<T>(call: impl Future<Output = Result<T, zajil_storage::StoreError>>) -> T {
    let result = call.now_or_never().expect("the store is in memory");
    result.expect("the store is open")
}
