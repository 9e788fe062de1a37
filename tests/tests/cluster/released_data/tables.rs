//! Saves the tables of a keyspace as CQL statements, one in each line, and runs such statements.

use anyhow::Result;
use scylla::client::session::Session;
use scylla::client::session_builder::SessionBuilder;
use zajil_tests::cluster::ClusterConfig;

/// Each table, with a column that every write sets. Its timestamp is saved, because the store
/// orders the writes of several owners by it.
const TABLES: [(&str, &str); 7] = [
    ("schema_version", "sum"),
    ("log", "body"),
    ("shards", "epoch"),
    ("redo", "body"),
    ("kv", "value"),
    ("rows", "value"),
    ("intents", "state"),
];

pub(crate) async fn save(config: &ClusterConfig) -> Result<String> {
    let session = connect(config).await?;
    session.use_keyspace(config.keyspace(), false).await?;
    let mut statements = Vec::new();
    for (table, column) in TABLES {
        statements.push(definition(&session, config.keyspace(), table).await?);
        let select = async |what: &str| {
            let query = format!("SELECT {what} FROM {table}");
            anyhow::Ok(session.query_unpaged(query, ()).await?.into_rows_result()?)
        };
        let rows = select("JSON *").await?;
        let times = select(&format!("WRITETIME({column})")).await?;
        for (row, time) in rows.rows::<(String,)>()?.zip(times.rows::<(i64,)>()?) {
            let ((row,), (time,)) = (row?, time?);
            statements.push(format!(
                "INSERT INTO {table} JSON '{row}' DEFAULT UNSET USING TIMESTAMP {time};"
            ));
        }
    }
    Ok(statements.join("\n") + "\n")
}

/// Creates the keyspace with the tables that [`save`] returned.
pub(super) async fn load(config: &ClusterConfig, statements: &str) -> Result<()> {
    let (session, keyspace) = (connect(config).await?, config.keyspace());
    let copies = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}";
    let create = format!("CREATE KEYSPACE {keyspace} WITH replication = {copies}");
    session.query_unpaged(create, ()).await?;
    session.use_keyspace(keyspace, false).await?;
    for statement in statements.lines() {
        session.query_unpaged(statement, ()).await?;
    }
    Ok(())
}

/// Replaces the rows of a table by those that it has in the result of [`save`].
pub(crate) async fn replace(config: &ClusterConfig, table: &str, statements: &str) -> Result<()> {
    let session = connect(config).await?;
    session.use_keyspace(config.keyspace(), false).await?;
    let (truncate, insert) = (format!("TRUNCATE {table}"), format!("INSERT INTO {table} "));
    session.query_unpaged(truncate, ()).await?;
    for statement in statements.lines().filter(|line| line.starts_with(&insert)) {
        session.query_unpaged(statement, ()).await?;
    }
    Ok(())
}

pub(crate) async fn connect(config: &ClusterConfig) -> Result<Session> {
    let builder = SessionBuilder::new().known_nodes(config.cql().contact_points());
    Ok(builder.build().await?)
}

/// Returns the statement that creates a table, without the options that differ between databases.
async fn definition(session: &Session, keyspace: &str, table: &str) -> Result<String> {
    let described = session.query_unpaged(format!("DESCRIBE TABLE {keyspace}.{table}"), ());
    let described = described.await?.into_rows_result()?;
    let (_, _, _, text) = described.first_row::<(String, String, String, String)>()?;
    let words = text.split_whitespace().take_while(|word| *word != "WITH");
    let statement = words.collect::<Vec<_>>().join(" ");
    Ok(statement.replace(&format!("{keyspace}."), "") + ";")
}
