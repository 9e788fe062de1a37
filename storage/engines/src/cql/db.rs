//! Connection to the CQL database: executes and counts requests, and converts their errors.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use scylla::client::PoolSize;
use scylla::client::session::Session;
use scylla::client::session_builder::SessionBuilder;
use scylla::deserialize::row::DeserializeRow;
use scylla::errors::ExecutionError;
use scylla::frame::Compression;
use scylla::response::PagingState;
use scylla::response::query_result::QueryResult;
use scylla::serialize::row::SerializeRow;
use scylla::statement::batch::{Batch, BatchType};
use scylla::value::{CqlValue, Row};
use zajil_model::time::{Clock, Mono};
use zajil_storage::{Result, StoreError, metrics};

use super::config::{CqlConfig, CqlOpenError, Unreachable};
use super::request_error::RequestError;
use super::statements::{Prepared, Profiles, RequestKind, Statements};
use super::{schema, tls};

/// Number of connections to each processor core of a database server. ScyllaDB calls such a core a
/// shard. With only one connection, large appends would wait for each other.
const CONNECTIONS: NonZeroUsize = NonZeroUsize::new(2).expect("more than none");

/// Interval between probes of a connection.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// Time after which a connection without a response to a probe is closed. An overloaded server may
/// need some seconds to respond. Requests avoid such a server sooner, see
/// [`super::silent_servers`].
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Factor by which each page of a scan is larger than the previous page. Most scans need one or two
/// rows, but some need all.
const PAGE_GROWTH: i32 = 8;

/// Pause before the first retry of a request. Later pauses are longer, so that retries do not
/// overload a database that restarts.
pub(super) const INITIAL_BACKOFF: Duration = Duration::from_millis(50);

/// Longest pause between retries. Short enough to notice soon that the database is back.
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// Returns the pause after the next failure.
pub(super) fn next_backoff(pause: Duration) -> Duration {
    (pause * 2).min(MAX_BACKOFF)
}

#[derive(derive_more::Debug)]
#[debug("CqlDatabase")]
pub(super) struct CqlDatabase {
    pub(super) session: Session,
    pub(super) statements: Statements,
    pub(super) clock: Arc<dyn Clock>,
    profiles: Profiles,
    /// Highest timestamp that a row write has had so far.
    stamped: AtomicI64,
    /// Number of requests by kind.
    sent: [AtomicU64; RequestKind::ALL.len()],
    /// Whether the last attempt to complete interrupted writes failed.
    pub(super) intents_fail: AtomicBool,
    /// Time since which every request has failed, in nanoseconds of the clock; 0 if the last one
    /// succeeded.
    failing: AtomicU64,
}

impl CqlDatabase {
    /// Connects and creates missing tables.
    pub(super) async fn connect(config: &CqlConfig) -> Result<Self, CqlOpenError> {
        schema::check_name(&config.keyspace)?;
        let session = session(config).await?;
        let datacenter = datacenter(&session, config)?;
        warn_of_unused_servers(&session, &datacenter);
        let copies = schema::prepare(&session, config, &datacenter).await?;
        let profiles = Profiles::new(&datacenter, copies, config.timeouts);
        let statements = Box::pin(Statements::prepare(&session, &profiles, &config.keyspace)).await;
        let statements = statements.map_err(|error| CqlOpenError::Step {
            operation: "prepare the statements".to_owned(),
            reason: error.to_string(),
        })?;
        let db = Self {
            session,
            statements,
            clock: Arc::clone(&config.clock),
            profiles,
            stamped: AtomicI64::new(0),
            sent: Default::default(),
            intents_fail: AtomicBool::new(false),
            failing: AtomicU64::new(0),
        };
        super::datacenter::claim(&db, &config.keyspace, &datacenter).await?;
        Ok(db)
    }

    pub(super) fn requests(&self) -> Vec<(&'static str, u64)> {
        let count =
            |(kind, sent): (RequestKind, &AtomicU64)| (kind.label(), sent.load(Ordering::Relaxed));
        RequestKind::ALL
            .into_iter()
            .zip(&self.sent)
            .map(count)
            .collect()
    }

    /// Returns how long all requests have failed, or `None` if the last one succeeded.
    pub(super) fn failing_for(&self) -> Option<Duration> {
        let since = self.failing.load(Ordering::Relaxed);
        (since != 0).then(|| self.clock.mono().since(Mono::from_nanos(since)))
    }

    /// Returns a timestamp for an unconditional write, higher than all before.
    pub(super) fn stamp(&self) -> i64 {
        let now = self.clock.now().as_micros();
        let later = |last: i64| Some(now.max(last + 1));
        let before = self
            .stamped
            .try_update(Ordering::AcqRel, Ordering::Acquire, later);
        now.max(before.unwrap_or_default() + 1)
    }

