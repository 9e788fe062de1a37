//! Nodes that make one request at a time to a simulated database, and the history of their calls.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use zajil_storage::{Row, RowKey, RowStore, RowWrite, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use super::model::{self, Call, Outcome, Rows};
use super::{EVENT, NAME, ROUTE, USER_1, USER_2, key};
use crate::intents::simulated::Connection;

#[derive(Clone, Debug)]
pub(super) enum Action {
    Write(Vec<RowWrite>),
    /// Reads the first user.
    Read,
    FinishAll,
}

pub(super) struct World {
    pub(super) values: Arc<Values>,
    db: Connection,
    before: Rows,
    nodes: Vec<Node>,
    history: Vec<Call>,
    time: usize,
}

/// Carries out one action.
struct Node {
    connection: Arc<Connection>,
    action: Action,
    start: usize,
    running: Option<BoxFuture<'static, Option<Outcome>>>,
}

impl World {
    pub(super) fn new(before: &[RowWrite]) -> Self {
        let values = Arc::new(Values::default());
        now(values.write(before.to_vec())).unwrap();
        let before = values.0.lock().clone();
        Self {
            db: Connection::over(values.clone()),
            values,
            before,
            nodes: Vec::new(),
            history: Vec::new(),
            time: 0,
        }
    }

    /// Returns the number of a new node, which has not made a request yet.
    pub(super) fn start(&mut self, action: Action) -> usize {
        let connection = Arc::new(self.db.another());
        let running = Some(run(Arc::clone(&connection), action.clone()).boxed());
        let start = self.tick();
        self.nodes.push(Node {
            connection,
            action,
            start,
            running,
        });
        self.nodes.len() - 1
    }

    pub(super) fn connection(&self, node: usize) -> &Connection {
        &self.nodes[node].connection
    }

    /// Lets a node make some requests. Returns whether it has more to do.
    pub(super) fn advance(&mut self, node: usize, requests: usize) -> bool {
        let (end, node) = (self.tick(), &mut self.nodes[node]);
        let Some(running) = &mut node.running else {
            return false;
        };
        node.connection.freeze_after(Some(requests));
        let Poll::Ready(outcome) = running.poll_unpin(&mut Context::from_waker(Waker::noop()))
        else {
            return true;
        };
        node.connection.freeze_after(None);
        node.running = None;
        let start = node.start;
        let call = |outcome| Call {
            start,
            end,
            outcome,
        };
        self.history.extend(outcome.map(call));
        false
    }

    pub(super) fn end(&mut self, node: usize) {
        assert!(!self.advance(node, 1_000));
    }

    /// Runs actions one after the other. They must succeed, without a sweep.
    pub(super) fn run_all(&mut self, actions: &[Action]) {
        for action in actions {
            let (node, calls) = (self.start(action.clone()), self.history.len());
            self.end(node);
            let outcome = self.history.get(calls).map(|call| &call.outcome);
            let has_failed = matches!(outcome, None | Some(Outcome::Write(_, None)));
            assert!(
                !has_failed || matches!(action, Action::FinishAll),
                "{action:?}"
            );
        }
    }

    /// Reads all rows before and after a recovery. Nodes that have not ended count as dead.
    pub(super) fn recover_and_check(mut self) {
        let seen = self.read_all();
        assert_eq!(now(self.db.finish_open_writes()), Ok(true));
        assert_eq!(self.read_all(), seen, "the recovery has changed rows");
        assert!(self.db.is_clean());
        assert_eq!(*self.values.0.lock(), seen);
        for node in self.nodes.into_iter().filter(|node| node.running.is_some()) {
            if let Action::Write(rows) = node.action {
                self.history.push(Call {
                    start: node.start,
                    end: usize::MAX,
                    outcome: Outcome::Write(rows, None),
                });
            }
        }
        let calls = Vec::from_iter(&self.history);
        assert!(model::is_linearizable(&self.before, &calls), "{calls:?}");
    }

    fn read_all(&mut self) -> Rows {
        let read = |row| now(self.db.row(&key(row))).unwrap();
        let rows = [USER_1, USER_2, NAME, ROUTE, EVENT].into_iter();
        let rows = Rows::from_iter(rows.filter_map(read).map(|row| (row.key, row.value)));
        let (time, outcome) = (self.tick(), Outcome::ReadAll(rows.clone()));
        self.history.push(Call {
            start: time,
            end: time,
            outcome,
        });
        rows
    }

    const fn tick(&mut self) -> usize {
        self.time += 1;
        self.time
    }
}

/// Runs a call that never waits.
pub(super) fn now<T>(call: impl Future<Output = T>) -> T {
    call.now_or_never().unwrap()
}

async fn run(db: Arc<Connection>, action: Action) -> Option<Outcome> {
    match action {
        Action::Write(rows) => Some(Outcome::Write(rows.clone(), db.write(rows).await.ok())),
        Action::Read => {
            let row = db.row(&key(USER_1)).await.ok()?;
            Some(Outcome::Read(key(USER_1), row.map(|row| row.value)))
        }
        Action::FinishAll => db.finish_open_writes().await.ok().and(None),
    }
}

/// The values of the database. A whole store would make the tests several times as slow.
#[derive(Debug, Default)]
pub(super) struct Values(Mutex<Rows>);

#[boxed]
impl RowStore for Values {
    async fn write(&self, writes: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        let mut rows = self.0.lock();
        for write in &writes {
            let (key, current) = (write.key.clone(), rows.get(&write.key).cloned());
            if zajil_storage::is_violated(&write.condition, current.as_deref()) {
                return Ok(WriteResult::Conflict { key, current });
            }
        }
        for RowWrite { key, value, .. } in writes {
            rows.remove(&key);
            rows.extend(value.map(|value| (key, value)));
        }
        Ok(WriteResult::Applied)
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
        let (value, key) = (self.0.lock().get(key).cloned(), key.clone());
        Ok(value.map(|value| Row { key, value }))
    }

    async fn rows(
        &self,
        _: Table,
        _: &[u8],
        _: Option<&[u8]>,
        _: usize,
        _: bool,
    ) -> Result<Vec<Row>, StoreError> {
        Err(StoreError::Invalid("these tests list no rows".into()))
    }
}
