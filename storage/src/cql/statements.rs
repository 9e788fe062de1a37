//! Prepared CQL statements, and the timeouts, consistency and retries for each kind of request.

use scylla::client::execution_profile::{ExecutionProfile, ExecutionProfileHandle};
use scylla::client::session::Session;
use scylla::errors::PrepareError;
use scylla::policies::load_balancing::{DefaultPolicy, LoadBalancingPolicy};
use scylla::policies::retry::{DefaultRetryPolicy, FallthroughRetryPolicy};
use scylla::policies::speculative_execution::SimpleSpeculativeExecutionPolicy;
use scylla::statement::prepared::PreparedStatement;
use scylla::statement::{Consistency, SerialConsistency};
use std::sync::Arc;
use std::time::Duration;

use super::config::Timeouts;
use super::schema::Copies;
use super::silent_servers::{AvoidSilentServers, SilentServers};
use RequestKind::{Append, Conditional, Read, Scan, Serial};

/// Maximum number of rows in a page of a scan: some hundred KiB.
const PAGE_ROWS: i32 = 256;

/// Time after which another server gets the same request, because the first one may be frozen.
/// Healthy servers respond in a tenth of this time. Overloaded servers get at most twice as many
/// requests.
const SECOND_SERVER_AFTER: Duration = Duration::from_millis(300);

zajil_model::listed_enum! {
    /// Determines the timeout of a request, and whether it may be repeated.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub(super) enum RequestKind {
        /// Unconditional write of absolute values. It may be repeated.
        Append => "append",
        /// Conditional write. The driver never repeats it.
        Conditional => "lwt",
        /// Read that sees all acknowledged conditional writes, and completes those in progress.
        Serial => "serial",
        /// Read of a few rows.
        Read => "read",
        /// Read of many rows.
        Scan => "scan",
    }
}

/// Execution settings for each kind of request.
#[derive(Debug)]
pub(super) struct Profiles {
    policy: Arc<dyn LoadBalancingPolicy>,
    silent: Arc<SilentServers>,
    timeouts: Timeouts,
}

impl Profiles {
    /// Creates settings with which requests go to replicas of the data in this datacenter.
    pub(super) fn new(datacenter: &str, copies: Copies, timeouts: Timeouts) -> Self {
        let policy = DefaultPolicy::builder()
            // With `SimpleStrategy`, do not select replicas: the driver may find none in this
            // datacenter, and would log that for each request.
            .token_aware(copies.are_by_datacenter)
            .prefer_datacenter(datacenter.to_owned())
            .permit_dc_failover(false)
            .build();
        Self {
            policy,
            silent: Arc::default(),
            timeouts,
        }
    }

    pub(super) fn handle(&self, kind: RequestKind) -> ExecutionProfileHandle {
        let consistency = match kind {
            RequestKind::Serial => Consistency::LocalSerial,
            RequestKind::Append
            | RequestKind::Conditional
            | RequestKind::Read
            | RequestKind::Scan => Consistency::LocalQuorum,
        };
        // The driver sends a second request only for statements that are marked as idempotent.
        // Conditional writes are not.
        let second_try = SimpleSpeculativeExecutionPolicy {
            max_retry_count: 1,
            retry_interval: SECOND_SERVER_AFTER,
        };
        let policy = AvoidSilentServers {
            policy: Arc::clone(&self.policy),
            silent: Arc::clone(&self.silent),
            may_probe: kind != RequestKind::Conditional,
        };
        let builder = ExecutionProfile::builder()
            .speculative_execution_policy(Some(Arc::new(second_try)))
            .consistency(consistency)
            .serial_consistency(Some(SerialConsistency::LocalSerial))
            .request_timeout(Some(self.timeout(kind)))
            .load_balancing_policy(Arc::new(policy));
        let builder = match kind {
            RequestKind::Conditional => {
                builder.retry_policy(Arc::new(FallthroughRetryPolicy::new()))
            }
            RequestKind::Append | RequestKind::Serial | RequestKind::Read | RequestKind::Scan => {
                builder.retry_policy(Arc::new(DefaultRetryPolicy::new()))
            }
        };
        builder
            .build()
            .into_handle_with_label(kind.label().to_owned())
    }

