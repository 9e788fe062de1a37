//! Reads the stored responses of an idempotency key.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_storage::StoreError;
use zajil_storage::idempotency::KeyHash;

use super::{Idempotency, IdempotencyError};

owner_request!(
    /// Reads the responses under a key, newest first. An empty response means that the key was
    /// released.
    pub struct ReadStoredResponses {
        /// Hash of the key with its account, method and path.
        pub key: KeyHash,
    }

    #[number(14)]
    #[retry(Always)]
    #[redirect(Err(StoreError::NotOpen(_)))]
    async fn execute(self, keys: &Idempotency) -> Result<Vec<Vec<u8>>, StoreError> {
        let key = self.key;
        let (owner, epoch) = (&keys.0.owner, keys.epoch(&key)?);
        let _turn = owner.lock(&key).await;
        let responses = keys.responses(&key).await?;
        keys.confirm(&key, epoch)?;
        if responses.is_empty() {
            owner.remember_unused(key, epoch);
        }
        Ok(responses.into_iter().map(|row| row.value).collect())
    }
);

impl Idempotency {
    /// Returns the responses under a key, newest first.
    pub(super) async fn read(&self, key: KeyHash) -> Result<Vec<Vec<u8>>, IdempotencyError> {
        self.call(&key, &ReadStoredResponses { key }).await
    }
}
