//! Table options that replace unsuitable defaults of the database.
//!
//! These options are not part of a schema version. Only defaults are replaced, so an operator may
//! choose other values.

use std::collections::HashMap;

use scylla::client::session::Session;

use super::config::CqlOpenError;
use super::schema::{run, step};

pub(super) mod server_settings;

/// Seconds for which the database keeps deletion markers of the log. If a server is unreachable for
/// longer, deleted records can reappear. In the log, that is harmless: such records are older than
/// all records that are still needed, and they expire. All other tables keep the default of 10
/// days, and have to be repaired within that time.
const LOG_GRACE: i32 = 86_400;

const DEFAULT_GRACE: i32 = 864_000;

/// For each read, one database server requests the data from two servers. If they do not respond
/// within this time, it also requests the data from a third server.
///
/// By default, this time is the 99th percentile of the duration of reads. While a server hangs, the
/// reads that wait for it raise this percentile. Soon the time is so long that no read is sent to a
/// third server any more, and reads fail until the server responds again.
const THIRD_SERVER_AFTER: &str = "100ms";

/// ScyllaDB adds tables such as `rows$paxos` to the keyspace, which nobody may alter.
const OWN_TABLES: &str = "'intents', 'kv', 'log', 'redo', 'rows', 'schema_version', 'shards'";

type Extensions = HashMap<String, Vec<u8>>;

struct TableOptions {
    table: String,
    grace: i32,
    /// `speculative_retry`, as the database writes it.
    third_server_after: String,
    /// Whether deletion markers stay until the next repair, whatever `grace` says. That is the
    /// default of ScyllaDB.
    waits_for_repair: bool,
}

impl TableOptions {
    /// Returns the options to change as a part of a CQL statement, or `None` if all are suitable.
    fn changes(&self) -> Option<String> {
        let grace = (self.table == "log" && self.grace == DEFAULT_GRACE)
            .then(|| format!("gc_grace_seconds = {LOG_GRACE}"));
        let third_server = is_default_retry(&self.third_server_after)
            .then(|| format!("speculative_retry = '{THIRD_SERVER_AFTER}'"));
        let has_log_grace = self.table == "log" && matches!(self.grace, DEFAULT_GRACE | LOG_GRACE);
        let mode = (has_log_grace && self.waits_for_repair)
            .then(|| "tombstone_gc = {'mode': 'timeout'}".to_owned());
        let changes: Vec<_> = grace.into_iter().chain(mode).chain(third_server).collect();
        (!changes.is_empty()).then(|| changes.join(" AND "))
    }
}

/// Cassandra writes the default as `99p` or `99PERCENTILE`, and ScyllaDB as `99.0PERCENTILE`.
fn is_default_retry(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    let number = value
        .strip_suffix("percentile")
        .or_else(|| value.strip_suffix('p'));
    number.is_some_and(|number| number.parse() == Ok(99.0))
}

/// ScyllaDB stores `tombstone_gc` as a serialized map of texts. Cassandra has no such option.
fn waits_for_repair(extensions: &Extensions) -> bool {
    let options = extensions.get("tombstone_gc");
    options.is_some_and(|options| String::from_utf8_lossy(options).contains("repair"))
}

/// Replaces unsuitable defaults. Where it cannot, only logs a warning, because the node can work
/// with them.
pub(super) async fn replace_defaults(session: &Session, keyspace: &str) {
    let warn = |error: &CqlOpenError| {
        tracing::warn!(
            %error,
            "the options of a table are unchanged: a database server that hangs can stop all sending, and \
             deleted messages stay on disk for longer"
        );
    };
    let tables = read(session, keyspace).await.inspect_err(warn);
    for options in tables.unwrap_or_default() {
        if let Some(changes) = options.changes() {
            let statement = format!("ALTER TABLE {} WITH {changes}", options.table);
            run(session, &statement).await.inspect_err(warn).ok();
        }
    }
}