    /// Registers a timestamp that another writer has used. All timestamps that
    /// [`stamp`](Self::stamp) returns later are higher.
    pub(super) fn observe_stamp(&self, stamp: i64) {
        self.stamped.fetch_max(stamp, Ordering::AcqRel);
    }

    /// Executes an unconditional write.
    pub(super) async fn write(
        &self,
        prepared: &Prepared,
        values: impl SerializeRow,
    ) -> Result<(), RequestError> {
        self.execute(prepared, values).await.map(drop)
    }

    /// Executes a conditional write. Returns whether the condition held.
    pub(super) async fn write_if(
        &self,
        prepared: &Prepared,
        values: impl SerializeRow,
    ) -> Result<bool, RequestError> {
        applied(self.execute(prepared, values).await?)
            .map_err(|error| RequestError::unknown_outcome(&error))
    }

    async fn execute(
        &self,
        prepared: &Prepared,
        values: impl SerializeRow,
    ) -> Result<QueryResult, RequestError> {
        let timer = RequestTimer::start(self, prepared.kind, 1);
        let result = self
            .session
            .execute_unpaged(&prepared.statement, values)
            .await;
        timer.answered(result)
    }

    /// Executes several writes to this number of partitions in one batch. Returns whether their
    /// conditions held.
    pub(super) async fn batch<V: SerializeRow>(
        &self,
        kind: RequestKind,
        partitions: usize,
        writes: Vec<(&Prepared, V)>,
    ) -> Result<bool, RequestError> {
        let timer = RequestTimer::start(self, kind, partitions);
        let mut batch = Batch::new(BatchType::Unlogged);
        batch.set_execution_profile_handle(Some(self.profiles.handle(kind)));
        batch.set_is_idempotent(kind != RequestKind::Conditional);
        let mut values = Vec::with_capacity(writes.len());
        for (prepared, value) in writes {
            batch.append_statement(prepared.statement.clone());
            values.push(value);
        }
        let result = timer.answered(self.session.batch(&batch, values).await)?;
        if kind != RequestKind::Conditional {
            return Ok(true);
        }
        applied(result).map_err(|error| RequestError::unknown_outcome(&error))
    }

    /// Returns the first row of a read.
    pub(super) async fn read_first<R>(
        &self,
        prepared: &Prepared,
        values: impl SerializeRow,
    ) -> Result<Option<R>, RequestError>
    where
        R: for<'frame> DeserializeRow<'frame, 'frame>,
    {
        let rows = self.execute(prepared, values).await?.into_rows_result();
        let rows = rows.map_err(|error| RequestError::unreadable(&error))?;
        rows.maybe_first_row::<R>()
            .map_err(|error| RequestError::unreadable(&error))
    }

    /// Visits the rows of a read until `visit` breaks. Pages begin with `first_page` rows and grow.
    pub(super) fn scan<R>(
        &self,
        prepared: &Prepared,
        first_page: usize,
        values: impl SerializeRow,
        visit: impl FnMut(R) -> ControlFlow<()>,
    ) -> impl Future<Output = Result<(), RequestError>>
    where
        R: for<'frame> DeserializeRow<'frame, 'frame>,
    {
        self.scan_partitions(prepared, 1, first_page, values, visit)
    }

    /// Like [`scan`](Self::scan), for a read that names this number of partitions.
    pub(super) async fn scan_partitions<R>(
        &self,
        prepared: &Prepared,
        partitions: usize,
        first_page: usize,
        values: impl SerializeRow,
        mut visit: impl FnMut(R) -> ControlFlow<()>,
    ) -> Result<(), RequestError>
    where
        R: for<'frame> DeserializeRow<'frame, 'frame>,
    {
        let mut statement = prepared.statement.clone();
        let most = statement.get_page_size();
        let mut page = i32::try_from(first_page).unwrap_or(most).clamp(1, most);
        let mut paging = PagingState::start();
        loop {
            statement.set_page_size(page);
            let timer = RequestTimer::start(self, prepared.kind, partitions);
            let answer = self
                .session
                .execute_single_page(&statement, &values, paging)
                .await;
            let (result, rest) = match answer {
                Ok((result, rest)) => (timer.answered(Ok(result))?, rest),
                Err(error) => return timer.answered(Err(error)).map(drop),
            };
            let rows = result
                .into_rows_result()
                .map_err(|error| RequestError::unreadable(&error))?;
            for row in rows
                .rows::<R>()
                .map_err(|error| RequestError::unreadable(&error))?
            {
                if visit(row.map_err(|error| RequestError::unreadable(&error))?).is_break() {
                    return Ok(());
                }
            }
            match rest.into_paging_control_flow() {
                ControlFlow::Break(()) => return Ok(()),
                ControlFlow::Continue(next) => paging = next,
            }
            page = (page * PAGE_GROWTH).min(most);
        }
    }
}

