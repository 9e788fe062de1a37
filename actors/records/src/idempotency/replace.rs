//! Stores the response of an idempotency key.
//!
//! In a cluster, the owner writes unconditionally, because its lease excludes other writers. Each
//! epoch has its own row, so that a late write of a former owner never hides a newer response. A
//! single node has no epochs, and writes by compare-and-set.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_storage::idempotency::{KeyHash, day_entry, owner_row_key, shared_row_key};
use zajil_storage::{Condition, Row, RowWrite, StoreError, WriteResult};

use super::Idempotency;

owner_request!(
    /// Stores a response under a key if `before` is still the newest response.
    pub struct ReplaceStoredResponse {
        /// Hash of the key with its account, method and path.
        pub key: KeyHash,
        /// The newest response that the caller knows.
        pub before: Option<Vec<u8>>,
        /// The new response, or an empty one to release the key. A new response must differ from
        /// all earlier ones, because the owner detects a repeated request by its response.
        pub after: Vec<u8>,
    }

    /// Returns `false` if the newest response is not `before`.
    // When the request is repeated, the owner finds the new response and changes nothing.
    #[number(15)]
    #[retry(Always)]
    #[traffic(BySize)]
    #[redirect(Err(StoreError::NotOpen(_)))]
    async fn execute(self, keys: &Idempotency) -> Result<bool, StoreError> {
        let key = &self.key;
        let (owner, epoch) = (&keys.0.owner, keys.epoch(key)?);
        let _turn = owner.lock(key).await;
        let is_unused = owner.unused.lock().remove(key) == Some(epoch);
        let responses = if is_unused {
            Vec::new()
        } else {
            keys.responses(key).await?
        };
        let newest = responses.first().map(|row| &row.value);
        let is_written = if newest != self.before.as_ref() {
            // The new response is already stored if an earlier confirmation was lost.
            newest == Some(&self.after)
        } else if keys.0.shard_router.ownership().is_alone() {
            keys.replace_shared(&responses, &self).await?
        } else {
            let row = RowWrite::put(owner_row_key(key, epoch), self.after.clone());
            keys.0.store.write(vec![row]).await?;
            true
        };
        // The write counts only if the lease is still valid now. In that case, every later owner
        // reads the new response.
        keys.confirm(key, epoch)?;
        Ok(is_written)
    }
);

impl Idempotency {
    /// Stores a response by compare-and-set.
    async fn replace_shared(
        &self,
        responses: &[Row],
        request: &ReplaceStoredResponse,
    ) -> Result<bool, StoreError> {
        let (store, key) = (&self.0.store, &request.key);
        let shared = responses.iter().find(|row| row.key.sort.is_empty());
        let condition = shared.map_or(Condition::Absent, |row| Condition::Is(row.value.clone()));
        if request.after.is_empty() {
            let delete = RowWrite::delete(shared_row_key(key)).when(condition);
            return Ok(store.write(vec![delete]).await? == WriteResult::Applied);
        }
        let row = RowWrite::put(shared_row_key(key), request.after.clone()).when(condition);
        let entry = RowWrite::put(day_entry(self.0.clock.now().day(), key), Vec::new());
        // Write the response and its entry in the list of the day separately. An atomic write costs
        // more in a database, and an entry without a response does no harm.
        let (listed, written) = tokio::join!(store.write(vec![entry]), store.write(vec![row]));
        listed?;
        Ok(written? == WriteResult::Applied)
    }
}
