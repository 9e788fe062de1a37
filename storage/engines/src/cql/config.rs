//! Configuration of the CQL store, and the errors that can occur when it is opened.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::format::FORMAT;
use zajil_model::time::Clock;
use zajil_storage::StoreError;

use super::tls::{TlsConfig, TlsError};
use crate::projection::{Budgets, SHARD_MEMORY_BUDGETS};

#[derive(Clone, derive_more::Debug)]
#[debug("CqlConfig({keyspace} at {contact_points:?})")]
pub struct CqlConfig {
    /// `HOST:PORT` of some nodes of the database. The others are discovered automatically.
    pub contact_points: Vec<String>,
    pub keyspace: String,
    pub missing: IfMissing,
    /// Number of replicas in the local datacenter for a new keyspace. An existing keyspace with
    /// fewer is refused.
    pub replication: u8,
    /// Name of the local datacenter. Can be omitted if there is only one.
    pub datacenter: Option<String>,
    pub credentials: Option<Credentials>,
    /// `None` connects without encryption.
    pub tls: Option<TlsConfig>,
    pub timeouts: Timeouts,
    /// Time for which messages are kept. [`Store::apply_retention`](zajil_storage::Store::apply_retention)
    /// deletes older log records. Records that it has not deleted expire automatically three weeks
    /// after this time.
    pub retention: Duration,
    /// Interval between flushes of a shard group. A busy group flushes sooner.
    pub flush_every: Duration,
    /// Memory limits for the projection of one shard. They are small, because a node may own all
    /// 1,024 shards.
    pub budgets: Budgets,
    pub clock: Arc<dyn Clock>,
}

/// What happens if the keyspace does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfMissing {
    Create,
    /// Opening fails, because the caller expects existing data.
    Fail,
}

#[derive(Clone, derive_more::Debug)]
#[debug("Credentials(user: {user:?})")]
pub struct Credentials {
    pub user: String,
    pub password: String,
}

/// Timeouts of database requests. None is shorter than the default of ScyllaDB and Cassandra, because
/// a server would otherwise continue requests for which no node waits any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    pub connect: Duration,
    /// Appends to a log and unconditional writes.
    pub append: Duration,
    /// Conditional writes.
    pub conditional: Duration,
    /// Reads of a few rows.
    pub read: Duration,
    /// Reads of many rows.
    pub scan: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(5),
            append: Duration::from_secs(2),
            conditional: Duration::from_secs(5),
            read: Duration::from_secs(5),
            scan: Duration::from_secs(10),
        }
    }
}

/// Longest interval between flushes of a shard group with changes. Each flush needs a conditional
/// write, and requests for each changed shard. After a crash, the next owner replays the log of this
/// time, so a longer interval would slow takeovers down.
const FLUSH_INTERVAL: Duration = Duration::from_secs(30);

impl CqlConfig {
    /// Creates a configuration with default settings.
    pub fn new(contact_points: Vec<String>, keyspace: String, clock: Arc<dyn Clock>) -> Self {
        Self {
            contact_points,
            keyspace,
            missing: IfMissing::Create,
            replication: 3,
            datacenter: None,
            credentials: None,
            tls: None,
            timeouts: Timeouts::default(),
            retention: Duration::from_secs(90 * 86_400),
            flush_every: FLUSH_INTERVAL,
            budgets: SHARD_MEMORY_BUDGETS,
            clock,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum CqlOpenError {
    #[error(
        "invalid keyspace name {0:?}: use 1 to 48 lower-case letters, digits and underscores, \
         and begin with a letter"
    )]
    KeyspaceName(String),
    #[error("keyspace {0} does not exist")]
    NoKeyspace(String),
    #[error("no contact point of the database is configured")]
    NoContactPoint,
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("the database cannot be reached: {}", list(.0))]
    Unreachable(Vec<Unreachable>),
    /// The configured datacenter does not exist, or none is configured and there are several.
    #[error("there is no datacenter {named:?}; there are {}", .available.join(", "))]
    Datacenter {
        /// Configured name; empty if there is none.
        named: String,
        /// Datacenters of the database.
        available: Vec<String>,
    },
    #[error(
        "keyspace {keyspace} keeps {actual} copies in datacenter {datacenter}, {required} are \
         asked for: alter the keyspace and repair it, or lower storage.replication"
    )]
    Replication {
        keyspace: String,
        datacenter: String,
        actual: u8,
        required: u8,
    },
    #[error(
        "the datacenter has too few database servers ({servers}) for {copies} copies of the data: \
         add servers, or set storage.replication = {servers} and use a keyspace that does not exist \
         yet"
    )]
    TooFewServers { servers: usize, copies: u8 },
    #[error(
        "the cluster uses datacenter {used}, but this node uses {own}: set storage.datacenter to \
         {used}. To move the whole cluster instead, stop all its nodes, and run this statement in \
         the database: {statement}"
    )]
    OtherDatacenter {
        used: String,
        own: String,
        statement: String,
    },
    #[error(
        "the keyspace has format {0}, but this version reads only formats up to {FORMAT}: run the \
         version that has upgraded it, or a newer one"
    )]
    NewerFormat(u32),
    /// The tables have this schema version, but they were created with different statements than
    /// those in this build.
    #[error("schema version {0} was created by a different build: the checksums differ")]
    ForeignSchema(u32),
    #[error("cannot {operation}: {reason}")]
    Step { operation: String, reason: String },
    #[error("cannot start the threads of the store")]
    Threads(#[source] std::io::Error),
    #[error(transparent)]
    Store(#[from] StoreError),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreachable {
    /// `HOST:PORT`.
    pub contact_point: String,
    pub reason: String,
}

fn list(points: &[Unreachable]) -> String {
    let each = points
        .iter()
        .map(|failure| format!("{} ({})", failure.contact_point, failure.reason));
    each.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_hides_the_password() {
        let credentials = Credentials {
            user: "zajil".to_owned(),
            password: "hush".to_owned(),
        };

        assert_eq!(format!("{credentials:?}"), r#"Credentials(user: "zajil")"#);
    }
}