    const fn timeout(&self, kind: RequestKind) -> Duration {
        match kind {
            RequestKind::Append => self.timeouts.append,
            RequestKind::Conditional | RequestKind::Serial => self.timeouts.conditional,
            RequestKind::Read => self.timeouts.read,
            RequestKind::Scan => self.timeouts.scan,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Prepared {
    pub(super) kind: RequestKind,
    pub(super) statement: PreparedStatement,
}

#[derive(Debug)]
pub(super) struct Statements {
    pub(super) time: Prepared,
    pub(super) log: LogStatements,
    pub(super) shards: ShardStatements,
    pub(super) kv: KvStatements,
    pub(super) row_reads: RowReads,
    pub(super) row_writes: RowWrites,
    pub(super) intents: IntentStatements,
}

impl Statements {
    pub(super) async fn prepare(
        session: &Session,
        profiles: &Profiles,
        keyspace: &str,
    ) -> Result<Self, PrepareError> {
        let with = StatementPreparer {
            session,
            profiles,
            keyspace,
        };
        Ok(Self {
            time: with
                .one(Read, "SELECT toUnixTimestamp(now()) FROM system.local")
                .await?,
            log: LogStatements::prepare(&with).await?,
            shards: ShardStatements::prepare(&with).await?,
            kv: KvStatements::prepare(&with).await?,
            row_reads: RowReads::prepare(&with).await?,
            row_writes: RowWrites::prepare(&with).await?,
            intents: IntentStatements::prepare(&with).await?,
        })
    }
}

struct StatementPreparer<'a> {
    session: &'a Session,
    profiles: &'a Profiles,
    keyspace: &'a str,
}

impl StatementPreparer<'_> {
    /// `KEYSPACE` in `text` is replaced by the name of the keyspace. Cassandra warns about prepared
    /// statements without the name.
    async fn one(&self, kind: RequestKind, text: &str) -> Result<Prepared, PrepareError> {
        let text = text.replace("KEYSPACE", self.keyspace);
        let mut statement = self.session.prepare(text).await?;
        statement.set_execution_profile_handle(Some(self.profiles.handle(kind)));
        // Writes of absolute values may be repeated. After a lost response of a conditional write,
        // its outcome is read back instead.
        statement.set_is_idempotent(kind != RequestKind::Conditional);
        statement.set_page_size(PAGE_ROWS);
        Ok(Prepared { kind, statement })
    }
}

#[derive(Debug)]
pub(super) struct LogStatements {
    pub(super) put: Prepared,
    pub(super) read_record: Prepared,
    pub(super) read_from: Prepared,
    pub(super) read_expiring: Prepared,
    pub(super) drop: Prepared,
}

impl LogStatements {
    async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
        let put = "INSERT INTO KEYSPACE.log (shard, bucket, lsn, epoch, at, body) VALUES (?, ?, ?, ?, ?, \
                 ?) USING TIMESTAMP ? AND TTL ?";
        let read_record =
            "SELECT body FROM KEYSPACE.log WHERE shard = ? AND bucket = ? AND lsn = ?";
        let read_from = "SELECT lsn, epoch, at, body FROM KEYSPACE.log WHERE shard = ? AND bucket = ? AND lsn >= \
                 ?";
        let read_expiring = "SELECT lsn, TTL(body), body FROM KEYSPACE.log WHERE shard = ? AND bucket = ? AND lsn >= ?";
        let drop = "DELETE FROM KEYSPACE.log USING TIMESTAMP ? WHERE shard = ? AND bucket = ?";
        Ok(Self {
            put: with.one(Append, put).await?,
            read_record: with.one(Read, read_record).await?,
            read_expiring: with.one(Scan, read_expiring).await?,
            read_from: with.one(Scan, read_from).await?,
            drop: with.one(Append, drop).await?,
        })
    }
}

#[derive(Debug)]
pub(super) struct ShardStatements {
    pub(super) row: Prepared,
    pub(super) row_quorum: Prepared,
    pub(super) insert: Prepared,
    pub(super) update: Prepared,
    pub(super) flush: Prepared,
    pub(super) put_part: Prepared,
    pub(super) parts: Prepared,
}

