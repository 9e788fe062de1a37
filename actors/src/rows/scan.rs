//! Reads a partition of a typed table, page by page.

use std::marker::PhantomData;

use zajil_storage::{Row, RowStore, RowWrite, StoreError, Table};

use super::{Format, FromBytes, ToBytes};

/// Number of small rows that a scan reads at a time: about 100 KiB.
pub(crate) const SCAN_ROWS: usize = 1_000;

/// Position in a partition. Each read continues after the last row of the one before.
pub(crate) struct Scan<S, V> {
    table: Table,
    partition: Vec<u8>,
    after: Option<Vec<u8>>,
    is_reversed: bool,
    format: Format<V>,
    sort: PhantomData<fn(S)>,
}

/// A row that a scan has found. It is decoded on demand, so that a caller can skip a damaged one.
pub(crate) struct ScannedRow<S, V> {
    pub(crate) raw: Row,
    format: Format<V>,
    sort: PhantomData<fn(S)>,
}

impl<S: ToBytes, V> Scan<S, V> {
    pub(super) const fn new(table: Table, partition: Vec<u8>, format: Format<V>) -> Self {
        Self {
            table,
            partition,
            after: None,
            is_reversed: false,
            format,
            sort: PhantomData,
        }
    }

    /// Reads in descending order of the sort keys. For ids and times, that is newest first.
    pub(crate) const fn reversed(mut self) -> Self {
        self.is_reversed = true;
        self
    }

    /// Skips the rows up to and including this sort key, in the direction of the scan.
    pub(crate) fn after(mut self, sort: Option<S>) -> Self {
        self.after = sort.map(|sort| sort.to_bytes());
        self
    }

    /// Reads up to `limit` rows with one request. Returns `None` at the end of the partition.
    pub(crate) async fn next(
        &mut self,
        store: &dyn RowStore,
        limit: usize,
    ) -> Result<Option<Vec<ScannedRow<S, V>>>, StoreError> {
        let after = self.after.as_deref();
        let rows = store.rows(self.table, &self.partition, after, limit, self.is_reversed);
        let rows = rows.await?;
        let Some(last) = rows.last() else {
            return Ok(None);
        };
        self.after = Some(last.key.sort.clone());
        let typed = |raw| ScannedRow {
            raw,
            format: self.format,
            sort: PhantomData,
        };
        Ok(Some(rows.into_iter().map(typed).collect()))
    }

    /// Reads up to `limit` values with one request.
    pub(crate) async fn page(
        mut self,
        store: &dyn RowStore,
        limit: usize,
    ) -> Result<Vec<V>, StoreError> {
        let rows = self.next(store, limit).await?;
        rows.iter().flatten().map(ScannedRow::value).collect()
    }

    /// Reads up to `limit` values after the first `skip`, for lists with page numbers.
    pub(crate) async fn page_at(
        mut self,
        store: &dyn RowStore,
        skip: u64,
        limit: usize,
    ) -> Result<Vec<V>, StoreError> {
        let mut skip = usize::try_from(skip).unwrap_or(usize::MAX);
        let mut values = Vec::new();
        while values.len() < limit {
            let wanted = skip.saturating_add(limit - values.len()).min(SCAN_ROWS);
            let Some(rows) = self.next(store, wanted).await? else {
                break;
            };
            for row in rows.iter().skip(skip) {
                values.push(row.value()?);
            }
            skip = skip.saturating_sub(rows.len());
        }
        Ok(values)
    }

    /// Reads all values of the partition, which must be small.
    pub(crate) async fn all(self, store: &dyn RowStore) -> Result<Vec<V>, StoreError> {
        self.page_at(store, 0, usize::MAX).await
    }

    /// Counts the rows by reading them, `page_size` at a time.
    pub(crate) async fn count(
        mut self,
        store: &dyn RowStore,
        page_size: usize,
    ) -> Result<u64, StoreError> {
        let mut count = 0;
        while let Some(rows) = self.next(store, page_size).await? {
            count += rows.len() as u64;
        }
        Ok(count)
    }

    /// Deletes the whole partition, unless the scan is still at its beginning because it has found
    /// no row. Only for tables without conditional writes: a CQL store refuses it for the others.
    pub(crate) async fn delete_partition(self, store: &dyn RowStore) -> Result<(), StoreError> {
        match self.after {
            Some(_) => store.delete_partition(self.table, &self.partition).await,
            None => Ok(()),
        }
    }
}

impl<A: ToBytes, B, V> Scan<(A, B), V> {
    /// Begins an ascending scan with the sort keys that have this first part.
    pub(crate) fn beginning_with(mut self, first: &A) -> Self {
        self.after = Some(first.to_bytes());
        self
    }
}

impl<S, V> ScannedRow<S, V> {
    /// Returns `None` if the sort key is not an `S`.
    pub(crate) fn sort(&self) -> Option<S>
    where
        S: FromBytes,
    {
        S::from_bytes(&self.raw.key.sort)
    }

    pub(crate) fn value(&self) -> Result<V, StoreError> {
        self.format.decode(&self.raw.value)
    }

    /// Returns a deletion without a condition.
    #[must_use]
    pub(crate) fn delete(self) -> RowWrite {
        RowWrite::delete(self.raw.key)
    }
}
