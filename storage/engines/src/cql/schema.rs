//! Creates the tables of the CQL store, and keeps its format number.
//!
//! The table `schema_version` has a row for the tables. A node claims it by a conditional write,
//! executes the statements and marks it as done. Other nodes wait until it is done. If the node
//! dies, another one executes the statements again.
//!
//! The highest version in that table is the [format number](zajil_model::format) of the keyspace.
//! Every version of the program refuses to start if it is higher than its own.

use std::collections::HashMap;
use std::time::Duration;

use scylla::client::session::Session;
use scylla::errors::{DbError, ExecutionError, RequestAttemptError};
use zajil_model::format::{self, FORMAT};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{Result, StoreError};

use super::config::{CqlConfig, CqlOpenError, IfMissing};
use super::db::{CqlDatabase, applied};
use super::table_options::{self, server_settings};

/// Every statement can be repeated. Their checksum is stored, so they never change.
const TABLES: &str = include_str!("../migrations/001-tables.cql");

/// The row of `schema_version` for [`TABLES`].
const TABLES_VERSION: u32 = 1;

/// Age at which an unfinished version counts as abandoned by a dead node. Creating a table takes a
/// second or two.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// Interval between checks while another node executes a version.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Maximum number of checks for a keyspace or table that another node is creating: ten seconds.
const MAX_CHECKS: u32 = 40;

/// Maximum length of a name in the database.
const MAX_NAME: usize = 48;

/// Refuses names that would need quotes.
pub(super) fn check_name(name: &str) -> Result<(), CqlOpenError> {
    let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
    let fits = name.len() <= MAX_NAME
        && name.bytes().all(plain)
        && name.starts_with(|first: char| first.is_ascii_lowercase());
    if fits {
        return Ok(());
    }
    Err(CqlOpenError::KeyspaceName(name.to_owned()))
}

/// Copies of the data in the local datacenter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Copies {
    pub(super) count: u8,
    /// Whether the keyspace has a number of copies for each datacenter. `SimpleStrategy` has a
    /// single number, and chooses servers without regard to their datacenters.
    pub(super) are_by_datacenter: bool,
}

impl Copies {
    /// Reads the column `replication` of a keyspace.
    fn read(replication: &HashMap<String, String>, datacenter: &str) -> Self {
        let of_all = replication.get("replication_factor");
        let copies = replication.get(datacenter).or(of_all);
        Self {
            count: copies.and_then(|copies| copies.parse().ok()).unwrap_or(0),
            are_by_datacenter: of_all.is_none(),
        }
    }
}

/// Creates the keyspace and its tables if they are missing, and selects the keyspace.
pub(super) async fn prepare(
    session: &Session,
    config: &CqlConfig,
    datacenter: &str,
) -> Result<Copies, CqlOpenError> {
    let (keyspace, copies) = (&config.keyspace, config.replication);
    if stored_copies(session, keyspace, datacenter)
        .await?
        .is_none()
    {
        if config.missing == IfMissing::Fail {
            return Err(CqlOpenError::NoKeyspace(keyspace.clone()));
        }
        check_servers(session, datacenter, copies)?;
        run(
            session,
            &format!(
                "CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = \
                 {{'class': 'NetworkTopologyStrategy', '{datacenter}': {copies}}}"
            ),
        )
        .await?;
    }
    let stored = select(session, config, datacenter).await?;
    if !stored.are_by_datacenter {
        tracing::warn!(
            keyspace,
            "the keyspace uses SimpleStrategy: alter it to NetworkTopologyStrategy before the database gets \
             a second datacenter"
        );
    }
    run(
        session,
        "CREATE TABLE IF NOT EXISTS schema_version \
         (version int PRIMARY KEY, sum bigint, done boolean, at bigint)",
    )
    .await?;
    check_format(session).await?;
    apply_version(session, config.clock.as_ref(), TABLES_VERSION, TABLES).await?;
    add_lock_column(session, keyspace).await?;
    table_options::replace_defaults(session, keyspace).await;
    Box::pin(server_settings::warn(session, config, datacenter)).await;
    Ok(stored)
}