/// Measures and counts a request.
struct RequestTimer<'a> {
    db: &'a CqlDatabase,
    kind: RequestKind,
    begun: Mono,
}

impl<'a> RequestTimer<'a> {
    fn start(db: &'a CqlDatabase, kind: RequestKind, partitions: usize) -> Self {
        metrics::cql_sent(kind.label(), partitions);
        db.sent[kind as usize].fetch_add(1, Ordering::Relaxed);
        Self {
            db,
            kind,
            begun: db.clock.mono(),
        }
    }

    fn answered(
        self,
        result: Result<QueryResult, ExecutionError>,
    ) -> Result<QueryResult, RequestError> {
        match result {
            Ok(result) => {
                result
                    .warnings()
                    .for_each(|warning| tracing::warn!(warning, "the database sent a warning"));
                self.db.failing.store(0, Ordering::Relaxed);
                self.done("ok");
                Ok(result)
            }
            Err(error) => {
                let failed = RequestError::new(self.kind, &error);
                let (never, since) = (0, self.begun.as_nanos().max(1));
                let order = Ordering::Relaxed;
                // Ignore the result: if the time is already set, earlier requests have failed, too.
                self.db
                    .failing
                    .compare_exchange(never, since, order, order)
                    .ok();
                self.done(if failed.had_no_effect {
                    "refused"
                } else {
                    "unknown"
                });
                Err(failed)
            }
        }
    }

    fn done(&self, outcome: &'static str) {
        let took = self.db.clock.mono().since(self.begun);
        metrics::cql_answered(self.kind.label(), outcome, took);
    }
}

/// Returns whether the condition of a write held. That is the first column of the response; the
/// other columns vary.
pub(super) fn applied(result: QueryResult) -> Result<bool> {
    let corrupt = |detail: String| StoreError::corrupt("response to a conditional write", detail);
    let rows = result
        .into_rows_result()
        .map_err(|error| corrupt(error.to_string()))?;
    let row = rows
        .first_row::<Row>()
        .map_err(|error| corrupt(error.to_string()))?;
    match row.columns.first() {
        Some(Some(CqlValue::Boolean(applied))) => Ok(*applied),
        other => Err(corrupt(format!("the first column is {other:?}"))),
    }
}

/// Connects through the first contact point that responds.
pub(super) async fn session(config: &CqlConfig) -> Result<Session, CqlOpenError> {
    if config.contact_points.is_empty() {
        return Err(CqlOpenError::NoContactPoint);
    }
    let tls_context = config.tls.as_ref().map(tls::TlsConfig::load).transpose()?;
    let mut unreachable = Vec::new();
    // Try each contact point separately, so that the error contains a reason for each. One server
    // is enough, because the driver discovers the others.
    for contact_point in &config.contact_points {
        let mut builder = SessionBuilder::new()
            .known_node(contact_point)
            .tls_context(tls_context.clone())
            .pool_size(PoolSize::PerShard(CONNECTIONS))
            .compression(Some(Compression::Lz4))
            .connection_timeout(config.timeouts.connect)
            .keepalive_interval(KEEPALIVE_INTERVAL)
            .keepalive_timeout(KEEPALIVE_TIMEOUT);
        if let Some(credentials) = &config.credentials {
            builder = builder.user(&credentials.user, &credentials.password);
        }
        match builder.build().await {
            Ok(session) => return Ok(session),
            Err(error) => {
                let mut reason = error.to_string();
                if let Some(remedy) = tls::remedy(config.tls.as_ref(), &reason) {
                    reason = format!("{reason}; {remedy}");
                }
                unreachable.push(Unreachable {
                    contact_point: contact_point.clone(),
                    reason,
                });
            }
        }
    }
    Err(CqlOpenError::Unreachable(unreachable))
}

/// Names the servers without a connection. The driver leaves them out silently, also if their
/// certificate is wrong.
fn warn_of_unused_servers(session: &Session, datacenter: &str) {
    for node in session.get_cluster_state().get_nodes_info() {
        if node.datacenter.as_deref() == Some(datacenter) && !node.is_connected() {
            tracing::warn!(
                server = %node.address,
                "cannot connect to a database server: it is down, or a certificate is refused"
            );
        }
    }
}

pub(super) fn datacenter(session: &Session, config: &CqlConfig) -> Result<String, CqlOpenError> {
    let state = session.get_cluster_state();
    let mut available: Vec<String> = state
        .get_nodes_info()
        .iter()
        .filter_map(|node| node.datacenter.clone())
        .collect();
    available.sort_unstable();
    available.dedup();
    match &config.datacenter {
        None if available.len() == 1 => Ok(available.remove(0)),
        None => Err(CqlOpenError::Datacenter {
            named: String::new(),
            available,
        }),
        Some(named) if available.contains(named) => Ok(named.clone()),
        Some(named) => Err(CqlOpenError::Datacenter {
            named: named.clone(),
            available,
        }),
    }
}
