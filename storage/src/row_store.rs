//! The trait [`RowStore`]: reads and writes of rows.

use std::fmt;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use zajil_tasks::{boxed, try_join_some_at_a_time};

use crate::{DiskPressure, Result, Row, RowKey, RowWrite, StoreError, Table, WriteResult};

/// Rows of a partition whose deletion fits into the reserve of a full disk. The links of a person
/// and the parts of a file are fewer.
const SMALL_PARTITION: usize = 100;

/// Number of keys that are read at a time by a store without a better way. It hides the waits for a
/// disk.
const CONCURRENT_READS: usize = 32;

/// Stores rows: accounts, API keys, contacts and all other data except messages.
#[warn(missing_docs)]
#[boxed]
pub trait RowStore: Send + Sync + fmt::Debug {
    /// Writes all rows if every condition holds, otherwise none. If a write without conditions
    /// fails, some of its partitions may be written: rows that belong together go into an append.
    ///
    /// Fails with [`StoreError::Full`] as [`DiskPressure::admit`] says.
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult>;

    /// Whether a conditional write changes all its partitions in one step. A database needs several
    /// requests for each partition.
    fn writes_partitions_at_once(&self) -> bool {
        true
    }

    /// Completes or cancels the writes of several partitions that any node has begun. Returns
    /// whether none of them remains, so that none can take effect later.
    async fn finish_open_writes(&self) -> Result<bool> {
        Ok(true)
    }

    /// Tells how full the disk is. The disks of a database are not seen.
    fn disk_pressure(&self) -> DiskPressure {
        DiskPressure::None
    }

    /// Reads one row.
    async fn row(&self, key: &RowKey) -> Result<Option<Row>>;

    /// Reads the values of many rows, in the order of their keys. A database reads dozens with one
    /// request. It sees acknowledged writes, but may miss a conditional one that is in progress.
    async fn values(&self, keys: Vec<&RowKey>) -> Result<Vec<Option<Vec<u8>>>> {
        let read = |key| async move { Ok(self.row(key).await?.map(|row| row.value)) };
        try_join_some_at_a_time(keys.into_iter().map(read), CONCURRENT_READS).await
    }

    /// Reads at most `limit` rows of one partition in the order of their sort keys, starting after
    /// the sort key `after`. With `reverse`, reads in descending order, starting before `after`.
    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>>;

    /// Reads for each key up to `limit` rows of its partition whose sort keys begin with its own.
    /// That must be empty, or shorter than theirs. A database reads many partitions with one
    /// request. It sees acknowledged writes, but may miss a conditional one that is in progress.
    async fn rows_with_prefixes(
        &self,
        prefixes: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>> {
        /// Most keys have fewer rows, and those behind them are read in vain.
        const FIRST_PAGE: usize = 4;
        let read = |key: RowKey| async move {
            let (after, mut page) = (
                (!key.sort.is_empty()).then_some(&key.sort[..]),
                limit.min(FIRST_PAGE),
            );
            loop {
                let mut rows = self
                    .rows(key.table, &key.partition, after, page, false)
                    .await?;
                rows.retain(|row| row.key.sort.starts_with(&key.sort));
                if rows.len() < page || page == limit {
                    return Ok::<_, StoreError>(rows);
                }
                page = limit;
            }
        };
        stream::iter(prefixes)
            .map(read)
            .buffered(CONCURRENT_READS)
            .try_collect()
            .await
    }

    /// Returns for each key whether its partition has rows, for partitions of which most are empty.
    /// The sort keys must be empty. Sees the same writes as [`Self::rows_with_prefixes`].
    async fn have_rows(&self, partitions: Vec<RowKey>) -> Result<Vec<bool>> {
        let found = self.rows_with_prefixes(partitions, 1).await?;
        Ok(found.iter().map(|rows| !rows.is_empty()).collect())
    }

    /// Like [`Self::rows_with_prefixes`], but reads all rows behind the sort key of each key. For
    /// example, with times as sort keys, it reads the recent rows of many people.
    async fn rows_behind(&self, starts: Vec<RowKey>, limit: usize) -> Result<Vec<Vec<Row>>> {
        let read = |key: RowKey| async move {
            self.rows(key.table, &key.partition, Some(&key.sort), limit, false)
                .await
        };
        let reads = stream::iter(starts).map(read);
        reads.buffered(CONCURRENT_READS).try_collect().await
    }

    /// Deletes all rows of a partition. The table must be one that is never written with
    /// conditions.
    async fn delete_partition(&self, table: Table, partition: &[u8]) -> Result<()> {
        loop {
            let rows = self
                .rows(table, partition, None, deleted_at_once(table), false)
                .await?;
            if rows.is_empty() {
                return Ok(());
            }
            if rows.len() > SMALL_PARTITION {
                self.disk_pressure().refuse_from(DiskPressure::Reserve)?;
            }
            let deletes = rows.into_iter().map(|row| RowWrite::delete(row.key));
            self.write(deletes.collect()).await?;
        }
    }
}

/// Number of rows that [`RowStore::delete_partition`] reads and deletes at a time. Together they
/// have up to two MiB.
const fn deleted_at_once(table: Table) -> usize {
    match table {
        // These rows are large: each has up to 100 deliveries, or a part of a file.
        Table::Deliveries | Table::MediaParts => 8,
        // Each has up to 100 failed events.
        Table::EndpointProgress => 100,
        _ => 1_000,
    }
}