/// Checks the copies of a keyspace that exists, and selects it. Changes nothing.
pub(super) async fn select(
    session: &Session,
    config: &CqlConfig,
    datacenter: &str,
) -> Result<Copies, CqlOpenError> {
    let (keyspace, copies) = (&config.keyspace, config.replication);
    let stored = stored_copies(session, keyspace, datacenter).await?;
    let stored = stored.ok_or_else(|| CqlOpenError::NoKeyspace(keyspace.clone()))?;
    if stored.count < copies {
        return Err(CqlOpenError::Replication {
            keyspace: keyspace.clone(),
            datacenter: datacenter.to_owned(),
            actual: stored.count,
            required: copies,
        });
    }
    if stored.are_by_datacenter {
        check_servers(session, datacenter, stored.count)?;
    }
    let mut schema_wait = SchemaWait::begun();
    while let Err(error) = session.use_keyspace(keyspace, false).await {
        schema_wait.wait(step("use the keyspace", &error)).await?;
    }
    Ok(stored)
}

/// Whether the table `rows` exists. It is created after `schema_version`.
pub(super) async fn has_rows(session: &Session, keyspace: &str) -> Result<bool, CqlOpenError> {
    let query = "SELECT table_name FROM system_schema.tables \
                 WHERE keyspace_name = ? AND table_name = 'rows'";
    let tables = session.query_unpaged(query, (keyspace,)).await;
    let tables = tables
        .map_err(|error| step("read the keyspace", &error))?
        .into_rows_result()
        .map_err(|error| step("read the keyspace", &error))?;
    Ok(tables.rows_num() > 0)
}

/// Adds the column in which [intents](crate::intents) lock rows, which [`TABLES`] lacks.
async fn add_lock_column(session: &Session, keyspace: &str) -> Result<(), CqlOpenError> {
    let (read, mut schema_wait) = (
        format!("SELECT lock FROM {keyspace}.rows"),
        SchemaWait::begun(),
    );
    while session.prepare(read.as_str()).await.is_err() {
        match run(session, "ALTER TABLE rows ADD lock blob").await {
            Ok(()) => break,
            // Another node may be adding the column.
            Err(error) => schema_wait.wait(error).await?,
        }
    }
    Ok(())
}

/// Fails if the datacenter cannot reach a quorum of the copies even when all its servers are up.
fn check_servers(session: &Session, datacenter: &str, copies: u8) -> Result<(), CqlOpenError> {
    let state = session.get_cluster_state();
    let all = state.get_nodes_info().iter();
    let servers = all
        .filter(|server| server.datacenter.as_deref() == Some(datacenter))
        .count();
    if servers <= usize::from(copies / 2) {
        return Err(CqlOpenError::TooFewServers { servers, copies });
    }
    Ok(())
}

/// Stores the current format number.
pub(super) async fn raise_format(db: &CqlDatabase) -> Result<()> {
    let (sum, now) = (checksum(""), db.clock.now().as_micros());
    let statement = format!(
        "INSERT INTO schema_version (version, sum, done, at) \
         VALUES ({FORMAT}, {sum}, true, {now})"
    );
    let marked = run(&db.session, &statement).await;
    marked.map_err(|error| StoreError::io("store the format number", error))
}

/// Waits for a keyspace or table that another node is creating. The database lists it in its
/// catalogue before it can be used.
pub(super) struct SchemaWait {
    checks_left: u32,
}

impl SchemaWait {
    pub(super) const fn begun() -> Self {
        Self {
            checks_left: MAX_CHECKS,
        }
    }

    /// Waits until the next check. Returns `error` if there were too many checks.
    pub(super) async fn wait(&mut self, error: CqlOpenError) -> Result<(), CqlOpenError> {
        let Some(left) = self.checks_left.checked_sub(1) else {
            return Err(error);
        };
        self.checks_left = left;
        tracing::debug!(%error, "the keyspace is not ready yet");
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }
}

