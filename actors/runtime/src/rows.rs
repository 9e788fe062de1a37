//! Typed tables: the way in which features read and write their rows.
//!
//! A feature declares a table with the types of its partition key, sort key and value. It also
//! says [how long the rows live](Kept), and whether they are [personal data](Personal):
//!
//! ```text
//! pub(crate) const CONTACTS: TypedTable<AccountId, ContactId, Contact> = TypedTable::new(
//!     Table::Contacts,
//!     "contact",
//!     Kept::Until("the account deletes the contact"),
//!     Personal::Yes(Export::Includes, OnErasure::Deleted),
//! );
//!
//! let contact = CONTACTS.row(account, id).get(store).await?;
//! let newest = CONTACTS.scan(account).reversed().page(store, 20).await?;
//! store.write(vec![CONTACTS.row(account, id).delete(), other_write]).await?;
//! ```
//!
//! A key of several parts is a tuple, and an empty key is `()`. Keys are stored, so their types
//! never change: pin each table with `testing::assert_key`.
//!
//! Every table is listed in `actors/src/engine/tables.rs`, which also says
//! [what a restore carries over](Carry) and which account a row belongs to. That is the only reason
//! why tables are visible outside their feature.

use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;
use zajil_storage::{RowKey, RowStore, StoreError, Table};

pub mod carry;
mod concurrent;
mod declaration;
mod expiring;
mod format;
mod group;
mod key_pattern;
mod plain;
mod row;
mod scan;
pub mod sweep;
#[cfg(any(test, feature = "test-util"))]
pub mod testing;
#[cfg(test)]
mod tests;
mod update;

pub use carry::{Carry, Versions, carry_of};
pub use concurrent::{read_all, run_all};
pub use declaration::{Age, Declaration, Export, Kept, OnErasure, Personal, Sweeper, entry_of};
pub use expiring::{ExpiringTable, Period, delete_periods_before};
use format::Format;
pub use format::{decode, encode};
pub use group::{KnownPeriods, RowGroup};
pub use key_pattern::{KeyPattern, Shape};
pub use plain::{FromBytes, PersonKey, Terminated, ToBytes, bucket_of};
pub use row::{TypedRow, Version};
pub use scan::{SCAN_ROWS, Scan, ScannedRow};
pub use sweep::{Sweep, Swept};
pub use update::{Change, MAX_UPDATE_ATTEMPTS, UpdateError};

/// Rows with partition keys `P`, sort keys `S` and values `V`. Several typed tables can share a
/// [`Table`] if their keys [cannot be the same](KeyPattern).
#[derive(derive_more::Debug)]
#[debug("TypedTable")]
pub struct TypedTable<P, S, V> {
    pub declaration: Declaration,
    format: Format<V>,
    keys: PhantomData<fn(P, S)>,
}

impl<P: ToBytes, S: ToBytes, V> TypedTable<P, S, V> {
    /// Declares a table whose values are MessagePack with field names, so that fields can be added.
    /// `what` names a row in errors.
    pub const fn new(table: Table, what: &'static str, kept: Kept, personal: Personal) -> Self
    where
        V: Serialize + DeserializeOwned,
    {
        Self::with_format(table, Format::message_pack(what), kept, personal)
    }

    /// Declares a table whose values are written like keys, such as the ids of an index.
    pub const fn plain(table: Table, what: &'static str, kept: Kept, personal: Personal) -> Self
    where
        V: ToBytes + FromBytes,
    {
        Self::with_format(table, Format::plain(what), kept, personal)
    }

    /// Puts a fixed text before every partition key.
    pub const fn prefixed(mut self, prefix: &'static str) -> Self {
        self.declaration.partition.prefix = prefix;
        self
    }

    pub fn row(&self, partition: P, sort: S) -> TypedRow<V> {
        let mut key = self.partition(partition);
        key.sort = join(self.declaration.sort.prefix, sort);
        TypedRow::new(key, self.format)
    }

    /// Begins to read a partition in ascending order of the sort keys.
    pub fn scan(&self, partition: P) -> Scan<S, V> {
        let key = self.partition(partition);
        Scan::new(key.table, key.partition, self.format)
    }

    /// Returns the beginning that all keys of a partition have.
    pub fn partition(&self, partition: P) -> RowKey {
        RowKey::new(
            self.declaration.table,
            join(self.declaration.partition.prefix, partition),
            Vec::new(),
        )
    }

    /// Leaves out the partitions that are empty, which a database finds out with one request for
    /// dozens. After an error, returns all of them: a database refuses that request if a partition
    /// has too many deleted rows, which only a [scan](Self::scan) gets past.
    pub async fn without_empty(&self, store: &dyn RowStore, mut partitions: Vec<P>) -> Vec<P>
    where
        P: Copy,
    {
        let keys = Vec::from_iter(partitions.iter().map(|one| self.partition(*one)));
        if let Ok(found) = store.have_rows(keys).await {
            let mut found = found.into_iter();
            partitions.retain(|_| found.next() == Some(true));
        }
        partitions
    }

    /// Decodes the value of a row, such as the one that a conflict has returned.
    pub fn decode(&self, bytes: &[u8]) -> Result<V, StoreError> {
        self.format.decode(bytes)
    }

    /// Whether a key has the [`Table`] and the prefix of this table. Tells which write of a group
    /// had a conflict.
    pub fn matches(&self, key: &RowKey) -> bool {
        let Declaration {
            table, partition, ..
        } = self.declaration;
        key.table == table && key.partition.starts_with(partition.prefix.as_bytes())
    }

    /// Deletes a whole partition. Only for tables without conditional writes: a CQL store refuses
    /// it for the others.
    pub async fn delete_partition(
        &self,
        store: &dyn RowStore,
        partition: P,
    ) -> Result<(), StoreError> {
        let mut scan = self.scan(partition);
        // Partitions are often empty, and a deletion costs more than a read.
        scan.next(store, 1).await?;
        scan.delete_partition(store).await
    }

    const fn with_format(table: Table, format: Format<V>, kept: Kept, personal: Personal) -> Self {
        Self {
            declaration: Declaration {
                what: format.what,
                table,
                partition: P::SHAPE.without_prefix(),
                sort: S::SHAPE.without_prefix(),
                kept,
                personal,
            },
            format,
            keys: PhantomData,
        }
    }
}

impl<P, V> TypedTable<P, (), V> {
    /// Uses a fixed text as the sort key, so that the row can share its partition with others.
    pub const fn named(mut self, name: &'static str) -> Self {
        self.declaration.sort.prefix = name;
        self
    }
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "keys are ids and references, which callers pass as tuples"
)]
fn join<K: ToBytes>(prefix: &str, key: K) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(prefix.len() + K::SHAPE.min_len);
    bytes.extend_from_slice(prefix.as_bytes());
    key.write_to(&mut bytes);
    bytes
}