impl ShardStatements {
    async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
        let row = "SELECT epoch, seq, head, redo FROM KEYSPACE.shards WHERE shard = ?";
        let insert = "INSERT INTO KEYSPACE.shards (epoch, seq, head, shard) VALUES (?, ?, ?, ?) IF NOT EXISTS";
        let update = "UPDATE KEYSPACE.shards SET epoch = ?, seq = ?, head = ? WHERE shard = ? IF epoch = ? \
                 AND seq = ?";
        let flush = "UPDATE KEYSPACE.shards SET epoch = ?, seq = ?, head = ?, redo = ? WHERE shard = ? IF \
                 epoch = ? AND seq = ?";
        let put_part = "INSERT INTO KEYSPACE.redo (shard, slot, part, seq, body) VALUES (?, ?, ?, ?, ?) USING \
                 TIMESTAMP ?";
        let parts = "SELECT part, seq, body FROM KEYSPACE.redo WHERE shard = ? AND slot = ?";
        Ok(Self {
            row: with.one(Serial, row).await?,
            row_quorum: with.one(Read, row).await?,
            insert: with.one(Conditional, insert).await?,
            update: with.one(Conditional, update).await?,
            flush: with.one(Conditional, flush).await?,
            put_part: with.one(Append, put_part).await?,
            parts: with.one(Scan, parts).await?,
        })
    }
}

#[derive(Debug)]
pub(super) struct KvStatements {
    pub(super) get: Prepared,
    pub(super) scan_up: Prepared,
    pub(super) scan_down: Prepared,
    pub(super) put: Prepared,
    pub(super) put_expiring: Prepared,
    pub(super) delete: Prepared,
    pub(super) delete_range: Prepared,
    pub(super) drop: Prepared,
}

impl KvStatements {
    async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
        let get = "SELECT value FROM KEYSPACE.kv WHERE shard = ? AND space = ? AND key = ?";
        let scan_up = "SELECT key, value FROM KEYSPACE.kv WHERE shard = ? AND space = ? AND key >= ? AND key < \
                 ?";
        let scan_down = "SELECT key, value FROM KEYSPACE.kv WHERE shard = ? AND space = ? AND key >= ? AND key < \
                 ? ORDER BY key DESC";
        let put = "INSERT INTO KEYSPACE.kv (shard, space, key, value) VALUES (?, ?, ?, ?) USING TIMESTAMP \
                 ?";
        let delete =
            "DELETE FROM KEYSPACE.kv USING TIMESTAMP ? WHERE shard = ? AND space = ? AND key = ?";
        let delete_range = "DELETE FROM KEYSPACE.kv USING TIMESTAMP ? WHERE shard = ? AND space = ? AND key >= ? \
                 AND key < ?";
        let drop = "DELETE FROM KEYSPACE.kv USING TIMESTAMP ? WHERE shard = ? AND space = ?";
        Ok(Self {
            get: with.one(Read, get).await?,
            scan_up: with.one(Scan, scan_up).await?,
            scan_down: with.one(Scan, scan_down).await?,
            put: with.one(Append, put).await?,
            put_expiring: with.one(Append, &format!("{put} AND TTL ?")).await?,
            delete_range: with.one(Append, delete_range).await?,
            delete: with.one(Append, delete).await?,
            drop: with.one(Append, drop).await?,
        })
    }
}

#[derive(Debug)]
pub(super) struct RowReads {
    pub(super) partitions: Prepared,
    pub(super) all: Prepared,
    pub(super) get: Prepared,
    pub(super) get_many: Prepared,
    pub(super) range_of_many: Prepared,
    pub(super) get_serial: Prepared,
    pub(super) scan_up: Prepared,
    pub(super) scan_up_after: Prepared,
    pub(super) scan_down: Prepared,
    pub(super) scan_down_after: Prepared,
    pub(super) scan_up_serial: Prepared,
    pub(super) range_up: Prepared,
    pub(super) range_down: Prepared,
}

