//! Helpers for the tests that pin the stored bytes of each table.

use zajil_storage::{RowKey, Table};

use super::FromBytes;

/// Stored bytes of the ids 1, 2 and 3.
pub const ONE: &[u8] = &[0, 0, 0, 0, 0, 0, 0, 1];
pub const TWO: &[u8] = &[0, 0, 0, 0, 0, 0, 0, 2];
pub const THREE: &[u8] = &[0, 0, 0, 0, 0, 0, 0, 3];

/// Returns an id of any type.
pub fn id<T: FromBytes>(number: u64) -> T {
    T::from_bytes(&number.to_be_bytes()).expect("the type is an id")
}

/// Compares a key with the pieces of its partition key and its sort key.
#[track_caller]
pub fn assert_key(key: &RowKey, table: Table, partition: &[&[u8]], sort: &[&[u8]]) {
    assert_eq!(*key, RowKey::new(table, partition.concat(), sort.concat()));
}
