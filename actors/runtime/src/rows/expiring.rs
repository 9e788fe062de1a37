//! Tables whose rows have a lifetime, and are found by a hash.
//!
//! The rows of all accounts are spread over the buckets of a period, so no partition is as large as
//! the busiest account. A list of the periods in use tells what to delete, however long ago that was.

use zajil_model::time::Day;
use zajil_storage::{RowKey, RowStore, RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::{
    Age, Declaration, FromBytes, Kept, Personal, Scan, Shape, Sweeper, ToBytes, TypedRow,
    TypedTable, bucket_of,
};

/// Number of partitions of a period. A number that sends 1,000 messages a second all day adds 21,000
/// rows to each.
const BUCKETS: u16 = 4_096;

#[derive(derive_more::Debug)]
#[debug("ExpiringTable")]
pub struct ExpiringTable<S, V> {
    /// Stands for both `rows` and `periods`.
    pub declaration: Declaration,
    /// By the first day of their period, and their bucket.
    rows: TypedTable<(Day, u16), S, V>,
    /// Shares the prefix of `rows`: its partition key is shorter.
    periods: TypedTable<(), Day, ()>,
    period_days: i32,
}

/// One period of one [`ExpiringTable`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    table: Table,
    name: &'static str,
    first_day: Day,
}

impl Period {
    /// Returns the write that adds the period to the list of its table.
    pub(super) fn put(self) -> RowWrite {
        let key = RowKey::new(self.table, self.name, self.first_day.to_bytes());
        RowWrite::put(key, Vec::new())
    }
}

impl<S: ToBytes, V: ToBytes + FromBytes> ExpiringTable<S, V> {
    /// `name` is the stored prefix of the partitions. The sweep deletes a period as a whole, so a
    /// row lives for its `age` and up to `period_days` longer.
    pub const fn new(
        table: Table,
        name: &'static str,
        period_days: i32,
        age: Age,
        personal: Personal,
    ) -> Self {
        assert!(
            !matches!(age, Age::StatedInRow),
            "periods are deleted without reading their rows"
        );
        let kept = Kept::For(age, Sweeper::Periods(period_days));
        let rows: TypedTable<(Day, u16), S, V> =
            TypedTable::plain(table, name, kept, personal).prefixed(name);
        let mut declaration = rows.declaration;
        declaration.partition.shape.min_len = 0;
        declaration.sort.shape = Shape::ANY;
        Self {
            declaration,
            rows,
            periods: TypedTable::plain(table, name, kept, personal).prefixed(name),
            period_days,
        }
    }

    /// Returns the first day of the period that contains a day.
    pub const fn period_of(&self, day: Day) -> Day {
        Day(day.0 - day.0.rem_euclid(self.period_days))
    }

    /// Write rows through a [`RowGroup`](super::RowGroup), which also stores their period.
    pub fn row(&self, day: Day, hash: u64, sort: S) -> TypedRow<V> {
        self.rows.row(self.partition(day, hash), sort)
    }

    pub fn scan(&self, day: Day, hash: u64) -> Scan<S, V> {
        self.rows.scan(self.partition(day, hash))
    }

    pub(super) const fn period(&self, day: Day) -> Period {
        Period {
            table: self.declaration.table,
            name: self.declaration.partition.prefix,
            first_day: self.period_of(day),
        }
    }

    /// Returns the partition whose sort keys are the periods in use.
    pub fn list_of_periods(&self) -> RowKey {
        self.periods.partition(())
    }

    /// Returns the periods that are in use, oldest first.
    pub async fn periods(&self, store: &dyn RowStore) -> Result<Vec<Day>, StoreError> {
        let rows = self.periods.scan(()).entries(store).await?;
        Ok(rows.into_iter().map(|(period, ())| period).collect())
    }

    const fn partition(&self, day: Day, hash: u64) -> (Day, u16) {
        (self.period_of(day), bucket_of(hash, BUCKETS))
    }
}

/// Deletes the periods of an [`ExpiringTable`] that end before a day.
#[boxed]
pub async fn delete_periods_before(
    store: &dyn RowStore,
    declared: &Declaration,
    period_days: i32,
    oldest_kept: Day,
) -> Result<(), StoreError> {
    // No row is read, so the types of keys and values, the age and the rest do not matter.
    let (name, age) = (declared.partition.prefix, Age::Retention);
    let table = ExpiringTable::<(), ()>::new(declared.table, name, period_days, age, Personal::No);
    for period in table.periods(store).await? {
        if period < table.period_of(oldest_kept) {
            for bucket in 0..BUCKETS {
                table.rows.delete_partition(store, (period, bucket)).await?;
            }
            store
                .write(vec![table.periods.row((), period).delete()])
                .await?;
        }
    }
    Ok(())
}
