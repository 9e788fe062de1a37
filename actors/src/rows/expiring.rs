//! Tables whose rows have a lifetime, and are found by a hash.
//!
//! The rows of all accounts are spread over the buckets of a period, so no partition is as large as
//! the busiest account. A list of the periods in use tells what to delete, however long ago that was.

use zajil_model::time::Day;
use zajil_storage::{RowKey, RowStore, StoreError, Table};

use super::{FromBytes, SCAN_ROWS, Scan, ToBytes, TypedRow, TypedTable, bucket_of};

/// Number of partitions of a period. A number that sends 1,000 messages a second all day adds 21,000
/// rows to each.
const BUCKETS: u16 = 4_096;

pub(crate) struct ExpiringTable<S, V> {
    /// By the first day of their period, and their bucket.
    rows: TypedTable<(Day, u16), S, V>,
    /// Shares the prefix of `rows`: its partition key is shorter.
    periods: TypedTable<(), Day, ()>,
    period_days: i32,
}

impl<S: ToBytes, V: ToBytes + FromBytes> ExpiringTable<S, V> {
    /// `name` is the stored prefix of the partitions. No other prefix in `table` may begin with it.
    pub(crate) const fn new(table: Table, name: &'static str, period_days: i32) -> Self {
        Self {
            rows: TypedTable::plain(table, name).prefixed(name),
            periods: TypedTable::plain(table, name).prefixed(name),
            period_days,
        }
    }

    /// Returns the first day of the period that contains a day.
    pub(crate) const fn period_of(&self, day: Day) -> Day {
        Day(day.0 - day.0.rem_euclid(self.period_days))
    }

    /// Write rows through a [`RowGroup`](super::RowGroup), which also stores their period.
    pub(crate) fn row(&self, day: Day, hash: u64, sort: S) -> TypedRow<V> {
        self.rows.row(self.partition(day, hash), sort)
    }

    pub(crate) fn scan(&self, day: Day, hash: u64) -> Scan<S, V> {
        self.rows.scan(self.partition(day, hash))
    }

    /// Returns the row which says that the period of a day is in use.
    pub(super) fn period_row(&self, day: Day) -> TypedRow<()> {
        self.periods.row((), self.period_of(day))
    }

    /// Returns the partition whose sort keys are the periods in use.
    pub(crate) fn list_of_periods(&self) -> RowKey {
        self.periods.partition(())
    }

    /// Returns the periods that are in use, oldest first.
    pub(crate) async fn periods(&self, store: &dyn RowStore) -> Result<Vec<Day>, StoreError> {
        let rows = self.periods.scan(()).entries(store).await?;
        Ok(rows.into_iter().map(|(period, ())| period).collect())
    }

    /// Deletes the periods that end before a day.
    pub(crate) async fn delete_before(
        &self,
        store: &dyn RowStore,
        oldest_kept: Day,
    ) -> Result<(), StoreError> {
        let mut scan = self.periods.scan(());
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for row in rows {
                let is_old = |period: &Day| *period < self.period_of(oldest_kept);
                let Some(period) = row.sort().filter(is_old) else {
                    continue;
                };
                for bucket in 0..BUCKETS {
                    self.rows.delete_partition(store, (period, bucket)).await?;
                }
                store.write(vec![row.delete()]).await?;
            }
        }
        Ok(())
    }

    const fn partition(&self, day: Day, hash: u64) -> (Day, u16) {
        (self.period_of(day), bucket_of(hash, BUCKETS))
    }
}
