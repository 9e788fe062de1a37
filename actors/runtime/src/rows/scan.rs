//! Reads a partition of a typed table, page by page.

use std::marker::PhantomData;

use zajil_storage::{Row, RowKey, RowStore, RowWrite, StoreError, Table};

use super::{Format, FromBytes, ToBytes};

/// Number of small rows that a scan reads at a time: about 100 KiB.
pub const SCAN_ROWS: usize = 1_000;

/// Rows in the first read of those with one first part, and the factor for each further read. Most
/// such ranges are short, and rows behind their end are read in vain.
const FIRST_PAGE_ROWS: usize = 4;

/// Sorts behind the second part of every key: these are numbers of at most 16 bytes.
const ABOVE_ALL: &[u8] = &[u8::MAX; 17];

/// Position in a partition. Each read continues after the last row of the one before.
#[derive(derive_more::Debug)]
#[debug("Scan")]
pub struct Scan<S, V> {
    table: Table,
    partition: Vec<u8>,
    after: Option<Vec<u8>>,
    is_reversed: bool,
    format: Format<V>,
    sort: PhantomData<fn(S)>,
}

/// A row that a scan has found. It is decoded on demand, so that a caller can skip a damaged one.
#[derive(derive_more::Debug)]
#[debug("ScannedRow")]
pub struct ScannedRow<S, V> {
    pub raw: Row,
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
    pub const fn reversed(mut self) -> Self {
        self.is_reversed = true;
        self
    }

    /// Skips the rows up to and including this sort key, in the direction of the scan.
    pub fn after(mut self, sort: Option<S>) -> Self {
        self.after = sort.map(|sort| sort.to_bytes());
        self
    }

    /// Reads up to `limit` rows with one request. Returns `None` at the end of the partition.
    pub async fn next(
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

    /// Reads those of some rows that exist, with few requests.
    pub async fn at(self, store: &dyn RowStore, sorts: Vec<S>) -> Result<Vec<(S, V)>, StoreError> {
        let key = |sort: &S| RowKey::new(self.table, &self.partition[..], sort.to_bytes());
        let (keys, mut found) = (Vec::from_iter(sorts.iter().map(key)), Vec::new());
        let values = store.values(keys.iter().collect()).await?;
        for (sort, value) in sorts.into_iter().zip(values) {
            if let Some(value) = value {
                found.push((sort, self.format.decode(&value)?));
            }
        }
        Ok(found)
    }

    /// Reads up to `limit` values with one request.
    pub async fn page(mut self, store: &dyn RowStore, limit: usize) -> Result<Vec<V>, StoreError> {
        let rows = self.next(store, limit).await?;
        rows.iter().flatten().map(ScannedRow::value).collect()
    }

    /// Reads up to `limit` values after the first `skip`, for lists with page numbers.
    pub async fn page_at(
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
    pub async fn all(self, store: &dyn RowStore) -> Result<Vec<V>, StoreError> {
        self.page_at(store, 0, usize::MAX).await
    }

    /// Reads all keys and values of the partition, which must be small.
    pub async fn entries(mut self, store: &dyn RowStore) -> Result<Vec<(S, V)>, StoreError>
    where
        S: FromBytes,
    {
        let mut entries = Vec::new();
        while let Some(rows) = self.next(store, SCAN_ROWS).await? {
            for row in &rows {
                let value = row.value()?;
                entries.extend(row.sort().map(|sort| (sort, value)));
            }
            if rows.len() < SCAN_ROWS {
                break;
            }
        }
        Ok(entries)
    }

    /// Counts the rows by reading them, `page_size` at a time.
    pub async fn count(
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
    pub async fn delete_partition(self, store: &dyn RowStore) -> Result<(), StoreError> {
        match self.after {
            Some(_) => store.delete_partition(self.table, &self.partition).await,
            None => Ok(()),
        }
    }
}

impl<A: ToBytes, B, V> Scan<(A, B), V> {
    /// Returns the beginning of the keys that have this first part.
    pub fn prefix(self, first: &A) -> RowKey {
        RowKey::new(self.table, self.partition, first.to_bytes())
    }

    /// Reads up to `limit` wanted rows whose sort keys have this first part, in the direction of the
    /// scan, and behind the second part `after`.
    pub async fn of_first(
        mut self,
        store: &dyn RowStore,
        first: A,
        after: Option<B>,
        limit: usize,
        is_wanted: impl Fn(&V) -> bool,
    ) -> Result<Vec<(B, V)>, StoreError>
    where
        B: ToBytes + FromBytes,
    {
        let (first, mut found) = (first.to_bytes(), Vec::new());
        let edge = if self.is_reversed { ABOVE_ALL } else { &[] };
        let after = after.map_or_else(|| edge.to_vec(), |after| after.to_bytes());
        self.after = Some([&first[..], &after].concat());
        let mut page = limit.min(FIRST_PAGE_ROWS);
        while let Some(rows) = self.next(store, page).await? {
            for row in &rows {
                let Some(second) = row.raw.key.sort.strip_prefix(&first[..]) else {
                    return Ok(found);
                };
                let value = Some(row.value()?).filter(&is_wanted);
                found.extend(B::from_bytes(second).zip(value));
                if found.len() == limit {
                    return Ok(found);
                }
            }
            if rows.len() < page {
                break;
            }
            page = SCAN_ROWS.min(page * FIRST_PAGE_ROWS);
        }
        Ok(found)
    }
}

impl<S, V> ScannedRow<S, V> {
    /// Returns `None` if the sort key is not an `S`.
    pub fn sort(&self) -> Option<S>
    where
        S: FromBytes,
    {
        S::from_bytes(&self.raw.key.sort)
    }

    pub fn value(&self) -> Result<V, StoreError> {
        self.format.decode(&self.raw.value)
    }

    /// Returns a deletion without a condition.
    #[must_use]
    pub fn delete(self) -> RowWrite {
        RowWrite::delete(self.raw.key)
    }
}
