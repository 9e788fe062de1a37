//! Request to the owner of reserved message ids to check whether their messages exist.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use zajil_actors_runtime::ids::ReservedIds;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{Epoch, MessageId, Shard};
use zajil_model::message::id_reservation::ReservationState;
use zajil_model::time::Mono;
use zajil_storage::{Append, Entry, StoreError};

use super::{DUPLICATE_WAIT, Idempotency, IdempotencyError};

/// Time limit for pending appends to be written. It equals the time for which a duplicate request
/// waits for the first one.
const WRITE_TIMEOUT: Duration = DUPLICATE_WAIT;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReservationOutcome {
    /// The messages are in the log.
    Kept,
    /// The messages may still be accepted.
    Open,
    /// The messages are not in the log, and never will be.
    Void,
}

impl CheckReservation {
    pub const fn of(reserved: &ReservedIds) -> Self {
        Self {
            first: reserved.first,
            epoch: reserved.epoch,
            reserved_at: reserved.reserved_at,
        }
    }
}

owner_request!(
    /// Request that determines whether the messages with reserved ids exist, or ever will. The row of
    /// an idempotency key stores this request, so its fields must keep their stored names.
    pub struct CheckReservation {
        pub first: MessageId,
        /// Epoch that issued the ids.
        pub epoch: Epoch,
        /// Time of the reservation, by the monotonic clock of the owner in `epoch`.
        #[serde(default, rename = "given_at")]
        pub reserved_at: Mono,
    }

    #[number(12)]
    #[retry(Always)]
    #[redirect(Err(StoreError::NotOpen(_)))]
    async fn execute(self, keys: &Idempotency) -> Result<ReservationOutcome, StoreError> {
        let (inner, shard) = (&keys.0, self.first.issuing_shard());
        // Get the epoch first. It is only available once this node has read the log of all earlier
        // epochs.
        let epoch = inner.clocks.ensure_available(shard, 1).await?;
        let state = inner
            .clocks
            .reservation_state(shard, self.epoch, self.reserved_at);
        let mut is_final = match state {
            ReservationState::Open | ReservationState::Expired => false,
            // `Later` means that the ids are from a later epoch than the current one. Either they
            // come from an import, or another node owns the shard by now. In the second case, the
            // check of the lease below fails.
            ReservationState::Fenced | ReservationState::Later => true,
            ReservationState::NotOwned => return Err(StoreError::NotOpen(shard)),
        };
        let mut exists = inner.store.message(self.first).await?.is_some();
        // Append only if the message was not found, so that most repeated requests only read.
        if !exists && state == ReservationState::Expired {
            is_final = keys.wait_written(shard, epoch).await;
            exists = inner.store.message(self.first).await?.is_some();
        }
        // The store also returns a message that was appended after the lease had expired. Such a
        // message does not count.
        let now = inner.clock.mono();
        if !inner
            .shard_router
            .ownership()
            .may_answer_for(shard, epoch, now)
        {
            return Err(StoreError::NotOpen(shard));
        }
        Ok(match (exists, is_final) {
            (true, _) => ReservationOutcome::Kept,
            (false, true) => ReservationOutcome::Void,
            (false, false) => ReservationOutcome::Open,
        })
    }
);

impl Idempotency {
    /// Calls the owner of reserved ids to find out whether their messages exist.
    pub(super) async fn reservation_outcome(
        &self,
        reservation: CheckReservation,
    ) -> Result<ReservationOutcome, IdempotencyError> {
        let shard = reservation.first.issuing_shard();
        let outcome = self
            .0
            .shard_router
            .execute(shard, reservation, self)
            .await?;
        Ok(outcome?)
    }

    /// Waits until all pending appends of a shard are written, and returns whether that succeeded.
    /// Sends an empty append: the log keeps the order of appends, so this one is written last.
    async fn wait_written(&self, shard: Shard, epoch: Epoch) -> bool {
        let (reply, answer) = oneshot::channel();
        let append = Append {
            shard,
            epoch,
            entries: vec![Entry::Outcomes(Vec::new())],
        };
        let done = move |result| drop(reply.send(result));
        self.0.store.append(append, Box::new(done));
        let written = tokio::time::timeout(WRITE_TIMEOUT, answer).await;
        matches!(written, Ok(Ok(Ok(()))))
    }
}