async fn read(session: &Session, keyspace: &str) -> Result<Vec<TableOptions>, CqlOpenError> {
    let failed = |error: &dyn std::fmt::Display| step("read the options of the tables", &error);
    let query = format!(
        "SELECT table_name, gc_grace_seconds, speculative_retry, extensions \
         FROM system_schema.tables WHERE keyspace_name = ? AND table_name IN ({OWN_TABLES})"
    );
    let rows = session.query_unpaged(query, (keyspace,)).await;
    let rows = rows.map_err(|error| failed(&error))?.into_rows_result();
    let rows = rows.map_err(|error| failed(&error))?;
    let rows = rows.rows::<(String, i32, String, Option<Extensions>)>();
    let options = rows.map_err(|error| failed(&error))?.map(|row| {
        let (table, grace, third_server_after, extensions) = row.map_err(|error| failed(&error))?;
        Ok(TableOptions {
            table,
            grace,
            third_server_after,
            waits_for_repair: extensions.as_ref().is_some_and(waits_for_repair),
        })
    });
    options.collect()
}

#[cfg(test)]
mod tests {
    use super::super::testing::TestKeyspace;
    use super::*;

    #[test]
    fn defaults_of_all_databases_are_recognised() {
        for default in ["99p", "99PERCENTILE", "99.0PERCENTILE"] {
            assert!(is_default_retry(default), "{default}");
        }
        for chosen in [
            "100ms",
            "100.00ms",
            "95p",
            "ALWAYS",
            "NONE",
            "MIN(99p,50ms)",
        ] {
            assert!(!is_default_retry(chosen), "{chosen}");
        }
    }

    #[test]
    fn only_the_log_stops_waiting_for_repairs() {
        let changes = |table: &str, grace, mode: &str| {
            let stored = format!(
                "\x01\0\0\0\x04\0\0\0mode{}\0\0\0{mode}",
                mode.len() as u8 as char
            );
            let extensions = [("tombstone_gc".to_owned(), stored.into_bytes())];
            let options = TableOptions {
                table: table.to_owned(),
                grace,
                third_server_after: THIRD_SERVER_AFTER.to_owned(),
                waits_for_repair: waits_for_repair(&extensions.into()),
            };
            options.changes()
        };

        let changed = changes("log", LOG_GRACE, "repair").unwrap();
        assert_eq!(changed, "tombstone_gc = {'mode': 'timeout'}");
        assert_eq!(changes("log", LOG_GRACE, "timeout"), None);
        assert_eq!(changes("log", 3_600, "repair"), None);
        assert_eq!(changes("rows", DEFAULT_GRACE, "repair"), None);
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn defaults_of_own_tables_are_replaced_once() {
        TestKeyspace::with(async |keyspace| {
            let session = &keyspace.db.session;
            let all = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?";
            let own = session
                .query_unpaged(all, (keyspace.name(),))
                .await
                .unwrap();
            let own = own.into_rows_result().unwrap();
            let own = own.rows::<(String,)>().unwrap().map(|row| row.unwrap().0);
            let own: Vec<_> = own.filter(|table| !table.ends_with("$paxos")).collect();
            let other = format!(
                "CREATE TABLE {}.other (id int PRIMARY KEY)",
                keyspace.name()
            );
            run(session, &other).await.unwrap();

            let tables = read(session, keyspace.name()).await.unwrap();

            assert!(tables.iter().map(|options| &options.table).eq(&own));
            let grace = |table: &str| {
                tables
                    .iter()
                    .find(|options| options.table == table)
                    .unwrap()
                    .grace
            };
            assert_eq!([grace("log"), grace("rows")], [LOG_GRACE, DEFAULT_GRACE]);
            for options in &tables {
                assert!(!is_default_retry(&options.third_server_after));
                assert_eq!(options.changes(), None, "{}", options.table);
            }
        });
    }
}
