//! The rows that a store keeps about itself, and rows on their way to another store.
//!
//! Backups, restores, exports and imports are in `zajil-storage-engines`. The engine reads the marks
//! that they leave.

use serde::{Deserialize, Serialize};
use zajil_model::time::Timestamp;

use crate::row::{Row, RowKey, RowWrite, Table};
use crate::{Blob, Result, StoreError};

/// Names of the rows that a store keeps about itself in [`Table::Meta`]. Each name is a partition
/// key, which the tables of the engine must avoid.
pub const META_ROWS: [&str; 9] = [
    "backup_time",
    CEILING,
    EPOCH,
    "imported",
    "importing",
    "last_restore",
    "restored",
    STORE,
    "wa_id_key",
];

pub fn meta(name: &str) -> RowKey {
    assert!(META_ROWS.contains(&name), "add {name} to META_ROWS");
    RowKey::new(Table::Meta, name, Vec::new())
}

/// Returns the key of the row with the secret from which WhatsApp message ids are derived. The
/// secret has 32 bytes and never changes.
pub fn wa_key_row_key() -> RowKey {
    meta("wa_id_key")
}

/// Returns the key of the row for the restore hold. While the row exists, nothing is sent: the
/// store was filled by a restore or import, and no operator has released it yet. The value is the
/// time of the restore or import in microseconds since the Unix epoch, as text.
pub fn held_row_key() -> RowKey {
    meta("restored")
}

/// Returns the key of the row with the time of the backup from which a held store comes. Early
/// backups lack it.
pub fn backup_time_row_key() -> RowKey {
    meta("backup_time")
}

/// Returns the key of a row that has the value of the hold if an import has set that.
pub fn imported_at_row_key() -> RowKey {
    meta("imported")
}

/// Reads the value of a row about a restore: microseconds since 1970, as text.
pub fn time_of_mark(value: &[u8]) -> Result<Timestamp> {
    let text = String::from_utf8_lossy(value);
    text.parse()
        .map(Timestamp::from_micros)
        .map_err(|_| StoreError::corrupt("time of the restore", text))
}

/// Returns the key of the row with the time of the last restore or import. It outlasts the hold. A
/// device that was paired under another value has old keys, which must not be used again.
pub fn last_restore_row_key() -> RowKey {
    meta("last_restore")
}

/// Returns the writes that mark a store as restored: they discard its devices, and hold sending.
pub fn restore_marks(now: Timestamp) -> Vec<RowWrite> {
    let put = |key| RowWrite::put(key, now.as_micros().to_string().into_bytes());
    vec![put(last_restore_row_key()), put(held_row_key())]
}

/// Returns the key of a row that exists during an import. If the row exists and no import is
/// running, an import was interrupted: the store is incomplete and must not be served.
pub fn unfinished_row_key() -> RowKey {
    meta("importing")
}

/// Name of the row with the epoch of an embedded store, big-endian.
pub const EPOCH: &str = "epoch";

/// Name of the row with the highest tick of ids that an embedded store may issue, big-endian.
pub const CEILING: &str = "ceiling";

/// Name of the row with the random number that identifies an embedded store, big-endian.
pub const STORE: &str = "store";

/// Prefix of the partitions with the shards of an account's change feed. A single node does not
/// keep them up to date, so a cluster finds them again after an import.
pub const FEED_SHARDS: &str = "feed_shards";

/// Maximum number of rows of a partition in one write.
const ROWS: usize = 64;

/// Approximate maximum size of one row write in bytes. Far below what a database accepts in one
/// mutation.
const ROW_BYTES: usize = 64 << 10;

/// A row on its way to another store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExportedRow {
    table: u8,
    partition: Blob,
    sort: Blob,
    value: Blob,
}

impl ExportedRow {
    pub fn new(row: Row) -> Self {
        Self {
            table: row.key.table as u8,
            partition: Blob(row.key.partition),
            sort: Blob(row.key.sort),
            value: Blob(row.value),
        }
    }

    /// Returns `None` if this build does not know the table.
    pub fn row(self) -> Option<Row> {
        let table = Table::from_number(self.table)?;
        Some(Row {
            key: RowKey::new(table, self.partition.0, self.sort.0),
            value: self.value.0,
        })
    }

    /// Approximate size in bytes.
    pub fn bytes(&self) -> usize {
        16 + self.partition.0.len() + self.sort.0.len() + self.value.0.len()
    }
}

/// Groups rows that are written together: consecutive rows of one partition, up to the limits.
pub fn partitions(rows: Vec<RowWrite>) -> Vec<Vec<RowWrite>> {
    let mut parts: Vec<Vec<RowWrite>> = Vec::new();
    let mut bytes = 0;
    for row in rows {
        let weight = row.key.sort.len() + row.value.as_ref().map_or(0, Vec::len);
        let fits = |part: &&mut Vec<RowWrite>| {
            let first = &part[0].key;
            (first.table, &first.partition) == (row.key.table, &row.key.partition)
                && part.len() < ROWS
                && bytes + weight <= ROW_BYTES
        };
        if let Some(part) = parts.last_mut().filter(fits) {
            bytes += weight;
            part.push(row);
        } else {
            bytes = weight;
            parts.push(vec![row]);
        }
    }
    parts
}
