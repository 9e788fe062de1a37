//! The list of the dated partitions of each table. A database could name them only by reading all
//! its keys.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use parking_lot::Mutex;
use zajil_model::time::Day;
use zajil_storage::{DatedPartition, Result, RowKey, RowStore as _, RowWrite, Table};

use super::{CqlInner, CqlStore, intents};

/// Number of keys that are read or listed with one request: some kilobytes.
const KEYS_AT_ONCE: usize = 256;

/// Number of entries that a node remembers: those of two days of 5,000 webhooks, in a megabyte.
const MAX_LISTED: usize = 10_000;

/// Entries that this node has stored, with the days of their partitions.
pub(super) type Listed = Mutex<BTreeSet<(Day, RowKey)>>;

impl CqlInner {
    /// Stores the entries of these rows. Those of today are stored once, because nobody removes them.
    pub(super) async fn list_dated(&self, rows: &[RowWrite]) -> Result<()> {
        let today = self.db.clock.now().day();
        let new: BTreeSet<_> = rows
            .iter()
            .filter(|row| row.value.is_some())
            .filter_map(|row| DatedPartition::of(row.key.table, &row.key.partition))
            .map(|dated| (dated.day, entry(dated.table, dated.key)))
            .filter(|entry| entry.0 != today || !self.listed.lock().contains(entry))
            .collect();
        if !new.is_empty() {
            let entries = Vec::from_iter(new.iter().map(|(_, key)| put(key.clone())));
            intents::write(&self.db, entries).await?;
            let mut listed = self.listed.lock();
            if listed.len() >= MAX_LISTED {
                listed.clear();
            }
            listed.extend(new);
        }
        Ok(())
    }
}

impl CqlStore {
    /// Removes the entries of emptied partitions. Those of recent days stay: their first row may be
    /// on its way.
    pub(super) async fn listed_partitions(&self, table: Table) -> Result<Vec<DatedPartition>> {
        let (list, mut found) = (entry(table, Vec::new()), Vec::new());
        let yesterday = self.shared.db.clock.now().day().0 - 1;
        for row in self
            .rows(list.table, &list.partition, None, usize::MAX, false)
            .await?
        {
            let Some(dated) = DatedPartition::of(table, &row.key.sort) else {
                continue;
            };
            // One that cannot be read is returned, so that it does not hide the others.
            let first = self.rows(table, &dated.key, None, 1, false).await;
            if !first.is_ok_and(|rows| rows.is_empty()) {
                found.push(dated);
            } else if dated.day.0 < yesterday {
                self.write(vec![RowWrite::delete(row.key)]).await?;
            }
        }
        Ok(found)
    }

    pub(super) async fn list_earlier_partitions(&self) -> Result<()> {
        let mark = RowKey::new(Table::Checkpoints, "dated", []);
        if self.row(&mark).await?.is_some() {
            return Ok(());
        }
        let db = &self.shared.db;
        let mut entries = Vec::new();
        let visit = |(table, key): (i8, Vec<u8>)| {
            let table = Table::from_number(table.cast_unsigned());
            let dated = table.and_then(|table| DatedPartition::of(table, &key));
            entries.extend(dated.map(|dated| put(entry(dated.table, dated.key))));
            ControlFlow::Continue(())
        };
        // Not in a task of the store: it can take long, and must end with its caller.
        let read = db
            .scan(&db.statements.row_reads.partitions, KEYS_AT_ONCE, (), visit)
            .await;
        for entries in entries.chunks(KEYS_AT_ONCE) {
            self.write(entries.to_vec()).await?;
        }
        read.map_err(|failed| failed.of("read the keys of all partitions"))?;
        self.write(vec![put(mark)]).await.map(drop)
    }
}

/// Whether a row belongs to the lists. They are not exported, because an import makes its own.
pub(super) fn is_of_list(key: &RowKey) -> bool {
    key.table == Table::Checkpoints && key.partition.starts_with(b"dated")
}

fn entry(table: Table, partition: Vec<u8>) -> RowKey {
    RowKey::new(
        Table::Checkpoints,
        [&b"dated"[..], &[table as u8]].concat(),
        partition,
    )
}

fn put(key: RowKey) -> RowWrite {
    RowWrite::put(key, Vec::new())
}
