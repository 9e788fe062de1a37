//! Responses of version 0.5, which stored all of them under the key that the whole account shares.

use zajil_storage::idempotency::KeyHash;

use super::{Idempotency, IdempotencyError, IdempotencyStatus};

impl Idempotency {
    /// Looks for such a response for a caller that is limited to some instances. Only the body of
    /// the request shows whether the response was this caller's.
    pub(super) async fn check_earlier(
        &self,
        shared: KeyHash,
        body: [u8; 32],
    ) -> Result<Option<IdempotencyStatus>, IdempotencyError> {
        match self.check_stored(&self.read(shared).await?, body).await? {
            None | Some((IdempotencyStatus::Mismatch, _) | (_, true)) => Ok(None),
            Some((status, false)) => Ok(Some(status)),
        }
    }
}
