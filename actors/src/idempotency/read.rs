//! Reads the stored responses of an idempotency key.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_storage::StoreError;
use zajil_storage::idempotency::KeyHash;

use super::{Idempotency, IdempotencyError};
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

/// Reads the responses under a key, newest first. An empty response means that the key was
/// released.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ReadStoredResponses {
    /// Hash of the key with its account, method and path.
    pub key: KeyHash,
}

impl OwnerRequest for ReadStoredResponses {
    const METHOD: Method = Method(14);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Vec<Vec<u8>>, StoreError>;
    type Owner = Idempotency;

    async fn execute(self, keys: &Idempotency) -> Self::Response {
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

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(StoreError::NotOpen(_)))
    }
}

impl Idempotency {
    /// Returns the responses under a key, newest first.
    pub(super) async fn read(&self, key: KeyHash) -> Result<Vec<Vec<u8>>, IdempotencyError> {
        self.call(&key, &ReadStoredResponses { key }).await
    }
}
