//! Reads a keyspace without changing it.
//!
//! Opening a store creates what the keyspace lacks, which must not happen while nodes of an earlier
//! format use it. So the statements here name only the columns that the first version had.

use scylla::client::session::Session;
use scylla::deserialize::row::DeserializeRow;
use scylla::serialize::row::SerializeRow;
use scylla::statement::Statement;
use zajil_storage::{Result, Row, RowKey, RowStore, RowWrite, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use super::config::{CqlConfig, CqlOpenError};
use super::statements::{Profiles, RequestKind};
use super::{db, schema};

/// The rows of a keyspace, for reading only. A row that is being written together with other
/// partitions already shows its new value, although that write may still be cancelled.
#[derive(derive_more::Debug)]
#[debug("KeyspaceProbe({keyspace})")]
pub struct KeyspaceProbe {
    session: Session,
    profiles: Profiles,
    keyspace: String,
}

impl KeyspaceProbe {
    /// Returns `None` if the keyspace or its tables do not exist yet.
    ///
    /// # Errors
    /// No contact point responds, or the keyspace has a newer format or does not match the
    /// configuration.
    #[boxed]
    pub async fn connect(config: &CqlConfig) -> Result<Option<Self>, CqlOpenError> {
        let keyspace = config.keyspace.clone();
        schema::check_name(&keyspace)?;
        let session = db::session(config).await?;
        let datacenter = db::datacenter(&session, config)?;
        if !schema::has_rows(&session, &keyspace).await? {
            return Ok(None);
        }
        let copies = schema::select(&session, config, &datacenter).await?;
        schema::check_format(&session).await?;
        Ok(Some(Self {
            session,
            profiles: Profiles::new(&datacenter, copies, config.timeouts),
            keyspace,
        }))
    }

    /// `condition` continues the condition that selects the partition.
    async fn select<R>(
        &self,
        kind: RequestKind,
        condition: &str,
        values: impl SerializeRow,
    ) -> Result<Vec<R>>
    where
        R: for<'frame> DeserializeRow<'frame, 'frame>,
    {
        let failed = |error: &dyn std::fmt::Display| StoreError::io("read rows", error.to_string());
        let mut statement = Statement::new(format!(
            "SELECT sort, value FROM {}.rows WHERE tab = ? AND part = ? {condition}",
            self.keyspace
        ));
        statement.set_execution_profile_handle(Some(self.profiles.handle(kind)));
        let result = self.session.query_unpaged(statement, values).await;
        let rows = result.map_err(|error| failed(&error))?.into_rows_result();
        let rows = rows.map_err(|error| failed(&error))?;
        let rows = rows.rows::<R>().map_err(|error| failed(&error))?;
        rows.map(|row| row.map_err(|error| failed(&error)))
            .collect()
    }
}

/// The sort key and the value of a row. A deleted row may still exist, without a value.
type Columns = (Vec<u8>, Option<Vec<u8>>);

#[boxed]
impl RowStore for KeyspaceProbe {
    async fn write(&self, _rows: Vec<RowWrite>) -> Result<WriteResult> {
        Err(StoreError::Invalid("a probe only reads".into()))
    }

    /// The read is serial, so it fails whenever nodes could not renew their leases either.
    async fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        let values = (key.table as i8, &key.partition[..], &key.sort[..]);
        let found = self.select::<Columns>(RequestKind::Serial, "AND sort = ?", values);
        let value = found.await?.pop().and_then(|(_, value)| value);
        let key = key.clone();
        Ok(value.map(|value| Row { key, value }))
    }

    /// Reads the whole partition, which must be small.
    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>> {
        let order = if reverse { "ORDER BY sort DESC" } else { "" };
        let found = self.select::<Columns>(RequestKind::Scan, order, (table as i8, partition));
        let is_wanted = |sort: &[u8]| after.is_none_or(|at| sort != at && (sort < at) == reverse);
        let wanted = |(sort, value): Columns| {
            let value = value.filter(|_| is_wanted(&sort))?;
            let key = RowKey::new(table, partition, sort);
            Some(Row { key, value })
        };
        let rows = found.await?.into_iter().filter_map(wanted);
        Ok(rows.take(limit).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::TestKeyspace;
    use super::super::{intents, random::random};
    use super::*;

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn probe_reads_a_keyspace_without_the_column_of_locks() {
        TestKeyspace::with(async |keyspace| {
            let row = |sort: &str| Row {
                key: RowKey::new(Table::Members, [], sort),
                value: vec![7],
            };
            let rows = ["", "a", "b"].map(row);
            let writes = rows.clone().map(|row| RowWrite::put(row.key, row.value));
            intents::write(&keyspace.db, writes.into()).await.unwrap();
            keyspace.run("ALTER TABLE rows DROP lock").await;

            let probe = KeyspaceProbe::connect(&keyspace.config).await.unwrap();

            let probe = probe.unwrap();
            let list = async |after| probe.rows(Table::Members, &[], after, 2, false).await;
            assert_eq!(list(None).await.unwrap(), rows[..2]);
            assert_eq!(list(Some(b"a")).await.unwrap(), rows[2..]);
            assert_eq!(probe.row(&row("").key).await, Ok(Some(row(""))));
            assert_eq!(probe.row(&row("c").key).await, Ok(None));
            let with_lock = keyspace.db.session.prepare("SELECT lock FROM rows").await;
            assert!(with_lock.is_err(), "the column was added");
        });
    }

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn probe_creates_no_keyspace() {
        TestKeyspace::with(async |keyspace| {
            let config = CqlConfig {
                keyspace: format!("u_{:x}", random()),
                ..keyspace.config.clone()
            };

            let probe = KeyspaceProbe::connect(&config).await.unwrap();

            let copies = schema::stored_copies(&keyspace.db.session, &config.keyspace, "");
            assert!(probe.is_none());
            assert_eq!(copies.await.unwrap(), None);
        });
    }
}
