//! Begins the count of a business with the people whom its numbers have counted by themselves.
//!
//! A number has such a count, called its *share*, while it knows no limit.

use zajil_actors_records::directory::stored_instances;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::read_all;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::first_contacts::business::{BusinessCount, Contact};
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use super::stored::Changed;
use super::{Business, DailyLimits, Numbers, counted_people};

owner_request!(
    /// Goes to the owner of the instance, because only that is certain to see all its rows.
    pub struct GetPeopleOfShare(InstanceId);

    /// Returns the hash of each counted person with its time: at most 2 MB.
    #[number(88)]
    #[retry(Always)]
    #[traffic(Bulk)]
    async fn execute(self, limits: &DailyLimits) -> Result<Vec<(Timestamp, u64)>, EngineError> {
        let node = &limits.node;
        node.open_epoch(self.0.shard()).await?;
        Ok(counted_people::read(&*node.store, self.0, node.clock.now()).await?)
    }
);

impl DailyLimits {
    pub(super) async fn join_shares(
        &self,
        business: Business,
        changed: &mut Changed,
    ) -> Result<BusinessCount, EngineError> {
        let router = &self.node.shard_router;
        let (mut count, mut reads) = (BusinessCount::default(), Vec::new());
        for id in self.numbers_of(business).await? {
            reads.push(router.execute(id.shard(), GetPeopleOfShare(id), self));
        }
        for people in read_all(reads).await? {
            for (use_by, person) in people? {
                if let Some(contact) = count.count(
                    person,
                    Contact {
                        use_by,
                        only_message: None,
                    },
                ) {
                    changed.put(person, contact);
                }
            }
        }
        Ok(count)
    }

    async fn numbers_of(&self, business: Business) -> Result<Vec<InstanceId>, EngineError> {
        let read = || self.clone().read_numbers(business.account);
        let numbers = self.numbers.get(&business.account, read).await?;
        let own = numbers.iter().filter(|(other, _)| *other == business);
        Ok(own.map(|(_, id)| *id).collect())
    }

    async fn read_numbers(self, account: AccountId) -> Result<Numbers, StoreError> {
        let numbers = stored_instances(&*self.node.store, account).await?;
        Ok(numbers
            .iter()
            .map(|number| (Business::of(&self.directory, number), number.id))
            .collect())
    }
}
