//! Accepts the messages of a request with an `Idempotency-Key`.
//!
//! The response is stored before the messages, together with their reserved ids. So a repeated
//! request gets the response even after a crash.

use super::{AcceptError, AcceptRequest, Acceptor};
use crate::idempotency::{IdempotencyError, Ticket};
use crate::runtime::ids::ReservedIds;

/// Maximum number of times that a request reserves ids. It needs new ones if the instance moves to
/// another node before the messages are stored.
const MAX_RESERVATIONS: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyedError {
    #[error(transparent)]
    Accept(#[from] AcceptError),
    /// The response could not be stored, so this request has accepted nothing.
    #[error(transparent)]
    Key(#[from] IdempotencyError),
}

impl Acceptor {
    /// Like [`Self::send`], for the first request with a key. `render` returns the body of the
    /// response for the reserved ids, and may be called again with other ids. Returns the body that
    /// repeated requests get, with `status`.
    pub async fn send_with_key(
        &self,
        mut ticket: Ticket,
        request: AcceptRequest,
        bulk: bool,
        status: u16,
        render: impl Fn(&ReservedIds) -> Vec<u8>,
    ) -> Result<Vec<u8>, KeyedError> {
        // The response is stored first, so clients that retry would use up a full disk.
        let pressure = self.node.store.disk_pressure();
        pressure.require_none().map_err(AcceptError::from)?;
        let count = request.messages.len() as u32;
        let mut refused = AcceptError::Sealed;
        for _ in 0..MAX_RESERVATIONS {
            let reserved = self.reserve(&request.instance, count, bulk).await?;
            let body = render(&reserved);
            ticket.store_pending(&reserved, status, &body).await?;
            match self.send_reserved(reserved, request.clone()).await {
                Ok(_) => return Ok(body),
                Err(AcceptError::Sealed) => {}
                Err(error) => {
                    refused = error;
                    break;
                }
            }
        }
        // If the messages may have been accepted, the key stays in use until the log shows whether
        // they were.
        if refused.is_certain()
            && let Err(error) = ticket.release().await
        {
            tracing::warn!(%error, "cannot release an idempotency key");
        }
        Err(refused.into())
    }
}
