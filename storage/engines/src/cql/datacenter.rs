//! Keeps all nodes of a keyspace in one datacenter of the database.
//!
//! Each datacenter decides conditional writes on its own, so nodes in two of them could both own a
//! shard. The first node stores the name of its datacenter, with the only write that the servers of
//! all datacenters decide together.

use scylla::statement::SerialConsistency;
use zajil_storage::{RowKey, Table};

use super::config::CqlOpenError;
use super::db::CqlDatabase;
use super::row_table;
use super::schema::{SchemaWait, step, stored_copies};

const PARTITION: &str = "datacenter";

pub(super) fn row_key() -> RowKey {
    RowKey::new(Table::Members, PARTITION, [])
}

/// Fails if the nodes of the keyspace use another datacenter. One without copies of the data is
/// replaced: it has been removed, or the keyspace was restored elsewhere.
pub(super) async fn claim(db: &CqlDatabase, keyspace: &str, own: &str) -> Result<(), CqlOpenError> {
    let mut swap = db.statements.row_writes.set_if_equal.clone();
    swap.statement
        .set_serial_consistency(Some(SerialConsistency::Serial));
    let (key, mut wait) = (row_key(), SchemaWait::begun());
    loop {
        let stored = row_table::row(db, &key).await?;
        if let Some(used) = stored.as_deref().map(String::from_utf8_lossy) {
            if used == own {
                return Ok(());
            }
            let copies = stored_copies(&db.session, keyspace, &used).await?;
            if copies.is_some_and(|copies| copies.count > 0) {
                return Err(CqlOpenError::OtherDatacenter {
                    used: used.into_owned(),
                    own: own.to_owned(),
                    statement: move_statement(keyspace, own),
                });
            }
        }
        let (name, table) = (own.as_bytes(), key.table as i8);
        let values = (name, table, &key.partition, &key.sort, stored);
        let reason = match db.write_if(&swap, values).await {
            Ok(true) => return Ok(()),
            Ok(false) => "nodes in another datacenter use the keyspace".to_owned(),
            Err(failed) => failed.reason,
        };
        let operation = "store storage.datacenter, for which most servers of all datacenters \
                         together must respond";
        wait.wait(step(operation, &reason)).await?;
    }
}

/// The statement has no condition, so that it also works when the earlier datacenter is lost.
fn move_statement(keyspace: &str, to: &str) -> String {
    format!(
        "UPDATE {keyspace}.rows SET value = textAsBlob('{to}') \
         WHERE tab = {} AND part = textAsBlob('{PARTITION}') AND sort = 0x",
        Table::Members as i8
    )
}

#[cfg(test)]
mod tests {
    use super::super::testing::TestKeyspace;
    use super::*;

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn second_datacenter_is_refused_until_the_cluster_moves() {
        TestKeyspace::with(async |keyspace| {
            let (db, name) = (&keyspace.db, keyspace.name());

            let refused = claim(db, name, "second").await;

            let Err(CqlOpenError::OtherDatacenter {
                used, statement, ..
            }) = refused
            else {
                panic!("{refused:?}");
            };
            assert_eq!(used, "datacenter1");
            keyspace.run(&statement).await;
            claim(db, name, "second").await.unwrap();
            // The keyspace has no copies in the second datacenter.
            claim(db, name, &used).await.unwrap();
            let stored = row_table::row(db, &row_key()).await;
            assert_eq!(stored, Ok(Some(used.into_bytes())));
        });
    }
}
