//! Accepts messages whose ids were not reserved before, and assigns the ids.

use std::sync::Arc;

use zajil_model::problem;
use zajil_tasks::boxed;

use super::{AcceptRoute, AdmittedRequest, AppendReply, MAX_ATTEMPTS, MOVING, NotifyMode};
use crate::accept::{AcceptError, AcceptRequest, Acceptor};
use crate::runtime::ids::ReservedIds;
use crate::runtime::shard_router::{Routed, owner_request};

/// Maximum number of attempts to assign ids. An attempt fails if concurrent requests have used up
/// the ids that the store has reserved for the shard.
const MAX_ID_ATTEMPTS: usize = 8;

owner_request!(
    /// Passes messages to the owner of their instance, which assigns their ids.
    pub struct SendMessages {
        pub submission: AcceptRequest,
        /// Whether the messages get a `batch_id`.
        pub bulk: bool,
    }

    // The owner remembers the id of the request, but its successor would accept the messages again.
    #[number(1)]
    #[retry(SameOwner)]
    #[traffic(BySize)]
    #[redirect(Err(AcceptError::Moved))]
    async fn execute(self, acceptor: &Acceptor) -> Result<ReservedIds, AcceptError> {
        let (request, owner) = (self.submission.request, acceptor.clone());
        let send = async move {
            match owner.admit(self.submission)? {
                AcceptRoute::Local(admitted) => owner.send_admitted(admitted, self.bulk).await,
                AcceptRoute::Remote(_) => Err(AcceptError::Moved),
            }
        };
        acceptor
            .dedup
            .once(&acceptor.node.tasks, request, send)
            .await
    }
);

impl Acceptor {
    /// Accepts messages. They are durable when this returns. `bulk` assigns a `batch_id` as well.
    ///
    /// # Errors
    /// After [`AcceptError::OutcomeUnknown`] the messages may have been accepted, after any other
    /// error they were not.
    #[boxed]
    pub async fn send(
        &self,
        submission: AcceptRequest,
        bulk: bool,
    ) -> Result<ReservedIds, AcceptError> {
        let shard = submission.instance.id.shard();
        let mut submission = self.after_erasures(submission);
        for _ in 0..MAX_ATTEMPTS {
            if self.node.ownership.owns(shard) {
                match self.admit(submission)? {
                    AcceptRoute::Local(admitted) => {
                        return self.send_admitted(admitted, bulk).await;
                    }
                    AcceptRoute::Remote(again) => submission = again,
                }
            }
            let request = SendMessages { submission, bulk };
            match self.node.shard_router.call(shard, request).await? {
                Routed::Remote(answer) => return answer,
                Routed::Local(request) => submission = request.submission,
            }
        }
        Err(MOVING)
    }

    async fn send_admitted(
        &self,
        mut admitted: Box<AdmittedRequest>,
        bulk: bool,
    ) -> Result<ReservedIds, AcceptError> {
        let shard = admitted.guard.shard();
        let ticks = admitted.submission.messages.len() as u64 + u64::from(bulk);
        for _ in 0..MAX_ID_ATTEMPTS {
            match self.try_send(admitted, ticks, bulk) {
                Ok((reserved, answer)) => return self.wait_durable(answer, reserved).await,
                Err(again) => admitted = again,
            }
            self.node.clocks.ensure_available(shard, ticks).await?;
        }
        Err(AcceptError::Unavailable(problem::too_many_messages()))
    }

    /// Assigns ids and appends the messages. Both happen under one lock, so that the messages of an
    /// instance are appended in the order of their ids. Returns the request if the store has
    /// reserved too few ids for the shard.
    fn try_send(
        &self,
        admitted: Box<AdmittedRequest>,
        ticks: u64,
        bulk: bool,
    ) -> Result<(ReservedIds, AppendReply), Box<AdmittedRequest>> {
        let handle = Arc::clone(&admitted.guard);
        let (shard, now) = (handle.shard(), self.node.clock.now());
        handle.append_ordered(|| {
            let Some(allocated) = self.node.clocks.try_allocate(shard, ticks, now) else {
                return Err(admitted);
            };
            let count = admitted.submission.messages.len() as u32;
            let reserved = self.reserved_ids(allocated, shard, count, bulk);
            Ok((
                reserved,
                self.append(reserved, *admitted, NotifyMode::InOrder),
            ))
        })
    }
}
