//! Adds the shard of a new instance to the change feed of its account.
//!
//! The shard first joins the [list](super::shards) of the account. No reader with the former list
//! has passed the position that the log of the account's shard has afterwards. The new shard then
//! advances its log to that position. So no reader is ahead of the instance, whatever the clock of
//! its node says.

use zajil_actors_runtime::retry::retry_at_most;
use zajil_actors_runtime::shard_router::{OwnerRequest, owner_request};
use zajil_model::id::{AccountId, Shard};
use zajil_storage::{Cursor, FeedQuery, FeedStream, StoreError};
use zajil_tasks::boxed;

use super::Feed;
use super::events::home_shard;
use super::owned_shards::OwnedShards;
use super::owners::{MAX_ATTEMPTS, RETRY_DELAY};
use crate::directory::InstanceFeeds;

#[boxed]
impl InstanceFeeds for Feed {
    async fn add_shard(&self, account: AccountId, shard: Shard) -> Result<(), StoreError> {
        if !self.exists(shard) {
            return Ok(());
        }
        let home = home_shard(&self.0.node, account);
        let reach = self
            .ask_owner(home, AddFeedShard { account, shard })
            .await?;
        let advance = || async {
            let request = AdvanceLog {
                account,
                shard,
                record: reach.record,
            };
            match self.ask_owner(shard, request).await {
                // Try again, because an append with an earlier position is not finished yet.
                Ok(position) if position < reach => Err(StoreError::Overloaded),
                result => Ok(result.map(drop)),
            }
        };
        retry_at_most(MAX_ATTEMPTS, RETRY_DELAY, advance).await?
    }
}

owner_request!(
    /// Request to the owner of an account's shard to add a shard to its list.
    pub struct AddFeedShard {
        pub account: AccountId,
        pub shard: Shard,
    }

    /// Returns a position that no reader with the former list has passed.
    #[number(152)]
    #[retry(Always)]
    #[redirect(Err(StoreError::NotOpen(_)))]
    async fn execute(self, feed: &Feed) -> Result<Cursor, StoreError> {
        let (node, Self { account, shard }) = (&feed.0.node, self);
        let home = home_shard(node, account);
        let owned = OwnedShards::of(node, &[home])?;
        feed.add_to_list(account, shard).await?;
        let position = feed.log_position(account, home).await?;
        owned.confirm(node)?;
        // So the first reader does not depend on all shards. After an error, that reader searches.
        feed.search_once(account).await.ok();
        Ok(position)
    }
);

owner_request!(
    /// Request to the owner of a shard to give only higher positions to its next appends.
    pub struct AdvanceLog {
        pub account: AccountId,
        pub shard: Shard,
        pub record: u64,
    }

    /// Returns the position below which the log gets no more items.
    #[number(153)]
    #[retry(Always)]
    #[redirect(Err(StoreError::NotOpen(_)))]
    async fn execute(self, feed: &Feed) -> Result<Cursor, StoreError> {
        let (node, shards) = (&feed.0.node, [self.shard]);
        let owned = OwnedShards::of(node, &shards)?;
        node.store.advance_logs(Some(&shards), self.record).await?;
        let position = feed.log_position(self.account, self.shard).await?;
        owned.confirm(node).map(|()| position)
    }
);

impl Feed {
    /// Sends a request of the feed to the owner of a shard.
    async fn ask_owner<Q>(&self, shard: Shard, request: Q) -> Result<Cursor, StoreError>
    where
        Q: OwnerRequest<Owner = Self, Response = Result<Cursor, StoreError>>,
    {
        let response = self.0.node.shard_router.execute(shard, request, self).await;
        response.unwrap_or(Err(StoreError::NotOpen(shard)))
    }

    /// Returns the position below which the log of an owned shard gets no more items.
    async fn log_position(&self, account: AccountId, shard: Shard) -> Result<Cursor, StoreError> {
        let query = FeedQuery::positions(FeedStream::Events.of(account)).in_shards(vec![shard]);
        Ok(self.0.node.store.feed(&query).await?.upto)
    }
}
