//! Accepts messages under reserved ids.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};

use super::{AcceptRoute, AdmittedRequest, MAX_ATTEMPTS, MOVING, NotifyMode};
use crate::accept::Acceptor;
use crate::accept::{AcceptError, AcceptRequest};
use crate::idempotency::ReservationOutcome;
use crate::idempotency::reservation::CheckReservation;
use crate::runtime::ids::ReservedIds;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy, Routed, traffic_class_of};

#[derive(Debug, Serialize, Deserialize)]
pub struct AcceptReserved {
    pub reserved: ReservedIds,
    pub submission: AcceptRequest,
}

impl OwnerRequest for AcceptReserved {
    const METHOD: Method = Method(3);
    const RETRY: RetryPolicy = RetryPolicy::SameOwner;
    type Response = Result<ReservedIds, AcceptError>;
    type Owner = Acceptor;

    async fn execute(self, acceptor: &Acceptor) -> Self::Response {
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

    fn traffic_class(&self) -> TrafficClass {
        traffic_class_of(self.submission.bytes)
    }

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(AcceptError::Moved))
    }
}

impl Acceptor {
    /// Accepts messages under reserved ids. They are durable when this returns.
    ///
    /// # Errors
    /// After [`AcceptError::Sealed`], reserve new ids: the shard has another owner now, or the
    /// reserved ids have expired. After [`AcceptError::OutcomeUnknown`], the messages may have been
    /// accepted.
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
