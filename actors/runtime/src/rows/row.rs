//! One row of a typed table: its reads, and its writes.
//!
//! Most methods only return a [`RowWrite`]. The caller stores it together with other writes, or
//! puts it into an append.

use zajil_storage::{Condition, RowKey, RowStore, RowWrite, StoreError};

use super::Format;

/// Bytes of a row when it was last read or written, or `None` if it was missing. A write that must
/// not overwrite the change of another writer expects these bytes.
pub type Version = Option<Vec<u8>>;

/// Key of a row that may or may not exist, with the format of its value.
#[derive(derive_more::Debug)]
#[debug("TypedRow")]
pub struct TypedRow<V> {
    pub key: RowKey,
    pub(super) format: Format<V>,
}

impl<V> TypedRow<V> {
    pub(super) const fn new(key: RowKey, format: Format<V>) -> Self {
        Self { key, format }
    }

    pub async fn get(&self, store: &dyn RowStore) -> Result<Option<V>, StoreError> {
        Ok(self.get_with_version(store).await?.0)
    }

    pub async fn get_with_version(
        &self,
        store: &dyn RowStore,
    ) -> Result<(Option<V>, Version), StoreError> {
        let version = self.get_bytes(store).await?;
        Ok((self.decode(&version)?, version))
    }

    /// Like [`get`](Self::get), but a value that cannot be decoded counts as missing.
    pub async fn get_if_intact(&self, store: &dyn RowStore) -> Result<Option<V>, StoreError> {
        let version = self.get_bytes(store).await?;
        Ok(self.decode(&version).unwrap_or(None))
    }

    pub async fn get_bytes(&self, store: &dyn RowStore) -> Result<Version, StoreError> {
        Ok(store.row(&self.key).await?.map(|row| row.value))
    }

    pub fn decode(&self, version: &Version) -> Result<Option<V>, StoreError> {
        let value = version.as_deref().map(|bytes| self.format.decode(bytes));
        value.transpose()
    }

    /// Stores a value now, without a condition and without other writes.
    pub async fn set(&self, store: &dyn RowStore, value: &V) -> Result<(), StoreError> {
        store.write(vec![self.put(value)]).await.map(drop)
    }

    /// Returns a write without a condition.
    #[must_use]
    pub fn put(&self, value: &V) -> RowWrite {
        self.put_bytes(self.format.encode(value))
    }

    /// Like [`put`](Self::put), without a copy of the key.
    #[must_use]
    pub(super) fn into_put(self, value: &V) -> RowWrite {
        RowWrite::put(self.key, self.format.encode(value))
    }

    /// Like [`put`](Self::put) for a value that is encoded already. Saves a copy of a large one.
    #[must_use]
    pub fn put_bytes(&self, bytes: Vec<u8>) -> RowWrite {
        RowWrite::put(self.key.clone(), bytes)
    }

    /// Returns a write that applies only if the row is missing.
    #[must_use]
    pub fn insert(&self, value: &V) -> RowWrite {
        self.replace(None, value)
    }

    /// Returns a write that applies only if the row still has this version.
    #[must_use]
    pub fn replace(&self, version: Version, value: &V) -> RowWrite {
        self.put(value).when(unchanged(version))
    }

    /// Returns a deletion without a condition.
    #[must_use]
    pub fn delete(&self) -> RowWrite {
        RowWrite::delete(self.key.clone())
    }

    /// Returns a deletion that applies only if the row still has this version.
    #[must_use]
    pub fn delete_version(&self, version: Version) -> RowWrite {
        self.delete().when(unchanged(version))
    }
}

fn unchanged(version: Version) -> Condition {
    version.map_or(Condition::Absent, Condition::Is)
}
