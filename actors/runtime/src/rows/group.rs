//! Rows that are collected for one append, and the periods of expiring tables that they need.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use zajil_model::time::Day;
use zajil_storage::{RowStore, RowWrite, StoreError};

use super::{ExpiringTable, FromBytes, Period, ToBytes};

/// Number of periods that a node remembers: those of all expiring tables for some weeks.
const MAX_KNOWN_PERIODS: usize = 256;

#[derive(Debug, Default)]
pub struct RowGroup {
    pub rows: Vec<RowWrite>,
    /// Without repetitions. A group has only a few.
    periods: Vec<Period>,
}

/// Periods that this node has stored. All nodes write to the same list, so each does it only once.
#[derive(Debug, Default)]
pub struct KnownPeriods(Mutex<BTreeSet<Period>>);

impl RowGroup {
    pub fn put<S: ToBytes, V: ToBytes + FromBytes>(
        &mut self,
        table: &ExpiringTable<S, V>,
        day: Day,
        hash: u64,
        sort: S,
        value: &V,
    ) {
        self.rows.push(table.row(day, hash, sort).into_put(value));
        self.add_period(table, day);
    }

    pub fn add_period<S: ToBytes, V: ToBytes + FromBytes>(
        &mut self,
        table: &ExpiringTable<S, V>,
        day: Day,
    ) {
        let period = table.period(day);
        if !self.periods.contains(&period) {
            self.periods.push(period);
        }
    }

    /// Stores the periods that are new to this node, and returns the rows for an append.
    pub async fn prepare(
        mut self,
        store: &dyn RowStore,
        known: &KnownPeriods,
    ) -> Result<Vec<RowWrite>, StoreError> {
        self.periods
            .retain(|period| !known.0.lock().contains(period));
        if !self.periods.is_empty() {
            store
                .write(self.periods.iter().copied().map(Period::put).collect())
                .await?;
            let mut known = known.0.lock();
            if known.len() >= MAX_KNOWN_PERIODS {
                known.clear();
            }
            known.extend(self.periods);
        }
        Ok(self.rows)
    }

    /// Returns the rows together with those of the periods that are not `known`, for a writer that
    /// cannot wait. It must clear `known` if the write fails.
    pub fn with_periods(mut self, known: &mut BTreeSet<Period>) -> Vec<RowWrite> {
        if known.len() >= MAX_KNOWN_PERIODS {
            known.clear();
        }
        let new = self
            .periods
            .into_iter()
            .filter(|period| known.insert(*period));
        self.rows.extend(new.map(Period::put));
        self.rows
    }

    /// Stores the rows outside of a log. Only for rows that are written again after a failure.
    pub async fn write(self, store: &dyn RowStore) -> Result<(), StoreError> {
        let rows = self.prepare(store, &KnownPeriods::default()).await?;
        store.write(rows).await.map(drop)
    }
}
