//! Changes a row by compare-and-set, and starts again if another writer was faster.

use zajil_storage::{RowKey, RowStore, RowWrite, StoreError, WriteResult};

use super::TypedRow;

/// Maximum number of attempts to change a row. An attempt fails only if another change of the row
/// was faster, so more than a few failures indicate an error.
pub const MAX_UPDATE_ATTEMPTS: usize = 16;

/// What an update does with its row. The contained writes are stored together with that change.
#[derive(Debug)]
pub enum Change {
    Keep,
    Put(Vec<RowWrite>),
    Delete(Vec<RowWrite>),
}

#[derive(Debug, PartialEq, Eq)]
pub enum UpdateError<E> {
    /// The row does not exist. Contains the name that its table has for a row.
    Missing(&'static str),
    /// The caller's function returned this error.
    Refused(E),
    /// The condition of another write of the change failed.
    Conflict(RowKey),
    /// Other writers were faster in every attempt.
    Busy,
    Store(StoreError),
}

impl<V: Clone> TypedRow<V> {
    /// Applies `change` to the stored value, once for each attempt. Returns the value before and
    /// after the change.
    pub async fn update<E>(
        &self,
        store: &dyn RowStore,
        change: impl Fn(&mut V) -> Result<Change, E>,
    ) -> Result<(V, V), UpdateError<E>> {
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let (before, version) = self.get_with_version(store).await?;
            let before = before.ok_or(UpdateError::Missing(self.format.what))?;
            let mut after = before.clone();
            let (own, mut writes) = match change(&mut after).map_err(UpdateError::Refused)? {
                Change::Keep => return Ok((before, after)),
                Change::Put(others) => (self.replace(version, &after), others),
                Change::Delete(others) => (self.delete_version(version), others),
            };
            // A store reports the first conflict. If the value is outdated, those of the other
            // writes mean nothing.
            writes.insert(0, own);
            match store.write(writes).await? {
                WriteResult::Applied => return Ok((before, after)),
                WriteResult::Conflict { key, .. } if key == self.key => {}
                WriteResult::Conflict { key, .. } => return Err(UpdateError::Conflict(key)),
            }
        }
        Err(UpdateError::Busy)
    }
}

impl<V: Clone + Default> TypedRow<V> {
    /// Like [`Self::update`], for a row that has the default value until it is first changed.
    pub async fn update_default<E>(
        &self,
        store: &dyn RowStore,
        change: impl Fn(&mut V) -> Result<(), E>,
    ) -> Result<V, UpdateError<E>> {
        if self.get_bytes(store).await?.is_none() {
            store.write(vec![self.insert(&V::default())]).await?;
        }
        let put = move |value: &mut V| change(value).map(|()| Change::Put(Vec::new()));
        Ok(self.update(store, put).await?.1)
    }
}

impl<E> From<StoreError> for UpdateError<E> {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}
