//! Accepts messages under reserved ids.

use std::sync::Arc;

use zajil_tasks::boxed;

use super::{AcceptRoute, AdmittedRequest, MAX_ATTEMPTS, MOVING, NotifyMode};
use crate::accept::{AcceptError, AcceptRequest, Acceptor};
use crate::idempotency::ReservationOutcome;
use crate::idempotency::reservation::CheckReservation;
use crate::runtime::ids::ReservedIds;
use crate::runtime::shard_router::{OwnerRequest, Routed, owner_request};

owner_request!(
    /// Passes messages with reserved ids to the owner of their instance.
    pub struct AcceptReserved {
        pub reserved: ReservedIds,
        pub submission: AcceptRequest,
    }

    // The owner remembers the id of the request, but its successor would accept the messages again.
    #[number(3)]
    #[retry(SameOwner)]
    #[traffic(BySize)]
    #[redirect(Err(AcceptError::Moved))]
    async fn execute(self, acceptor: &Acceptor) -> Result<ReservedIds, AcceptError> {
        let (request, owner) = (self.submission.request, acceptor.clone());
        let accept = async move {
            match owner.admit(self.submission)? {
                AcceptRoute::Local(admitted) => {
                    owner.accept_admitted(self.reserved, *admitted).await
                }
                AcceptRoute::Remote(_) => Err(AcceptError::Moved),
            }
        };
        acceptor
            .dedup
            .once(&acceptor.node.tasks, request, accept)
            .await
    }
);

impl Acceptor {
    /// Accepts messages under reserved ids. They are durable when this returns.
    ///
    /// # Errors
    /// After [`AcceptError::Sealed`], reserve new ids: the shard has another owner now, or the
    /// reserved ids have expired. After [`AcceptError::OutcomeUnknown`], the messages may have been
    /// accepted.
    #[boxed]
    pub async fn send_reserved(
        &self,
        reserved: ReservedIds,
        submission: AcceptRequest,
    ) -> Result<ReservedIds, AcceptError> {
        let shard = submission.instance.id.shard();
        let mut submission = self.after_erasures(submission);
        for _ in 0..MAX_ATTEMPTS {
            if self.node.ownership.owns(shard) {
                match self.admit(submission)? {
                    AcceptRoute::Local(admitted) => {
                        return self.accept_admitted(reserved, *admitted).await;
                    }
                    AcceptRoute::Remote(again) => submission = again,
                }
            }
            let request = AcceptReserved {
                reserved,
                submission,
            };
            match self.node.shard_router.call(shard, request).await? {
                Routed::Remote(answer) => return answer,
                Routed::Local(request) => submission = request.submission,
            }
        }
        Err(MOVING)
    }

    async fn accept_admitted(
        &self,
        reserved: ReservedIds,
        admitted: AdmittedRequest,
    ) -> Result<ReservedIds, AcceptError> {
        let (clocks, handle) = (&self.node.clocks, Arc::clone(&admitted.guard));
        // Other requests hold the lock of the instance from the assignment of their ids until the
        // append. Hold it here, too. Otherwise one of them could append lower ids after this
        // append, and the actor could skip them because it already knows higher ones.
        let begun = handle.append_ordered(|| {
            clocks.run_if_reserved(&reserved, || {
                self.append(reserved, admitted, NotifyMode::OutOfOrder)
            })
        });
        match begun {
            Ok(answer) => self.wait_durable(answer, reserved).await,
            Err(_) => self.accepted_before(reserved).await,
        }
    }

    /// Finds out whether messages were accepted under reserved ids that can no longer be used.
    async fn accepted_before(&self, reserved: ReservedIds) -> Result<ReservedIds, AcceptError> {
        let reservation = CheckReservation::of(&reserved);
        match reservation.execute(&self.idempotency).await? {
            ReservationOutcome::Kept => Ok(reserved),
            ReservationOutcome::Void => Err(AcceptError::Sealed),
            ReservationOutcome::Open => Err(AcceptError::OutcomeUnknown),
        }
    }
}
