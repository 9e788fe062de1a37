//! Warnings about unsuitable settings of the database servers. Unlike the options of a table, only
//! an operator can change them.

use std::sync::Arc;
use std::time::Duration;

use scylla::client::session::Session;
use scylla::cluster::Node;
use scylla::policies::load_balancing::{NodeIdentifier, SingleTargetLoadBalancingPolicy};
use scylla::statement::unprepared::Statement;
use zajil_tasks::join_all;

use crate::cql::Timeouts;

/// Where ScyllaDB and Cassandra list their settings.
const TABLES: [&str; 2] = ["system.config", "system_views.settings"];

const SYNC: &str = "commitlog_sync";
const READ: &str = "read_request_timeout_in_ms";
const WRITE: &str = "write_request_timeout_in_ms";

/// Time limit for each read. It is short, because a frozen server delays the start of the node.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Logs a warning for each unsuitable setting. Skips servers that do not show their settings.
pub(super) async fn warn(session: &Session) {
    let cluster = session.get_cluster_state();
    let mut checks = Vec::new();
    for server in cluster.get_nodes_info() {
        checks.extend(TABLES.map(|table| warn_of_server(session, server, table)));
    }
    join_all(checks).await;
}

async fn warn_of_server(session: &Session, server: &Arc<Node>, table: &str) {
    let settings = read(session, server, table, TIMEOUT).await;
    for (name, value) in settings.unwrap_or_default() {
        if let Some(warning) = warning(&name, &value) {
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
        "SELECT name, value FROM {table} WHERE name IN ('{SYNC}', '{READ}', '{WRITE}')"
    ));
    let server = NodeIdentifier::Node(Arc::clone(server));
    query.set_load_balancing_policy(Some(SingleTargetLoadBalancingPolicy::new(server, None)));
    query.set_request_timeout(Some(timeout));
    let result = session.query_unpaged(query, ()).await.ok()?;
    let result = result.into_rows_result().ok()?;
    Some(result.rows::<(String, String)>().ok()?.flatten().collect())
}

fn warning(name: &str, value: &str) -> Option<String> {
    // ScyllaDB writes its values as JSON.
    let value = value.trim_matches('"');
    let own = match name {
        SYNC if value == "periodic" => {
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
            assert!(warning(name, value).unwrap().contains(remedy), "{remedy}");
        }
        for (name, value) in [
            (SYNC, "\"batch\""),
            (SYNC, "group"),
            (READ, "5000"),
            (WRITE, "2000"),
        ] {
            assert_eq!(warning(name, value), None);
        }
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
            assert_eq!(names, [SYNC, READ, WRITE]);
            assert_eq!(values[1..], ["5000", "2000"]);
        });
    }
}
