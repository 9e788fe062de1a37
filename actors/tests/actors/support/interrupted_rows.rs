//! Rows in a simulated database, whose next write of several partitions a test can interrupt.

use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use zajil_storage::{
    Condition, Row, RowKey, RowStore, RowWrite, Store, StoreError, Table, WriteResult,
};
use zajil_storage_engines::{Connection, MemoryStore};
use zajil_tasks::boxed;

use super::faulty_store::FaultyStore;

#[derive(derive_more::Debug)]
#[debug("InterruptedRows")]
pub(crate) struct InterruptedRows {
    database: Connection,
    steps: Mutex<Option<usize>>,
    frozen: Mutex<Option<FrozenWrite>>,
}

/// A write whose caller has got an error. Drop it to let its node die.
pub(crate) struct FrozenWrite {
    connection: Arc<Connection>,
    rest: BoxFuture<'static, Result<WriteResult, StoreError>>,
}

impl FrozenWrite {
    pub(crate) async fn wake(self) {
        self.connection.freeze_after(None);
        self.rest.await.ok();
    }
}

impl InterruptedRows {
    /// Also returns a store for engines, which has these rows.
    pub(crate) fn in_store() -> (Arc<Self>, Arc<dyn Store>) {
        let memory = Arc::new(MemoryStore::new());
        let rows = Arc::new(Self {
            database: Connection::over(memory.clone()),
            steps: Mutex::default(),
            frozen: Mutex::default(),
        });
        (rows.clone(), Arc::new(FaultyStore::with_rows(memory, rows)))
    }

    /// Freezes the next write that needs an intent when it has made this many requests.
    pub(crate) fn interrupt_next_write(&self, steps: usize) {
        *self.steps.lock() = Some(steps);
    }

    pub(crate) fn interrupted(&self) -> Option<FrozenWrite> {
        self.frozen.lock().take()
    }

    /// Does what the sweeps of a database do within a minute.
    pub(crate) async fn recover(&self) {
        assert_eq!(self.database.finish_open_writes().await, Ok(true));
        assert!(self.database.is_clean());
    }
}

fn needs_intent(rows: &[RowWrite]) -> bool {
    let is_apart = |pair: &[RowWrite]| {
        let [one, next] = [&pair[0].key, &pair[1].key];
        (one.table, &one.partition) != (next.table, &next.partition)
    };
    let needs_lock =
        |row: &RowWrite| row.condition != Condition::None || row.key.table == Table::Sessions;
    rows.windows(2).any(is_apart) && rows.iter().any(needs_lock)
}

#[boxed]
impl RowStore for InterruptedRows {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        let Some(steps) = self.steps.lock().take_if(|_| needs_intent(&rows)) else {
            return self.database.write(rows).await;
        };
        let connection = Arc::new(self.database.another());
        connection.freeze_after(Some(steps));
        let writer = Arc::clone(&connection);
        let mut rest = async move { writer.write(rows).await }.boxed();
        (&mut rest).now_or_never().unwrap_or_else(|| {
            *self.frozen.lock() = Some(FrozenWrite { connection, rest });
            Err(StoreError::io("write rows", "the node is frozen"))
        })
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
        self.database.row(key).await
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>, StoreError> {
        let rows = self.database.rows(table, partition, after, limit, reverse);
        rows.await
    }
}
