//! Warnings about unsuitable settings of the database servers. Unlike the options of a table, only
//! an operator can change them.

use std::sync::Arc;
use std::time::Duration;

use scylla::client::session::Session;
use scylla::cluster::Node;
use scylla::policies::load_balancing::{NodeIdentifier, SingleTargetLoadBalancingPolicy};
use scylla::statement::unprepared::Statement;
use zajil_tasks::join_all;

use crate::cql::schema::stored_copies;
use crate::cql::{CqlConfig, Timeouts};

/// Where ScyllaDB and Cassandra list their settings.
const SCYLLA: &str = "system.config";
const CASSANDRA: &str = "system_views.settings";
const TABLES: [&str; 2] = [SCYLLA, CASSANDRA];

const SYNC: &str = "commitlog_sync";
const READ: &str = "read_request_timeout_in_ms";
const WRITE: &str = "write_request_timeout_in_ms";
const CREDENTIALS: &str = "credentials_validity_in_ms";
const PERMISSIONS: &str = "permissions_validity_in_ms";
const ROLES: &str = "roles_validity_in_ms";

/// Shortest time for which Cassandra should cache a login. Until its servers notice that one of
/// them hangs, which takes about 20 seconds, their reads of `system_auth` can time out.
const MIN_LOGIN_CACHE: Duration = Duration::from_secs(60);

/// Cassandra reads `system_auth` from a quorum, so it needs this many copies to survive a server.
const LOGIN_COPIES: u8 = 3;

/// Time limit for each read. It is short, because a frozen server delays the start of the node.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Logs a warning for each unsuitable setting. Skips servers that do not show their settings.
pub(in crate::cql) async fn warn(session: &Session, config: &CqlConfig, datacenter: &str) {
    let cluster = session.get_cluster_state();
    let servers = cluster.get_nodes_info();
    // Only ScyllaDB has shards, and it keeps the logins on every server. If Zajil's own data has
    // fewer copies, no server may fail anyway.
    let checks_login = config.credentials.is_some()
        && config.replication >= LOGIN_COPIES
        && servers.iter().all(|server| server.sharder().is_none());
    let mut checks = Vec::new();
    for server in servers {
        checks.extend(TABLES.map(|table| warn_of_server(session, server, table, checks_login)));
    }
    join_all(checks).await;
    if checks_login
        && let Ok(Some(copies)) = stored_copies(session, "system_auth", datacenter).await
        && copies.count < LOGIN_COPIES
    {
        tracing::warn!(
            copies = copies.count,
            "the database has too few copies of its logins, so the failure of one server can stop \
             all sending: give the keyspace system_auth {LOGIN_COPIES} copies in {datacenter}, keep \
             those of any other datacenter, and then run nodetool repair --full system_auth on \
             every server"
        );
    }
}

async fn warn_of_server(session: &Session, server: &Arc<Node>, table: &str, checks_login: bool) {
    let settings = read(session, server, table, TIMEOUT).await;
    for (name, value) in settings.unwrap_or_default() {
        let of_login = login_warning(&name, &value).filter(|_| checks_login);
        if let Some(warning) = warning(table, &name, &value).or(of_login) {
            tracing::warn!(server = %server.address, "{warning}");
        }
    }
}

async fn read(
    session: &Session,
    server: &Arc<Node>,
    table: &str,
    timeout: Duration,
) -> Option<Vec<(String, String)>> {
    let mut query = Statement::new(format!(
        "SELECT name, value FROM {table} \
         WHERE name IN ('{SYNC}', '{READ}', '{WRITE}', '{CREDENTIALS}', '{PERMISSIONS}', '{ROLES}')"
    ));
    let server = NodeIdentifier::Node(Arc::clone(server));
    query.set_load_balancing_policy(Some(SingleTargetLoadBalancingPolicy::new(server, None)));
    query.set_request_timeout(Some(timeout));
    let result = session.query_unpaged(query, ()).await.ok()?;
    let result = result.into_rows_result().ok()?;
    Some(result.rows::<(String, String)>().ok()?.flatten().collect())
}

fn warning(table: &str, name: &str, value: &str) -> Option<String> {
    // ScyllaDB writes its values as JSON.
    let value = value.trim_matches('"');
    let own = match name {
        // ScyllaDB treats every value but `batch` as `periodic`.
        SYNC if value == "periodic" || (table == SCYLLA && value != "batch") => {
            return Some(format!(
                "a database server confirms writes before they are on disk, so a power failure can \
                 lose accepted messages and send others twice: set {SYNC} to batch on the server"
            ));
        }
        READ => Timeouts::default().read.as_millis(),
        WRITE => Timeouts::default().append.as_millis(),
        _ => return None,
    };
    (value.parse::<u128>().ok()? > own).then(|| {
        format!(
            "a database server keeps working on requests for which no node waits any more: lower \
             {name} from {value} to {own} on the server"
        )
    })
}

fn login_warning(name: &str, value: &str) -> Option<String> {
    let cache = name.strip_suffix("_validity_in_ms")?;
    (value.parse::<u128>().ok()? < MIN_LOGIN_CACHE.as_millis()).then(|| {
        format!(
            "a database server can refuse the login while another server hangs: set \
             {cache}_validity to 1h and {cache}_update_interval to 2s on the server"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cql::testing::TestKeyspace;

    #[test]
    fn only_unsuitable_settings_get_a_remedy() {
        for (name, value, remedy) in [
            (SYNC, "periodic", "commitlog_sync to batch"),
            (SYNC, "\"periodic\"", "commitlog_sync to batch"),
            (READ, "5001", "from 5001 to 5000"),
            (WRITE, "5000", "from 5000 to 2000"),
        ] {
            for table in TABLES {
                assert!(warning(table, name, value).unwrap().contains(remedy));
            }
        }
        for (name, value) in [(SYNC, "\"batch\""), (READ, "5000"), (WRITE, "2000")] {
            assert_eq!(
                TABLES.map(|table| warning(table, name, value)),
                [None, None]
            );
        }
    }

    #[test]
    fn only_cassandra_syncs_in_groups() {
        assert_eq!(warning(CASSANDRA, SYNC, "group"), None);
        let warning = warning(SCYLLA, SYNC, "\"group\"").unwrap();
        assert!(warning.contains("commitlog_sync to batch"));
    }

    #[test]
    fn only_a_short_cache_of_logins_gets_a_remedy() {
        let warning = login_warning(ROLES, "2000").unwrap();
        assert!(warning.contains("roles_validity to 1h and roles_update_interval to 2s"));
        assert_eq!(login_warning(ROLES, "60000"), None);
        assert_eq!(login_warning(READ, "2000"), None);
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn server_shows_its_settings_in_one_of_the_tables() {
        TestKeyspace::with(async |keyspace| {
            let session = &keyspace.db.session;
            let server = Arc::clone(&session.get_cluster_state().get_nodes_info()[0]);
            let mut settings = Vec::new();

            for table in TABLES {
                let shown = read(session, &server, table, Duration::from_secs(60)).await;
                settings.extend(shown.unwrap_or_default());
            }

            settings.sort();
            let (names, values): (Vec<_>, Vec<_>) = settings.into_iter().unzip();
            assert_eq!(names, [SYNC, CREDENTIALS, PERMISSIONS, READ, ROLES, WRITE]);
            assert_eq!(values[1..], ["2000", "2000", "5000", "2000", "2000"]);
        });
    }
}
