//! Row keys for the stored responses to requests with an idempotency key.

use std::time::Duration;

use zajil_model::id::Epoch;
use zajil_model::time::Day;

use crate::row::{RowKey, Table};

/// SHA-256 of the idempotency key and of the scope in which it is unique.
pub type KeyHash = [u8; 32];

/// How long a repeated request gets the stored response.
pub const RESPONSE_TTL: Duration = Duration::from_secs(7 * 86_400);

/// Time after which a CQL database deletes the rows of [`owner_row_key`]. It is one day longer than
/// [`RESPONSE_TTL`], in case the clock of the database is ahead.
pub const EXPIRY: Duration = Duration::from_secs(8 * 86_400);

/// Number of partitions for the list of keys that were used on one day. There are several, so that
/// writes are spread over the database.
const DAY_PARTS: u8 = 16;

/// Returns the key of the response row that a single node writes, with a condition. Such
/// rows are listed by day in [`Table::IdempotencyDays`], so that expired ones can be found and
/// deleted.
pub fn shared_row_key(key: &KeyHash) -> RowKey {
    RowKey::new(Table::Idempotency, *key, [])
}

/// Returns the key of the response row that only the owner of the key's shard writes, without a
/// condition. The owner has a separate row for each epoch. A CQL database deletes such rows
/// automatically.
pub fn owner_row_key(key: &KeyHash, epoch: Epoch) -> RowKey {
    RowKey::new(Table::Idempotency, *key, epoch.0.to_be_bytes())
}

pub fn is_owner_row(key: &RowKey) -> bool {
    key.table == Table::Idempotency && !key.sort.is_empty()
}

/// Returns the key under which an exported row is imported. The newest response is the one with the
/// highest sort key, which begins with the epoch. Epochs start again in the new store, so imported
/// rows get epoch 0, below all rows of new owners. Among themselves, imported rows keep their
/// order.
pub fn imported_row_key(key: RowKey) -> RowKey {
    // Version 0.1 stored lists in the same table. Their partition keys are shorter.
    if !is_owner_row(&key) || key.partition.len() != size_of::<KeyHash>() {
        return key;
    }
    let sort = [&Epoch(0).0.to_be_bytes()[..], &key.sort].concat();
    RowKey { sort, ..key }
}

/// Entry of a key in the list of the day on which it was used.
pub fn day_entry(day: Day, key: &[u8]) -> RowKey {
    let part = key.first().copied().unwrap_or_default() % DAY_PARTS;
    let list = [&day.0.to_be_bytes()[..], &[part]].concat();
    RowKey::new(Table::IdempotencyDays, list, key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imported_rows_sort_below_those_of_new_owners() {
        let key = [7; 32];
        let imported = |row| imported_row_key(row).sort;

        let old = [9, 256].map(|epoch| imported(owner_row_key(&key, Epoch(epoch))));
        let new = owner_row_key(&key, Epoch(1)).sort;

        assert!(old[0] < old[1] && old[1] < new);
        assert_eq!(imported(shared_row_key(&key)), shared_row_key(&key).sort);
    }
}