impl RowReads {
    async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
        let get = "SELECT value FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort = ?";
        let range_of_many = "SELECT part, sort, value FROM KEYSPACE.rows \
                             WHERE tab = ? AND part IN ? AND sort >= ? AND sort < ?";
        let get_many =
            "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort IN ?";
        let scan_up = "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ?";
        let scan_up_after =
            "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort > ?";
        let scan_down =
            "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ? ORDER BY sort DESC";
        let scan_down_after = "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort < ? ORDER BY \
                 sort DESC";
        let range_up = "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort >= ? AND \
                 sort < ?";
        let range_down = "SELECT sort, value FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort >= ? AND \
                 sort < ? ORDER BY sort DESC";
        let all = "SELECT tab, part, sort, value FROM KEYSPACE.rows";
        Ok(Self {
            partitions: with
                .one(Scan, "SELECT DISTINCT tab, part FROM KEYSPACE.rows")
                .await?,
            all: with.one(Scan, all).await?,
            get: with.one(Read, get).await?,
            range_of_many: with.one(Scan, range_of_many).await?,
            get_many: with.one(Read, get_many).await?,
            get_serial: with.one(Serial, get).await?,
            scan_up: with.one(Scan, scan_up).await?,
            scan_up_after: with.one(Scan, scan_up_after).await?,
            scan_down: with.one(Scan, scan_down).await?,
            scan_down_after: with.one(Scan, scan_down_after).await?,
            scan_up_serial: with.one(Serial, scan_up).await?,
            range_up: with.one(Scan, range_up).await?,
            range_down: with.one(Scan, range_down).await?,
        })
    }
}

#[derive(Debug)]
pub(super) struct RowWrites {
    pub(super) put: Prepared,
    pub(super) set: Prepared,
    pub(super) swap: Prepared,
    pub(super) set_if_exists: Prepared,
    pub(super) delete_partition: Prepared,
}

impl RowWrites {
    async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
        let put = "UPDATE KEYSPACE.rows USING TIMESTAMP ? AND TTL ? SET value = ? WHERE tab = ? AND part = ? \
                 AND sort = ?";
        let set = "UPDATE KEYSPACE.rows SET value = ? WHERE tab = ? AND part = ? AND sort = ?";
        let swap = "UPDATE KEYSPACE.rows SET value = ? WHERE tab = ? AND part = ? AND sort = ? IF value = ?";
        let set_if_exists = "UPDATE KEYSPACE.rows SET value = ? WHERE tab = ? AND part = ? AND sort = ? IF value != \
                 null";
        let delete_partition =
            "DELETE FROM KEYSPACE.rows USING TIMESTAMP ? WHERE tab = ? AND part = ?";
        Ok(Self {
            put: with.one(Append, put).await?,
            set: with.one(Conditional, set).await?,
            swap: with.one(Conditional, swap).await?,
            set_if_exists: with.one(Conditional, set_if_exists).await?,
            delete_partition: with.one(Append, delete_partition).await?,
        })
    }
}

#[derive(Debug)]
pub(super) struct IntentStatements {
    pub(super) put: Prepared,
    pub(super) decide: Prepared,
    pub(super) state: Prepared,
    pub(super) drop: Prepared,
    pub(super) range: Prepared,
}

impl IntentStatements {
    async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
        let put = "INSERT INTO KEYSPACE.intents (bucket, id, begun, writes) VALUES (?, ?, ?, ?) USING \
                 TIMESTAMP ?";
        // `state = null` alone would also hold for a deleted intent, so compare `begun`, too.
        let decide = "UPDATE KEYSPACE.intents SET state = ? WHERE bucket = ? AND id = ? IF state = null AND \
                 begun = ?";
        let state = "SELECT state FROM KEYSPACE.intents WHERE bucket = ? AND id = ?";
        let drop = "DELETE FROM KEYSPACE.intents WHERE bucket = ? AND id = ?";
        let range = "SELECT id, begun, writes, state FROM KEYSPACE.intents WHERE bucket = ? AND id >= ? AND \
                 id <= ?";
        Ok(Self {
            put: with.one(Append, put).await?,
            decide: with.one(Conditional, decide).await?,
            state: with.one(Serial, state).await?,
            drop: with.one(Append, drop).await?,
            range: with.one(Scan, range).await?,
        })
    }
}
