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

/// Maximum number of rows in a page of a scan: some hundred KiB.
///
/// Cassandra reads the partitions of an `IN` one after the other, unless the statement has a
/// `LIMIT` that fits into the page. So every read of several partitions has such a limit.
pub(super) const PAGE_ROWS: i32 = 256;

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
        /// Read that sees all acknowledged conditional writes, and completes those in progress. It is
        /// a whole Paxos round, and costs about as much as such a write.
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
        // A second Paxos round on another server would compete with the first. If the first server
        // is frozen, it counts as silent before a renewal times out, so the read of the lease that
        // follows goes to another server.
        let is_paxos = matches!(kind, RequestKind::Conditional | RequestKind::Serial);
        let second_try = SimpleSpeculativeExecutionPolicy {
            max_retry_count: 1,
            retry_interval: SECOND_SERVER_AFTER,
        };
        let policy = AvoidSilentServers {
            policy: Arc::clone(&self.policy),
            silent: Arc::clone(&self.silent),
            may_probe: !is_paxos,
        };
        let builder = ExecutionProfile::builder()
            .speculative_execution_policy(if is_paxos {
                None
            } else {
                Some(Arc::new(second_try))
            })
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
    pub(super) earlier_intents: EarlierIntentStatements,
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
                .one(
                    RequestKind::Read,
                    "SELECT toUnixTimestamp(now()) FROM system.local",
                )
                .await?,
            log: LogStatements::prepare(&with).await?,
            shards: ShardStatements::prepare(&with).await?,
            kv: KvStatements::prepare(&with).await?,
            row_reads: RowReads::prepare(&with).await?,
            row_writes: RowWrites::prepare(&with).await?,
            intents: IntentStatements::prepare(&with).await?,
            earlier_intents: EarlierIntentStatements::prepare(&with).await?,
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

/// Declares a struct for each group of statements, with a method that prepares them all. A
/// statement is written as `field: RequestKind = "CQL"`.
macro_rules! statements {
    ($($group:ident { $($field:ident: $kind:ident = $text:literal,)+ })+) => {$(
        #[derive(Debug)]
        pub(super) struct $group {
            $(pub(super) $field: Prepared,)+
        }

        impl $group {
            async fn prepare(with: &StatementPreparer<'_>) -> Result<Self, PrepareError> {
                Ok(Self {
                    $($field: with.one(RequestKind::$kind, $text).await?,)+
                })
            }
        }
    )+};
}

