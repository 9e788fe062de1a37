//! Reserves message ids before the messages are accepted.

use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_tasks::boxed;

use crate::accept::{AcceptError, Acceptor};
use crate::runtime::ids::ReservedIds;
use crate::runtime::shard_router::owner_request;

owner_request!(
    /// Asks the owner of an instance for message ids.
    pub struct ReserveIds {
        pub instance: InstanceId,
        pub count: u32,
        /// Whether the messages get a `batch_id`.
        pub bulk: bool,
    }

    #[number(2)]
    #[retry(Always)]
    #[redirect(Err(AcceptError::Moved))]
    async fn execute(self, acceptor: &Acceptor) -> Result<ReservedIds, AcceptError> {
        let (shard, count, bulk) = (self.instance.shard(), self.count, self.bulk);
        let ticks = u64::from(count) + u64::from(bulk);
        let (tick, epoch) = acceptor.node.clocks.allocate(shard, ticks).await?;
        // If the lease has ended, the next owner may already have assigned higher ids. `Moved`
        // makes the caller send the request to that owner.
        if !acceptor.may_answer(shard, epoch) {
            return Err(AcceptError::Moved);
        }
        Ok(acceptor.reserved_ids((tick, epoch), shard, count, bulk))
    }
);

impl Acceptor {
    /// Reserves ids for messages. This is for callers that must store the ids before the messages
    /// are accepted. The reserved ids expire after 30 s.
    ///
    /// # Errors
    /// The owner of the instance cannot be reached, or changes during the request.
    #[boxed]
    pub async fn reserve(
        &self,
        instance: &Instance,
        count: u32,
        bulk: bool,
    ) -> Result<ReservedIds, AcceptError> {
        let request = ReserveIds {
            instance: instance.id,
            count,
            bulk,
        };
        let shard_router = &self.node.shard_router;
        shard_router
            .execute(instance.id.shard(), request, self)
            .await?
    }
}