/// Returns the copies that a keyspace keeps, or `None` if the keyspace does not exist.
pub(super) async fn stored_copies(
    session: &Session,
    keyspace: &str,
    datacenter: &str,
) -> Result<Option<Copies>, CqlOpenError> {
    let query = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?";
    let rows = session.query_unpaged(query, (keyspace,)).await;
    let rows = rows
        .map_err(|error| step("read the keyspace", &error))?
        .into_rows_result()
        .map_err(|error| step("read the keyspace", &error))?;
    let row = rows
        .maybe_first_row::<(HashMap<String, String>,)>()
        .map_err(|error| step("read the keyspace", &error))?;
    Ok(row.map(|(replication,)| Copies::read(&replication, datacenter)))
}

/// Fails if the selected keyspace has a newer format.
pub(super) async fn check_format(session: &Session) -> Result<(), CqlOpenError> {
    let mut schema_wait = SchemaWait::begun();
    let started = loop {
        match versions(session).await {
            Ok(started) => break started,
            Err(error) => schema_wait.wait(error).await?,
        }
    };
    match started.last().map(|version| version.number) {
        Some(newest) if !format::is_readable(newest) => Err(CqlOpenError::NewerFormat(newest)),
        _ => Ok(()),
    }
}

struct SchemaVersion {
    number: u32,
    sum: i64,
    is_done: bool,
    at: Timestamp,
}

/// Reads the versions that were started, in order.
async fn versions(session: &Session) -> Result<Vec<SchemaVersion>, CqlOpenError> {
    let rows = session
        .query_unpaged("SELECT version, sum, done, at FROM schema_version", ())
        .await
        .map_err(|error| step("read the schema version", &error))?
        .into_rows_result()
        .map_err(|error| step("read the schema version", &error))?;
    let rows = rows
        .rows::<(i32, i64, bool, i64)>()
        .map_err(|error| step("read the schema version", &error))?;
    let mut versions = Vec::new();
    for row in rows {
        let (number, sum, is_done, at) =
            row.map_err(|error| step("read the schema version", &error))?;
        versions.push(SchemaVersion {
            number: number as u32,
            sum,
            is_done,
            at: Timestamp::from_micros(at),
        });
    }
    versions.sort_unstable_by_key(|version| version.number);
    Ok(versions)
}