statements! {
    LogStatements {
        put: Append =
            "INSERT INTO KEYSPACE.log (shard, bucket, lsn, epoch, at, body) \
             VALUES (?, ?, ?, ?, ?, ?) USING TIMESTAMP ? AND TTL ?",
        read_record: Read =
            "SELECT body FROM KEYSPACE.log WHERE shard = ? AND bucket = ? AND lsn = ?",
        positions: Read =
            "SELECT lsn FROM KEYSPACE.log WHERE shard = ? AND bucket = ? AND lsn IN ?",
        read_from: Scan =
            "SELECT lsn, epoch, at, body FROM KEYSPACE.log \
             WHERE shard = ? AND bucket = ? AND lsn >= ?",
        read_expiring: Scan =
            "SELECT lsn, TTL(body), body FROM KEYSPACE.log \
             WHERE shard = ? AND bucket = ? AND lsn >= ?",
        drop: Append = "DELETE FROM KEYSPACE.log USING TIMESTAMP ? WHERE shard = ? AND bucket = ?",
    }

    ShardStatements {
        row: Serial = "SELECT epoch, seq, head, redo FROM KEYSPACE.shards WHERE shard = ?",
        all: Scan = "SELECT shard, epoch, head FROM KEYSPACE.shards",
        row_quorum: Read = "SELECT epoch, seq, head, redo FROM KEYSPACE.shards WHERE shard = ?",
        insert: Conditional =
            "INSERT INTO KEYSPACE.shards (epoch, seq, head, shard) VALUES (?, ?, ?, ?) \
             IF NOT EXISTS",
        update: Conditional =
            "UPDATE KEYSPACE.shards SET epoch = ?, seq = ?, head = ? WHERE shard = ? \
             IF epoch = ? AND seq = ?",
        flush: Conditional =
            "UPDATE KEYSPACE.shards SET epoch = ?, seq = ?, head = ?, redo = ? WHERE shard = ? \
             IF epoch = ? AND seq = ?",
        put_part: Append =
            "INSERT INTO KEYSPACE.redo (shard, slot, part, seq, body) VALUES (?, ?, ?, ?, ?) \
             USING TIMESTAMP ?",
        parts: Scan = "SELECT part, seq, body FROM KEYSPACE.redo WHERE shard = ? AND slot = ?",
    }

    KvStatements {
        get: Read = "SELECT value FROM KEYSPACE.kv WHERE shard = ? AND space = ? AND key = ?",
        scan_up: Scan =
            "SELECT key, value FROM KEYSPACE.kv \
             WHERE shard = ? AND space = ? AND key >= ? AND key < ?",
        scan_down: Scan =
            "SELECT key, value FROM KEYSPACE.kv \
             WHERE shard = ? AND space = ? AND key >= ? AND key < ? ORDER BY key DESC",
        keys_of_many: Read =
            "SELECT key FROM KEYSPACE.kv \
             WHERE shard = ? AND space IN ? AND key >= ? AND key < ? LIMIT ?",
        put: Append =
            "INSERT INTO KEYSPACE.kv (shard, space, key, value) VALUES (?, ?, ?, ?) \
             USING TIMESTAMP ?",
        put_expiring: Append =
            "INSERT INTO KEYSPACE.kv (shard, space, key, value) VALUES (?, ?, ?, ?) \
             USING TIMESTAMP ? AND TTL ?",
        delete: Append =
            "DELETE FROM KEYSPACE.kv USING TIMESTAMP ? WHERE shard = ? AND space = ? AND key = ?",
        delete_range: Append =
            "DELETE FROM KEYSPACE.kv USING TIMESTAMP ? \
             WHERE shard = ? AND space = ? AND key >= ? AND key < ?",
        drop: Append = "DELETE FROM KEYSPACE.kv USING TIMESTAMP ? WHERE shard = ? AND space = ?",
    }

    RowReads {
        partitions: Scan = "SELECT DISTINCT tab, part FROM KEYSPACE.rows",
        all: Scan =
            "SELECT token(tab, part), tab, part, sort, value, lock FROM KEYSPACE.rows \
             WHERE token(tab, part) >= ? AND token(tab, part) <= ?",
        range_of_all: Scan =
            "SELECT token(tab, part), tab, part, sort, value, lock FROM KEYSPACE.rows \
             WHERE token(tab, part) >= ? AND token(tab, part) <= ? AND sort >= ? AND sort < ? \
             ALLOW FILTERING",
        get: Read = "SELECT value, lock FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort = ?",
        get_many: Read =
            "SELECT part, sort, value, lock FROM KEYSPACE.rows \
             WHERE tab = ? AND part IN ? AND sort IN ? LIMIT ?",
        range_of_many: Scan =
            "SELECT part, sort, value, lock FROM KEYSPACE.rows \
             WHERE tab = ? AND part IN ? AND sort >= ? AND sort < ? LIMIT ?",
        get_serial: Serial =
            "SELECT value, lock FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort = ?",
        scan_up: Scan = "SELECT sort, value, lock FROM KEYSPACE.rows WHERE tab = ? AND part = ?",
        scan_up_after: Scan =
            "SELECT sort, value, lock FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort > ?",
        scan_down: Scan =
            "SELECT sort, value, lock FROM KEYSPACE.rows \
             WHERE tab = ? AND part = ? ORDER BY sort DESC",
        scan_down_after: Scan =
            "SELECT sort, value, lock FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort < ? \
             ORDER BY sort DESC",
        scan_up_serial: Serial =
            "SELECT sort, value, lock FROM KEYSPACE.rows WHERE tab = ? AND part = ?",
        range_up: Scan =
            "SELECT sort, value, lock FROM KEYSPACE.rows \
             WHERE tab = ? AND part = ? AND sort >= ? AND sort < ?",
        range_down: Scan =
            "SELECT sort, value, lock FROM KEYSPACE.rows \
             WHERE tab = ? AND part = ? AND sort >= ? AND sort < ? ORDER BY sort DESC",
    }

    RowWrites {
        put: Append =
            "UPDATE KEYSPACE.rows USING TIMESTAMP ? AND TTL ? SET value = ? \
             WHERE tab = ? AND part = ? AND sort = ?",
        set: Conditional =
            "UPDATE KEYSPACE.rows SET value = ? WHERE tab = ? AND part = ? AND sort = ? \
             IF lock = null",
        set_if_equal: Conditional =
            "UPDATE KEYSPACE.rows SET value = ? WHERE tab = ? AND part = ? AND sort = ? \
             IF value = ? AND lock = null",
        set_if_exists: Conditional =
            "UPDATE KEYSPACE.rows SET value = ? WHERE tab = ? AND part = ? AND sort = ? \
             IF value != null AND lock = null",
        swap: Conditional =
            "UPDATE KEYSPACE.rows SET value = ?, lock = ? WHERE tab = ? AND part = ? AND sort = ? \
             IF value = ? AND lock = ?",
        // A deleted row counts as one deletion marker, but two deleted columns count as two.
        delete: Conditional =
            "DELETE FROM KEYSPACE.rows WHERE tab = ? AND part = ? AND sort = ? \
             IF value = ? AND lock = ?",
        delete_partition: Append =
            "DELETE FROM KEYSPACE.rows USING TIMESTAMP ? WHERE tab = ? AND part = ?",
    }

    IntentStatements {
        get: Serial =
            "SELECT begun, state, writes FROM KEYSPACE.intents WHERE bucket = ? AND id = ?",
        swap: Conditional =
            "UPDATE KEYSPACE.intents SET begun = ?, state = ?, writes = ? \
             WHERE bucket = ? AND id = ? IF begun = ? AND state = ?",
        slots: Scan = "SELECT begun, state, writes FROM KEYSPACE.intents WHERE bucket IN ? LIMIT ?",
    }

    EarlierIntentStatements {
        // `state = null` alone would also hold for a deleted intent, so compare `begun`, too.
        decide: Conditional =
            "UPDATE KEYSPACE.intents SET state = ? WHERE bucket = ? AND id = ? \
             IF state = null AND begun = ?",
        drop: Append = "DELETE FROM KEYSPACE.intents WHERE bucket = ? AND id = ?",
        range: Scan =
            "SELECT id, begun FROM KEYSPACE.intents WHERE bucket = ? AND id >= ? AND id <= ?",
    }
}