/// Ensures that a version is done, by this node or another one.
async fn apply_version(
    session: &Session,
    clock: &dyn Clock,
    number: u32,
    text: &str,
) -> Result<(), CqlOpenError> {
    let sum = checksum(text);
    loop {
        let stored = versions(session).await?;
        let stored = stored.into_iter().find(|version| version.number == number);
        let now = clock.now();
        let is_claimed = match stored {
            Some(version) if version.sum != sum => {
                return Err(CqlOpenError::ForeignSchema(number));
            }
            Some(version) if version.is_done => return Ok(()),
            Some(version) if now.since(version.at) < ABANDONED_AFTER => false,
            Some(version) => {
                let (now, then) = (now.as_micros(), version.at.as_micros());
                let query = format!(
                    "UPDATE schema_version SET at = {now} WHERE version = {number} IF at = {then}"
                );
                conditional(session, query).await?
            }
            None => {
                let now = now.as_micros();
                let query = format!(
                    "INSERT INTO schema_version (version, sum, done, at) \
                     VALUES ({number}, {sum}, false, {now}) IF NOT EXISTS"
                );
                conditional(session, query).await?
            }
        };
        if is_claimed {
            for statement in statements(text) {
                run(session, &statement).await?;
            }
            let query = format!(
                "UPDATE schema_version SET done = true WHERE version = {number} IF sum = {sum}"
            );
            conditional(session, query).await?;
            tracing::info!(version = number, "the tables of the store were created");
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn conditional(session: &Session, query: String) -> Result<bool, CqlOpenError> {
    let result = session.query_unpaged(query, ()).await;
    let result = result.map_err(|error| step("claim a schema version", &error))?;
    applied(result).map_err(CqlOpenError::Store)
}

/// Executes a statement that creates something. Succeeds if it already exists.
pub(super) async fn run(session: &Session, statement: &str) -> Result<(), CqlOpenError> {
    match session.query_unpaged(statement, ()).await {
        Ok(_)
        | Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(
            DbError::AlreadyExists { .. },
            _,
        ))) => Ok(()),
        Err(error) => Err(step(statement, &error)),
    }
}

/// Splits a file into its statements, without comments.
fn statements(text: &str) -> Vec<String> {
    let code = text
        .lines()
        .map(|line| line.split("--").next().unwrap_or_default().trim());
    let code = code.collect::<Vec<_>>().join(" ");
    let each = code.split(';').map(|statement| statement.trim().to_owned());
    each.filter(|statement| !statement.is_empty()).collect()
}

/// Returns a checksum of the statements in a file. Line breaks and comments do not change it.
fn checksum(text: &str) -> i64 {
    i64::from(crc32c::crc32c(statements(text).join(";").as_bytes()))
}

pub(super) fn step(operation: impl Into<String>, reason: &impl ToString) -> CqlOpenError {
    CqlOpenError::Step {
        operation: operation.into(),
        reason: reason.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing;
    use super::*;

    #[test]
    fn migration_file_is_split_into_statements() {
        let text = "-- Why; and how.\nCREATE TABLE a (b int\n  PRIMARY KEY);\n\nALTER TABLE a;\n";

        assert_eq!(
            statements(text),
            ["CREATE TABLE a (b int PRIMARY KEY)", "ALTER TABLE a"]
        );
    }

    #[test]
    fn copies_are_those_of_the_local_datacenter() {
        let read = |strategy: &str, (name, count): (&str, &str)| {
            let words = [("class", strategy), (name, count)];
            let replication = words.map(|(key, value)| (key.to_owned(), value.to_owned()));
            let copies = Copies::read(&replication.into(), "dc1");
            (copies.count, copies.are_by_datacenter)
        };

        assert_eq!(read("NetworkTopologyStrategy", ("dc1", "3")), (3, true));
        assert_eq!(read("NetworkTopologyStrategy", ("dc2", "3")), (0, true));
        let simple = read("SimpleStrategy", ("replication_factor", "2"));
        assert_eq!(simple, (2, false));
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn newer_and_foreign_schemas_are_refused() {
        testing::TestKeyspace::with(async |keyspace| {
            let newer =
                "INSERT INTO schema_version (version, sum, done, at) VALUES (1000, 1, true, 1)";
            let gone = "DELETE FROM schema_version WHERE version = 1000";
            let other = "UPDATE schema_version SET sum = 7 WHERE version = 1";
            let refused = async || keyspace.refused().await.to_string();

            keyspace.run(newer).await;
            let of_newer = refused().await;
            keyspace.run(gone).await;
            keyspace.run(other).await;
            let of_other = refused().await;

            assert!(
                of_newer.contains("the keyspace has format 1000"),
                "{of_newer}"
            );
            assert!(
                of_other.contains("created by a different build"),
                "{of_other}"
            );
        });
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn only_raising_the_format_keeps_earlier_versions_from_starting() {
        testing::TestKeyspace::with(async |keyspace| {
            let numbers = async || {
                let stored = versions(&keyspace.db.session).await.unwrap();
                Vec::from_iter(stored.iter().map(|version| version.number))
            };
            assert_eq!(numbers().await, [TABLES_VERSION]);

            raise_format(&keyspace.db).await.unwrap();

            assert_eq!(numbers().await, [TABLES_VERSION, FORMAT.into()]);
            CqlDatabase::connect(&keyspace.config).await.unwrap();
        });
    }

    #[test]
    fn keyspace_names_that_need_quotes_are_refused() {
        for name in ["", "Zajil", "9lives", "a-b", "a;b", &"a".repeat(49)] {
            assert!(check_name(name).is_err(), "{name}");
        }
        assert!(check_name("zajil_1").is_ok());
    }
}
